// A live line chart. Its legend shows the latest values as text.

import { Chart, LineController, LineElement, LinearScale, PointElement, Tooltip } from "chart.js";

import { dateTime } from "../lib/format";
import { h, render } from "./dom";
import { onThemeChange, seriesColor, themeColor } from "./theme";
import { card, nameText } from "./widgets";

Chart.register(LineController, LineElement, LinearScale, PointElement, Tooltip);

/** The time axis has the shortest of these steps that yields at most MAX_STEPS of them. */
const STEPS_SECONDS = [60, 300, 900, 3600, 7200, 10_800];
const MAX_STEPS = 5;

export interface Series {
  readonly label: string;
  /** Undefined leaves a gap. */
  readonly points: readonly { timeMs: number; value: number | undefined }[];
}

export interface ChartOptions {
  readonly title: string;
  readonly unit: string;
  readonly format: (value: number) => string;
  /** The axis extends at least to this value. */
  readonly minScale: number;
}

function agoText(seconds: number): string {
  if (seconds === 0) return "now";
  return seconds % 3600 === 0 ? `${String(seconds / 3600)} h` : `${String(seconds / 60)} min`;
}

export class LiveChart {
  readonly element: HTMLElement;
  private readonly legend = h("div.legend");
  private readonly chart: Chart<"line">;
  private series: readonly Series[] = [];
  private spanSeconds = 0;

  constructor(
    private readonly options: ChartOptions,
    signal: AbortSignal,
  ) {
    const canvas = h("canvas", { role: "img", "aria-label": `Chart: ${options.title}` });
    this.element = card(options.title, [this.legend, h("div.chart", {}, canvas)], options.unit);
    this.chart = new Chart(canvas, { type: "line", data: { datasets: [] } });
    this.draw();
    onThemeChange(signal, () => {
      this.draw();
    });
    signal.addEventListener("abort", () => {
      this.chart.destroy();
    });
  }

  show(series: readonly Series[], spanSeconds: number): void {
    [this.series, this.spanSeconds] = [series, spanSeconds];
    this.draw();
    const values = series.flatMap(({ points }) => points.flatMap(({ value }) => value ?? []));
    const { title, format } = this.options;
    const peak = values.length > 0 ? `. The highest value is ${format(Math.max(...values))}` : "";
    this.chart.canvas.ariaLabel = `Chart: ${title}${peak}`;
    const items = series.map(({ label, points }, i) => {
      const latest = points[points.length - 1]?.value;
      return h(
        "span",
        {},
        h("span.swatch", { style: `background: var(--${seriesColor(i)})` }),
        nameText(label),
        h("strong", {}, latest === undefined ? "–" : this.options.format(latest)),
      );
    });
    render(this.legend, items);
  }

  private draw(): void {
    const now = Math.max(0, ...this.series.flatMap(({ points }) => points.map((p) => p.timeMs)));
    this.chart.options = this.chartOptions(now);
    this.chart.data.datasets = this.series.map(({ label, points }, i) => ({
      label,
      data: points.map(({ timeMs, value }) => ({ x: (now - timeMs) / 1000, y: value ?? NaN })),
      borderColor: themeColor(seriesColor(i)),
      backgroundColor: themeColor(seriesColor(i)),
      borderWidth: 1.75,
      cubicInterpolationMode: "monotone",
      // A point between two gaps has no line.
      pointRadius: points.map((_, j) =>
        (points[j - 1]?.value ?? points[j + 1]?.value) === undefined ? 1.5 : 0,
      ),
    }));
    this.chart.update();
  }

  private chartOptions(nowMs: number): Chart<"line">["options"] {
    const { spanSeconds } = this;
    const { format, minScale } = this.options;
    const font = { size: 11, family: getComputedStyle(document.body).fontFamily };
    const ticks = { color: themeColor("text-muted"), font, maxRotation: 0 };
    return {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: "index", intersect: false },
      scales: {
        x: {
          type: "linear",
          reverse: true,
          min: 0,
          max: spanSeconds,
          grid: { display: false, drawBorder: false },
          ticks: {
            ...ticks,
            stepSize: STEPS_SECONDS.find((step) => spanSeconds <= step * MAX_STEPS),
            callback: (value) => agoText(Number(value)),
          },
        },
        y: {
          min: 0,
          suggestedMax: minScale,
          grid: { color: themeColor("border"), drawBorder: false, tickLength: 0 },
          ticks: { ...ticks, maxTicksLimit: 4, padding: 6, callback: (v) => format(Number(v)) },
        },
      },
      plugins: {
        tooltip: {
          callbacks: {
            title: ([item]) => dateTime(nowMs - (item?.parsed.x ?? 0) * 1000),
            label: ({ dataset, parsed }) =>
              ` ${dataset.label ?? ""}: ${Number.isNaN(parsed.y) ? "–" : format(parsed.y)}`,
          },
        },
      },
    };
  }
}
