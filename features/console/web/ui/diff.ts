// Shows the difference between two texts. A large difference is shown page by page.

import { printable } from "../lib/bytes";
import { paginate } from "../lib/diff_pages";
import { count, plural } from "../lib/format";
import { type DiffRow, type Span, diffRows } from "../lib/line_diff";
import { trailingSpace } from "../lib/line_endings";
import { type Content, h } from "./dom";
import { button, notice } from "./widgets";

let views = 0;

function visible(text: string): string {
  return text.split("\t").map(printable).join("\t");
}

function spanContent(span: Span, isLast: boolean): Content {
  if (span.kind === "break") return h("span.diff-gap", {}, "[the line spans pages]");
  if (span.kind === "skipped") {
    return h("span.diff-gap", {}, `[${plural(span.count, "unchanged character")}]`);
  }
  const { text } = span;
  if (span.kind === "changed") return h("mark", {}, visible(text));
  const { start, end } = trailingSpace(text);
  if (!isLast || start === end) return visible(text);
  const space = h("span.cm-trailing-space", {}, text.slice(start, end));
  return [visible(text.slice(0, start)), space, visible(text.slice(end))];
}

function rowElement(row: DiffRow): HTMLElement {
  if (row.kind === "skipped") return h("div.diff-skipped", {}, plural(row.count, "unchanged line"));
  const content = row.spans.map((span, i) => spanContent(span, i === row.spans.length - 1));
  return h(({ added: "ins", removed: "del", same: "div" } as const)[row.kind], {}, content);
}

export class DiffView {
  private readonly id = ++views;
  private readonly pages: DiffRow[][];
  private page = 0;
  /** The numbers of changed lines, some of which may be scrolled out of view, or "". */
  readonly summary: string;

  /** `whenEqual` is shown if there is no difference. `redraw` must render `content` again. */
  constructor(
    before: string,
    after: string,
    private readonly whenEqual: string,
    private readonly redraw: () => void,
  ) {
    const rows = diffRows(before, after);
    const lines = (kind: string) => plural(rows.filter((row) => row.kind === kind).length, "line");
    this.pages = paginate(rows);
    this.summary = rows.length > 0 ? `${lines("removed")} removed, ${lines("added")} added.` : "";
  }

  content(): Content {
    // A new key makes a new element, which is scrolled to its top.
    const key = `${String(this.id)} ${String(this.page)}`;
    return [
      this.pages.length > 1 && this.pager(),
      h(
        "div.diff",
        { role: "group", "aria-label": "Changes", tabindex: 0, "data-key": key },
        this.pages[this.page]?.map(rowElement) ?? h("div.diff-skipped", {}, this.whenEqual),
      ),
    ];
  }

  private pager(): HTMLElement {
    const { page, pages } = this;
    const turn = (label: string, target: number) => {
      const onclick = () => {
        if (pages[target]) this.page = target;
        this.redraw();
      };
      return button(label, onclick, { "aria-disabled": String(!pages[target]) });
    };
    const position = `This is page ${count(page + 1)} of ${count(pages.length)}.`;
    return h(
      "div.diff-pager",
      { "data-key": "pager" },
      notice("warning", `The changes do not fit on one page. ${position}`),
      h("div.actions", {}, turn("Previous page", page - 1), turn("Next page", page + 1)),
    );
  }
}
