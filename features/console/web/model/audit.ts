// Finds out who changed a key. Only the member that proposed a change logs it, so the console
// searches the audit logs of all members.

import type { Client } from "../api/client";
import { Code, causeOf, hasCode, isTemporary } from "../api/errors";
import { type AuditChange, type AuditGap, int } from "../api/messages";
import type { Bytes } from "../lib/bytes";
import { type Peer, callPeer } from "./peers";

/** A member searches for about a second in each request. */
const MAX_REQUESTS = 5;
const RECORDS_PER_REQUEST = 200;

interface Failure {
  readonly name: string;
  readonly cause: string;
  readonly isTemporary: boolean;
}

export interface Authors {
  readonly byRevision: ReadonlyMap<number, AuditChange>;
  /** The names of the members that have no audit log, or exclude the key from it. */
  readonly unlogged: readonly string[];
  /** The members whose log could not be searched completely. */
  readonly failures: readonly Failure[];
  /** The distinct reasons of the gaps in the searched part of the logs. */
  readonly gapReasons: readonly string[];
}

export interface AuthorQuery {
  readonly key: Bytes;
  /** All changes from this revision on are wanted. */
  readonly minRevision: number;
  /** The number of the newest changes before `minRevision` that are wanted too. */
  readonly olderChanges: number;
  readonly signal: AbortSignal;
}

/** Returns false if the member does not log the key. */
async function searchMember(
  client: Client,
  peer: Peer,
  { key, minRevision, olderChanges, signal }: AuthorQuery,
  add: (change: AuditChange) => void,
  gaps: AuditGap[],
): Promise<boolean> {
  const from = olderChanges > 0 ? 0 : minRevision;
  const request = { key: btoa(key), min_revision: from, limit: RECORDS_PER_REQUEST };
  let older = 0;
  let cursor: string | undefined;
  for (let i = 0; i < MAX_REQUESTS; i++) {
    const body = { ...request, cursor };
    const page = await callPeer(client, peer, "audit_search", body, { signal });
    if (!page.enabled || page.excluded) return false;
    page.changes?.forEach(add);
    gaps.push(...(page.gaps ?? []));
    cursor = page.next_cursor;
    older += page.changes?.filter(({ revision }) => int(revision) < minRevision).length ?? 0;
    if (cursor === undefined || (olderChanges > 0 && older >= olderChanges)) return true;
  }
  throw new Error("the log is too long; use kvorumctl history");
}

/** Requires the root role. */
export async function findAuthors(
  client: Client,
  peers: readonly Peer[],
  query: AuthorQuery,
): Promise<Authors> {
  const byRevision = new Map<number, AuditChange>();
  const unlogged: string[] = [];
  const failures: Failure[] = [];
  const gaps: AuditGap[] = [];
  // A restored cluster reuses revisions, so the latest record of a revision is the valid one.
  const add = (change: AuditChange) => {
    const other = byRevision.get(int(change.revision));
    if (other === undefined || int(other.time_unix_micros) < int(change.time_unix_micros)) {
      byRevision.set(int(change.revision), change);
    }
  };
  await Promise.all(
    peers.map(async (peer) => {
      const { name } = peer;
      try {
        if (!(await searchMember(client, peer, query, add, gaps))) unlogged.push(name);
      } catch (error) {
        if (hasCode(error, Code.unimplemented)) unlogged.push(name);
        else failures.push({ name, cause: causeOf(error), isTemporary: isTemporary(error) });
      }
    }),
  );
  const gapReasons = [...new Set(gaps.flatMap(({ reason }) => reason ?? []))].sort();
  return { byRevision, unlogged: unlogged.sort(), failures, gapReasons };
}
