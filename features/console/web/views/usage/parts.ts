// Divides the usage of a prefix into the parts that the treemap and the table show.

import { type PrefixUsage, int } from "../../api/messages";
import { type Bytes, fromBase64 } from "../../lib/bytes";

export interface Part {
  /** Undefined for the rest: the keys that are in none of the listed prefixes. */
  readonly prefix: Bytes | undefined;
  readonly keys: number;
  readonly liveBytes: number;
  readonly historyBytes: number;
  /** The largest first. They add up to this part, unless there are none. */
  readonly parts: readonly Part[];
}

export function bytesOf({ liveBytes, historyBytes }: Part): number {
  return liveBytes + historyBytes;
}

export function partOf(usage: PrefixUsage): Part {
  // Most keys start with "/". That prefix is replaced by its children, to save a useless level.
  const children = (usage.children ?? [])
    .flatMap((child) => (fromBase64(child.prefix) === "/" ? (child.children ?? [child]) : [child]))
    .map(partOf);
  const whole = {
    keys: int(usage.keys),
    liveBytes: int(usage.live_bytes),
    historyBytes: int(usage.history_bytes),
  };
  const remaining = (figure: keyof typeof whole) =>
    children.reduce((rest, child) => rest - child[figure], whole[figure]);
  const rest: Part = {
    prefix: undefined,
    keys: remaining("keys"),
    liveBytes: remaining("liveBytes"),
    historyBytes: remaining("historyBytes"),
    parts: [],
  };
  const parts = (children.length > 0 ? [...children, rest] : [])
    .filter((part) => bytesOf(part) > 0)
    .sort((a, b) => bytesOf(b) - bytesOf(a));
  return { prefix: fromBase64(usage.prefix), ...whole, parts };
}
