// Divides a diff into pages that a browser can lay out quickly. Nothing is left out.

import { type DiffRow, type Span, characterStart } from "./line_diff";

const PAGE_ROWS = 2000;
const PAGE_CHARACTERS = 100_000;

/** A line that does not fit on its page continues on the next one. */
export function paginate(rows: readonly DiffRow[]): DiffRow[][] {
  const pages: DiffRow[][] = [];
  let page: DiffRow[] = [];
  let free = 0;
  const startPage = () => {
    [page, free] = [[], PAGE_CHARACTERS];
    pages.push(page);
  };
  for (const row of rows) {
    if (free <= 0 || page.length >= PAGE_ROWS) startPage();
    if (row.kind === "skipped") {
      page.push(row);
      continue;
    }
    let spans: Span[] = [];
    page.push({ kind: row.kind, spans });
    for (let span of row.spans) {
      while ("text" in span && span.text.length > free) {
        const end = characterStart(span.text, free);
        spans.push({ kind: span.kind, text: span.text.slice(0, end) }, { kind: "break" });
        span = { kind: span.kind, text: span.text.slice(end) };
        startPage();
        spans = [{ kind: "break" }];
        page.push({ kind: row.kind, spans });
      }
      spans.push(span);
      if ("text" in span) free -= span.text.length;
    }
  }
  return pages;
}
