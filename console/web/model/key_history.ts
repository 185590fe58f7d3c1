// KeyHistory reads the stored revisions of one key, newest first.
//
// Each version since the key's last creation takes one read. No read can find a deletion, so older
// changes come from a watch that replays the key's uncompacted history.

import type { Client } from "../api/client";
import { isEtcdError } from "../api/errors";
import { type WatchResponse, int } from "../api/messages";
import { childController, sleep } from "../lib/async";
import type { Bytes } from "../lib/bytes";
import { type Entry, entryOf, readKey } from "./keys";

const PAGE_REVISIONS = 20;
/**
 * The replay of a key that exists ends at the key's creation. That of a deleted key has no such
 * mark, so it counts as finished after this time. It still adds what it finds later.
 */
const REPLAY_WAIT_MS = 1500;
const REPLAY_LIMIT_MS = 30_000;

export interface Revision {
  readonly revision: number;
  /** Undefined for a deletion. */
  readonly entry: Entry | undefined;
}

export class KeyHistory {
  revisions: Revision[] = [];
  /** What precedes the oldest loaded revision. */
  older: "more" | "compacted" | "nothing" = "more";
  /** The store's revision at the first read. */
  storeRevision = 0;

  constructor(
    private readonly client: Client,
    private readonly key: Bytes,
    private readonly signal: AbortSignal,
    private readonly onChange: () => void,
  ) {}

  /** Appends about a page of older revisions. Calls must not overlap. */
  async loadMore(): Promise<void> {
    const wanted = this.revisions.length + PAGE_REVISIONS;
    while (this.older === "more" && this.revisions.length < wanted) {
      const oldest = this.revisions[this.revisions.length - 1];
      const entry = await this.readAt(oldest ? oldest.revision - 1 : undefined);
      if (entry === "compacted") this.older = "compacted";
      else if (entry) this.revisions.push({ revision: entry.modRevision, entry });
      else await this.replay(oldest ? oldest.revision - 1 : this.storeRevision);
    }
    this.onChange();
  }

  private async readAt(revision: number | undefined): Promise<Entry | "compacted" | undefined> {
    try {
      const result = await readKey(this.client, this.key, { revision, signal: this.signal });
      this.storeRevision ||= result.storeRevision;
      return result.entry;
    } catch (error) {
      if (isEtcdError(error, "mvcc: required revision has been compacted")) return "compacted";
      throw error;
    }
  }

  /** Appends the newest page of the changes up to `last`. */
  private async replay(last: number): Promise<void> {
    const newer = this.revisions;
    const scope = childController(this.signal);
    const scan = async () => {
      for (let start = 1; ;) {
        const found = await this.replayFrom(start, last, scope.signal, (page, isFull) => {
          this.revisions = [...newer, ...page];
          this.older = isFull ? "more" : start > 1 ? "compacted" : "nothing";
          this.onChange();
        });
        if (found.compactRevision <= start) return;
        start = found.compactRevision;
      }
    };
    if (newer.length > 0) {
      await scan();
      return;
    }
    void sleep(REPLAY_LIMIT_MS, scope.signal).then(() => {
      scope.abort();
    });
    await Promise.race([scan(), sleep(REPLAY_WAIT_MS, scope.signal)]);
    // The caller may read on from here, so a full page must stay as it is.
    if (this.older === "more") scope.abort();
  }

  /** Calls `show` with the newest page whenever that changes. */
  private async replayFrom(
    start: number,
    last: number,
    signal: AbortSignal,
    show: (page: Revision[], isFull: boolean) => void,
  ): Promise<{ compactRevision: number }> {
    const found = new Map<number, Revision>();
    // A compaction keeps the version that was current at its revision, but has no event for it.
    const kept = start > 1 && start <= last ? await this.readAt(start) : undefined;
    if (typeof kept === "object") {
      found.set(kept.modRevision, { revision: kept.modRevision, entry: kept });
    }
    let compactRevision = 0;
    const receive = (response: WatchResponse) => {
      compactRevision = int(response.compact_revision);
      let isDone = compactRevision > 0;
      for (const { type, kv } of response.events ?? []) {
        const revision = int(kv.mod_revision);
        if (revision > last) isDone = true;
        else found.set(revision, { revision, entry: type === "DELETE" ? undefined : entryOf(kv) });
      }
      const newestFirst = [...found.values()].sort((a, b) => b.revision - a.revision);
      for (const { revision } of newestFirst.splice(PAGE_REVISIONS)) found.delete(revision);
      show(newestFirst, newestFirst.length === PAGE_REVISIONS);
      return !isDone;
    };
    if (start > last) show([], false);
    else await this.client.watch({ key: btoa(this.key), start_revision: start }, signal, receive);
    return { compactRevision };
  }
}
