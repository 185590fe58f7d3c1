// Derives the `kvorumctl restore-keys` command that undoes a delete.

import { type AuditChange, int } from "../api/messages";
import { type Bytes, fromBase64 } from "../lib/bytes";
import { type KeyRange, prefixEnd, rangeOf } from "../lib/ranges";
import { shellWord } from "../lib/shell";

/** Linux limits an argument to 128 KiB, and nobody reads a command of that size. */
const MAX_PREFIX_BYTES = 1000;

/** Returns the keys that a change has written or deleted. */
export function rangeOfChange({ kind, key, range_key, range_end }: AuditChange): KeyRange {
  return kind === "DELETE_RANGE"
    ? rangeOf(fromBase64(range_key), fromBase64(range_end))
    : rangeOf(fromBase64(key), "");
}

/** Returns the longest prefix that all keys of the range have. */
function coveringPrefix({ start, end }: KeyRange): Bytes {
  let prefix = start.slice(0, MAX_PREFIX_BYTES);
  while (prefix !== "" && prefixEnd(prefix) < end) prefix = prefix.slice(0, -1);
  return prefix;
}

/**
 * Restores only keys under `searched`. Returns undefined for a put, and for the end of a lease,
 * whose keys the command would skip.
 */
export function undoCommand(change: AuditChange, searched: Bytes): string | undefined {
  if (change.kind !== "DELETE" && change.kind !== "DELETE_RANGE") return undefined;
  const covering = coveringPrefix(rangeOfChange(change));
  const [prefix = ""] = (searched.startsWith(covering) ? searched : covering).split("\0");
  const revision = String(int(change.revision) - 1);
  return `kvorumctl restore-keys --prefix ${shellWord(prefix)} --from-revision ${revision}`;
}
