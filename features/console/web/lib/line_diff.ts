// Compares two texts line by line, and their long lines word by word, in bounded time.

import { diffArrays } from "diff";

const CONTEXT_LINES = 3;
/** The algorithm is quadratic in the number of differences. */
const MAX_COMPARISONS = 300_000;
/** The algorithm is also quadratic in the surplus of one text, for which it compares nothing. */
const MAX_SURPLUS = 2000;
/** The unchanged parts of a longer line are skipped. */
const LONG_LINE_CHARACTERS = 500;
const CONTEXT_CHARACTERS = 40;
const WORD = /[\p{L}\p{N}]{1,16}|[^]/gu;

export type DiffLine =
  { kind: "same" | "added" | "removed"; text: string } | { kind: "skipped"; count: number };

/** A part of a line. Only a long line has changed and skipped parts, and breaks between pages. */
export type Span =
  | { kind: "plain" | "changed"; text: string }
  | { kind: "skipped"; count: number }
  | { kind: "break" };

export type DiffRow =
  { kind: "same" | "added" | "removed"; spans: Span[] } | { kind: "skipped"; count: number };

/** The comparisons that remain, beyond one match for each line or word. */
interface Budget {
  comparisons: number;
}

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

/** Reports all items as replaced if a precise result would take too long. */
function compareMiddle(before: string[], after: string[], budget: Budget): Part[] {
  const replacement = [
    { value: before, removed: true },
    { value: after, added: true },
  ];
  const surplus = Math.abs(before.length - after.length);
  if (surplus > MAX_SURPLUS || budget.comparisons <= 0) return replacement;
  let freeMatches = before.length + after.length;
  const comparator = (a: string, b: string) => {
    const isFree = a === b && freeMatches-- > 0;
    if (!isFree && --budget.comparisons < 0) throw new TooDifferent();
    return a === b;
  };
  try {
    return diffArrays(before, after, { comparator });
  } catch (error) {
    if (!(error instanceof TooDifferent)) throw error;
    return replacement;
  } finally {
    budget.comparisons -= MAX_COMPARISONS * (surplus / MAX_SURPLUS) ** 2;
  }
}

function compare(before: string[], after: string[], budget: Budget): Part[] {
  const head = commonLength(before, after);
  const tail = commonLength(before.slice(head).reverse(), after.slice(head).reverse());
  const middleOf = (lines: string[]) => lines.slice(head, lines.length - tail);
  return [
    { value: before.slice(0, head) },
    ...compareMiddle(middleOf(before), middleOf(after), budget),
    { value: before.slice(before.length - tail) },
  ].filter(({ value }) => value.length > 0);
}

/** Returns the changed lines with their context, or nothing if the texts are equal. */
export function diffLines(before: string, after: string): DiffLine[] {
  if (before === after) return [];
  const parts = compare(linesOf(before), linesOf(after), { comparisons: MAX_COMPARISONS });
  return parts.flatMap(({ value, added, removed }, i) => {
    const kind = added ? "added" : removed ? "removed" : "same";
    const lines = value.map((text): DiffLine => ({ kind, text }));
    const head = i === 0 ? 0 : CONTEXT_LINES;
    const tail = i === parts.length - 1 ? 0 : CONTEXT_LINES;
    const count = lines.length - head - tail;
    if (kind === "same" && count > 1) lines.splice(head, count, { kind: "skipped", count });
    return lines;
  });
}

/** Returns `index`, or the position before it if it is inside a surrogate pair. */
export function characterStart(text: string, index: number): number {
  return (text.codePointAt(index - 1) ?? 0) > 0xffff ? index - 1 : index;
}

/** Skips the middle of an unchanged text. */
function shorten(text: string): Span[] {
  if (text.length <= 4 * CONTEXT_CHARACTERS) return [{ kind: "plain", text }];
  const start = characterStart(text, CONTEXT_CHARACTERS);
  const end = characterStart(text, text.length - CONTEXT_CHARACTERS);
  return [
    { kind: "plain", text: text.slice(0, start) },
    { kind: "skipped", count: end - start },
    { kind: "plain", text: text.slice(end) },
  ];
}

/** Returns the spans of both lines. */
function compareWords(before: string, after: string, budget: Budget): [Span[], Span[]] {
  const parts = compare(before.match(WORD) ?? [], after.match(WORD) ?? [], budget);
  const spansWithout = (other: "added" | "removed") =>
    parts.flatMap((part): Span[] => {
      if (part[other]) return [];
      const text = part.value.join("");
      return part.added || part.removed ? [{ kind: "changed", text }] : shorten(text);
    });
  return [spansWithout("added"), spansWithout("removed")];
}

/** Like diffLines, but also skips the unchanged parts of long lines. No change is skipped. */
export function diffRows(before: string, after: string): DiffRow[] {
  const budget = { comparisons: MAX_COMPARISONS };
  const isLong = (text: string) => text.length > LONG_LINE_CHARACTERS;
  /** The current run of removed lines. Its nth line is compared with the nth added line. */
  let removed: { text: string; row: { spans: Span[] } }[] = [];
  let added = 0;
  return diffLines(before, after).map((line): DiffRow => {
    if (line.kind !== "added" && (line.kind !== "removed" || added > 0)) [removed, added] = [[], 0];
    if (line.kind === "skipped") return line;
    const { kind, text } = line;
    const row = { kind, spans: [{ kind: "plain", text }] as Span[] };
    if (kind === "same" && isLong(text)) row.spans = shorten(text);
    if (kind === "removed") removed.push({ text, row });
    const old = kind === "added" ? removed[added++] : undefined;
    if (old && (isLong(old.text) || isLong(text))) {
      [old.row.spans, row.spans] = compareWords(old.text, text, budget);
    }
    return row;
  });
}
