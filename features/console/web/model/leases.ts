// Leases, their keys, and the queues of locks and elections.
//
// A contender for the lock or election NAME puts the key NAME/LEASE, where LEASE is the hexadecimal
// ID of the key's lease. The key with the lowest create revision holds the lock.

import type { Client } from "../api/client";
import { Code, hasCode, onCode } from "../api/errors";
import { int } from "../api/messages";
import type { RequestOptions } from "../api/transport";
import { backOffMs, mapConcurrently } from "../lib/async";
import { type Bytes, fromBase64, toArray } from "../lib/bytes";
import { hexId, parseLeaseId } from "../lib/format";
import { type RangeSet, prefixRange, rangeFields } from "../lib/ranges";
import { mayBeSecret } from "../values/value";
import { type Entry, entryOf } from "./keys";

export const MAX_QUEUES = 25;
const QUEUE_LIMIT = 20;
/** The member must read all keys under a lock's name in order to sort them. */
const MAX_SORTED_KEYS = 500;

export interface LeaseKeys {
  readonly count: number;
  readonly keys: readonly Bytes[];
  readonly more: boolean;
}

export interface Lease {
  /** In decimal. */
  readonly id: string;
  readonly grantedSeconds: number;
  /** At the time of the read. It cannot be counted down, because the owner may renew the lease. */
  readonly remainingSeconds: number;
  /** Undefined if the member cannot list keys in pages, or if the user may not read them. */
  readonly keys: LeaseKeys | undefined;
}

export interface Contender extends Entry {
  readonly isSecret: boolean;
}

export interface Queue {
  readonly name: Bytes;
  readonly length: number;
  /** The first contenders, the holder first. Empty if the queue is too long to sort. */
  readonly contenders: readonly Contender[];
}

export interface KeyPage {
  readonly limit: number;
  readonly after?: Bytes;
  /** etcd can only return all keys of a lease at once. This allows such requests. */
  readonly atAnyCost?: boolean;
}

/** Returns the name of the lock or election, if the key is a contender's. */
export function lockNameOf(key: Bytes, leaseId: string): Bytes | undefined {
  const suffix = `/${hexId(leaseId)}`;
  return key.endsWith(suffix) ? key.slice(0, -suffix.length) : undefined;
}

/** Repeats a read whose response can be huge only as often as its duration allows. */
class Throttled<T> {
  private last: { value: T; notBefore: number; readAtMs: number } | undefined;

  /** The Unix time of the value if the last `get` did not read it, and otherwise Infinity. */
  reusedFromMs = Infinity;

  async get(read: () => Promise<T>): Promise<T> {
    const start = performance.now();
    if (this.last && start < this.last.notBefore) {
      this.reusedFromMs = this.last.readAtMs;
    } else {
      const value = await read();
      this.last = { value, notBefore: performance.now() + backOffMs(start), readAtMs: Date.now() };
      this.reusedFromMs = Infinity;
    }
    return this.last.value;
  }
}

export class Leases {
  /** Cleared when no member turns out to have kvorum's RPC for pages of keys. */
  private canPageKeys = true;
  private readonly allIds = new Throttled<string[]>();
  private readonly allKeys = new Map<string, Throttled<Bytes[]>>();
  /** A denied request is not repeated, because each one leaves a record in the audit log. */
  private readonly denied = new Set<string>();
  private readonly options: RequestOptions;

  constructor(
    private readonly client: Client,
    private readonly readable: RangeSet,
    signal: AbortSignal,
  ) {
    this.options = { signal, requireLeader: true };
  }

  /** Returns all IDs, in a stable order. */
  ids(): Promise<string[]> {
    return this.allIds.get(async () => {
      const { leases = [] } = await this.client.call("lease/leases", {}, this.options);
      return leases.map(({ ID }) => ID).sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
    });
  }

  /** The Unix time of the oldest list that was reused instead of read, or Infinity. */
  get reusedFromMs(): number {
    return Math.min(...[this.allIds, ...this.allKeys.values()].map((list) => list.reusedFromMs));
  }

  /** Returns undefined if the lease does not exist. */
  async read(id: string, page: KeyPage): Promise<Lease | undefined> {
    const { TTL, grantedTTL } = await this.client.call(
      "lease/timetolive",
      { ID: id },
      this.options,
    );
    if (int(TTL) < 0) return undefined;
    const lease = {
      id,
      grantedSeconds: int(grantedTTL),
      remainingSeconds: int(TTL),
      keys: undefined,
    };
    if (this.denied.has(id)) return lease;
    try {
      const keys = await this.pageOfKeys(id, page);
      return {
        ...lease,
        keys: keys ?? (page.atAnyCost ? await this.sliceOfKeys(id, page) : undefined),
      };
    } catch (error) {
      if (hasCode(error, Code.notFound)) return undefined;
      if (!hasCode(error, Code.permissionDenied)) throw error;
      this.denied.add(id);
      return lease;
    }
  }

  /** Returns the readable queues in which the leases' known keys hold or wait, by name. */
  queues(leases: readonly Lease[]): Promise<Queue[]> {
    const names = leases.flatMap(({ id, keys }) =>
      (keys?.keys ?? []).flatMap((key) => lockNameOf(key, id) ?? []),
    );
    return this.readQueues([...new Set(names)].sort());
  }

  /** Returns the queues of those names that are readable locks or elections. */
  async queuesNamed(names: readonly Bytes[]): Promise<Queue[]> {
    const readable = this.readableOf(names);
    const isLock = await mapConcurrently(readable, (name) => this.isLock(name));
    return this.readQueues(readable.filter((_, i) => isLock[i]));
  }

  /** Transfers no value, because the name may be a prefix of large keys. */
  private async isLock(name: Bytes): Promise<boolean> {
    const { kvs = [] } = await this.range(name, { limit: QUEUE_LIMIT, keys_only: true });
    for (const { key } of kvs.map(entryOf)) {
      const lease = parseLeaseId(key.slice(name.length + 1));
      if (lease === undefined) continue;
      const compare = [{ key: btoa(key), target: "LEASE", result: "EQUAL", lease }];
      const { succeeded = false } = await this.client.call("kv/txn", { compare }, this.options);
      return succeeded;
    }
    return false;
  }

  private readableOf(names: readonly Bytes[]): Bytes[] {
    const readable = names.filter((name) => this.readable.covers(prefixRange(`${name}/`)));
    return readable.slice(0, MAX_QUEUES);
  }

  private readQueues(names: readonly Bytes[]): Promise<Queue[]> {
    return mapConcurrently(this.readableOf(names), (name) => this.queue(name));
  }

  private range(name: Bytes, request: object) {
    const range = rangeFields(prefixRange(`${name}/`));
    return this.client.call("kv/range", { ...range, ...request }, this.options);
  }

  private async pageOfKeys(
    id: string,
    { limit, after = "" }: KeyPage,
  ): Promise<LeaseKeys | undefined> {
    if (!this.canPageKeys) return undefined;
    const page = await this.client
      .call("kvorum/lease/keys", { ID: id, limit, after: btoa(after) }, this.options)
      .catch(onCode(Code.unimplemented, undefined));
    this.canPageKeys = page !== undefined;
    const keys = page?.keys?.map(fromBase64) ?? [];
    return page && { count: int(page.count), keys, more: page.more ?? false };
  }

  private async sliceOfKeys(id: string, { limit, after = "" }: KeyPage): Promise<LeaseKeys> {
    const list = this.allKeys.get(id) ?? new Throttled<Bytes[]>();
    this.allKeys.set(id, list);
    const all = await list.get(async () => {
      const request = { ID: id, keys: true };
      const { keys = [] } = await this.client.call("lease/timetolive", request, this.options);
      return keys.map(fromBase64).sort();
    });
    const rest = all.filter((key) => key > after);
    return { count: all.length, keys: rest.slice(0, limit), more: rest.length > limit };
  }

  private async queue(name: Bytes): Promise<Queue> {
    const read = (request: object) => this.range(name, request);
    const length = int((await read({ count_only: true })).count);
    if (length > MAX_SORTED_KEYS) return { name, length, contenders: [] };
    const queue = await read({ sort_target: "CREATE", sort_order: "ASCEND", limit: QUEUE_LIMIT });
    const contenders = (queue.kvs ?? []).map(entryOf).map(async (entry) => ({
      ...entry,
      isSecret: await mayBeSecret(toArray(entry.key), toArray(entry.value)),
    }));
    return { name, length: int(queue.count), contenders: await Promise.all(contenders) };
  }
}
