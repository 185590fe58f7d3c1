// The history of a key: a timeline of its changes, each with its author and its diff.

import type { AuditChange } from "../../api/messages";
import type { Context } from "../../app/view";
import { sleep } from "../../lib/async";
import type { Bytes } from "../../lib/bytes";
import { count, size } from "../../lib/format";
import { type Authors, findAuthors } from "../../model/audit";
import { KeyHistory, type Revision } from "../../model/key_history";
import type { Entry } from "../../model/keys";
import type { Peer } from "../../model/peers";
import { type Content, h, render } from "../../ui/dom";
import { icon } from "../../ui/icons";
import { empty, failure, loading } from "../../ui/states";
import { badge, button, muted } from "../../ui/widgets";
import type { Value } from "../../values/value";
import { authorText, missingAuthors } from "./authors";
import { hasManagedFields, inspect } from "./inspect";
import { ValueDiff } from "./value_diff";
import { foldButton, revealButton } from "./value_panel";

/** A member writes an audit record shortly after it has responded. */
const AUDIT_DELAY_MS = 1000;
/** The search is repeated when a member that it has missed responds again. */
const MAX_AUDIT_ATTEMPTS = 5;
const MAX_COMPACTED_CHANGES = 20;
/** A link to an old change loads at most this many changes to find it. */
const MAX_LINKED_CHANGES = 200;

export interface HistoryActions {
  /** Undefined if the user may not change the key. */
  readonly revert: ((entry: Entry) => void) | undefined;
  /** Puts the open revision into the URL. */
  readonly open: (revision: number) => void;
  readonly reload: () => void;
}

function kindBadge({ entry }: Revision): HTMLElement {
  if (entry === undefined) return badge("Deleted", "critical");
  return entry.version === 1 ? badge("Created", "ok") : badge("Updated", "info");
}

export class HistoryPanel {
  readonly element = h("div.history");
  private readonly history: KeyHistory;
  private readonly values = new Map<number, Value>();
  /** The diff of the open revision. */
  private diff: ValueDiff | undefined;
  private authors: Authors | undefined;
  private authorSearches = 0;
  /** Undefined opens the newest revision, and 0 none. */
  private openRevision: number | undefined;
  private isRevealed = false;
  private isFolded = true;
  private isLoading = false;
  /** The key's state, if it has changed since the panel was opened. */
  private latest: { modRevision: number | undefined } | undefined;
  private error: unknown;

  constructor(
    private readonly context: Context,
    private readonly key: Bytes,
    private readonly actions: HistoryActions,
  ) {
    this.history = new KeyHistory(context.client, key, context.signal, () => {
      this.draw();
      if (!this.lacksOpenRevision()) void this.loadAuthors();
    });
    void this.loadMore();
  }

  show(revision: number | undefined): void {
    this.openRevision = revision;
    this.draw();
  }

  /** Offers to load the newer changes, so that a busy key's history stays still while it is read. */
  keyChanged(current: Entry | undefined): void {
    this.latest = { modRevision: current?.modRevision };
    this.draw();
  }

  /** The history may have been read after the change, and then contains it. */
  private get isOutdated(): boolean {
    const newest = this.history.revisions[0];
    if (this.latest === undefined || (newest === undefined && this.isLoading)) return false;
    return this.latest.modRevision !== newest?.entry?.modRevision;
  }

  private async loadMore(): Promise<void> {
    if (this.isLoading) return;
    [this.isLoading, this.error] = [true, undefined];
    this.draw();
    try {
      do await this.history.loadMore();
      while (this.lacksOpenRevision());
    } catch (error) {
      this.error = error;
    }
    this.isLoading = false;
    this.draw();
  }

  private async loadAuthors(): Promise<void> {
    const { client, access, cluster, signal } = this.context;
    if (!access.isAdmin) return;
    const { revisions, older } = this.history;
    const query = {
      key: this.key,
      minRevision: this.oldestRevision(),
      olderChanges: older === "compacted" ? MAX_COMPACTED_CHANGES : 0,
      signal,
    };
    const id = ++this.authorSearches;
    for (let attempt = 1; attempt <= MAX_AUDIT_ATTEMPTS; attempt++) {
      const peers = await cluster.peers().catch(() => []);
      const authors = await findAuthors(client, peers, query);
      // A later search covers more revisions, and may finish first.
      if (signal.aborted || id !== this.authorSearches) return;
      this.authors = authors;
      this.draw();
      const { byRevision, unlogged, failures } = authors;
      const lacksNewest = revisions[0] !== undefined && !byRevision.has(revisions[0].revision);
      const mayBeUnwritten = attempt === 1 && unlogged.length === 0 && lacksNewest;
      const missed = failures.filter(({ isTemporary }) => isTemporary).map(({ name }) => name);
      if (!mayBeUnwritten && peers.length > 0 && missed.length === 0) return;
      await this.waitForMember(missed);
    }
  }

  /** Pauses, and then waits until one of the members responds, or any member if none is named. */
  private async waitForMember(names: readonly string[]): Promise<void> {
    const { cluster, signal } = this.context;
    const responds = ({ name, target }: Peer) =>
      target !== undefined && (names.length === 0 || names.includes(name));
    do await sleep(AUDIT_DELAY_MS, signal);
    while (!signal.aborted && !(await cluster.peers().catch(() => [])).some(responds));
  }

  private oldestRevision(): number {
    const { revisions, storeRevision } = this.history;
    return revisions[revisions.length - 1]?.revision ?? storeRevision + 1;
  }

  /** Returns true if the URL names a change that is older than the loaded ones. */
  private lacksOpenRevision(): boolean {
    const { revisions, older } = this.history;
    if (!this.openRevision || older !== "more") return false;
    return this.openRevision <= this.oldestRevision() && revisions.length < MAX_LINKED_CHANGES;
  }

  private draw(): void {
    const { revisions } = this.history;
    const items = [
      revisions.map((revision, i) => this.item(revision, revisions[i + 1], i === 0)),
      this.compactedItems(),
    ].flat();
    render(
      this.element,
      this.isOutdated &&
        h(
          "div.history-news",
          { "data-key": "news" },
          "The key has changed again.",
          button("Show newer changes", this.actions.reload, { glyph: "refresh" }),
        ),
      items.length > 0 && h("ol.timeline", { "aria-label": "Changes of the key" }, items),
      this.footer(items.length === 0),
    );
  }

  private footer(isEmpty: boolean): Content {
    const loadMore = () => void this.loadMore();
    if (this.isLoading) return loading("Reading the history…");
    if (this.error !== undefined) return failure(this.error, loadMore);
    const { older } = this.history;
    const compacted = older === "compacted" && "A compaction has removed any older values. ";
    if (isEmpty) return empty("lease", "No changes were found", compacted);
    const isSearching = this.context.access.isAdmin && this.authors === undefined;
    return h(
      "div.history-footer",
      {},
      older === "more" && button("Show older changes", loadMore),
      h("p.muted.small", {}, compacted, !isSearching && missingAuthors(this.authors)),
    );
  }

  private item(change: Revision, previous: Revision | undefined, isNewest: boolean): HTMLElement {
    const { revision, entry } = change;
    const isOpen = this.openRevision === undefined ? isNewest : this.openRevision === revision;
    const onclick = () => {
      this.actions.open(isOpen ? 0 : revision);
    };
    const record = this.authors?.byRevision.get(revision);
    // After a restore, a log can have a record of another change with this revision.
    const matches = record && ((record.kind ?? "PUT") === "PUT") === (entry !== undefined);
    return h(
      "li",
      { "data-key": revision },
      h(
        "button.timeline-head",
        { type: "button", "aria-expanded": String(isOpen), onclick },
        icon("chevron"),
        kindBadge(change),
        h(
          "span.timeline-text",
          {},
          h("strong", {}, `Revision ${count(revision)} `),
          matches && authorText(record),
        ),
        entry && muted(size(entry.value.length)),
      ),
      isOpen && h("div.timeline-body", {}, this.body(change, previous, isNewest)),
    );
  }

  private body(change: Revision, previous: Revision | undefined, isNewest: boolean): Content {
    const isCreation = change.entry?.version === 1;
    const before = isCreation ? undefined : previous?.entry;
    const [old, value] = [this.valueOf(before), this.valueOf(change.entry)];
    if ((before && !old) || (change.entry && !value)) return loading();
    const isSecret = old?.secret === true || value?.secret === true;
    const toggleSecret = () => {
      this.isRevealed = !this.isRevealed;
      this.draw();
    };
    const canFold = hasManagedFields(value ?? old);
    const toggleFold = () => {
      this.isFolded = !this.isFolded;
      this.draw();
    };
    const options = { reveal: this.isRevealed, fold: canFold && this.isFolded };
    // A deletion is undone by restoring the value before it.
    const restored = change.entry ?? before;
    const isCurrent = isNewest && change.entry !== undefined && !this.isOutdated;
    const { revert } = this.actions;
    const label = change.entry ? "Revert to this value" : "Restore the deleted value";
    const onclick = () => {
      if (restored) revert?.(restored);
    };
    return [
      !before && !isCreation && h("p.muted.small", {}, this.whyNoPrevious()),
      (old ?? value) && this.diffOf(old, value).element(options),
      h(
        "div.actions",
        {},
        canFold && foldButton(this.isFolded, toggleFold),
        isSecret && revealButton(this.isRevealed, toggleSecret),
        revert && restored && !isCurrent && button(label, onclick, { glyph: "revert" }),
      ),
    ];
  }

  private diffOf(before: Value | undefined, after: Value | undefined): ValueDiff {
    if (this.diff && this.diff.before === before && this.diff.after === after) return this.diff;
    this.diff = new ValueDiff(before, after, () => {
      this.draw();
    });
    return this.diff;
  }

  private whyNoPrevious(): string {
    return this.history.older === "more"
      ? "Show older changes to compare this with the previous value."
      : "The previous value has been removed by a compaction.";
  }

  /** Returns undefined until the value has been decoded. */
  private valueOf(entry: Entry | undefined): Value | undefined {
    if (entry === undefined) return undefined;
    const known = this.values.get(entry.modRevision);
    if (known) return known;
    void inspect(entry.key, entry.value).then((value) => {
      if (this.values.has(entry.modRevision)) return;
      this.values.set(entry.modRevision, value);
      this.draw();
    });
    return undefined;
  }

  /** Lists the changes of which only the audit logs have a record. */
  private compactedItems(): HTMLElement[] {
    if (this.history.older !== "compacted") return [];
    const oldest = this.oldestRevision();
    const records = [...(this.authors?.byRevision ?? [])]
      .filter(([revision]) => revision < oldest)
      .sort(([a], [b]) => b - a);
    const kindOf = ({ kind = "PUT" }: AuditChange) => {
      // The log does not say which keys a range delete found.
      if (kind === "DELETE_RANGE") return "Deleted if it existed";
      return kind === "PUT" ? "Written" : "Deleted";
    };
    return records
      .slice(0, MAX_COMPACTED_CHANGES)
      .map(([revision, record]) =>
        h(
          "li",
          { "data-key": revision },
          h(
            "div.timeline-head",
            {},
            h("span.tree-spacer"),
            badge(kindOf(record)),
            h(
              "span.timeline-text",
              {},
              h("strong", {}, `Revision ${count(revision)} `),
              authorText(record),
            ),
            muted("compacted"),
          ),
        ),
      );
  }
}
