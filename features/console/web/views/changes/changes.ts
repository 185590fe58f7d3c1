// The changes view: what changed under a prefix, when, and by whom.
//
// URL parameters: `prefix`, `user`, and `since` and `until` in RFC 3339.

import type { Params } from "../../app/routes";
import type { Context, View } from "../../app/view";
import { childController } from "../../lib/async";
import { dateTime, plural } from "../../lib/format";
import { ChangeSearch } from "../../model/changes";
import { type Content, h, render } from "../../ui/dom";
import { empty, failure, loading } from "../../ui/states";
import { button, card, pageHeader } from "../../ui/widgets";
import { changeTable } from "./change_table";
import { filterForm, queryOf } from "./filters";
import { omissionsNotice } from "./omissions";

function changesHeader(): HTMLElement {
  return pageHeader("Changes", "Writes and deletes, from the audit logs of all members");
}

function undoHint(): Content {
  return h(
    "p.muted.small",
    {},
    "An undo command restores all keys that its revision deleted, and lists them before it " +
      "writes. After a compaction, use ",
    h("code", {}, "kvorumctl restore-keys KEY --prefix --from-snapshot FILE"),
    " instead.",
  );
}

function results(search: ChangeSearch, searchedAtMs: number, footer: Content): Content {
  const { changes, logs, hasMore } = search;
  if (logs.every(({ state }) => state === "disabled")) {
    const hint = ["Start the members with ", h("code", {}, "--audit-log"), " to record changes."];
    return h("div.card", {}, empty("info", "There is no audit log", hint));
  }
  const total = `${hasMore ? "The latest " : ""}${plural(changes.length, "change")}`;
  return [
    h(
      "p.muted.small",
      {},
      `Searched on ${dateTime(searchedAtMs)}. Search again for later changes.`,
    ),
    omissionsNotice(search),
    changes.length > 0
      ? card("Changes", changeTable(changes), total)
      : h("div.card", {}, empty("search", "No changes were found")),
    footer,
    changes.some(({ kind }) => kind?.startsWith("DELETE")) && undoHint(),
  ];
}

class ChangesView implements View {
  private readonly filters = h("div");
  private readonly body = h("div.stack");
  readonly element = h("div.page", {}, changesHeader(), this.filters, this.body);
  private scope: AbortController | undefined;
  private searchedAtMs = 0;

  constructor(private readonly context: Context) {}

  update(params: Params): void {
    const search = () => void this.search(params);
    this.filters.replaceChildren(filterForm(params, search));
    search();
  }

  private async search(params: Params): Promise<void> {
    const { client, cluster } = this.context;
    this.scope?.abort();
    this.scope = childController(this.context.signal);
    const { signal } = this.scope;
    render(this.body, h("div.card", {}, loading("Searching the audit logs…")));
    try {
      this.searchedAtMs = Date.now();
      const query = queryOf(params);
      const search = new ChangeSearch(client, await cluster.peers(), query);
      await this.loadMore(search, signal);
    } catch (error) {
      if (!signal.aborted) render(this.body, h("div.card", {}, failure(error)));
    }
  }

  private async loadMore(search: ChangeSearch, signal: AbortSignal): Promise<void> {
    await search.loadMore(signal);
    if (signal.aborted) return;
    const onclick = () => {
      render(this.body, results(search, this.searchedAtMs, loading("Searching the audit logs…")));
      void this.loadMore(search, signal);
    };
    const label = search.unfinished.length > 0 ? "Continue the search" : "Show older changes";
    const more = search.hasMore && h("div.toolbar", {}, button(label, onclick));
    render(this.body, results(search, this.searchedAtMs, more));
  }
}

export function openChanges(context: Context, params: Params): View {
  if (!context.access.isAdmin) {
    const reason = "Only users with the root role can search the audit logs.";
    const denial = h("div.card", {}, empty("lock", "Permission denied", reason));
    return { element: h("div.page", {}, changesHeader(), denial) };
  }
  const view = new ChangesView(context);
  view.update(params);
  return view;
}
