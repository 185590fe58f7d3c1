// KeySearch finds the keys that contain a text. The API has no such request, so it reads the names
// of the readable keys in order. Each run is bounded, and the next one resumes where it stopped.

import type { Client } from "../api/client";
import { type Bytes, fromBase64 } from "../lib/bytes";
import { type KeyRange, type RangeSet, keyRange, rangeFields } from "../lib/ranges";

const BATCH_KEYS = 500;
/** A run stops at the first of these limits. */
export const RUN_LIMITS = { keys: 50_000, matches: 100, milliseconds: 5000 };

/** Returns the index of `word` in `key`, or -1. It ignores the case of ASCII letters. */
export function indexOfWord(key: Bytes, word: Bytes): number {
  const fold = (bytes: Bytes) => bytes.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
  return fold(key).indexOf(fold(word));
}

export class KeySearch {
  readonly matches: Bytes[] = [];
  /** The number of keys that were examined, and the last of them. */
  examined = 0;
  lastKey: Bytes = "";
  private unread: readonly KeyRange[];

  constructor(
    private readonly client: Client,
    readable: RangeSet,
    readonly word: Bytes,
  ) {
    this.unread = readable.ranges;
  }

  get isComplete(): boolean {
    return this.unread.length === 0;
  }

  /** Runs must not overlap. */
  async run(signal: AbortSignal, onProgress: () => void): Promise<void> {
    const maxExamined = this.examined + RUN_LIMITS.keys;
    const maxMatches = this.matches.length + RUN_LIMITS.matches;
    const deadline = performance.now() + RUN_LIMITS.milliseconds;
    while (!this.isComplete && this.examined < maxExamined && this.matches.length < maxMatches) {
      await this.readBatch(maxMatches, signal);
      onProgress();
      if (performance.now() > deadline) return;
    }
  }

  private async readBatch(maxMatches: number, signal: AbortSignal): Promise<void> {
    const [range, ...rest] = this.unread;
    if (range === undefined) return;
    const request = {
      ...rangeFields(range),
      keys_only: true,
      limit: BATCH_KEYS,
      serializable: !this.client.hasQuorum,
    };
    const { kvs = [], more = false } = await this.client.call("kv/range", request, { signal });
    let used = 0;
    for (const { key } of kvs) {
      if (this.matches.length >= maxMatches) break;
      this.lastKey = fromBase64(key);
      used++;
      if (indexOfWord(this.lastKey, this.word) >= 0) this.matches.push(this.lastKey);
    }
    this.examined += used;
    const remainder = { start: keyRange(this.lastKey).end, end: range.end };
    this.unread = more || used < kvs.length ? [remainder, ...rest] : rest;
  }
}
