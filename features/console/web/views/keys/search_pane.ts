// The keys that contain a text. It takes the place of the tree, and says how far it has searched.

import { href } from "../../app/routes";
import type { Context } from "../../app/view";
import { type Bytes, showKey, toText } from "../../lib/bytes";
import { abbreviate, plural } from "../../lib/format";
import { KeySearch, indexOfWord } from "../../model/key_search";
import { type Content, h, render } from "../../ui/dom";
import { empty, failure, loading } from "../../ui/states";
import { button, keyText } from "../../ui/widgets";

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
  readonly element = h("div.search-pane", {}, this.list, this.footer);
  private search: KeySearch;
  private selected: Bytes | undefined;
  private isRunning = false;
  private error: unknown;

  constructor(
    private readonly context: Context,
    word: Bytes,
  ) {
    this.search = new KeySearch(context.client, context.access.readable, word);
    void this.run();
  }

  /** Searches again from the start. */
  async refresh(): Promise<void> {
    if (this.isRunning) return;
    const { client, access } = this.context;
    this.search = new KeySearch(client, access.readable, this.search.word);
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
    render(this.footer, this.progress());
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
