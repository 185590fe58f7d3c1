// Leases, their keys, and the queues of locks and elections.
//
// A contender for the lock or election NAME puts the key NAME/LEASE, where LEASE is the hexadecimal
// ID of the key's lease. The key with the lowest create revision holds the lock.

import type { Client } from "../api/client";
import { Code, hasCode, onCode } from "../api/errors";
import { int } from "../api/messages";
import type { RequestOptions } from "../api/transport";
import { mapConcurrently } from "../lib/async";
import { type Bytes, fromBase64, toArray } from "../lib/bytes";
import { hexId } from "../lib/format";
import { type RangeSet, prefixRange, rangeFields } from "../lib/ranges";
import { mayBeSecret } from "../values/value";
import { type Entry, entryOf } from "./keys";

const MAX_QUEUES = 25;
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
  /** By the clock of performance.now(). */
  readonly expiresAt: number;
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
  /** etcd can only return all keys of a lease at once. This allows one such request. */
  readonly atAnyCost?: boolean;
}

/** Returns the name of the lock or election, if the key is a contender's. */
export function lockNameOf(key: Bytes, leaseId: string): Bytes | undefined {
  const suffix = `/${hexId(leaseId)}`;
  return key.endsWith(suffix) ? key.slice(0, -suffix.length) : undefined;
}

export class Leases {
  /** Cleared when no member turns out to have kvorum's RPC for pages of keys. */
  private canPageKeys = true;
  private readonly allKeys = new Map<string, Bytes[]>();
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
  async ids(): Promise<string[]> {
    const { leases = [] } = await this.client.call("lease/leases", {}, this.options);
    return leases.map(({ ID }) => ID).sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
  }

  /** Returns undefined if the lease does not exist. */
  async read(id: string, page: KeyPage): Promise<Lease | undefined> {
    const { TTL, grantedTTL } = await this.client.call(
      "lease/timetolive",
      { ID: id },
      this.options,
    );
    if (int(TTL) < 0) return undefined;
    const expiresAt = performance.now() + int(TTL) * 1000;
    const lease = { id, grantedSeconds: int(grantedTTL), expiresAt, keys: undefined };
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
    const readable = [...new Set(names)].filter((name) =>
      this.readable.covers(prefixRange(`${name}/`)),
    );
    return mapConcurrently(readable.sort().slice(0, MAX_QUEUES), (name) => this.queue(name));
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
    let all = this.allKeys.get(id);
    if (all === undefined) {
      const request = { ID: id, keys: true };
      const { keys = [] } = await this.client.call("lease/timetolive", request, this.options);
      all = keys.map(fromBase64).sort();
      this.allKeys.set(id, all);
    }
    const rest = all.filter((key) => key > after);
    return { count: all.length, keys: rest.slice(0, limit), more: rest.length > limit };
  }

  private async queue(name: Bytes): Promise<Queue> {
    const read = (request: object) =>
      this.client.call(
        "kv/range",
        { ...rangeFields(prefixRange(`${name}/`)), ...request },
        this.options,
      );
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
