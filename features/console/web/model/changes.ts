// ChangeSearch lists the changes under a prefix, from the audit logs of all members. It requires the
// root role.

import type { Client } from "../api/client";
import { Code, causeOf, hasCode } from "../api/errors";
import { type AuditChange, type AuditGap, int } from "../api/messages";
import { mapConcurrently } from "../lib/async";
import type { Bytes } from "../lib/bytes";
import { type Peer, callPeer } from "./peers";

const PAGE_CHANGES = 100;
/** A member searches for about a second in each request. */
const MAX_REQUESTS = 10;

export interface ChangeQuery {
  readonly prefix: Bytes;
  /** In milliseconds since the Unix epoch. Both bounds are inclusive. */
  readonly sinceMs?: number;
  readonly untilMs?: number;
  readonly user: Bytes;
}

/** What has been read of one member's audit log. */
export interface MemberLog {
  readonly peer: Peer;
  readonly changes: AuditChange[];
  readonly gaps: AuditGap[];
  /** "unsupported" is the state of etcd, and of a member that ignores the filters. */
  state: "more" | "complete" | "disabled" | "unsupported" | "failed";
  /** Set if the member logs no key under the prefix. */
  isExcluded: boolean;
  error?: string;
  cursor?: string;
}

export class ChangeSearch {
  readonly logs: readonly MemberLog[];
  private wanted = 0;

  constructor(
    private readonly client: Client,
    peers: readonly Peer[],
    private readonly query: ChangeQuery,
  ) {
    this.logs = peers.map((peer) => ({
      peer,
      changes: [],
      gaps: [],
      state: "more",
      isExcluded: false,
    }));
  }

  /** The newest changes, the newest first. Only those of `unfinished` can be missing among them. */
  get changes(): AuditChange[] {
    return this.logs
      .flatMap(({ changes }) => changes)
      .sort((a, b) => int(b.revision) - int(a.revision))
      .slice(0, this.wanted);
  }

  get hasMore(): boolean {
    const total = this.logs.reduce((sum, { changes }) => sum + changes.length, 0);
    return total > this.wanted || this.logs.some(({ state }) => state === "more");
  }

  /** The logs whose search has reached its limit of requests before it found enough changes. */
  get unfinished(): MemberLog[] {
    return this.logs.filter((log) => this.lacksChanges(log));
  }

  /** Continues an unfinished search, or else adds a page. Calls must not overlap. */
  async loadMore(signal: AbortSignal): Promise<void> {
    if (this.unfinished.length === 0) this.wanted += PAGE_CHANGES;
    await mapConcurrently(this.logs, async (log) => {
      try {
        for (let i = 0; i < MAX_REQUESTS && this.lacksChanges(log); i++)
          await this.read(log, signal);
      } catch (error) {
        log.state = hasCode(error, Code.unimplemented) ? "unsupported" : "failed";
        log.error = causeOf(error);
      }
    });
  }

  private lacksChanges({ state, changes }: MemberLog): boolean {
    return state === "more" && changes.length < this.wanted;
  }

  private async read(log: MemberLog, signal: AbortSignal): Promise<void> {
    const { prefix, sinceMs, untilMs, user } = this.query;
    const request = {
      key: btoa(prefix),
      prefix: true,
      // 0 would mean that there is no bound.
      since_unix_micros: sinceMs && `${String(Math.max(sinceMs, 1))}000`,
      until_unix_micros: untilMs === undefined ? undefined : `${String(Math.max(untilMs, 1))}999`,
      user: btoa(user),
      limit: PAGE_CHANGES,
      cursor: log.cursor,
    };
    const page = await callPeer(this.client, log.peer, "audit_search", request, { signal });
    if (!page.enabled || !page.supports_filters) {
      log.state = page.enabled ? "unsupported" : "disabled";
      return;
    }
    for (const change of page.changes ?? []) log.changes.push(change);
    log.gaps.push(...(page.gaps ?? []));
    log.isExcluded ||= page.excluded === true;
    log.cursor = page.next_cursor;
    if (log.cursor === undefined) log.state = "complete";
  }
}
