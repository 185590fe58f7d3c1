// Shows one key, with its value or its history, and keeps it current.

import { ApiError, Code } from "../../api/errors";
import { type Params, href, leaseHref } from "../../app/routes";
import type { Context } from "../../app/view";
import { childController } from "../../lib/async";
import type { Bytes } from "../../lib/bytes";
import { count, hexId } from "../../lib/format";
import { keyRange } from "../../lib/ranges";
import { type Entry, readKey, whyReadOnly } from "../../model/keys";
import { onStoreChange } from "../../model/live";
import { type Content, h, render } from "../../ui/dom";
import { icon } from "../../ui/icons";
import { empty, failure, loading, staleNotice } from "../../ui/states";
import { button, facts, keyText, link } from "../../ui/widgets";
import type { Value } from "../../values/value";
import { openDeleteDialog, openEditDialog, openRevertDialog } from "./dialogs";
import { HistoryPanel } from "./history_panel";
import { inspect } from "./inspect";
import { ValuePanel } from "./value_panel";

export class KeyPane {
  private readonly header = h("div.key-header");
  private readonly placeholder = h("div");
  private readonly valuePanel = new ValuePanel(() => {
    this.draw();
  });
  private readonly historySlot = h("div.key-scroll");
  readonly element = h(
    "div.key-pane",
    {},
    this.header,
    this.placeholder,
    this.valuePanel.element,
    this.historySlot,
  );

  private params: Params = {};
  /** Undefined until the first read. `entry` is undefined if the key does not exist. */
  private state: { storeRevision: number; entry?: Entry; value?: Value } | undefined;
  private error: unknown;
  private history: { panel: HistoryPanel; scope: AbortController } | undefined;

  /** `onWrite` is called after each change that the user makes. */
  constructor(
    private readonly context: Context,
    readonly key: Bytes,
    private readonly onWrite: () => void,
  ) {
    if (!context.access.readable.covers(keyRange(key))) {
      this.error = new ApiError(Code.permissionDenied, "permission denied");
      return;
    }
    const refresh = async () => {
      await this.refresh();
      return true;
    };
    onStoreChange(context.client, context.signal, refresh, (error) => {
      this.fail(error);
    });
  }

  show(params: Params): void {
    this.params = params;
    this.draw();
  }

  private fail(error: unknown): void {
    this.error = error;
    this.draw();
  }

  /** Transfers the value only if it has changed. */
  private async refresh(): Promise<void> {
    const { client, signal } = this.context;
    const isKnown = (entry: Entry | undefined) =>
      this.state !== undefined && this.state.entry?.modRevision === entry?.modRevision;
    const probe = this.state && (await readKey(client, this.key, { signal, keysOnly: true }));
    if (probe === undefined || !isKnown(probe.entry)) {
      const { entry, storeRevision } = await readKey(client, this.key, { signal });
      const value = entry && (await inspect(entry.key, entry.value));
      // A refresh after a write runs beside the periodic one, and either may finish first.
      if (!isKnown(entry) && storeRevision >= (this.state?.storeRevision ?? 0)) {
        if (this.state) this.history?.panel.keyChanged(entry);
        this.state = { storeRevision, entry, value };
        if (entry && value) this.valuePanel.show(entry, value);
      }
    }
    this.error = undefined;
    this.draw();
  }

  private readonly afterWrite = () => {
    this.onWrite();
    this.refresh().then(
      () => {
        this.closeHistory();
        this.draw();
      },
      (error: unknown) => {
        this.fail(error);
      },
    );
  };

  private draw(): void {
    const showsHistory = this.params.tab === "history" && this.state !== undefined;
    render(
      this.header,
      h("div.key-title", {}, h("h2", {}, keyText(this.key)), h("div.actions", {}, this.actions())),
      this.state?.entry && this.metadata(this.state.entry),
      this.state && staleNotice(this.error),
      this.state && this.tabs(showsHistory),
    );
    render(this.placeholder, !showsHistory && this.placeholderState());
    this.valuePanel.element.hidden = showsHistory || this.state?.entry === undefined;
    this.historySlot.hidden = !showsHistory;
    if (showsHistory) this.showHistory();
    else this.closeHistory();
  }

  private placeholderState(): Content {
    if (this.state === undefined) return this.error === undefined ? loading() : failure(this.error);
    const history = link(this.tabHref("history"), "Look for it in the history");
    return !this.state.entry && empty("file", "This key does not exist", history);
  }

  private actions(): Content {
    if (this.state === undefined) return undefined;
    const { context, afterWrite } = this;
    const { entry, value } = this.state;
    const reason = whyReadOnly(this.key, context.access);
    if (reason !== undefined) return h("span.read-only", {}, icon("lock"), `Read-only. ${reason}`);
    const edit = () => {
      const options = { base: entry, keyPrefix: this.key, isBinary: value?.formats[0] === "hex" };
      openEditDialog(context, options, afterWrite);
    };
    if (entry === undefined) return button("Create", edit, { glyph: "plus" });
    const remove = () => {
      openDeleteDialog(context, entry, afterWrite);
    };
    // The editor cannot mask a secret.
    return [
      (!value?.secret || this.valuePanel.isRevealed) && button("Edit", edit, { glyph: "edit" }),
      button("Delete", remove, { glyph: "trash" }),
    ];
  }

  private metadata({ modRevision, createRevision, version, lease }: Entry): HTMLElement {
    return facts(
      ["Modified at revision", count(modRevision)],
      ["Created at revision", count(createRevision)],
      ["Version", count(version)],
      ["Lease", lease ? link(leaseHref(lease), h("span.mono", {}, hexId(lease))) : "None"],
    );
  }

  private tabHref(tab: string | undefined, rev?: string): string {
    return href("keys", { ...this.params, tab, rev });
  }

  private tabs(showsHistory: boolean): HTMLElement {
    const tab = (label: string, name: string | undefined, isCurrent: boolean) =>
      h("a", { href: this.tabHref(name), "aria-current": isCurrent && "page" }, label);
    return h(
      "nav.tabs",
      { "aria-label": "Key" },
      tab("Value", undefined, !showsHistory),
      tab("History", "history", showsHistory),
    );
  }

  private showHistory(): void {
    if (this.history === undefined) {
      const scope = childController(this.context.signal);
      const revert = (old: Entry) => {
        openRevertDialog(this.context, { base: this.state?.entry, old }, this.afterWrite);
      };
      const panel = new HistoryPanel({ ...this.context, signal: scope.signal }, this.key, {
        revert: whyReadOnly(this.key, this.context.access) === undefined ? revert : undefined,
        open: (revision) => {
          location.replace(this.tabHref("history", String(revision)));
        },
        reload: () => {
          this.closeHistory();
          this.draw();
        },
      });
      this.history = { panel, scope };
      this.historySlot.replaceChildren(panel.element);
    }
    const { rev } = this.params;
    this.history.panel.show(rev === undefined ? undefined : Number(rev));
  }

  private closeHistory(): void {
    this.history?.scope.abort();
    this.history = undefined;
    this.historySlot.replaceChildren();
  }
}
