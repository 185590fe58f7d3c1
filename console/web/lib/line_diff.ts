// Compares two texts line by line, in bounded time.

import { diffArrays } from "diff";

const CONTEXT_LINES = 3;
/** The algorithm is quadratic in the number of differences. */
const MAX_COMPARISONS = 300_000;

export type DiffLine =
  { kind: "same" | "added" | "removed"; text: string } | { kind: "skipped"; count: number };

class TooDifferent extends Error {}

function linesOf(text: string): string[] {
  return text === "" ? [] : text.split("\n");
}

function compare(before: string[], after: string[]) {
  let comparisons = -(before.length + after.length);
  const comparator = (a: string, b: string) => {
    if (++comparisons > MAX_COMPARISONS) throw new TooDifferent();
    return a === b;
  };
  try {
    return diffArrays(before, after, { comparator });
  } catch (error) {
    if (!(error instanceof TooDifferent)) throw error;
    return [
      { value: before, removed: true, added: false },
      { value: after, removed: false, added: true },
    ];
  }
}

/** Returns the changed lines with their context, or nothing if the texts are equal. */
export function diffLines(before: string, after: string): DiffLine[] {
  if (before === after) return [];
  return compare(linesOf(before), linesOf(after)).flatMap(({ value, added, removed }, i, parts) => {
    const kind = added ? "added" : removed ? "removed" : "same";
    const lines = value.map((text): DiffLine => ({ kind, text }));
    const head = i === 0 ? 0 : CONTEXT_LINES;
    const tail = i === parts.length - 1 ? 0 : CONTEXT_LINES;
    const count = lines.length - head - tail;
    if (kind === "same" && count > 1) lines.splice(head, count, { kind: "skipped", count });
    return lines;
  });
}
