// Lists one level of the key space, as if "/" separated folders.
//
// The API has no delimiter, so the listing is a skip scan: it reads a batch of keys, and when the
// batch ends inside a folder, it continues after that folder. The cost therefore depends on the
// number of children, and not on the number of keys under them.
//
// A round trip for each folder would be slow. The scan therefore splits the unread range at guessed
// names, and reads the parts in one transaction. A wrong guess costs time, but loses no key.

import type { Client } from "../api/client";
import { ApiError, isTemporary } from "../api/errors";
import { type KeyValue, type RangeResponse, int } from "../api/messages";
import { type Bytes, fromBase64 } from "../lib/bytes";
import { type KeyRange, type RangeSet, prefixRange, keyRange, rangeFields } from "../lib/ranges";
import { guessNextNames } from "../lib/sibling_names";

/** The limits of one request. Its ranges share the keys. */
const BATCH_KEYS = 200;
const BATCH_RANGES = 50;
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

function childOf(kv: KeyValue, prefix: Bytes): Child {
  const key = fromBase64(kv.key);
  const slash = key.indexOf("/", prefix.length);
  return slash < 0
    ? { path: key, isFolder: false, modRevision: int(kv.mod_revision) }
    : { path: key.slice(0, slash + 1), isFolder: true };
}

function isRejection(error: unknown): boolean {
  return error instanceof ApiError && !isTemporary(error);
}

/** The state of one listing. */
class Scan {
  /** Sorted. Unread ranges may lie between them. */
  children: Child[] = [];

  /** `unread` is sorted, and the scan is complete when it is empty. */
  constructor(
    private readonly prefix: Bytes,
    private readonly limit: number,
    public unread: KeyRange[],
  ) {}

  /** The children before which no other can be found. */
  get leading(): Child[] {
    const [next] = this.unread;
    return this.children.filter(({ path }) => !next || path < next.start).slice(0, this.limit);
  }

  /** Takes the responses for the first unread ranges. */
  add(responses: readonly RangeResponse[]): void {
    const byPath = new Map(this.children.map((child) => [child.path, child]));
    const unread = this.unread.flatMap((range, i) => {
      const response = responses[i];
      if (response === undefined) return range;
      const found = (response.kvs ?? []).map((kv) => childOf(kv, this.prefix));
      for (const child of found) byPath.set(child.path, child);
      const last = found[found.length - 1];
      return response.more && last ? { start: endOf(last), end: range.end } : [];
    });
    this.children = [...byPath.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
    const surplus = this.children[this.limit];
    this.unread = unread.filter(
      ({ start, end }) => start < end && !(surplus && surplus.path <= start),
    );
  }

  /** Splits the first unread range if it follows a folder, and if a batch has capacity left. */
  split(): void {
    const [range, ...rest] = this.unread;
    const [last, previous] = this.leading.reverse();
    const wanted = Math.min(BATCH_RANGES - this.unread.length, this.limit - this.leading.length);
    if (range === undefined || !last?.isFolder) return;
    const nameOf = ({ path }: Child) => path.slice(this.prefix.length).replace("/", "");
    const starts = guessNextNames(previous && nameOf(previous), nameOf(last), wanted)
      .map((name) => this.prefix + name)
      .filter((start) => range.start < start && start < range.end);
    const parts = [range.start, ...starts].map((start, i) => ({
      start,
      end: starts[i] ?? range.end,
    }));
    this.unread = [...parts, ...rest];
  }
}

export class Lister {
  /** Cleared if the member rejects a transaction, for example because of --max-txn-ops. */
  private canBatch = true;

  constructor(
    private readonly client: Client,
    private readonly readable: RangeSet,
  ) {}

  async list({ prefix, after, limit, signal, onProgress }: ListRequest): Promise<Listing> {
    const whole = prefixRange(prefix);
    const start = after ? endOf(after) : whole.start;
    const scan = new Scan(prefix, limit, this.readable.within({ start, end: whole.end }));
    while (scan.unread.length > 0) {
      if (this.canBatch) scan.split();
      const ranges = scan.unread.slice(0, this.canBatch ? BATCH_RANGES : 1);
      const options = {
        limit: Math.min(limit + 1, Math.floor(BATCH_KEYS / ranges.length)),
        // Behind a load balancer, any request can reach a member that lags.
        serializable: !this.client.hasQuorum,
      };
      const requests = ranges.map((range) => ({
        ...rangeFields(range),
        ...options,
        keys_only: true,
      }));
      scan.add(await this.read(requests, signal));
      onProgress?.(scan.leading);
    }
    const children = scan.leading;
    await this.addCounts(children, signal);
    return { children, more: scan.children.length > limit };
  }

  /** Returns the responses to all requests or, without transactions, to the first. */
  private async read(requests: readonly object[], signal: AbortSignal): Promise<RangeResponse[]> {
    try {
      if (requests.length > 1) return await this.readAll(requests, signal);
    } catch (error) {
      if (!isRejection(error)) throw error;
      this.canBatch = false;
    }
    return [await this.client.call("kv/range", requests[0] ?? {}, { signal })];
  }

  private async readAll(
    requests: readonly object[],
    signal: AbortSignal,
  ): Promise<RangeResponse[]> {
    const success = requests.map((request) => ({ request_range: request }));
    const { responses = [] } = await this.client.call("kv/txn", { success }, { signal });
    return requests.map((_, i) => responses[i]?.response_range ?? {});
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
      if (!isRejection(error)) throw error;
    }
  }

  private async count(ranges: readonly KeyRange[], signal: AbortSignal): Promise<number[]> {
    const options = { count_only: true, serializable: !this.client.hasQuorum };
    const requests = ranges.map((range) => ({ ...rangeFields(range), ...options }));
    return (await this.readAll(requests, signal)).map(({ count }) => int(count));
  }
}
