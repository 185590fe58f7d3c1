// Derives the traffic of etcd and of earlier releases, which keep no history of it, from consecutive
// scrapes of their metrics.

import { type Histogram, type Metrics, histogramIncrease } from "../lib/prometheus";
import type { Buckets, Interval } from "./traffic_points";

/** Two scrapes that are further apart, as after a visit to another view, yield no interval. */
const MAX_GAP_MS = 60_000;
/** A shorter interval, as after reopening the overview, has too few requests for a rate. */
const MIN_GAP_MS = 1000;
const MAX_INTERVALS = 1500;
const WRITE_METHODS = ["Put", "DeleteRange", "Txn"];

/** The cumulative figures of one member. */
export interface Scrape {
  readonly timeMs: number;
  readonly reads: number;
  readonly writes: number;
  readonly latency: Histogram;
  readonly fsync: Histogram;
}

export function scrapeOf(metrics: Metrics, timeMs: number): Scrape {
  const handled = (methods: string[]) =>
    metrics.sum("grpc_server_handled_total", ({ labels }) =>
      methods.includes(labels.grpc_method ?? ""),
    ) ?? 0;
  const latencyOf = (name: string, label: string) =>
    metrics.histogram(name, ({ labels }) => WRITE_METHODS.includes(labels[label] ?? ""));
  const latency = latencyOf("etcd_server_request_duration_seconds", "type");
  return {
    timeMs,
    reads: handled(["Range", "RangeStream"]),
    writes: handled(WRITE_METHODS),
    // Older etcd releases export only this histogram, and only with --metrics extensive.
    latency: latency.size > 0 ? latency : latencyOf("grpc_server_handling_seconds", "grpc_method"),
    fsync: metrics.histogram("etcd_disk_wal_fsync_duration_seconds"),
  };
}

function bucketsBetween(before: Histogram, after: Histogram): Buckets {
  const sorted = [...histogramIncrease(before, after)].sort(([a], [b]) => a - b);
  return new Map(sorted.map(([bound, count], i) => [bound, count - (sorted[i - 1]?.[1] ?? 0)]));
}

/** The intervals between the scrapes of one member. */
export class ScrapeHistory {
  intervals: readonly Interval[] = [];
  private previous: Scrape | undefined;

  add(after: Scrape): void {
    const before = this.previous;
    const elapsedMs = after.timeMs - (before?.timeMs ?? -Infinity);
    if (elapsedMs >= 0 && elapsedMs < MIN_GAP_MS) return;
    this.previous = after;
    if (before === undefined || elapsedMs < 0 || elapsedMs > MAX_GAP_MS) return;
    const [reads, writes] = [after.reads - before.reads, after.writes - before.writes];
    // The member has restarted.
    if (reads < 0 || writes < 0) return;
    const interval = {
      startMs: before.timeMs,
      endMs: after.timeMs,
      reads,
      writes,
      latency: bucketsBetween(before.latency, after.latency),
      fsync: bucketsBetween(before.fsync, after.fsync),
    };
    this.intervals = [...this.intervals, interval].slice(-MAX_INTERVALS);
  }
}
