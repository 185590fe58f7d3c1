// The tree of keys. It follows the WAI-ARIA tree view pattern: one row is in the tab order, and the
// arrow keys move between rows.

import type { Context } from "../../app/view";
import { type Bytes, showKey } from "../../lib/bytes";
import { abbreviate, count, plural } from "../../lib/format";
import { type Folder, KeyTree } from "../../model/key_tree";
import { type Child, Lister } from "../../model/listing";
import { DelayedUpdate, onStoreChange } from "../../model/live";
import { type Content, h, render } from "../../ui/dom";
import { icon } from "../../ui/icons";
import { empty, explain, failure, loading, staleNotice } from "../../ui/states";
import { button, keyText, muted } from "../../ui/widgets";

interface Row {
  readonly id: string;
  readonly level: number;
  readonly parentId: string | undefined;
  readonly content: Content;
  readonly title?: string;
  readonly isOpen?: boolean;
  readonly isSelected?: boolean;
  readonly activate: () => void;
}

export class TreePane {
  private readonly list = h("div.tree-scroll");
  /** A notice below the rows is always visible, and does not move them. */
  private readonly footer = h("div.tree-notice");
  readonly element = h("div.search-pane", {}, this.list, this.footer);
  private readonly tree: KeyTree;
  private selected: Bytes | undefined;
  /** The ID of the row that is in the tab order. */
  private active: string | undefined;
  private refreshError: unknown;
  private isDrawPending = false;
  private scrollsToSelection = false;

  constructor(
    private readonly context: Context,
    prefix: Bytes,
    private readonly actions: { select: (key: Bytes) => void; searchAnywhere: () => void },
  ) {
    const { client, access, signal } = context;
    this.tree = new KeyTree(prefix, new Lister(client, access.readable), signal, () => {
      this.requestDraw();
    });
    const onError = (error: unknown) => {
      this.refreshError = error;
      this.requestDraw();
    };
    void this.tree.load().then(() => {
      onStoreChange(client, signal, () => this.refresh(), onError);
    });
    this.draw();
  }

  async refresh(): Promise<boolean> {
    const isComplete = await this.tree.refresh();
    if (this.refreshError !== undefined) this.requestDraw();
    this.refreshError = undefined;
    return isComplete;
  }

  /** Marks the key, and opens its folders. */
  show(key: Bytes | undefined): void {
    if (key === this.selected) return;
    this.selected = key;
    this.requestDraw();
    if (key === undefined) return;
    void this.tree.reveal(key).then(() => {
      this.scrollsToSelection = true;
      this.requestDraw();
    });
  }

  /** Moves the focus to the tree. */
  focus(): void {
    this.element.querySelector<HTMLElement>('[tabindex="0"]')?.focus();
  }

  private requestDraw(): void {
    if (this.isDrawPending) return;
    this.isDrawPending = true;
    requestAnimationFrame(() => {
      this.isDrawPending = false;
      this.draw();
    });
  }

  private draw(): void {
    const { root } = this.tree;
    const isEmpty = root.children.length === 0;
    // An empty tree shows a failure in place of its rows.
    const error =
      isEmpty && this.refreshError instanceof DelayedUpdate ? undefined : this.refreshError;
    render(this.footer, (!isEmpty || error === undefined) && staleNotice(this.refreshError));
    if (isEmpty) {
      render(this.list, this.placeholder(root, root.error ?? error));
      return;
    }
    const rows = this.rowsOf(root, 1, undefined);
    // If the focused row disappears, the row that takes its place gets the focus.
    const focused = [...this.element.querySelectorAll(".tree-row")].findIndex(
      (element) => element === document.activeElement,
    );
    const active =
      rows.find(({ id }) => id === this.active) ??
      rows[Math.min(focused, rows.length - 1)] ??
      rows.find((row) => row.isSelected) ??
      rows[0];
    const items = rows.map((row, i) => this.item(rows, i, row === active));
    render(
      this.list,
      h("div.tree", { role: "tree", "aria-label": "Keys", "data-key": "tree" }, items),
    );
    if (focused >= 0 && !this.element.contains(document.activeElement)) this.focus();
    const selection = this.element.querySelector('[aria-selected="true"]');
    if (this.scrollsToSelection && selection) {
      this.scrollsToSelection = false;
      selection.scrollIntoView({ block: "nearest" });
    }
  }

  private placeholder(root: Folder, error: unknown): Content {
    if (root.isLoading) return loading();
    if (error !== undefined) return failure(error, () => void this.tree.loadMore(root));
    const keys = this.context.access.isAdmin ? "key" : "key that you may read";
    if (root.prefix) {
      const widen = button("Search anywhere in keys", this.actions.searchAnywhere);
      return empty("search", "No matches", `No ${keys} starts with this prefix.`, widen);
    }
    const hint = this.context.access.isAdmin
      ? ["Create one with New key, or with ", h("code", {}, "etcdctl put"), "."]
      : "The cluster has no key that you may read.";
    return empty("key", "No keys", hint);
  }

  private rowsOf(folder: Folder, level: number, parentId: string | undefined): Row[] {
    // The root's prefix may end in the middle of a name, which is then shown in full.
    const parent = folder.prefix.slice(0, folder.prefix.lastIndexOf("/") + 1);
    const rows = folder.children.flatMap((child) => {
      const row = this.childRow(child, child.path.slice(parent.length), level, parentId);
      const open = child.isFolder ? this.tree.folder(child.path) : undefined;
      return open ? [row, ...this.rowsOf(open, level + 1, row.id)] : [row];
    });
    let content: Content;
    if (folder.isLoading) content = [h("span.spinner"), muted("Loading…")];
    else if (folder.error !== undefined) content = `${explain(folder.error)} Try again`;
    else if (folder.more) content = [icon("plus"), "Show more"];
    if (content === undefined) return rows;
    const activate = () => void this.tree.loadMore(folder);
    const id = `more ${folder.prefix}`;
    return [...rows, { id, level, parentId, content: h("span.tree-more", {}, content), activate }];
  }

  private childRow(child: Child, name: Bytes, level: number, parentId: string | undefined): Row {
    const { path, isFolder } = child;
    const label = h("span.tree-name", {}, name ? keyText(name) : muted("(the prefix itself)"));
    const common = { level, parentId, title: abbreviate(showKey(path)) };
    if (!isFolder) {
      const activate = () => {
        this.actions.select(path);
      };
      const content = [h("span.tree-spacer"), icon("file"), label];
      return {
        ...common,
        id: `key ${path}`,
        content,
        isSelected: path === this.selected,
        activate,
      };
    }
    const isOpen = this.tree.folder(path) !== undefined;
    const activate = () => {
      if (isOpen) this.tree.close(path);
      else void this.tree.open(path);
    };
    const total =
      child.count !== undefined &&
      h("span.tree-count", { title: plural(child.count, "key") }, count(child.count));
    const content = [icon("chevron"), icon("folder"), label, total];
    return { ...common, id: `folder ${path}`, content, isOpen, activate };
  }

  private item(rows: readonly Row[], index: number, isActive: boolean): Content {
    const row = rows[index];
    if (row === undefined) return undefined;
    const onclick = () => {
      this.active = row.id;
      row.activate();
    };
    const onkeydown = (event: KeyboardEvent) => {
      if (event.altKey || event.ctrlKey || event.metaKey) return;
      const target = targetOf(event.key, rows, index);
      if (target === undefined) return;
      event.preventDefault();
      if (target === "activate") onclick();
      else this.moveTo(target);
    };
    const attributes = {
      role: "treeitem",
      "data-key": row.id,
      "aria-level": row.level,
      "aria-expanded": row.isOpen?.toString(),
      "aria-selected": row.isSelected?.toString(),
      tabindex: isActive ? 0 : -1,
      title: row.title,
      style: `--level: ${String(Math.min(row.level - 1, 10))}`,
    };
    return h("div.tree-row", { ...attributes, onclick, onkeydown }, row.content);
  }

  private moveTo(row: Row): void {
    this.active = row.id;
    this.draw();
    this.focus();
  }
}

/** Returns the effect of a key press on the row at `index`. */
function targetOf(key: string, rows: readonly Row[], index: number): Row | "activate" | undefined {
  const row = rows[index];
  switch (key) {
    case "ArrowDown":
      return rows[index + 1] ?? row;
    case "ArrowUp":
      return rows[index - 1] ?? row;
    case "Home":
      return rows[0];
    case "End":
      return rows[rows.length - 1];
    case "ArrowRight":
      return row?.isOpen === false ? "activate" : row?.isOpen ? rows[index + 1] : row;
    case "ArrowLeft":
      return row?.isOpen ? "activate" : (rows.find(({ id }) => id === row?.parentId) ?? row);
    case "Enter":
    case " ":
      return "activate";
    default:
      return undefined;
  }
}
