// The keys that contain a text. It takes the place of the tree, and says how far it has searched.
// It repeats a small search after each change, and marks the results of a large one as not updated.

import { href } from "../../app/routes";
import type { Context } from "../../app/view";
import { type Bytes, showKey, toText } from "../../lib/bytes";
import { abbreviate, dateTime, plural } from "../../lib/format";
import { KeySearch, indexOfWord } from "../../model/key_search";
import { onStoreChange } from "../../model/live";
import { type Content, h, render } from "../../ui/dom";
import { empty, failure, loading, staleNotice } from "../../ui/states";
import { button, keyText, notice } from "../../ui/widgets";

const MAX_MARKED_BYTES = 300;

function withMark(key: Bytes, word: Bytes): Content {
  const start = indexOfWord(key, word);
  const end = start + word.length;
  // A mark must not split a character.
  if (key.length > MAX_MARKED_BYTES || toText(word) === undefined) return keyText(key);
  const [before, after] = [showKey(`${key.slice(0, start)}.`), showKey(`.${key.slice(end)}`)];
  const mark = h("mark", {}, showKey(key.slice(start, end)));
  return h("bdi.mono", { dir: "ltr" }, before.slice(0, -1), mark, after.slice(1));
}

export class SearchPane {
  private readonly list = h("div.tree-scroll");
  private readonly footer = h("div.search-footer", { role: "status" });
  private readonly notice = h("div.tree-notice");
  readonly element = h("div.search-pane", {}, this.list, this.notice, this.footer);
  private search: KeySearch;
  private selected: Bytes | undefined;
  private isRunning = false;
  private error: unknown;
  private updateError: unknown;
  /** The time of the oldest results. */
  private searchedAtMs = Date.now();

  constructor(
    private readonly context: Context,
    word: Bytes,
  ) {
    this.search = new KeySearch(context.client, context.access.readable, word);
    const onError = (error: unknown) => {
      this.updateError = error;
      this.draw();
    };
    void this.run().then(() => {
      onStoreChange(context.client, context.signal, () => this.update(), onError);
    });
  }

  /** Shows the effect of the user's own write. */
  async refresh(): Promise<void> {
    await (this.search.isRepeatable ? this.update() : this.restart());
  }

  /** Returns false if the update was discarded, because the search has continued meanwhile. */
  private async update(): Promise<boolean> {
    const { search } = this;
    const { examined } = search;
    if (search.isRepeatable) {
      const startMs = Date.now();
      const next = await search.repeat(this.context.signal);
      if (this.isRunning || search !== this.search || examined !== search.examined) return false;
      [this.search, this.searchedAtMs] = [next, startMs];
    }
    this.updateError = undefined;
    this.draw();
    return true;
  }

  private async restart(): Promise<void> {
    if (this.isRunning) return;
    const { client, access } = this.context;
    this.search = new KeySearch(client, access.readable, this.search.word);
    this.searchedAtMs = Date.now();
    await this.run();
  }

  /** Marks the key. */
  show(key: Bytes | undefined): void {
    this.selected = key;
    this.draw();
  }

  focus(): void {
    this.list.querySelector("a")?.focus();
  }

  private async run(): Promise<void> {
    if (this.isRunning) return;
    [this.isRunning, this.error] = [true, undefined];
    const draw = () => {
      this.draw();
    };
    draw();
    await this.search.run(this.context.signal, draw).catch((error: unknown) => {
      this.error = error;
    });
    this.isRunning = false;
    draw();
  }

  private draw(): void {
    const { matches, word } = this.search;
    const items = matches.map((key) => {
      const attributes = {
        href: href("keys", { word, key }),
        title: abbreviate(showKey(key)),
        "aria-current": key === this.selected && "true",
      };
      return h("li", { "data-key": key }, h("a.match", attributes, withMark(key, word)));
    });
    render(
      this.list,
      items.length > 0 ? h("ul.matches", { "aria-label": "Matches" }, items) : this.placeholder(),
      this.error !== undefined && failure(this.error, () => void this.run()),
    );
    render(this.notice, this.ageNotice());
    render(this.footer, this.progress());
  }

  private ageNotice(): Content {
    if (this.search.isRepeatable) return staleNotice(this.updateError);
    const text = `A search of this many keys is not updated. It is from ${dateTime(this.searchedAtMs)}.`;
    const again = button("Search again", () => void this.restart());
    return !this.isRunning && notice("info", h("p", {}, text), again);
  }

  private placeholder(): Content {
    if (this.isRunning) return loading("Searching…");
    if (this.error !== undefined) return undefined;
    return empty("search", this.search.isComplete ? "No matches" : "No matches so far");
  }

  private progress(): Content {
    const { matches, examined, lastKey, isComplete } = this.search;
    const keys = plural(examined, "key");
    if (this.isRunning) return h("p", {}, `Searched ${keys}…`);
    const found = plural(matches.length, "result");
    if (isComplete) return h("p", {}, `${found} in ${keys}. The search is complete.`);
    if (this.error !== undefined) return h("p", {}, `${found} in the first ${keys}.`);
    return [
      h("p", {}, `${found} in the first ${keys}. The search stopped at `, keyText(lastKey)),
      button("Continue", () => void this.run()),
    ];
  }
}
