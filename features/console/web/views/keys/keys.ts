// The key browser: a tree under a prefix or the keys that contain a word, and the selected key.
//
// URL parameters: `prefix` or `word`, `key`, `tab` ("history") and `rev` (the open change).

import { type Params, href, navigate } from "../../app/routes";
import type { Context, View } from "../../app/view";
import { childController } from "../../lib/async";
import { type Bytes, parseKey, showKey } from "../../lib/bytes";
import { foldersOf } from "../../lib/ranges";
import { h, render } from "../../ui/dom";
import { empty } from "../../ui/states";
import { button, link, pageHeader, searchForm, searchInput, segmented } from "../../ui/widgets";
import { openEditDialog } from "./dialogs";
import { KeyPane } from "./key_pane";
import { SearchPane } from "./search_pane";
import { TreePane } from "./tree_pane";

const TYPING_PAUSE_MS = 200;
/** Each mode is named after its URL parameter. */
const MODES = [
  ["prefix", "Prefix"],
  ["word", "Anywhere"],
] as const;
const SEARCH_LABELS = { prefix: "Search by prefix", word: "Search anywhere in keys" };

type Mode = keyof typeof SEARCH_LABELS;

function isKeyName(prefix: Bytes): boolean {
  return prefix !== "" && !prefix.endsWith("/");
}

class KeysView implements View {
  readonly element: HTMLElement;
  private readonly search = searchInput(SEARCH_LABELS.prefix);
  private readonly modeChoice = h("div");
  private readonly treeSlot = h("div.tree-slot");
  private readonly keySlot = h("section.card.key-slot", { "aria-label": "Selected key" });
  private readonly split = h("div.split");
  /** A narrow screen shows the selected key instead of the tree, and this link to the tree. */
  private readonly back = h("div.narrow-only");
  /** Leads to a deleted key on a narrow screen, where Enter does not. */
  private readonly historyLink = h("div.narrow-only.small");
  private params: Params = {};
  /** With an empty search, the URL does not tell the mode. */
  private mode: Mode = "prefix";
  private tree:
    { prefix: Bytes; word: Bytes; pane: TreePane | SearchPane; scope: AbortController } | undefined;
  private selection: { pane: KeyPane; scope: AbortController } | undefined;
  private typingTimer: number | undefined;
  /** The text that the search box has put into the URL. The user may have typed on since. */
  private typedText: Bytes | undefined;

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
        context.access.isAdmin ? "All keys" : "The keys that your roles may read",
        canWrite && button("New key", this.createKey, { glyph: "plus", class: "primary" }),
      ),
      this.back,
      this.split,
    );
    this.split.append(
      h(
        "section.card.tree-pane",
        { "aria-label": "Key tree" },
        h(
          "div.tree-search",
          {},
          searchForm(this.search, this.openSearchedKey),
          this.modeChoice,
          this.historyLink,
        ),
        this.treeSlot,
      ),
      this.keySlot,
    );
  }

  update(params: Params): void {
    this.params = params;
    const { prefix = "", word = "", key } = params;
    if (word || prefix) this.mode = word ? "word" : "prefix";
    this.drawMode();
    this.split.classList.toggle("has-key", Boolean(key));
    render(this.back, key && link(href("keys", { prefix, word }), "‹ Back to the keys"));
    const history = href("keys", { prefix, key: prefix, tab: "history" });
    render(
      this.historyLink,
      isKeyName(prefix) && link(history, "History of a key with exactly this name"),
    );
    if (prefix !== this.tree?.prefix || word !== this.tree.word) this.openTree(prefix, word);
    this.tree?.pane.show(key);
    if (this.selection === undefined || key !== this.selection.pane.key) this.openKey(key);
    this.selection?.pane.show(params);
  }

  private drawMode(): void {
    this.search.placeholder = this.search.ariaLabel = SEARCH_LABELS[this.mode];
    render(this.modeChoice, segmented("Search mode", MODES, this.mode, this.chooseMode));
  }

  private readonly chooseMode = (mode: Mode) => {
    this.mode = mode;
    this.drawMode();
    this.applySearch();
    this.search.focus();
  };

  private readonly applySearch = () => {
    clearTimeout(this.typingTimer);
    if (this.context.signal.aborted) return;
    this.typedText = parseKey(this.search.value);
    const params = { ...this.params, prefix: "", word: "", [this.mode]: this.typedText };
    location.replace(href("keys", params));
  };

  /** Selects the typed key even if it does not exist, because a deleted key has a history. */
  private readonly openSearchedKey = () => {
    // On a narrow screen, the key would replace the matches. Enter closes the keyboard instead.
    const isNarrow = this.keySlot.offsetParent === null;
    if (isNarrow) this.search.blur();
    if (isNarrow || this.mode === "word") {
      this.applySearch();
      return;
    }
    clearTimeout(this.typingTimer);
    const prefix = parseKey(this.search.value);
    navigate("keys", isKeyName(prefix) ? { prefix, key: prefix } : { ...this.params, prefix });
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

  private openTree(prefix: Bytes, word: Bytes): void {
    this.tree?.scope.abort();
    const scope = childController(this.context.signal);
    const context = { ...this.context, signal: scope.signal };
    const actions = {
      select: (key: Bytes) => {
        navigate("keys", { prefix, key, tab: this.params.tab });
      },
      searchAnywhere: () => {
        this.chooseMode("word");
      },
    };
    const pane = word ? new SearchPane(context, word) : new TreePane(context, prefix, actions);
    this.tree = { prefix, word, pane, scope };
    this.treeSlot.replaceChildren(pane.element);
    const text = word || prefix;
    const isTyped = text === this.typedText || text === parseKey(this.search.value);
    if (!isTyped) this.search.value = showKey(text);
    this.typedText = undefined;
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
