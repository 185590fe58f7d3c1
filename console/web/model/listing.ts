// Lists one level of the key space, as if "/" separated folders.
//
// The API has no delimiter, so the listing is a skip scan: it reads a batch of keys, and when the
// batch ends inside a folder, it continues after that folder. The cost therefore depends on the
// number of children, and not on the number of keys under them.

import type { Client } from "../api/client";
import { ApiError, isTemporary } from "../api/errors";
import { int } from "../api/messages";
import { type Bytes, fromBase64 } from "../lib/bytes";
import { type KeyRange, type RangeSet, prefixRange, keyRange, rangeFields } from "../lib/ranges";

/** The number of keys in one request, and the number after a batch that was a single folder. */
const BATCH_KEYS = 200;
const SMALL_BATCH_KEYS = 8;
/** The default of --max-txn-ops is 128. */
const COUNTS_PER_TXN = 100;

export interface Child {
  /** A key, or the prefix of a folder, which ends in "/". */
  readonly path: Bytes;
  readonly isFolder: boolean;
  /** A key's last revision. */
  readonly modRevision?: number;
  /** The number of readable keys in a folder, if known. */
  count?: number;
}

export interface Listing {
  readonly children: Child[];
  readonly more: boolean;
}

export interface ListRequest {
  readonly prefix: Bytes;
  /** Continues after this child. */
  readonly after?: Child;
  readonly limit: number;
  readonly signal: AbortSignal;
  /** Receives the children that have been found so far. */
  readonly onProgress?: (children: Child[]) => void;
}

function endOf(child: Child): Bytes {
  return (child.isFolder ? prefixRange(child.path) : keyRange(child.path)).end;
}

export class Lister {
  constructor(
    private readonly client: Client,
    private readonly readable: RangeSet,
  ) {}

  async list({ prefix, after, limit, signal, onProgress }: ListRequest): Promise<Listing> {
    const whole = prefixRange(prefix);
    const children: Child[] = [];
    let start = after ? endOf(after) : whole.start;
    let batchKeys = Math.min(limit + 1, BATCH_KEYS);
    // After one linearizable read, the member's local state is current enough.
    let serializable = !this.client.hasQuorum;
    while (children.length <= limit) {
      const [range] = this.readable.within({ start, end: whole.end });
      if (range === undefined) break;
      const request = { ...rangeFields(range), limit: batchKeys, keys_only: true, serializable };
      const { kvs = [], more } = await this.client.call("kv/range", request, { signal });
      const before = children.length;
      for (const kv of kvs) {
        const key = fromBase64(kv.key);
        if (key < start) continue;
        const slash = key.indexOf("/", prefix.length);
        const child =
          slash < 0
            ? { path: key, isFolder: false, modRevision: int(kv.mod_revision) }
            : { path: key.slice(0, slash + 1), isFolder: true };
        children.push(child);
        start = endOf(child);
      }
      if (!more && start < range.end) start = range.end;
      batchKeys = children.length - before > 1 ? BATCH_KEYS : SMALL_BATCH_KEYS;
      serializable = true;
      onProgress?.(children.slice(0, limit));
    }
    const page = children.slice(0, limit);
    await this.addCounts(page, signal);
    return { children: page, more: children.length > limit };
  }

  /** Leaves the counts unknown if the member rejects the transaction, for example as too large. */
  private async addCounts(children: readonly Child[], signal: AbortSignal): Promise<void> {
    const parts = children
      .filter(({ isFolder }) => isFolder)
      .flatMap((folder) =>
        this.readable.within(prefixRange(folder.path)).map((range) => ({ folder, range })),
      );
    try {
      const counts: number[] = [];
      for (let i = 0; i < parts.length; i += COUNTS_PER_TXN) {
        const ranges = parts.slice(i, i + COUNTS_PER_TXN).map(({ range }) => range);
        counts.push(...(await this.count(ranges, signal)));
      }
      parts.forEach(({ folder }, i) => (folder.count = (folder.count ?? 0) + (counts[i] ?? 0)));
    } catch (error) {
      if (!(error instanceof ApiError) || isTemporary(error)) throw error;
    }
  }

  private async count(ranges: readonly KeyRange[], signal: AbortSignal): Promise<number[]> {
    const success = ranges.map((range) => ({
      request_range: { ...rangeFields(range), count_only: true, serializable: true },
    }));
    const { responses = [] } = await this.client.call("kv/txn", { success }, { signal });
    return responses.map(({ response_range }) => int(response_range?.count));
  }
}
