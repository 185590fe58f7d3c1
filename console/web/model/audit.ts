// Finds out who changed a key. Only the member that proposed a change logs it, so the console
// searches the audit logs of all members.

import type { Client } from "../api/client";
import { Code, hasCode, messageOf } from "../api/errors";
import { type AuditChange, int } from "../api/messages";
import type { Bytes } from "../lib/bytes";
import type { Peer } from "./cluster";

/** A member searches for about a second in each request. */
const MAX_REQUESTS = 5;
const RECORDS_PER_REQUEST = 200;

export interface Authors {
  readonly byRevision: ReadonlyMap<number, AuditChange>;
  /** The names of the members that have no audit log, or exclude the key from it. */
  readonly unlogged: readonly string[];
  /** The members whose log could not be searched completely. */
  readonly failures: readonly { name: string; cause: string }[];
}

/** Returns false if the member does not log the key. */
async function searchMember(
  client: Client,
  endpoint: string,
  query: { key: Bytes; minRevision: number; signal: AbortSignal },
  add: (change: AuditChange) => void,
): Promise<boolean> {
  const { key, minRevision, signal } = query;
  const request = { key: btoa(key), min_revision: minRevision, limit: RECORDS_PER_REQUEST };
  let cursor: string | undefined;
  for (let i = 0; i < MAX_REQUESTS; i++) {
    const body = { ...request, cursor };
    const page = await client.callMember(endpoint, "kvorum/audit/search", body, { signal });
    if (!page.enabled || page.excluded) return false;
    page.changes?.forEach(add);
    cursor = page.next_cursor;
    if (cursor === undefined) return true;
  }
  throw new Error("the log is too long; use kvorumctl history");
}

/** Requires the root role. Finds the changes from `minRevision` on. */
export async function findAuthors(
  client: Client,
  peers: readonly Peer[],
  query: { key: Bytes; minRevision: number; signal: AbortSignal },
): Promise<Authors> {
  const byRevision = new Map<number, AuditChange>();
  const unlogged: string[] = [];
  const failures: { name: string; cause: string }[] = [];
  // A restored cluster reuses revisions, so the latest record of a revision is the valid one.
  const add = (change: AuditChange) => {
    const other = byRevision.get(int(change.revision));
    if (other === undefined || int(other.time_unix_micros) < int(change.time_unix_micros)) {
      byRevision.set(int(change.revision), change);
    }
  };
  await Promise.all(
    peers.map(async ({ name, endpoint }) => {
      try {
        if (endpoint === undefined) failures.push({ name, cause: "it is unreachable" });
        else if (!(await searchMember(client, endpoint, query, add))) unlogged.push(name);
      } catch (error) {
        if (hasCode(error, Code.unimplemented)) unlogged.push(name);
        else failures.push({ name, cause: messageOf(error) });
      }
    }),
  );
  return { byRevision, unlogged: unlogged.sort(), failures };
}
