// Displays protobuf fields that the schema lacks, typically those of a newer Kubernetes. Their
// names and types are not stored, so the type is inferred from the bytes.

import { exactText } from "../lib/bytes";
import { base64 } from "../values/bytes";
import {
  type Budget,
  DecodeError,
  type Entry,
  Mapping,
  NumberLiteral,
  type Tree,
} from "../values/tree";
import { readFields, type WireFields, type WireValue } from "./wire";

const KEY_PREFIX = "(unknown field ";
const MAX_NESTING = 8;

export function isUnknownField(key: string): boolean {
  return key.startsWith(KEY_PREFIX);
}

function tryMessage(bytes: Uint8Array, budget: Budget, depth: number): WireFields | undefined {
  try {
    return readFields([bytes], budget, depth);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    // A failed attempt is expensive. This also throws again if a limit was the cause.
    for (let i = 0; i < 50; i++) budget.spend(depth);
    return undefined;
  }
}

function isPrintable(bytes: Uint8Array): boolean {
  // A leading line feed is more likely the tag of field 1.
  const isAllowed = (byte: number, index: number) => byte >= 0x20 || (byte === 0x0a && index > 0);
  return bytes.every(isAllowed);
}

function infer(values: readonly WireValue[], budget: Budget, depth: number, nesting: number): Tree {
  const trees = values.map((value): Tree => {
    if (typeof value === "bigint") return new NumberLiteral(String(BigInt.asIntN(64, value)));
    const text = isPrintable(value) ? exactText(value) : undefined;
    if (text !== undefined) return text;
    const fields = nesting < MAX_NESTING ? tryMessage(value, budget, depth + 2) : undefined;
    if (fields === undefined) return `base64:${base64(value)}`;
    return new Mapping(
      Array.from(fields, ([number, inner]) => [
        `(field ${String(number)})`,
        infer(inner, budget, depth + 2, nesting + 1),
      ]),
    );
  });
  return trees.length === 1 ? (trees[0] ?? null) : trees;
}

/** Returns an entry for each field of the message `owner` whose number is not in `known`. */
export function unknownFields(
  owner: string,
  fields: WireFields,
  known: readonly number[],
  budget: Budget,
  depth: number,
): Entry[] {
  return [...fields]
    .filter(([number]) => !known.includes(number))
    .map(([number, values]) => [
      `${KEY_PREFIX}${String(number)} of ${owner})`,
      infer(values, budget, depth, 0),
    ]);
}
