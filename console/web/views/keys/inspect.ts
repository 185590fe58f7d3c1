// Decodes stored values for display.

import { readJson, send } from "../../api/transport";
import { type Bytes, toArray } from "../../lib/bytes";
import type { Content } from "../../ui/dom";
import { diffView } from "../../ui/diff";
import { type Format, type Value, inspectValue } from "../../values/value";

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

/** Compares two values in the best format that shows a difference. Undefined stands for no key. */
export function valueDiff(
  before: Value | undefined,
  after: Value | undefined,
  reveal: boolean,
): Content {
  const values = [before, after].filter((value) => value !== undefined);
  const shared = (after ?? before)?.formats.filter((format) =>
    values.every(({ formats }) => formats.includes(format)),
  );
  for (const format of shared ?? []) {
    const [old = "", current = ""] = [before, after].map((value) => value?.render(format, reveal));
    if (old !== current) return diffView(old, current, "");
  }
  const isMasked = !reveal && values.some(({ secret }) => secret);
  if (isMasked) return diffView("", "", "There is no change outside of the masked data.");
  return diffView("", "", values.length < 2 ? "The value is empty." : "The value is unchanged.");
}
