// Derives request rates and latencies from consecutive scrapes of the members' metrics.

import type { Client } from "../api/client";
import {
  type Histogram,
  Metrics,
  histogramIncrease,
  mergeHistograms,
  quantile,
} from "../lib/prometheus";
import type { Peer } from "./cluster";

export const WINDOW_MS = 5 * 60_000;
/** Two scrapes that are further apart, as after a visit to another view, yield no point. */
const MAX_GAP_MS = 15_000;
/** A shorter interval, as after reopening the overview, has too few requests for a rate. */
const MIN_GAP_MS = 1000;
const WRITE_METHODS = ["Put", "DeleteRange", "Txn"];
const KV_METHODS = ["Range", ...WRITE_METHODS];

/** The cumulative figures of one member. */
export interface Scrape {
  readonly timeMs: number;
  readonly reads: number;
  readonly writes: number;
  readonly latency: Histogram;
  readonly fsync: Histogram;
}

/** Rates are per second, and latencies in seconds. A figure is undefined if it is unknown. */
export interface Point {
  readonly timeMs: number;
  readonly reads?: number;
  readonly writes?: number;
  readonly p50?: number;
  readonly p99?: number;
  /** By member ID. */
  readonly fsyncP99: ReadonlyMap<string, number | undefined>;
}

export function scrapeOf(metrics: Metrics, timeMs: number): Scrape {
  const handled = (methods: string[]) =>
    metrics.sum("grpc_server_handled_total", ({ labels }) =>
      methods.includes(labels.grpc_method ?? ""),
    ) ?? 0;
  const latencyOf = (name: string, label: string) =>
    metrics.histogram(name, ({ labels }) => KV_METHODS.includes(labels[label] ?? ""));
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

export class Traffic {
  points: Point[] = [];
  private previous = new Map<string, Scrape>();

  async update(client: Client, peers: readonly Peer[], signal: AbortSignal): Promise<void> {
    const scrapes = new Map<string, Scrape>();
    // A member that fails is left out. The overview reports its state.
    await Promise.allSettled(
      peers.map(async ({ id, endpoint }) => {
        if (endpoint === undefined) return;
        const text = await client.fetchText(endpoint, "/metrics", { signal, timeoutMs: 3000 });
        scrapes.set(id, scrapeOf(new Metrics(text), Date.now()));
      }),
    );
    this.add(scrapes, Date.now());
  }

  /** `scrapes` is by member ID. */
  add(scrapes: Map<string, Scrape>, timeMs: number): void {
    const sinceLastMs = timeMs - (this.points[this.points.length - 1]?.timeMs ?? -Infinity);
    if (sinceLastMs >= 0 && sinceLastMs < MIN_GAP_MS) return;
    const intervals = [...scrapes].flatMap(([id, after]) => {
      const before = this.previous.get(id);
      if (before === undefined) return [];
      const elapsedMs = after.timeMs - before.timeMs;
      const hasRestarted = after.reads < before.reads || after.writes < before.writes;
      if (elapsedMs <= 0 || elapsedMs > MAX_GAP_MS || hasRestarted) return [];
      return {
        id,
        reads: ((after.reads - before.reads) * 1000) / elapsedMs,
        writes: ((after.writes - before.writes) * 1000) / elapsedMs,
        latency: histogramIncrease(before.latency, after.latency),
        fsync: histogramIncrease(before.fsync, after.fsync),
      };
    });
    const total = (figure: "reads" | "writes") =>
      intervals.length === 0 ? undefined : intervals.reduce((sum, i) => sum + i[figure], 0);
    const latency = mergeHistograms(intervals.map((interval) => interval.latency));
    this.previous = scrapes;
    this.points = this.points.filter((point) => point.timeMs > timeMs - WINDOW_MS);
    this.points.push({
      timeMs,
      reads: total("reads"),
      writes: total("writes"),
      p50: quantile(latency, 0.5),
      p99: quantile(latency, 0.99),
      fsyncP99: new Map(intervals.map(({ id, fsync }) => [id, quantile(fsync, 0.99)])),
    });
  }
}
