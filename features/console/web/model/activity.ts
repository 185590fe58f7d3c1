// Samples the traffic of all members, and adds it up as `kvorumctl top` does.

import type { Client } from "../api/client";
import { Code, causeOf, hasCode } from "../api/errors";
import {
  type ActivityClient,
  type ActivityCounts,
  type ActivityResponse,
  type Counter,
  type SlowWatcher,
  int,
} from "../api/messages";
import { mapConcurrently } from "../lib/async";
import { type Bytes, fromBase64 } from "../lib/bytes";
import { type Peer, callPeer } from "./peers";

const SAMPLE_MS = 2000;
const ROWS = 12;
/** A row can be among the cluster's largest without being among those of each member. */
const ROWS_PER_MEMBER = 100;

/** The counters that each order adds up. */
const ORDERS = {
  operations: ["writes", "reads", "events"],
  writes: ["writes"],
  reads: ["reads"],
  events: ["events"],
  bytes: ["write_bytes", "read_bytes", "event_bytes"],
} as const;

export type Order = keyof typeof ORDERS;
/** Per second. */
export type Rates = Record<Counter, number>;

export interface Activity {
  readonly total: Rates;
  readonly prefixes: readonly { subject: Bytes; rates: Rates }[];
  readonly clients: readonly { subject: ActivityClient; rates: Rates }[];
  readonly slowWatchers: readonly (SlowWatcher & { member: string })[];
  /** The failed reads and writes per second by status code, the most frequent first. */
  readonly failures: readonly (readonly [string, number])[];
  readonly isApproximate: boolean;
}

export interface MemberSample {
  readonly name: string;
  readonly response: ActivityResponse;
}

export function weightOf(rates: Rates, order: Order): number {
  const counters: readonly Counter[] = ORDERS[order];
  return counters.reduce((sum, counter) => sum + rates[counter], 0);
}

function noRates(): Rates {
  return { writes: 0, write_bytes: 0, reads: 0, read_bytes: 0, events: 0, event_bytes: 0 };
}

function addCounts(rates: Rates, counts: ActivityCounts | undefined, seconds: number): void {
  for (const counter of Object.keys(rates) as Counter[]) {
    rates[counter] += int(counts?.[counter]) / seconds;
  }
}

class Ranking<T> {
  private readonly rows = new Map<string, { subject: T; rates: Rates }>();

  add(subject: T, counts: ActivityCounts | undefined, seconds: number): void {
    const id = JSON.stringify(subject);
    const row = this.rows.get(id) ?? { subject, rates: noRates() };
    addCounts(row.rates, counts, seconds);
    this.rows.set(id, row);
  }

  top(order: Order): { subject: T; rates: Rates }[] {
    return [...this.rows.values()]
      .sort((a, b) => weightOf(b.rates, order) - weightOf(a.rates, order))
      .slice(0, ROWS);
  }
}

export function mergeSamples(samples: readonly MemberSample[], order: Order): Activity {
  const total = noRates();
  const prefixes = new Ranking<Bytes>();
  const clients = new Ranking<ActivityClient>();
  const failures = new Map<string, number>();
  for (const { response } of samples) {
    const seconds = int(response.elapsed_microseconds) / 1e6;
    addCounts(total, response.total, seconds);
    for (const row of response.prefixes ?? []) {
      prefixes.add(fromBase64(row.prefix), row.counts, seconds);
    }
    for (const row of response.clients ?? []) clients.add(row.client ?? {}, row.counts, seconds);
    for (const { code, count } of response.failed ?? []) {
      failures.set(code, (failures.get(code) ?? 0) + int(count) / seconds);
    }
  }
  const slowWatchers = samples
    .flatMap(({ name, response }) =>
      (response.slow_watchers ?? []).map((w) => ({ ...w, member: name })),
    )
    .sort((a, b) => int(b.revisions_behind) - int(a.revisions_behind))
    .slice(0, ROWS);
  return {
    total,
    prefixes: prefixes.top(order),
    clients: clients.top(order),
    slowWatchers,
    failures: [...failures].sort(([, a], [, b]) => b - a),
    isApproximate: samples.some(({ response }) => response.approximate),
  };
}

/** Rejects if no member reports its activity. Otherwise `missing` explains each one that did not. */
export async function sampleActivity(
  client: Client,
  peers: readonly Peer[],
  query: { prefix: Bytes; depth: number; order: Order; signal: AbortSignal },
): Promise<{ activity: Activity; missing: string[] }> {
  const { prefix, depth, order, signal } = query;
  const request = {
    duration_milliseconds: SAMPLE_MS,
    prefix: btoa(prefix),
    depth,
    limit: ROWS_PER_MEMBER,
    order: order.toUpperCase(),
  };
  const samples: MemberSample[] = [];
  const missing: string[] = [];
  const errors: unknown[] = [];
  // Each sample holds one of the browser's connections, which the survey needs too.
  await mapConcurrently(peers, async (peer) => {
    const { name } = peer;
    try {
      samples.push({
        name,
        response: await callPeer(client, peer, "activity", request, { signal }),
      });
    } catch (error) {
      const lacksRpc = hasCode(error, Code.unimplemented);
      missing.push(`${name} (${lacksRpc ? "it does not report activity" : causeOf(error)})`);
      if (peer.target !== undefined) errors.push(error);
    }
  });
  if (samples.length === 0) throw errors.length > 0 ? errors[0] : new Error("no member responds");
  return { activity: mergeSamples(samples, order), missing: missing.sort() };
}
