// Recognizes the prefixes with which the API server stores encrypted and protobuf values.

import { lenientText, startsWith } from "../values/bytes";
import { Budget, DecodeError, type Entry } from "../values/tree";
import { unknownFields } from "./unknown_fields";
import { lastBytes, readFields } from "./wire";

const PROTOBUF_PREFIX = "k8s\0";
const ENCRYPTED_PREFIX = "k8s:enc:";

export interface ObjectType {
  readonly apiVersion: string;
  readonly kind: string;
}

/** The message runtime.Unknown, which wraps every object. */
export interface Envelope extends ObjectType {
  readonly object: Uint8Array;
  readonly unknownFields: readonly Entry[];
}

/** Returns whether both names are well-formed, and therefore short enough for a label. */
export function isValidType({ apiVersion, kind }: ObjectType): boolean {
  return /^(?:[\w.-]{1,253}\/)?[\w-]{1,63}$/.test(apiVersion) && /^[\w-]{1,63}$/.test(kind);
}

/** Returns the provider of an encrypted value, such as "aescbc", or undefined for other values. */
export function encryptionProvider(bytes: Uint8Array): string | undefined {
  if (!startsWith(bytes, ENCRYPTED_PREFIX)) return undefined;
  return /^(\w{1,32}):/.exec(lenientText(bytes.subarray(ENCRYPTED_PREFIX.length, 64)))?.[1];
}

export function isProtobuf(bytes: Uint8Array): boolean {
  return startsWith(bytes, PROTOBUF_PREFIX);
}

/** Unwraps a value for which isProtobuf() is true, or throws a DecodeError. */
export function openEnvelope(bytes: Uint8Array): Envelope {
  const budget = new Budget();
  const fields = readFields([bytes.subarray(PROTOBUF_PREFIX.length)], budget, 0);
  const typeMeta = readFields(fields.get(1) ?? [], budget, 0);
  const type = {
    apiVersion: lenientText(lastBytes(typeMeta.get(1))),
    kind: lenientText(lastBytes(typeMeta.get(2))),
  };
  if (!isValidType(type)) throw new DecodeError("it has no valid apiVersion and kind");
  if (!fields.has(2)) throw new DecodeError("it contains no object");
  if (lastBytes(fields.get(3)).length > 0) throw new DecodeError("its content encoding is unknown");
  return {
    ...type,
    object: lastBytes(fields.get(2)),
    unknownFields: [
      ...unknownFields("TypeMeta", typeMeta, [1, 2], budget, 0),
      // Field 4 is a content type, which the API server leaves empty and ignores.
      ...unknownFields("the envelope", fields, [1, 2, 3, 4], budget, 0),
    ],
  };
}
