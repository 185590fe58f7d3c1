// Compares two texts line by line, in bounded time.

import { diffArrays } from "diff";

const CONTEXT_LINES = 3;
/** The algorithm is quadratic in the number of differences. */
const MAX_COMPARISONS = 300_000;
/** The algorithm is also quadratic in the surplus of one text, for which it compares nothing. */
const MAX_SURPLUS_LINES = 2000;

export type DiffLine =
  { kind: "same" | "added" | "removed"; text: string } | { kind: "skipped"; count: number };

interface Part {
  value: string[];
  added?: boolean;
  removed?: boolean;
}

class TooDifferent extends Error {}

function linesOf(text: string): string[] {
  return text === "" ? [] : text.split("\n");
}

function commonLength(a: ArrayLike<string>, b: ArrayLike<string>): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}

/** Reports all lines as replaced if a precise result would take too long. */
function compareMiddle(before: string[], after: string[]): Part[] {
  const replacement = [
    { value: before, removed: true },
    { value: after, added: true },
  ];
  if (Math.abs(before.length - after.length) > MAX_SURPLUS_LINES) return replacement;
  let comparisons = -(before.length + after.length);
  const comparator = (a: string, b: string) => {
    if (++comparisons > MAX_COMPARISONS) throw new TooDifferent();
    return a === b;
  };
  try {
    return diffArrays(before, after, { comparator });
  } catch (error) {
    if (!(error instanceof TooDifferent)) throw error;
    return replacement;
  }
}

function compare(before: string[], after: string[]): Part[] {
  const head = commonLength(before, after);
  const tail = commonLength(before.slice(head).reverse(), after.slice(head).reverse());
  const middleOf = (lines: string[]) => lines.slice(head, lines.length - tail);
  return [
    { value: before.slice(0, head) },
    ...compareMiddle(middleOf(before), middleOf(after)),
    { value: before.slice(before.length - tail) },
  ].filter(({ value }) => value.length > 0);
}

/** Returns the column of the first character in which the texts differ. */
export function firstChangedColumn(before: string, after: string): number {
  const offset = commonLength(before, after);
  return offset - before.slice(0, offset).lastIndexOf("\n") - 1;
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
