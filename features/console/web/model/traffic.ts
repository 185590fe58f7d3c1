// Reads the members' recent request rates and latencies (proto/traffic.proto).

import type { Client } from "../api/client";
import { Code, causeOf, hasCode } from "../api/errors";
import { type Int64, type TrafficResponse, int } from "../api/messages";
import type { RequestOptions } from "../api/transport";
import { duration } from "../lib/format";
import { Metrics } from "../lib/prometheus";
import { type Peer, callPeer } from "./peers";
import { type Buckets, type Interval, type Point, pointsOf, stepOf } from "./traffic_points";
import { ScrapeHistory, scrapeOf } from "./traffic_scrapes";

const TIMEOUT_MS = 5000;

function bucketsOf(bounds: readonly number[] = [], counts: readonly Int64[] = []): Buckets {
  return new Map(counts.map((count, i) => [bounds[i] ?? Infinity, int(count)]));
}

function intervalsOf(response: TrafficResponse, nowMs: number): Interval[] {
  return (response.intervals ?? [])
    .filter((interval) => int(interval.duration_milliseconds) > 0)
    .map((interval) => {
      const endMs = nowMs - int(interval.age_milliseconds);
      return {
        startMs: endMs - int(interval.duration_milliseconds),
        endMs,
        reads: int(interval.reads),
        writes: int(interval.writes),
        latency: bucketsOf(response.latency_bounds, interval.latency_counts),
        fsync: bucketsOf(response.fsync_bounds, interval.fsync_counts),
      };
    });
}

export class Traffic {
  private readonly scrapes = new Map<string, ScrapeHistory>();

  /** `omissions` explains each member whose requests are missing from some or all points. */
  async read(
    client: Client,
    peers: readonly Peer[],
    { windowMs, signal }: { windowMs: number; signal: AbortSignal },
  ): Promise<{ points: Point[]; omissions: string[] }> {
    const members = new Map<string, readonly Interval[]>();
    const omissions: string[] = [];
    const options = { signal, timeoutMs: TIMEOUT_MS };
    await Promise.all(
      peers.map(async (peer) => {
        try {
          members.set(peer.id, await this.readMember(client, peer, windowMs, options));
        } catch (error) {
          omissions.push(`${peer.name} (${causeOf(error)})`);
        }
      }),
    );
    const nowMs = Date.now();
    const startOf = (intervals: readonly Interval[]) =>
      Math.max(intervals[0]?.startMs ?? nowMs, nowMs - windowMs);
    const earliestMs = Math.min(...[...members.values()].map(startOf));
    for (const { id, name } of peers) {
      const startMs = startOf(members.get(id) ?? []);
      if (!members.has(id) || startMs < earliestMs + 3 * stepOf(windowMs)) continue;
      omissions.push(`${name} (before the last ${duration((nowMs - startMs) / 1000)})`);
    }
    return { points: pointsOf(members, nowMs, windowMs), omissions: omissions.sort() };
  }

  private async readMember(client: Client, peer: Peer, windowMs: number, options: RequestOptions) {
    try {
      const request = { window_seconds: windowMs / 1000 };
      return intervalsOf(await callPeer(client, peer, "traffic", request, options), Date.now());
    } catch (error) {
      if (!hasCode(error, Code.unimplemented) || peer.target?.isRelayed !== false) throw error;
      const metrics = new Metrics(
        await client.fetchText(peer.target.endpoint, "/metrics", options),
      );
      // The difference between the counters of two members would appear as traffic.
      if (metrics.memberId !== peer.id)
        throw new Error("another member responded", { cause: error });
      const history = this.scrapes.get(peer.id) ?? new ScrapeHistory();
      this.scrapes.set(peer.id, history);
      history.add(scrapeOf(metrics, Date.now()));
      return history.intervals;
    }
  }
}
