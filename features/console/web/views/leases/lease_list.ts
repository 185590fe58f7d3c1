// One page of the cluster's leases, and the queues of the locks and elections among them.

import { href, keyHref, leaseHref } from "../../app/routes";
import type { Context } from "../../app/view";
import { mapConcurrently } from "../../lib/async";
import { count, plural } from "../../lib/format";
import { type Lease, Leases, type Queue } from "../../model/leases";
import { type Content, h } from "../../ui/dom";
import { empty } from "../../ui/states";
import { type Column, card, keyText, link, muted, table } from "../../ui/widgets";
import { livePanel } from "./live_panel";
import { leaseLink, queueCard, timeLeft } from "./parts";

const PAGE_LEASES = 25;
/** More keys are read than shown, in order to find the locks. */
const KEYS_READ = 10;
const KEYS_SHOWN = 2;

interface LeasePage {
  readonly total: number;
  /** From 1. */
  readonly page: number;
  readonly leases: readonly Lease[];
  readonly queues: readonly Queue[];
}

function keysCell({ id, keys }: Lease): Content {
  if (keys === undefined) return link(leaseHref(id), "Show keys");
  if (keys.count === 0) return muted("none");
  const shown = keys.keys.slice(0, KEYS_SHOWN);
  return [
    shown.map((key) => h("div", {}, link(keyHref(key), keyText(key)))),
    keys.count > shown.length && muted(`and ${count(keys.count - shown.length)} more`),
  ];
}

const COLUMNS: readonly Column<Lease>[] = [
  { title: "Lease", cell: ({ id }) => leaseLink(id) },
  { title: "Time left", cell: timeLeft },
  { title: "Keys", kind: "main", cell: keysCell },
];

function pager({ total, page }: LeasePage): Content {
  const pages = Math.ceil(total / PAGE_LEASES);
  const step = (label: string, target: number) =>
    target >= 1 &&
    target <= pages &&
    h("a.button", { href: href("leases", { page: String(target) }), "data-key": label }, label);
  const position = pages > 1 ? `, page ${count(page)} of ${count(pages)}` : "";
  return [plural(total, "lease") + position, step("Previous", page - 1), step("Next", page + 1)];
}

function show(data: LeasePage): Content {
  if (data.total === 0) {
    const hint = "Clients use leases for keys that expire, and for locks and elections.";
    return h("div.card", {}, empty("lease", "No leases", hint));
  }
  return [
    h("div.columns", {}, data.queues.map(queueCard)),
    card(
      "Leases",
      table("Leases", COLUMNS, data.leases, ({ id }) => id),
      pager(data),
    ),
  ];
}

export function leaseList({ client, access, signal }: Context, requestedPage: number): HTMLElement {
  const source = new Leases(client, access.readable, signal);
  const load = async (): Promise<LeasePage> => {
    const ids = await source.ids();
    const page = Math.max(1, Math.min(requestedPage, Math.ceil(ids.length / PAGE_LEASES)));
    const pageIds = ids.slice((page - 1) * PAGE_LEASES, page * PAGE_LEASES);
    const found = await mapConcurrently(pageIds, (id) => source.read(id, { limit: KEYS_READ }));
    const leases = found.filter((lease) => lease !== undefined);
    return { total: ids.length, page, leases, queues: await source.queues(leases) };
  };
  const denied = () =>
    empty(
      "lock",
      "Permission denied",
      "The list needs read permission on the keys of all leases. You can still find a lock by its name, and open a lease by its ID or from one of its keys.",
    );
  return livePanel(signal, source, load, show, denied);
}
