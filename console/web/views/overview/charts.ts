// The overview's live charts.

import type { Context } from "../../app/view";
import { poll } from "../../lib/async";
import { decimal, latency } from "../../lib/format";
import type { Peer } from "../../model/cluster";
import { type Point, Traffic } from "../../model/traffic";
import { LiveChart, type Series } from "../../ui/chart";
import { h } from "../../ui/dom";

const PAUSE_MS = 2000;

/** Outlives the view, so that the charts keep their past when the user returns. */
const traffic = new Traffic();

function series(label: string, valueOf: (point: Point) => number | undefined): Series {
  return { label, points: traffic.points.map((p) => ({ timeMs: p.timeMs, value: valueOf(p) })) };
}

export function trafficCharts({ client, cluster, signal }: Context): HTMLElement {
  const inSeconds = { format: latency, minScale: 0.002 };
  const requests = new LiveChart(
    { title: "Requests", unit: "per second", format: decimal, minScale: 4 },
    signal,
  );
  const latencies = new LiveChart(
    { title: "Latency", unit: "reads and writes", ...inSeconds },
    signal,
  );
  const fsyncs = new LiveChart({ title: "WAL fsync", unit: "p99", ...inSeconds }, signal);
  const show = (peers: readonly Peer[]) => {
    if (signal.aborted) return;
    requests.show([series("Reads", (p) => p.reads), series("Writes", (p) => p.writes)]);
    latencies.show([series("p50", (p) => p.p50), series("p99", (p) => p.p99)]);
    fsyncs.show(peers.map(({ id, name }) => series(name, (p) => p.fsyncP99.get(id))));
  };
  const step = async () => {
    const peers = await cluster.peers();
    await traffic.update(client, peers, signal);
    show(peers);
  };
  show([]);
  // The overview reports a failed survey.
  poll(step, { signal, pauseMs: PAUSE_MS, onError: () => undefined });
  return h("div.charts", {}, requests.element, latencies.element, fsyncs.element);
}
