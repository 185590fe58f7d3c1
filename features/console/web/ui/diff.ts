// Shows the difference between two texts.

import { printable } from "../lib/bytes";
import { plural } from "../lib/format";
import { type DiffLine, diffLines, firstChangedColumn } from "../lib/line_diff";
import { h } from "./dom";

const MAX_LINES = 2000;
const MAX_LINE_CHARACTERS = 4000;
/** The context before the first change in a line that is shortened. */
const LEADING_CHARACTERS = 40;

/** Shortens a long line to the part around `column`. */
function excerpt(line: string, column: number): string {
  const latestStart = line.length - MAX_LINE_CHARACTERS;
  const start = Math.max(0, Math.min(column - LEADING_CHARACTERS, latestStart));
  const part = line.slice(start, start + MAX_LINE_CHARACTERS);
  return `${start > 0 ? "…" : ""}${part}${start < latestStart ? "…" : ""}`;
}

function lineElement(line: DiffLine, column: number): HTMLElement {
  if (line.kind === "skipped")
    return h("div.diff-skipped", {}, plural(line.count, "unchanged line"));
  const text = excerpt(line.text, column).split("\t").map(printable).join("\t");
  return h(({ added: "ins", removed: "del", same: "div" } as const)[line.kind], {}, text);
}

/** `whenEqual` is shown if there is no difference. */
export function diffView(before: string, after: string, whenEqual: string): HTMLElement {
  const lines = diffLines(before, after);
  const column = firstChangedColumn(before, after);
  const omitted = lines.length - MAX_LINES;
  return h(
    "div.diff",
    { role: "group", "aria-label": "Changes", tabindex: 0 },
    lines.slice(0, MAX_LINES).map((line) => lineElement(line, column)),
    omitted > 0 && h("div.diff-skipped", {}, `${plural(omitted, "more line")} not shown`),
    lines.length === 0 && h("div.diff-skipped", {}, whenEqual),
  );
}
