// The components that the list of leases and the page of one lease share.

import { keyHref, leaseHref } from "../../app/routes";
import { count, countdown, hexId, plural } from "../../lib/format";
import type { Contender, Lease, Queue } from "../../model/leases";
import { type Content, h } from "../../ui/dom";
import { type Column, badge, card, keyText, link, meter, muted, table } from "../../ui/widgets";

const MAX_VALUE_BYTES = 80;

export function leaseLink(id: string): HTMLElement {
  return link(leaseHref(id), h("span.mono.nowrap", {}, hexId(id)));
}

export function timeLeft({ remainingSeconds: seconds, grantedSeconds }: Lease): HTMLElement {
  return h(
    "div.share.time-left",
    {},
    meter("Time left", seconds / grantedSeconds),
    h("span", {}, countdown(seconds), muted(` of ${countdown(grantedSeconds)}`)),
  );
}

function valueCell({ key, value, isSecret }: Contender): Content {
  if (isSecret) return link(keyHref(key), "masked secret");
  if (value === "") return muted("empty");
  return [keyText(value.slice(0, MAX_VALUE_BYTES)), value.length > MAX_VALUE_BYTES && "…"];
}

function queueTable({ contenders }: Queue): HTMLElement {
  const columns: Column<Contender>[] = [
    {
      title: "Position",
      cell: (entry) => {
        const position = contenders.indexOf(entry);
        return position === 0 ? badge("holder", "ok") : badge(`waiter ${String(position)}`);
      },
    },
    { title: "Lease", cell: ({ lease }) => (lease ? leaseLink(lease) : muted("none")) },
    { title: "Value", kind: "main", cell: valueCell },
    {
      title: "Since revision",
      kind: "number",
      cell: ({ key, createRevision }) => link(keyHref(key), count(createRevision)),
    },
  ];
  return table("Contenders", columns, contenders, ({ key }) => key);
}

export function queueCard(queue: Queue): Content {
  const { name, length, contenders } = queue;
  if (length === 0) return undefined;
  const body =
    contenders.length > 0
      ? queueTable(queue)
      : h("p.card-body.muted", {}, "The queue is too long to be shown in order.");
  const shown =
    contenders.length > 0 && contenders.length < length
      ? `The first ${count(contenders.length)} of `
      : "";
  return card(
    [muted("Lock or election "), keyText(name)],
    body,
    shown + plural(length, "contender"),
  );
}
