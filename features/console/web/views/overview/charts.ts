// The overview's charts, and the choice of their time range.

import { href } from "../../app/routes";
import type { Context } from "../../app/view";
import { childController, poll } from "../../lib/async";
import { printable } from "../../lib/bytes";
import { decimal, latency } from "../../lib/format";
import type { Peer } from "../../model/peers";
import { Traffic } from "../../model/traffic";
import { type Point, stepOf } from "../../model/traffic_points";
import { LiveChart } from "../../ui/chart";
import { h, render } from "../../ui/dom";
import { segmented } from "../../ui/widgets";

/** The first is the default. `name` appears in the URL. */
const RANGES = [
  { name: "5m", label: "5 min", seconds: 300 },
  { name: "15m", label: "15 min", seconds: 900 },
  { name: "1h", label: "1 h", seconds: 3600 },
  { name: "6h", label: "6 h", seconds: 6 * 3600 },
  { name: "12h", label: "12 h", seconds: 12 * 3600 },
] as const;
const MAX_PAUSE_MS = 20_000;

/** Outlives the view, so that the scrapes of etcd's members are kept when the user returns. */
const traffic = new Traffic();

export class TrafficCharts {
  readonly element: HTMLElement;
  private readonly choice = h("div.actions");
  private readonly note = h("p.muted.small");
  private readonly requests: LiveChart;
  private readonly latencies: LiveChart;
  private readonly fsyncs: LiveChart;
  private polling: AbortController | undefined;

  constructor(private readonly context: Context) {
    const { signal } = context;
    const rates = { format: decimal, minScale: 4 };
    const times = { format: latency, minScale: 0.002 };
    this.requests = new LiveChart({ title: "Requests", unit: "per second", ...rates }, signal);
    this.latencies = new LiveChart({ title: "Latency", unit: "of writes", ...times }, signal);
    this.fsyncs = new LiveChart({ title: "WAL fsync", unit: "p99", ...times }, signal);
    this.element = h(
      "section.traffic",
      { "aria-label": "Traffic" },
      h("header.toolbar", {}, h("h2", {}, "Traffic"), this.note, this.choice),
      h("div.charts", {}, this.requests.element, this.latencies.element, this.fsyncs.element),
    );
  }

  /** Shows the range with this name, or the default one. */
  select(rangeName: string | undefined): void {
    const { client, cluster } = this.context;
    const { name, seconds } = RANGES.find((range) => range.name === rangeName) ?? RANGES[0];
    const choices = RANGES.map((range) => [range.name, range.label] as const);
    const choose = (range: string) => {
      location.replace(href("overview", { range }));
    };
    render(this.choice, segmented("Time range", choices, name, choose));
    this.polling?.abort();
    this.polling = childController(this.context.signal);
    const { signal } = this.polling;
    const windowMs = seconds * 1000;
    const step = async () => {
      const peers = await cluster.peers();
      const { points, omissions } = await traffic.read(client, peers, { windowMs, signal });
      if (signal.aborted) return;
      this.draw(points, peers, seconds);
      render(
        this.note,
        omissions.length > 0 && printable(`Not included: ${omissions.join(", ")}.`),
      );
    };
    this.draw([], [], seconds);
    const pauseMs = Math.min(stepOf(windowMs) / 2, MAX_PAUSE_MS);
    // The overview reports a failed survey.
    poll(step, { signal, pauseMs, onError: () => undefined });
  }

  private draw(points: readonly Point[], peers: readonly Peer[], seconds: number): void {
    const series = (label: string, valueOf: (point: Point) => number | undefined) => ({
      label,
      points: points.map((point) => ({ timeMs: point.timeMs, value: valueOf(point) })),
    });
    const rates = [series("Reads", (p) => p.reads), series("Writes", (p) => p.writes)];
    this.requests.show(rates, seconds);
    this.latencies.show([series("p50", (p) => p.p50), series("p99", (p) => p.p99)], seconds);
    const fsyncs = peers.map(({ id, name }) => series(name, (p) => p.fsyncP99.get(id)));
    this.fsyncs.show(fsyncs, seconds);
  }
}
