// Decodes stored values for display.

import { readJson, send } from "../../api/transport";
import { type Bytes, toArray } from "../../lib/bytes";
import type { Content } from "../../ui/dom";
import { diffView } from "../../ui/diff";
import {
  type Format,
  HIDDEN,
  type Value,
  foldManagedFields,
  inspectValue,
} from "../../values/value";

export const FORMAT_NAMES: Record<Format, string> = {
  text: "Text",
  json: "JSON",
  yaml: "YAML",
  hex: "Hex",
};

let schema: Promise<unknown> | undefined;

/** Fetches Kubernetes' message descriptors once, unless that fails. */
export function loadSchema(): Promise<unknown> {
  schema ??= send({ url: "kubernetes.json" }, readJson).catch((error: unknown) => {
    schema = undefined;
    throw error;
  });
  return schema;
}

export function inspect(key: Bytes, value: Bytes): Promise<Value> {
  return inspectValue(toArray(key), toArray(value), loadSchema);
}

export interface DiffOptions {
  readonly reveal: boolean;
  /** Folds managedFields, unless nothing else has changed. */
  readonly fold?: boolean;
}

/** Compares two values in the best format that shows a difference. Undefined stands for no key. */
export function valueDiff(
  before: Value | undefined,
  after: Value | undefined,
  { reveal, fold }: DiffOptions,
): Content {
  const values = [before, after].filter((value) => value !== undefined);
  const isMasked = !reveal && values.some(({ secret }) => secret);
  const shared = (after ?? before)?.formats.filter((format) =>
    values.every(({ formats }) => formats.includes(format)),
  );
  for (const format of shared ?? []) {
    // A Secret's other version can hold the same data without being recognized as a Secret.
    const textOf = (value: Value | undefined) =>
      value && isMasked && !value.secret ? HIDDEN : (value?.render(format, reveal) ?? "");
    const [old, current] = [textOf(before), textOf(after)];
    const folded = fold && ([foldManagedFields(old), foldManagedFields(current)] as const);
    if (folded && folded[0] !== folded[1]) return diffView(...folded, "");
    if (old !== current) return diffView(old, current, "");
  }
  if (isMasked) return diffView("", "", "There is no change outside of the masked data.");
  return diffView("", "", values.length < 2 ? "The value is empty." : "The value is unchanged.");
}

/** Returns true if folding would shorten the value. */
export function hasManagedFields(value: Value | undefined): boolean {
  if (!value?.label.startsWith("Kubernetes")) return false;
  const text = value.render(value.formats[0] ?? "hex", false);
  return foldManagedFields(text) !== text;
}
