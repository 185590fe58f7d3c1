// Helpers for the tests of value formats: a shorthand for inspectValue() and a protobuf encoder.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { inspectValue } from "../../../features/console/web/values/value.ts";

export const yaml = createRequire(import.meta.url)("/usr/share/nodejs/js-yaml");

export const schema = JSON.parse(
  readFileSync(new URL("../../../features/console/web/kubernetes/schema.json", import.meta.url)),
);

/** `bytes` and `key` are strings or byte arrays. */
export function inspect(bytes, key = "key", loadSchema = async () => schema) {
  return inspectValue(Buffer.from(key), Buffer.from(bytes), loadSchema);
}

export function varint(value) {
  const bytes = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(rest)]);
}

/**
 * Encodes {number: value}. A value is an integer, a string, a Buffer, another such object, or an
 * array of these for a repeated field.
 */
export function message(fields) {
  const encode = (number, value) => {
    if (typeof value === "number" || typeof value === "bigint") {
      return [varint(number * 8), varint(value)];
    }
    const isBytes = typeof value === "string" || Buffer.isBuffer(value);
    const bytes = isBytes ? Buffer.from(value) : message(value);
    return [varint(number * 8 + 2), varint(bytes.length), bytes];
  };
  return Buffer.concat(
    Object.entries(fields).flatMap(([number, values]) =>
      [values].flat().flatMap((value) => encode(number, value)),
    ),
  );
}

/** Returns an object as the API server stores it. */
export function stored(apiVersion, kind, object, envelope = {}) {
  const fields = { 1: { 1: apiVersion, 2: kind }, 2: object, 3: "", 4: "", ...envelope };
  return Buffer.concat([Buffer.from("k8s\0"), message(fields)]);
}

/** Returns CBOR from hexadecimal digits, in which 'word' stands for a short byte string. */
export function cbor(notation) {
  const string = (_, word) => (0x40 + word.length).toString(16) + Buffer.from(word).toString("hex");
  return Buffer.from("d9d9f7" + notation.replace(/'(.*?)'/g, string).replaceAll(" ", ""), "hex");
}
