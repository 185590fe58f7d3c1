// The tables of the usage view.

import { type KeyUsage, type UsageResponse, int } from "../../api/messages";
import { href, keyHref } from "../../app/routes";
import { fromBase64 } from "../../lib/bytes";
import { count, percent, size } from "../../lib/format";
import { type Content, h } from "../../ui/dom";
import { type Column, card, keyText, link, meter, muted, table } from "../../ui/widgets";
import { type Part, bytesOf } from "./parts";
import { colorOfPart } from "./treemap";

export function share(label: string, fraction: number, isLimit = false): HTMLElement {
  return h("div.share", {}, meter(label, fraction, isLimit), percent(fraction));
}

export function prefixesCard(whole: Part): HTMLElement {
  const name = (part: Part) =>
    h(
      "div.with-swatch",
      {},
      h("span.swatch", { style: `background: ${colorOfPart(part, whole.parts.indexOf(part))}` }),
      part.prefix === undefined
        ? muted("(other keys)")
        : link(href("usage", { prefix: part.prefix }), keyText(part.prefix)),
    );
  const columns: Column<Part>[] = [
    { title: "Prefix", kind: "main", cell: name },
    { title: "Keys", kind: "number", cell: ({ keys }) => count(keys) },
    { title: "Live", kind: "number", cell: ({ liveBytes }) => size(liveBytes) },
    { title: "History", kind: "number", cell: ({ historyBytes }) => size(historyBytes) },
    { title: "Share", kind: "number", cell: (p) => share("Share", bytesOf(p) / bytesOf(whole)) },
  ];
  return card("Prefixes", table("Prefixes", columns, whole.parts));
}

export function quotasCard(quotas: UsageResponse["quotas"] = []): Content {
  const columns: Column<(typeof quotas)[number]>[] = [
    {
      title: "Prefix",
      kind: "main",
      cell: (quota) => {
        const prefix = fromBase64(quota.prefix);
        return link(href("usage", { prefix }), keyText(prefix));
      },
    },
    { title: "Live", kind: "number", cell: (quota) => size(int(quota.used_bytes)) },
    { title: "Limit", kind: "number", cell: (quota) => size(int(quota.limit_bytes)) },
    {
      title: "Used",
      kind: "number",
      cell: (quota) => share("Used", int(quota.used_bytes) / int(quota.limit_bytes), true),
    },
  ];
  return quotas.length > 0 && card("Quotas by prefix", table("Quotas by prefix", columns, quotas));
}

const KEY_COLUMNS: readonly Column<KeyUsage>[] = [
  {
    title: "Key",
    kind: "main",
    cell: (usage) => {
      const key = fromBase64(usage.key);
      return usage.truncated
        ? link(href("keys", { prefix: key }), keyText(key), "…")
        : link(keyHref(key), keyText(key));
    },
  },
  { title: "Revisions", kind: "number", cell: (usage) => count(int(usage.revisions)) },
  { title: "Live", kind: "number", cell: (usage) => size(int(usage.live_bytes)) },
  { title: "History", kind: "number", cell: (usage) => size(int(usage.history_bytes)) },
];

export function keysCard(title: string, keys: readonly KeyUsage[] = []): Content {
  return keys.length > 0 && card(title, table(title, KEY_COLUMNS, keys));
}
