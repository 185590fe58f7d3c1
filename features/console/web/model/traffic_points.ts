// Combines the members' traffic into the points of the charts. Each member counts in intervals of
// its own, so its counts are spread over the common intervals that they overlap.

import { quantile } from "../lib/prometheus";

/** The number of observations in each bucket, by its upper bound. They are not cumulative. */
export type Buckets = ReadonlyMap<number, number>;

/** One member's counts. The times are by the browser's clock. */
export interface Interval {
  readonly startMs: number;
  readonly endMs: number;
  readonly reads: number;
  readonly writes: number;
  readonly latency: Buckets;
  readonly fsync: Buckets;
}

/** Rates are per second, and latencies in seconds. A figure is undefined if it is unknown. */
export interface Point {
  /** The end of the point's interval. */
  readonly timeMs: number;
  readonly reads?: number;
  readonly writes?: number;
  readonly p50?: number;
  readonly p99?: number;
  /** By member ID. */
  readonly fsyncP99: ReadonlyMap<string, number | undefined>;
}

const MIN_STEP_MS = 5000;
const MAX_POINTS = 360;

export function stepOf(windowMs: number): number {
  return Math.max(MIN_STEP_MS, windowMs / MAX_POINTS);
}

/** An interval, and the share of it that lies in a point's interval. */
interface Part {
  readonly interval: Interval;
  readonly share: number;
}

function partsWithin(intervals: readonly Interval[], startMs: number, endMs: number): Part[] {
  return intervals
    .filter((interval) => interval.startMs < endMs && startMs < interval.endMs)
    .map((interval) => {
      const overlapMs = Math.min(interval.endMs, endMs) - Math.max(interval.startMs, startMs);
      return { interval, share: overlapMs / (interval.endMs - interval.startMs) };
    });
}

/** Divides by the time that the parts cover, so that an incomplete interval causes no dip. */
function rateOf(parts: readonly Part[], figure: "reads" | "writes"): number {
  let [count, coveredMs] = [0, 0];
  for (const { interval, share } of parts) {
    count += interval[figure] * share;
    coveredMs += (interval.endMs - interval.startMs) * share;
  }
  return (count * 1000) / coveredMs;
}

/** The parts may have different bounds, as they do in a mixed cluster. */
function quantileOf(parts: readonly Part[], figure: "latency" | "fsync", q: number) {
  const counts = new Map([[Infinity, 0]]);
  for (const { interval, share } of parts) {
    for (const [bound, count] of interval[figure]) {
      counts.set(bound, (counts.get(bound) ?? 0) + count * share);
    }
  }
  let total = 0;
  const sorted = [...counts].sort(([a], [b]) => a - b);
  return quantile(new Map(sorted.map(([bound, count]) => [bound, (total += count)])), q);
}

function pointOf(timeMs: number, members: readonly (readonly [string, Part[]])[]): Point {
  const present = members.map(([, parts]) => parts).filter((parts) => parts.length > 0);
  const total = (figure: "reads" | "writes") =>
    present.length > 0 ? present.reduce((sum, parts) => sum + rateOf(parts, figure), 0) : undefined;
  return {
    timeMs,
    reads: total("reads"),
    writes: total("writes"),
    p50: quantileOf(present.flat(), "latency", 0.5),
    p99: quantileOf(present.flat(), "latency", 0.99),
    fsyncP99: new Map(members.map(([id, parts]) => [id, quantileOf(parts, "fsync", 0.99)])),
  };
}

/** `members` has the intervals of each member ID, the oldest first. So has the result. */
export function pointsOf(
  members: ReadonlyMap<string, readonly Interval[]>,
  nowMs: number,
  windowMs: number,
): Point[] {
  const stepMs = stepOf(windowMs);
  // The newest point waits for every member that is still counting, or the sum would dip.
  const ends = [...members.values()].flatMap((intervals) => intervals.at(-1)?.endMs ?? []);
  const commonEndMs = Math.min(nowMs, ...ends.filter((endMs) => endMs > nowMs - 3 * stepMs));
  // Multiples of the step keep the older points still from one update to the next.
  const lastMs = Math.min(Math.floor(nowMs / stepMs), Math.ceil(commonEndMs / stepMs)) * stepMs;
  const points: Point[] = [];
  for (let timeMs = lastMs; timeMs >= nowMs - windowMs; timeMs -= stepMs) {
    const parts = [...members].map(
      ([id, intervals]) => [id, partsWithin(intervals, timeMs - stepMs, timeMs)] as const,
    );
    points.push(pointOf(timeMs, parts));
  }
  return points.reverse();
}
