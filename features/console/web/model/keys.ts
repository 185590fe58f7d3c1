// Reads and writes single keys. Every write is guarded by the revision that the user has seen.

import type { Client } from "../api/client";
import { type KeyValue, int } from "../api/messages";
import { type Bytes, fromBase64 } from "../lib/bytes";
import { keyRange } from "../lib/ranges";
import type { Access } from "./access";

/** Kubernetes' default --etcd-prefix. A write that bypasses its API server can break it. */
const KUBERNETES_PREFIX = "/registry/";

export interface Entry {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The decimal ID, if the key has a lease. */
  readonly lease: string | undefined;
}

export function entryOf(kv: KeyValue): Entry {
  return {
    key: fromBase64(kv.key),
    value: fromBase64(kv.value),
    createRevision: int(kv.create_revision),
    modRevision: int(kv.mod_revision),
    version: int(kv.version),
    lease: kv.lease,
  };
}

/** Reads the key at a revision, or now. `entry` is undefined if the key does not exist then. */
export async function readKey(
  client: Client,
  key: Bytes,
  options: { signal: AbortSignal; revision?: number; keysOnly?: boolean },
): Promise<{ entry: Entry | undefined; storeRevision: number }> {
  const request = {
    key: btoa(key),
    revision: options.revision,
    keys_only: options.keysOnly,
    serializable: !client.hasQuorum,
  };
  const { kvs, header } = await client.call("kv/range", request, { signal: options.signal });
  return { entry: kvs?.[0] && entryOf(kvs[0]), storeRevision: int(header?.revision) };
}

/** Returns why the console does not change the key, or undefined if it may. */
export function whyReadOnly(key: Bytes, access: Access): string | undefined {
  if (key.startsWith(KUBERNETES_PREFIX)) {
    return `Keys under ${KUBERNETES_PREFIX} belong to Kubernetes. Change them with kubectl.`;
  }
  if (!access.writable.covers(keyRange(key))) return "Your roles do not allow writing this key.";
  // The guard compares the key's revision, which is a read.
  if (!access.readable.covers(keyRange(key))) return "Your roles do not allow reading this key.";
  return undefined;
}

export interface Change {
  readonly key: Bytes;
  /** The state that the change replaces. Undefined if the key must not exist. */
  readonly base: Entry | undefined;
  /** Undefined deletes the key. */
  readonly value: Bytes | undefined;
  /**
   * The lease that the key had before it was deleted. It gets this lease again if the change creates
   * it, because a key that should expire, such as a lock, must not become permanent.
   */
  readonly formerLease?: string;
}

/** Returns the lease with which the change creates the key, if it does. */
export function leaseToRestore({ base, value, formerLease }: Change): string | undefined {
  return base === undefined && value !== undefined ? formerLease : undefined;
}

export async function leaseExists(client: Client, id: string): Promise<boolean> {
  const { TTL } = await client.call("lease/timetolive", { ID: id }, { requireLeader: true });
  return int(TTL) >= 0;
}

export type Outcome = { applied: true } | { applied: false; current: Entry | undefined };

/** Applies the change unless the key differs from its base. The key keeps its lease. */
export async function applyChange(client: Client, change: Change): Promise<Outcome> {
  const { key, base, value } = change;
  const target = { key: btoa(key) };
  const lease = { lease: leaseToRestore(change), ignore_lease: base?.lease !== undefined };
  const operation =
    value === undefined
      ? { request_delete_range: target }
      : { request_put: { ...target, value: btoa(value), ...lease } };
  const { succeeded, responses } = await client.write("kv/txn", {
    compare: [{ ...target, target: "MOD", result: "EQUAL", mod_revision: base?.modRevision ?? 0 }],
    success: [operation],
    failure: [{ request_range: target }],
  });
  if (succeeded) return { applied: true };
  const current = responses?.[0]?.response_range?.kvs?.[0];
  return { applied: false, current: current && entryOf(current) };
}
