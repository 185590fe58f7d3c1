// The usage view: which keys fill the database. A measurement scans the member's key index, so it
// runs only when the user asks for it.
//
// URL parameter: `prefix`.

import { type UsageResponse, int } from "../../api/messages";
import { type Params, href } from "../../app/routes";
import type { Context, View } from "../../app/view";
import type { Bytes } from "../../lib/bytes";
import { count, dateTime, percent, size } from "../../lib/format";
import { foldersOf, prefixOf, prefixRange } from "../../lib/ranges";
import type { Access } from "../../model/access";
import { type Content, h } from "../../ui/dom";
import { empty, failure, loading } from "../../ui/states";
import { button, card, keyText, link, pageHeader, stat } from "../../ui/widgets";
import { type Part, bytesOf, partOf } from "./parts";
import { keysCard, prefixesCard, quotasCard } from "./tables";
import { treemap } from "./treemap";

const MEASUREMENT = { limit: 300, top_keys: 8 };
const TIMEOUT_MS = 60_000;

function breadcrumbs(prefix: Bytes): HTMLElement {
  const levels = [...new Set([...foldersOf(prefix), prefix])].filter(
    (level) => level.length > 1 || level === prefix,
  );
  const crumb = (level: Bytes, content: Content) =>
    h(
      "a",
      { href: href("usage", { prefix: level }), "aria-current": level === prefix && "page" },
      content,
    );
  return h(
    "nav.breadcrumbs",
    { "aria-label": "Prefix" },
    crumb("", "All keys"),
    prefix &&
      levels.map((level, i) => crumb(level, keyText(level.slice(levels[i - 1]?.length ?? 0)))),
  );
}

function stats(whole: Part, response: UsageResponse): HTMLElement {
  const compacted = int(response.compact_revision);
  const share = bytesOf(whole) / int(response.db_size_in_use);
  return h(
    "div.stats",
    {},
    stat("Total", size(bytesOf(whole)), `${percent(share)} of the database`),
    stat("Live data", size(whole.liveBytes), "The current value of each key"),
    stat(
      "History",
      size(whole.historyBytes),
      compacted > 0 ? `Compacted at revision ${count(compacted)}` : "Never compacted",
    ),
    stat("Keys", count(whole.keys), `At revision ${count(int(response.header.revision))}`),
  );
}

function report(response: UsageResponse, signal: AbortSignal): Content {
  const whole = partOf(response.total ?? {});
  const quotas = quotasCard(response.quotas);
  if (bytesOf(whole) === 0) {
    return [
      h(
        "div.card",
        {},
        empty("usage", "Nothing is stored here", "There are no keys and no history."),
      ),
      quotas,
    ];
  }
  const legend = h(
    "div.legend",
    {},
    h("span", {}, h("span.swatch.swatch-live"), "Live data"),
    h("span", {}, h("span.swatch.swatch-history"), "History"),
  );
  const hasParts = whole.parts.length > 0;
  return [
    stats(whole, response),
    hasParts && card("Space by prefix", h("div.card-body", {}, treemap(whole, signal)), legend),
    quotas,
    hasParts && prefixesCard(whole),
    h(
      "div.columns",
      {},
      keysCard("Largest keys", response.largest_keys),
      keysCard("Most revised keys", response.most_revised_keys),
    ),
  ];
}

function unreadable({ readable }: Access): HTMLElement {
  const prefixes = readable.ranges.flatMap((range) => prefixOf(range) ?? []).slice(0, 20);
  const links = prefixes.map((prefix) => link(href("usage", { prefix }), keyText(prefix)));
  const text = "A measurement needs read permission on the whole prefix.";
  return h(
    "div.card",
    {},
    links.length > 0
      ? empty("lock", "Choose a prefix that you may read", text, ...links)
      : empty("lock", "Permission denied", text),
  );
}

export function openUsage({ client, access, signal }: Context, { prefix = "" }: Params): View {
  const isReadable = access.readable.covers(prefixRange(prefix));
  const body = h("div");
  const show = (content: Content) => {
    body.replaceChildren(h("div.stack", {}, content));
  };
  let isMeasuring = false;
  const measure = () => {
    if (isMeasuring) return;
    isMeasuring = true;
    show(loading("Measuring…"));
    const request = {
      ...MEASUREMENT,
      prefix: btoa(prefix),
      // The report skips the level "/".
      depth: prefix === "" ? 3 : 2,
      serializable: !client.hasQuorum,
    };
    void client
      .call("kvorum/usage", request, { signal, timeoutMs: TIMEOUT_MS })
      .then((response) => [
        h("p.muted.small", {}, `Measured on ${dateTime(Date.now())}.`),
        report(response, signal),
      ])
      .catch((error: unknown) => h("div.card", {}, failure(error, measure)))
      .then((content) => {
        isMeasuring = false;
        show(content);
      });
  };
  if (isReadable) measure();
  else show(unreadable(access));
  const header = pageHeader(
    "Usage",
    "The keys that fill the database",
    h("a.button", { href: href("keys", { prefix }) }, "Browse these keys"),
    isReadable && button("Measure again", measure, { glyph: "refresh" }),
  );
  return { element: h("div.page", {}, header, breadcrumbs(prefix), body) };
}
