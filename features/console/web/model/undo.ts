// Derives the `kvorumctl restore-keys` command that undoes a delete.

import { type AuditChange, int } from "../api/messages";
import { fromBase64 } from "../lib/bytes";
import { type KeyRange, rangeOf } from "../lib/ranges";

/** Returns the keys that a change has written or deleted. */
export function rangeOfChange({ kind, key, range_key, range_end }: AuditChange): KeyRange {
  return kind === "DELETE_RANGE"
    ? rangeOf(fromBase64(range_key), fromBase64(range_end))
    : rangeOf(fromBase64(key), "");
}

/** Returns undefined for a put, and for the end of a lease, whose keys the command would skip. */
export function undoCommand(change: AuditChange): string | undefined {
  if (change.kind !== "DELETE" && change.kind !== "DELETE_RANGE") return undefined;
  return `kvorumctl restore-keys --deleted-at ${String(int(change.revision))}`;
}
