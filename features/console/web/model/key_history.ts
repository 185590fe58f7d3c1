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
/** Each report causes a search of the audit logs, so a quick replay reports only its result. */
const SLOW_REPLAY_MS = 200;
/**
 * The replay of a key that exists ends at the key's creation. That of a deleted key has no such
 * mark, so it counts as finished when the watch has been silent for this time. The watch stays open
 * for longer, and a later event corrects the result.
 */
const REPLAY_SILENCE_MS = 1500;
const REPLAY_LINGER_MS = 30_000;

export interface Revision {
  readonly revision: number;
  /** Undefined for a deletion. */
  readonly entry: Entry | undefined;
}

/** The newest changes that a replay has found so far, newest first. */
interface Page {
  readonly revisions: Revision[];
  readonly older: KeyHistory["older"];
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
      const known = this.revisions;
      const oldest = known[known.length - 1];
      const entry = await this.readAt(oldest ? oldest.revision - 1 : undefined);
      // A late event of a deleted key replaces the revisions.
      if (this.revisions !== known) continue;
      if (entry === "compacted") this.older = "compacted";
      else if (entry) this.revisions.push({ revision: entry.modRevision, entry });
      else if (oldest) await this.replayBefore(oldest.revision);
      else await this.replayDeletedKey();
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

  /**
   * Appends a page of the changes that precede the loaded creation at `revision`. The member scans
   * the history of all keys for them, so the loaded revisions are reported in the meantime.
   */
  private async replayBefore(revision: number): Promise<void> {
    const known = this.revisions;
    const report = setTimeout(this.onChange, SLOW_REPLAY_MS);
    const { revisions, older } = await this.replay(
      revision - 1,
      this.signal,
      () => undefined,
    ).finally(() => {
      clearTimeout(report);
    });
    if (this.revisions === known) [this.revisions, this.older] = [[...known, ...revisions], older];
  }

  /** Loads the first page of a key that does not exist. */
  private replayDeletedKey(): Promise<void> {
    const scope = childController(this.signal);
    let silence = childController(scope.signal);
    let shown = "";
    return new Promise((resolve, reject) => {
      const finish = (page: Page) => {
        // An unchanged result must not discard the pages that were loaded after it.
        const summary = `${page.revisions[0]?.revision ?? 0} ${page.older}`;
        if (summary === shown) return;
        [this.revisions, this.older] = [page.revisions, page.older];
        if (shown !== "") this.onChange();
        shown = summary;
        resolve();
      };
      const finishUnlessInterrupted = async (page: Page, signal: AbortSignal) => {
        await sleep(REPLAY_SILENCE_MS, signal);
        if (signal.aborted) return;
        finish(page);
        await sleep(REPLAY_LINGER_MS, signal);
        if (signal === silence.signal) scope.abort();
      };
      const onProgress = (page: Page) => {
        silence.abort();
        silence = childController(scope.signal);
        // The newest change of the key is a deletion, so more events must follow a put.
        if (!page.revisions[0]?.entry) void finishUnlessInterrupted(page, silence.signal);
      };
      this.replay(this.storeRevision, scope.signal, onProgress)
        .then(finish, reject)
        .finally(() => {
          scope.abort();
        });
    });
  }

  /** Returns the newest page of the changes up to `last`, once a later change has arrived. */
  private async replay(
    last: number,
    signal: AbortSignal,
    onProgress: (page: Page) => void,
  ): Promise<Page> {
    for (let start = 1; start <= last;) {
      const { page, compactRevision } = await this.replayFrom(start, last, signal, onProgress);
      if (compactRevision <= start) return page;
      start = compactRevision;
    }
    return { revisions: [], older: "compacted" };
  }

  private async replayFrom(
    start: number,
    last: number,
    signal: AbortSignal,
    onProgress: (page: Page) => void,
  ): Promise<{ page: Page; compactRevision: number }> {
    const found = new Map<number, Revision>();
    // A compaction keeps the version that was current at its revision, but has no event for it.
    const kept = start > 1 ? await this.readAt(start) : undefined;
    if (typeof kept === "object") {
      found.set(kept.modRevision, { revision: kept.modRevision, entry: kept });
    }
    const takePage = (): Page => {
      const revisions = [...found.values()].sort((a, b) => b.revision - a.revision);
      for (const { revision } of revisions.splice(PAGE_REVISIONS)) found.delete(revision);
      if (revisions.length === PAGE_REVISIONS) return { revisions, older: "more" };
      return { revisions, older: start > 1 ? "compacted" : "nothing" };
    };
    let compactRevision = 0;
    const receive = (response: WatchResponse) => {
      compactRevision = int(response.compact_revision);
      let isDone = compactRevision > 0;
      for (const { type, kv } of response.events ?? []) {
        const revision = int(kv.mod_revision);
        if (revision > last) isDone = true;
        else found.set(revision, { revision, entry: type === "DELETE" ? undefined : entryOf(kv) });
      }
      onProgress(takePage());
      return !isDone;
    };
    await this.client.watch({ key: btoa(this.key), start_revision: start }, signal, receive);
    return { page: takePage(), compactRevision };
  }
}
