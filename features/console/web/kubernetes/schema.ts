// The descriptions of protobuf messages in schema.json, which generate_schema.go writes.
//
// A message is named APIVERSION.TYPE, such as "apps/v1.Deployment". Its fields are in JSON order.

import { DecodeError } from "../values/tree";

/**
 * `name` is the JSON name, INLINE or ITEMS.
 *
 * `type` is a message name, or string, bytes, bool, int32, int64 or double. It may have one prefix:
 * "*" for a pointer, "[]" for a list, or "{}" for a map with string keys.
 *
 * `omit` is absent for the JSON option omitempty, "zero" for omitzero, and "never" for neither.
 */
export type Field = readonly [number: number, name: string, type: string, omit?: "never" | "zero"];

/** The name of an embedded struct, whose fields JSON shows in the enclosing object. */
export const INLINE = "";

/** The name of the only field of a message that wraps a list, which JSON shows as that list. */
export const ITEMS = "[]";

export class Schema {
  private constructor(private readonly messages: Readonly<Record<string, readonly Field[]>>) {}

  /** Throws a DecodeError if `fetch` fails or returns something other than schema.json. */
  static async load(fetch: () => Promise<unknown>): Promise<Schema> {
    const file = await Promise.resolve()
      .then(fetch)
      .catch(() => undefined);
    const messages = (file as { messages?: unknown } | null | undefined)?.messages;
    if (typeof messages !== "object" || messages === null) {
      throw new DecodeError("the Kubernetes schema could not be loaded");
    }
    return new Schema(messages as Record<string, Field[]>);
  }

  /** Throws a DecodeError for an unknown message. No name is inherited, as each has a dot. */
  fields(message: string): readonly Field[] {
    const fields = this.messages[message];
    if (fields === undefined)
      throw new DecodeError("this version of kvorum does not know its kind");
    return fields;
  }
}
