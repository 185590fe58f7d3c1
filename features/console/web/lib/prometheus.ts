// Reads Prometheus' text format, and computes the increase and the quantiles of its series.

export interface Sample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string | undefined>>;
  readonly value: number;
}

/** The cumulative count of observations by upper bound. */
export type Histogram = ReadonlyMap<number, number>;

const LINE = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/;
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)"/g;

function parseNumber(text: string): number {
  return Number(text.replace("Inf", "Infinity"));
}

export class Metrics {
  private readonly samples = new Map<string, Sample[]>();

  constructor(text: string) {
    for (const line of text.split("\n")) {
      const [, name, labelText = "", value] = LINE.exec(line) ?? [];
      if (name === undefined || value === undefined) continue;
      const pairs = [...labelText.matchAll(LABEL)].map(([, key = "", text]) => [key, text]);
      const labels = Object.fromEntries(pairs) as Sample["labels"];
      const series = this.samples.get(name) ?? [];
      series.push({ name, labels, value: parseNumber(value) });
      this.samples.set(name, series);
    }
  }

  series(name: string): readonly Sample[] {
    return this.samples.get(name) ?? [];
  }

  /** Returns undefined if the member does not export the metric. */
  sum(name: string, accept: (sample: Sample) => boolean = () => true): number | undefined {
    return this.samples
      .get(name)
      ?.filter(accept)
      .reduce((total, sample) => total + sample.value, 0);
  }

  /** Returns the hexadecimal ID of the member that exported the metrics. */
  get memberId(): string | undefined {
    return this.series("etcd_server_id")[0]?.labels.server_id;
  }

  /** Merges the accepted series of a histogram. */
  histogram(name: string, accept: (sample: Sample) => boolean = () => true): Histogram {
    const buckets = this.series(`${name}_bucket`).filter(accept);
    return mergeHistograms(
      buckets.map(({ labels, value }) => new Map([[parseNumber(labels.le ?? ""), value]])),
    );
  }
}

export function mergeHistograms(histograms: readonly Histogram[]): Histogram {
  const merged = new Map<number, number>();
  for (const histogram of histograms) {
    for (const [bound, count] of histogram) merged.set(bound, (merged.get(bound) ?? 0) + count);
  }
  return merged;
}

/** Returns the observations between two scrapes. There are none if the member has restarted. */
export function histogramIncrease(before: Histogram, after: Histogram): Histogram {
  const increase = new Map<number, number>();
  for (const [bound, count] of after) increase.set(bound, count - (before.get(bound) ?? 0));
  return [...increase.values()].some((count) => count < 0) ? new Map() : increase;
}

/** Interpolates like histogram_quantile. Returns undefined if there is no observation. */
export function quantile(histogram: Histogram, q: number): number | undefined {
  const rank = q * (histogram.get(Infinity) ?? 0);
  if (rank === 0) return undefined;
  let [lowerBound, lowerCount] = [0, 0];
  for (const [bound, count] of [...histogram].sort(([a], [b]) => a - b)) {
    if (bound === Infinity) break;
    if (count >= rank) {
      return lowerBound + ((bound - lowerBound) * (rank - lowerCount)) / (count - lowerCount);
    }
    [lowerBound, lowerCount] = [bound, count];
  }
  return lowerBound;
}
