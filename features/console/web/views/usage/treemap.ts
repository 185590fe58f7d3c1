// A treemap of two levels of prefixes. The hatched share of a tile is history. The table of
// prefixes has the same data and links for keyboards and screen readers.

import { href } from "../../app/routes";
import { type Bytes, showKey } from "../../lib/bytes";
import { abbreviate, plural, size } from "../../lib/format";
import { type Rectangle, squarify } from "../../lib/treemap";
import { type Content, h, render } from "../../ui/dom";
import { seriesColor } from "../../ui/theme";
import { type Part, bytesOf } from "./parts";

const GAP_PX = 3;
const HEADER_PX = 26;

export function nameOfPart({ prefix }: Part, parent: Bytes): string {
  return prefix === undefined ? "(other keys)" : abbreviate(showKey(prefix.slice(parent.length)));
}

export function colorOfPart({ prefix }: Part, index: number): string {
  return `var(--${prefix === undefined ? "series-rest" : seriesColor(index)})`;
}

function placed({ x, y, width, height }: Rectangle): string {
  const [w, h] = [Math.max(width - GAP_PX, 1), Math.max(height - GAP_PX, 1)];
  return Object.entries({ left: x, top: y, width: w, height: h })
    .map(([name, value]) => `${name}: ${value.toFixed(1)}px;`)
    .join(" ");
}

function linkTo(part: Part, parent: Bytes) {
  const { prefix, keys, liveBytes, historyBytes } = part;
  const figures = `${plural(keys, "key")}, ${size(liveBytes)} live, ${size(historyBytes)} history`;
  return {
    href: prefix === undefined ? href("keys", { prefix: parent }) : href("usage", { prefix }),
    title: `${nameOfPart(part, "")}\n${figures}`,
    tabindex: -1,
  };
}

function tile(part: Part, parent: Bytes, bounds: Rectangle, color: string): HTMLElement {
  const history = (100 * part.historyBytes) / bytesOf(part);
  const style = `${placed(bounds)} --color: ${color}; --history: ${history.toFixed(2)}%`;
  const hasLabel = bounds.width > 56 && bounds.height > 26;
  return h(
    "a.tile",
    { ...linkTo(part, parent), style },
    hasLabel && h("span.tile-name", {}, nameOfPart(part, parent)),
    hasLabel && bounds.height > 46 && h("span.tile-size", {}, size(bytesOf(part))),
  );
}

function layOut(
  parts: readonly Part[],
  bounds: Rectangle,
  draw: (part: Part, bounds: Rectangle, index: number) => Content,
): Content {
  return squarify(parts.map(bytesOf), bounds).map((cell, i) => parts[i] && draw(parts[i], cell, i));
}

function group(part: Part, parent: Bytes, bounds: Rectangle, color: string): Content {
  const { prefix, parts } = part;
  if (prefix === undefined || parts.length === 0 || bounds.width < 120 || bounds.height < 90) {
    return tile(part, parent, bounds, color);
  }
  const inner = { ...bounds, y: bounds.y + HEADER_PX, height: bounds.height - HEADER_PX };
  const style = `${placed({ ...bounds, height: HEADER_PX + 2 })} --color: ${color}`;
  return [
    h(
      "a.tile.tile-header",
      { ...linkTo(part, parent), style },
      h("span.tile-name", {}, nameOfPart(part, parent)),
      h("span.tile-size", {}, size(bytesOf(part))),
    ),
    layOut(parts, inner, (child, cell) => tile(child, prefix, cell, color)),
  ];
}

/** Lays out `whole.parts`, and again whenever the element's size changes. */
export function treemap(whole: Part, signal: AbortSignal): HTMLElement {
  const tiles = h("div", { "aria-hidden": "true" });
  const element = h(
    "div.treemap",
    { role: "group", "aria-label": "Treemap of space by prefix" },
    tiles,
  );
  const observer = new ResizeObserver(() => {
    const [width, height] = [element.clientWidth + GAP_PX, element.clientHeight + GAP_PX];
    const draw = (part: Part, cell: Rectangle, i: number) =>
      group(part, whole.prefix ?? "", cell, colorOfPart(part, i));
    render(tiles, layOut(whole.parts, { x: 0, y: 0, width, height }, draw));
  });
  observer.observe(element);
  signal.addEventListener("abort", () => {
    observer.disconnect();
  });
  return element;
}
