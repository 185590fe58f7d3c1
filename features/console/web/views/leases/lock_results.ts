// The result of the search box: the locks and elections whose names contain a text. If the text is
// the ID of a lease, that lease opens instead.

import { leaseHref } from "../../app/routes";
import type { Context } from "../../app/view";
import type { Bytes } from "../../lib/bytes";
import { parseLeaseId } from "../../lib/format";
import { leaseExists } from "../../model/keys";
import { Leases, MAX_QUEUES, type Queue } from "../../model/leases";
import { LockSearch } from "../../model/lock_search";
import { type Content, h } from "../../ui/dom";
import { empty } from "../../ui/states";
import { notice } from "../../ui/widgets";
import { livePanel } from "./live_panel";
import { queueCard } from "./parts";

export function lockResults({ client, access, signal }: Context, text: Bytes): HTMLElement {
  const source = new Leases(client, access.readable, signal);
  const search = new LockSearch(client, access.readable, text);
  const id = parseLeaseId(text);
  const load = async () => {
    if (id !== undefined && (await leaseExists(client, id)) && !signal.aborted) {
      location.replace(leaseHref(id));
      return undefined;
    }
    const names = await search.names(signal);
    const isComplete = search.isExhaustive && names.length <= MAX_QUEUES;
    return { queues: await source.queuesNamed(names), isComplete };
  };
  const show = (result: { queues: Queue[]; isComplete: boolean } | undefined): Content => {
    if (result === undefined) return undefined;
    const none = empty(
      "search",
      id === undefined ? "No lock or election was found" : "No lease, lock or election was found",
      "A lock exists only while a client holds it or waits for it.",
      !access.isAdmin && "The search covers only the keys that your roles may read.",
    );
    return [
      !result.isComplete &&
        notice(
          "info",
          "There are too many keys to find every lock by a part of its name. The full name always finds it.",
        ),
      result.queues.length > 0 ? result.queues.map(queueCard) : h("div.card", {}, none),
    ];
  };
  return livePanel(signal, source, load, show, () => empty("lock", "Permission denied"));
}
