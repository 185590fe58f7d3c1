// Decodes stored values for display.

import { readJson, send } from "../../api/transport";
import { type Bytes, toArray } from "../../lib/bytes";
import { type Format, type Value, foldManagedFields, inspectValue } from "../../values/value";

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

/** Returns true if folding would shorten the value. */
export function hasManagedFields(value: Value | undefined): boolean {
  if (!value?.label.startsWith("Kubernetes")) return false;
  const text = value.render(value.formats[0] ?? "hex", false);
  return foldManagedFields(text) !== text;
}
