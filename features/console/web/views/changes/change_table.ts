// The table of changes. A delete has the command that undoes it.

import { type AuditChange, int } from "../../api/messages";
import { href } from "../../app/routes";
import { fromBase64 } from "../../lib/bytes";
import { count, dateTime } from "../../lib/format";
import { KEYSPACE_END, prefixOf } from "../../lib/ranges";
import { rangeOfChange, undoCommand } from "../../model/undo";
import { type Content, h } from "../../ui/dom";
import {
  type Column,
  badge,
  copyButton,
  dash,
  keyText,
  link,
  muted,
  nameText,
  table,
} from "../../ui/widgets";
import { clientHost } from "../keys/authors";

const KINDS = {
  PUT: ["Written", "info"],
  DELETE: ["Deleted", "critical"],
  DELETE_RANGE: ["Range deleted", "critical"],
  LEASE_REVOKE: ["Lease revoked", "warning"],
  LEASE_EXPIRE: ["Lease expired", undefined],
} as const;

function subjectOf(change: AuditChange): Content {
  const range = rangeOfChange(change);
  if (change.kind !== "DELETE_RANGE") {
    const params = { key: range.start, tab: "history", rev: change.revision };
    return link(href("keys", params), keyText(range.start));
  }
  const prefix = prefixOf(range);
  if (prefix !== undefined)
    return prefix ? [muted("All keys under "), keyText(prefix)] : "All keys";
  const end = range.end === KEYSPACE_END ? muted(" on") : [muted(" up to "), keyText(range.end)];
  return [muted("All keys from "), keyText(range.start), end];
}

function undoLine(command: string | undefined): Content {
  if (command === undefined) return undefined;
  // A line must not end at a hyphen of the command's name or of a flag.
  const parts = command
    .split(/(restore-keys|--deleted-at)/)
    .map((part, i) => (i % 2 === 1 ? h("span.nowrap", {}, part) : part));
  return h("div.undo", {}, muted("Undo"), h("code", {}, parts), copyButton(command));
}

function clientOf({ kind, user, certificate_name, address = "" }: AuditChange): Content {
  if (kind === "LEASE_EXPIRE") return dash();
  const name = fromBase64(user) || fromBase64(certificate_name);
  return h(
    "div.change-client",
    {},
    name ? h("strong.author", {}, keyText(name)) : "anonymous",
    h("div.muted.small", {}, nameText(clientHost(address))),
  );
}

export function changeTable(changes: readonly AuditChange[]): HTMLElement {
  const columns: Column<AuditChange>[] = [
    {
      title: "When",
      cell: ({ time_unix_micros, revision }) => [
        dateTime(int(time_unix_micros) / 1000),
        h("div.muted.small", {}, `Revision ${count(int(revision))}`),
      ],
    },
    { title: "Change", cell: ({ kind = "PUT" }) => badge(KINDS[kind][0], KINDS[kind][1]) },
    { title: "Client", cell: clientOf },
    {
      title: "Key",
      kind: "main",
      cell: (change) => [h("div", {}, subjectOf(change)), undoLine(undoCommand(change))],
    },
  ];
  return table("Changes", columns, changes);
}
