// KeySearch finds the keys that contain a text. The API has no such request, so it reads the names
// of the readable keys in order. Each run is bounded, and the next one resumes where it stopped.

import type { Client } from "../api/client";
import { type Bytes, fromBase64 } from "../lib/bytes";
import { KEYSPACE_END, type KeyRange, type RangeSet, keyRange, rangeFields } from "../lib/ranges";

const BATCH_KEYS = 500;
/** A run stops at the first of these limits. */
export const RUN_LIMITS = { keys: 50_000, matches: 100, milliseconds: 5000 };
/** A search that has examined more keys is too expensive to repeat after every change. */
const MAX_REPEATED_KEYS = 5000;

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
    private readonly readable: RangeSet,
    readonly word: Bytes,
    /** A further condition for a match. */
    private readonly accepts: (key: Bytes) => boolean = () => true,
  ) {
    this.unread = readable.ranges;
  }

  get isComplete(): boolean {
    return this.unread.length === 0;
  }

  get isRepeatable(): boolean {
    return this.examined <= MAX_REPEATED_KEYS;
  }

  /** Returns a new search of the current keys, up to where this one has stopped. It is bounded. */
  async repeat(signal: AbortSignal): Promise<KeySearch> {
    const next = new KeySearch(this.client, this.readable, this.word, this.accepts);
    const end = this.isComplete ? KEYSPACE_END : keyRange(this.lastKey).end;
    const maxMatches = this.matches.length + RUN_LIMITS.matches;
    while (
      (next.unread[0]?.start ?? end) < end &&
      next.isRepeatable &&
      next.matches.length < maxMatches
    ) {
      await next.readBatch(maxMatches, signal, end);
    }
    return next;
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

  private async readBatch(
    maxMatches: number,
    signal: AbortSignal,
    end = KEYSPACE_END,
  ): Promise<void> {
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
    let start = range.start;
    for (const key of kvs.map((kv) => fromBase64(kv.key))) {
      if (this.matches.length >= maxMatches) break;
      if (key >= end) {
        [this.lastKey, start] = [end.slice(0, -1), end];
        break;
      }
      [this.lastKey, start] = [key, keyRange(key).end];
      used++;
      if (indexOfWord(key, this.word) >= 0 && this.accepts(key)) this.matches.push(key);
    }
    this.examined += used;
    const remainder = { start, end: range.end };
    this.unread = more || used < kvs.length ? [remainder, ...rest] : rest;
  }
}
