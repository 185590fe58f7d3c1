// The key browser: a tree under a searched prefix, and the selected key.
//
// URL parameters: `prefix`, `key`, `tab` ("history") and `rev` (the open change).

import { type Params, href, navigate } from "../../app/routes";
import type { Context, View } from "../../app/view";
import { childController } from "../../lib/async";
import { type Bytes, parseKey, showKey } from "../../lib/bytes";
import { foldersOf } from "../../lib/ranges";
import { h } from "../../ui/dom";
import { empty } from "../../ui/states";
import { button, pageHeader, searchForm, searchInput } from "../../ui/widgets";
import { openEditDialog } from "./dialogs";
import { KeyPane } from "./key_pane";
import { TreePane } from "./tree_pane";

const TYPING_PAUSE_MS = 200;

class KeysView implements View {
  readonly element: HTMLElement;
  private readonly search = searchInput("Search by prefix");
  private readonly treeSlot = h("div.tree-slot");
  private readonly keySlot = h("section.card.key-slot", { "aria-label": "Selected key" });
  private params: Params = {};
  private tree: { prefix: Bytes; pane: TreePane; scope: AbortController } | undefined;
  private selection: { pane: KeyPane; scope: AbortController } | undefined;
  private typingTimer: number | undefined;
  /** The prefix that the search box has put into the URL. The user may have typed on since. */
  private typedPrefix: Bytes | undefined;

  constructor(private readonly context: Context) {
    this.search.oninput = () => {
      clearTimeout(this.typingTimer);
      this.typingTimer = window.setTimeout(this.applySearch, TYPING_PAUSE_MS);
    };
    this.search.onkeydown = (event) => {
      if (event.key !== "ArrowDown") return;
      event.preventDefault();
      this.tree?.pane.focus();
    };
    const canWrite = context.access.writable.ranges.length > 0;
    this.element = h(
      "div.page.fill",
      {},
      pageHeader(
        "Keys",
        context.access.isAdmin
          ? "All keys, updated live"
          : "The keys that your roles may read, updated live",
        canWrite && button("New key", this.createKey, { glyph: "plus", class: "primary" }),
      ),
      h(
        "div.split",
        {},
        h(
          "section.card.tree-pane",
          { "aria-label": "Key tree" },
          searchForm(this.search, this.openSearchedKey),
          this.treeSlot,
        ),
        this.keySlot,
      ),
    );
  }

  update(params: Params): void {
    this.params = params;
    const { prefix = "", key } = params;
    if (prefix !== this.tree?.prefix) this.openTree(prefix);
    this.tree?.pane.show(key);
    if (this.selection === undefined || key !== this.selection.pane.key) this.openKey(key);
    this.selection?.pane.show(params);
  }

  private readonly applySearch = () => {
    clearTimeout(this.typingTimer);
    if (this.context.signal.aborted) return;
    this.typedPrefix = parseKey(this.search.value);
    location.replace(href("keys", { ...this.params, prefix: this.typedPrefix }));
  };

  /** Selects the typed key even if it does not exist, because a deleted key has a history. */
  private readonly openSearchedKey = () => {
    clearTimeout(this.typingTimer);
    const prefix = parseKey(this.search.value);
    const isFolder = prefix === "" || prefix.endsWith("/");
    navigate("keys", isFolder ? { ...this.params, prefix } : { prefix, key: prefix });
  };

  private readonly refreshTree = () => {
    // The live update repeats a refresh that fails, and reports the error.
    this.tree?.pane.refresh().catch(() => undefined);
  };

  private readonly createKey = () => {
    const { prefix = "", key } = this.params;
    const keyPrefix = key === undefined ? prefix : (foldersOf(key).pop() ?? "");
    openEditDialog(this.context, { keyPrefix }, (created) => {
      this.refreshTree();
      navigate("keys", { prefix: created.startsWith(prefix) ? prefix : "", key: created });
    });
  };

  private openTree(prefix: Bytes): void {
    this.tree?.scope.abort();
    const scope = childController(this.context.signal);
    const pane = new TreePane({ ...this.context, signal: scope.signal }, prefix, (key) => {
      navigate("keys", { prefix, key, tab: this.params.tab });
    });
    this.tree = { prefix, pane, scope };
    this.treeSlot.replaceChildren(pane.element);
    const isTyped = prefix === this.typedPrefix || prefix === parseKey(this.search.value);
    if (!isTyped) this.search.value = showKey(prefix);
    this.typedPrefix = undefined;
  }

  private openKey(key: Bytes | undefined): void {
    this.selection?.scope.abort();
    this.selection = undefined;
    if (!key) {
      const hint = "Select a key to see its value and its history.";
      this.keySlot.replaceChildren(empty("key", "No key is selected", hint));
      return;
    }
    const scope = childController(this.context.signal);
    const pane = new KeyPane({ ...this.context, signal: scope.signal }, key, this.refreshTree);
    this.selection = { pane, scope };
    this.keySlot.replaceChildren(pane.element);
  }
}

export function openKeys(context: Context, params: Params): View {
  const view = new KeysView(context);
  view.update(params);
  return view;
}
