// One lease, with a page of its keys and the queues in which it waits.

import { href, keyHref } from "../../app/routes";
import type { Context } from "../../app/view";
import type { Bytes } from "../../lib/bytes";
import { hexId, plural } from "../../lib/format";
import { type Lease, Leases, type Queue } from "../../model/leases";
import { type Content, h } from "../../ui/dom";
import { empty } from "../../ui/states";
import { card, facts, keyText, link, table } from "../../ui/widgets";
import { livePanel } from "./live_panel";
import { queueCard, timeLeft } from "./parts";

const PAGE_KEYS = 100;

function keysCard({ id, keys }: Lease, after: Bytes): HTMLElement {
  const text = (message: string) => card("Keys", h("p.card-body.muted", {}, message));
  if (keys === undefined) return text("Your roles do not allow reading all keys of this lease.");
  if (keys.count === 0) return text("No key is attached to this lease.");
  const pageLink = (label: string, cursor: Bytes | undefined) =>
    h("a.button", { href: href("leases", { id: hexId(id), after: cursor }) }, label);
  const cell = (key: Bytes) => link(keyHref(key), keyText(key));
  return card(
    "Keys",
    table("Keys of the lease", [{ title: "Key", cell }], keys.keys, (key) => key),
    [
      plural(keys.count, "key"),
      after && pageLink("First", undefined),
      keys.more && pageLink("Next", keys.keys[keys.keys.length - 1]),
    ],
  );
}

/** `id` is in decimal. The page of keys starts after the key `after`. */
export function leasePage(
  { client, access, signal }: Context,
  id: string,
  after: Bytes,
): HTMLElement {
  const source = new Leases(client, access.readable, signal);
  const load = async () => {
    const lease = await source.read(id, { limit: PAGE_KEYS, after, atAnyCost: true });
    return { lease, queues: lease ? await source.queues([lease]) : [] };
  };
  const show = ({ lease, queues }: { lease: Lease | undefined; queues: Queue[] }): Content => {
    if (lease === undefined) {
      const state = empty(
        "lease",
        "This lease does not exist",
        "It may have expired or been revoked.",
      );
      return h("div.card", {}, state);
    }
    const summary = facts(
      ["ID", h("span.mono", {}, hexId(id))],
      ["Decimal ID", h("span.mono", {}, id)],
      ["Time left", timeLeft(lease)],
    );
    return [
      h("div.card", {}, h("div.card-body", {}, summary)),
      queues.map(queueCard),
      keysCard(lease, after),
    ];
  };
  return livePanel(signal, source, load, show, () => empty("lock", "Permission denied"));
}
