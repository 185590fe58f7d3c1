// Formats numbers, sizes, times and IDs for display.

const integers = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const times = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

export function count(value: number): string {
  return integers.format(value);
}

/** Returns, for example, "1 key" or "1,200 keys". */
export function plural(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
}

/** Keeps one decimal for small values. */
export function decimal(value: number): string {
  return value < 10 ? String(Math.round(value * 10) / 10) : count(value);
}

/** Uses decimal units, as etcdctl and kvorumctl do. */
export function size(bytes: number): string {
  let value = bytes;
  for (const unit of ["B", "kB", "MB", "GB", "TB"]) {
    if (value < 999.5) return `${decimal(value)} ${unit}`;
    value /= 1000;
  }
  return `${decimal(value)} PB`;
}

export function percent(fraction: number): string {
  return fraction > 0 && fraction < 0.001 ? "<0.1%" : `${decimal(fraction * 100)}%`;
}

export function latency(seconds: number): string {
  return seconds < 1 ? `${decimal(seconds * 1000)} ms` : `${decimal(seconds)} s`;
}

/** Rounds down to one unit, such as "90 s", "5 min" or "20 days". */
export function duration(seconds: number): string {
  if (seconds < 120) return `${count(Math.floor(seconds))} s`;
  if (seconds < 2 * 3600) return `${count(Math.floor(seconds / 60))} min`;
  if (seconds < 2 * 86400) return `${count(Math.floor(seconds / 3600))} h`;
  return plural(Math.floor(seconds / 86400), "day");
}

/** Returns, for example, "0:09", "1:40" or "12:00:00". From two days on, it equals `duration`. */
export function countdown(seconds: number): string {
  if (seconds >= 2 * 86400) return duration(seconds);
  const [hours, minutes] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60];
  const units = hours > 0 ? [hours, minutes, seconds % 60] : [minutes, seconds % 60];
  return units.map((unit, i) => String(unit).padStart(i === 0 ? 1 : 2, "0")).join(":");
}

export function dateTime(unixMilliseconds: number): string {
  const date = new Date(unixMilliseconds);
  return Number.isNaN(date.getTime()) ? "an unknown time" : times.format(date);
}

/** Converts a 64-bit ID from the decimal form of the JSON API to the hexadecimal one of etcdctl. */
export function hexId(id: string): string {
  return BigInt(id).toString(16);
}

/** The inverse of hexId. Returns undefined unless the text is a lease ID. */
export function parseLeaseId(text: string): string | undefined {
  const [, sign, digits] = /^(-?)([0-9a-f]{1,16})$/i.exec(text.trim()) ?? [];
  if (digits === undefined) return undefined;
  const id = BigInt(`0x${digits}`) * BigInt(sign === "-" ? -1 : 1);
  return id !== 0n && BigInt.asIntN(64, id) === id ? id.toString() : undefined;
}

/** Shortens a long text in the middle, because keys differ most at their ends. */
export function abbreviate(text: string, maxLength = 300): string {
  if (text.length <= maxLength) return text;
  const shortened = `${text.slice(0, maxLength / 2)}…${text.slice(-maxLength / 2)}`;
  // Removes the halves of surrogate pairs that were cut.
  return shortened.replace(/\p{Cs}/gu, "");
}
