// KeyTree holds the folders that the user has opened under one prefix, and the pages of their
// children that have been loaded.

import type { Bytes } from "../lib/bytes";
import { foldersOf } from "../lib/ranges";
import type { Child, Lister } from "./listing";

const PAGE_CHILDREN = 50;
/** Bounds the requests for a key that consists of thousands of levels. */
const MAX_AUTOMATIC_LEVELS = 16;

export interface Folder {
  readonly prefix: Bytes;
  children: Child[];
  more: boolean;
  isLoading: boolean;
  error?: unknown;
}

export class KeyTree {
  readonly root: Folder;
  /** The open folders, without the root. A closed folder is forgotten. */
  private readonly folders = new Map<Bytes, Folder>();
  private readonly firstPages = new WeakMap<Folder, Promise<void>>();

  constructor(
    prefix: Bytes,
    private readonly lister: Lister,
    private readonly signal: AbortSignal,
    private readonly onChange: () => void,
  ) {
    this.root = { prefix, children: [], more: false, isLoading: false };
  }

  /** Returns the folder if it is open. */
  folder(prefix: Bytes): Folder | undefined {
    return this.folders.get(prefix);
  }

  /** Loads the root, and opens folders as long as there is no choice. */
  async load(): Promise<void> {
    await this.loadMore(this.root);
    // Most keys start with "/", so that folder opens even if it has siblings.
    let next = onlyFolder(this.root) ?? this.root.children.find(({ path }) => path === "/");
    for (let level = 0; next?.isFolder && level < MAX_AUTOMATIC_LEVELS; level++) {
      const folder = await this.open(next.path);
      // The user may have closed the folder while it was loading.
      next = this.folder(folder.prefix) && onlyFolder(folder);
    }
  }

  /** Resolves when the folder's first page has been loaded, also if it was open already. */
  async open(prefix: Bytes): Promise<Folder> {
    let folder = this.folders.get(prefix);
    if (folder === undefined) {
      folder = { prefix, children: [], more: false, isLoading: false };
      this.folders.set(prefix, folder);
      this.firstPages.set(folder, this.loadMore(folder));
    }
    await this.firstPages.get(folder);
    return folder;
  }

  close(prefix: Bytes): void {
    for (const open of this.folders.keys()) {
      if (open.startsWith(prefix)) this.folders.delete(open);
    }
    this.onChange();
  }

  /** Opens the folders that lead to the key. */
  async reveal(key: Bytes): Promise<void> {
    const { prefix } = this.root;
    if (!key.startsWith(prefix)) return;
    const path = foldersOf(key).filter((folder) => folder.length > prefix.length);
    await Promise.all(path.slice(0, MAX_AUTOMATIC_LEVELS).map((folder) => this.open(folder)));
  }

  /** Appends the next page. A failure is recorded in the folder. */
  async loadMore(folder: Folder): Promise<void> {
    if (folder.isLoading) return;
    const loaded = folder.children;
    const show = (page: Child[]) => {
      folder.children = [...loaded, ...page];
      this.onChange();
    };
    [folder.isLoading, folder.error] = [true, undefined];
    this.onChange();
    try {
      const { children, more } = await this.lister.list({
        prefix: folder.prefix,
        after: loaded[loaded.length - 1],
        limit: PAGE_CHILDREN,
        signal: this.signal,
        onProgress: show,
      });
      [folder.children, folder.more] = [[...loaded, ...children], more];
    } catch (error) {
      folder.error = error;
    }
    folder.isLoading = false;
    this.onChange();
  }

  /** Reads the loaded pages of all open folders again. Returns false if it had to skip one. */
  async refresh(): Promise<boolean> {
    let isComplete = true;
    for (const folder of [this.root, ...this.folders.values()]) {
      if (!(await this.refreshFolder(folder))) isComplete = false;
    }
    this.onChange();
    return isComplete;
  }

  private async refreshFolder(folder: Folder): Promise<boolean> {
    const { prefix, children: before, isLoading } = folder;
    if (isLoading) return false;
    const limit = Math.max(1, Math.ceil(before.length / PAGE_CHILDREN)) * PAGE_CHILDREN;
    const { children, more } = await this.lister.list({ prefix, limit, signal: this.signal });
    // The user may have requested another page meanwhile.
    if (folder.isLoading || folder.children !== before) return false;
    Object.assign(folder, { children, more, error: undefined });
    return true;
  }
}

function onlyFolder({ children }: Folder): Child | undefined {
  return children.length === 1 && children[0]?.isFolder ? children[0] : undefined;
}
