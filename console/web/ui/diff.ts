// Shows the difference between two texts.

import { printable } from "../lib/bytes";
import { abbreviate, plural } from "../lib/format";
import { type DiffLine, diffLines } from "../lib/line_diff";
import { h } from "./dom";

const MAX_LINES = 2000;
const MAX_LINE_CHARACTERS = 4000;

function lineElement(line: DiffLine): HTMLElement {
  if (line.kind === "skipped")
    return h("div.diff-skipped", {}, plural(line.count, "unchanged line"));
  const text = abbreviate(line.text, MAX_LINE_CHARACTERS).split("\t").map(printable).join("\t");
  return h(({ added: "ins", removed: "del", same: "div" } as const)[line.kind], {}, text);
}

/** `whenEqual` is shown if there is no difference. */
export function diffView(before: string, after: string, whenEqual: string): HTMLElement {
  const lines = diffLines(before, after);
  const omitted = lines.length - MAX_LINES;
  return h(
    "div.diff",
    { role: "group", "aria-label": "Changes", tabindex: 0 },
    lines.slice(0, MAX_LINES).map(lineElement),
    omitted > 0 && h("div.diff-skipped", {}, `${plural(omitted, "more line")} not shown`),
    lines.length === 0 && h("div.diff-skipped", {}, whenEqual),
  );
}
