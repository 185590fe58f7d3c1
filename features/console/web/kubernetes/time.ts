// Formats times and durations as Kubernetes' JSON does.

import { DecodeError } from "../values/tree";

// The Unix time of Go's zero time, which JSON shows as null.
const ZERO_TIME = -62135596800n;
const SECOND = 1_000_000_000n;

/** Returns RFC 3339 in UTC, with microseconds if `nanoseconds` is given. */
export function formatTime(seconds: bigint, nanoseconds?: bigint): string | null {
  if (seconds === ZERO_TIME) return null;
  const date = new Date(Number(seconds) * 1000);
  const fraction = nanoseconds ?? 0n;
  if (Number.isNaN(date.getTime()) || fraction < 0n || fraction >= SECOND) {
    throw new DecodeError("it contains an invalid time");
  }
  const suffix = nanoseconds === undefined ? "" : "." + String(fraction / 1000n).padStart(6, "0");
  return date.toISOString().replace(".000", suffix);
}

/** Returns value / 10^digits without trailing zeros. */
function decimal(value: bigint, digits: number): string {
  const text = String(value).padStart(digits + 1, "0");
  return `${text.slice(0, -digits)}.${text.slice(-digits)}`.replace(/\.?0*$/, "");
}

/** Returns the notation of Go's time.Duration, such as "1h0m30s" or "1.5ms". */
export function formatDuration(nanoseconds: bigint): string {
  if (nanoseconds < 0n) return "-" + formatDuration(-nanoseconds);
  if (nanoseconds === 0n) return "0s";
  if (nanoseconds < 1000n) return `${String(nanoseconds)}ns`;
  if (nanoseconds < 1_000_000n) return `${decimal(nanoseconds, 3)}µs`;
  if (nanoseconds < SECOND) return `${decimal(nanoseconds, 6)}ms`;
  const minutes = nanoseconds / (60n * SECOND);
  return [
    minutes >= 60n ? `${String(minutes / 60n)}h` : "",
    minutes > 0n ? `${String(minutes % 60n)}m` : "",
    `${decimal(nanoseconds % (60n * SECOND), 9)}s`,
  ].join("");
}
