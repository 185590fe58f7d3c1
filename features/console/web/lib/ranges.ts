// Ranges of keys, and sets of them.

import type { Bytes } from "./bytes";

/** Sorts after every key, because it is not a byte. */
export const KEYSPACE_END = "\u0100";
/** The empty key cannot exist, so the key space starts here. */
const FIRST_KEY = "\0";

/** The keys from `start` up to, but excluding, `end`. */
export interface KeyRange {
  readonly start: Bytes;
  readonly end: Bytes;
}

/** Returns the first key that sorts after all keys with the prefix. */
export function prefixEnd(prefix: Bytes): Bytes {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix.charCodeAt(i);
    if (byte < 0xff) return prefix.slice(0, i) + String.fromCharCode(byte + 1);
  }
  return KEYSPACE_END;
}

export function prefixRange(prefix: Bytes): KeyRange {
  return { start: prefix || FIRST_KEY, end: prefixEnd(prefix) };
}

export function keyRange(key: Bytes): KeyRange {
  return { start: key, end: `${key}\0` };
}

/** Converts the `key` and `range_end` of the API. */
export function rangeOf(key: Bytes, rangeEnd: Bytes): KeyRange {
  if (rangeEnd === "") return keyRange(key);
  return { start: key || FIRST_KEY, end: rangeEnd === "\0" ? KEYSPACE_END : rangeEnd };
}

/** Returns the fields that select the range in a JSON request. */
export function rangeFields({ start, end }: KeyRange): { key: string; range_end?: string } {
  if (end === keyRange(start).end) return { key: btoa(start) };
  return { key: btoa(start), range_end: btoa(end === KEYSPACE_END ? "\0" : end) };
}

/** Returns the prefix that selects exactly this range, if there is one. */
export function prefixOf({ start, end }: KeyRange): Bytes | undefined {
  if (start === FIRST_KEY && end === KEYSPACE_END) return "";
  return prefixEnd(start) === end ? start : undefined;
}

/** Returns the prefixes of the key that end in "/", the shortest first. */
export function foldersOf(key: Bytes): Bytes[] {
  return [...key.matchAll(/\//g)].map((slash) => key.slice(0, slash.index + 1));
}

export class RangeSet {
  /** Sorted. No two ranges overlap or touch. */
  readonly ranges: readonly KeyRange[];

  constructor(ranges: readonly KeyRange[]) {
    const sorted = ranges
      .filter(({ start, end }) => start < end)
      .sort((a, b) => (a.start < b.start ? -1 : Number(a.start > b.start)));
    const merged: KeyRange[] = [];
    for (const range of sorted) {
      const last = merged[merged.length - 1];
      if (last === undefined || last.end < range.start) merged.push(range);
      else if (last.end < range.end) merged[merged.length - 1] = { ...last, end: range.end };
    }
    this.ranges = merged;
  }

  covers({ start, end }: KeyRange): boolean {
    return this.ranges.some((range) => range.start <= start && end <= range.end);
  }

  /** Returns the parts of the set that lie in the range, in order. */
  within({ start, end }: KeyRange): KeyRange[] {
    return this.ranges
      .map((range) => ({
        start: range.start > start ? range.start : start,
        end: range.end < end ? range.end : end,
      }))
      .filter((range) => range.start < range.end);
  }
}
