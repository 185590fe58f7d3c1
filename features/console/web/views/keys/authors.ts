// Describes who made a change, from its audit record.

import { type AuditChange, int } from "../../api/messages";
import { fromBase64 } from "../../lib/bytes";
import { dateTime } from "../../lib/format";
import type { Authors } from "../../model/audit";
import { type Content, h } from "../../ui/dom";
import { keyText, muted, nameText } from "../../ui/widgets";

const CAUSES = {
  PUT: "",
  DELETE: "",
  DELETE_RANGE: " with a range delete",
  LEASE_REVOKE: " by revoking its lease",
};

/** Returns the address of an audit record without its port. */
export function clientHost(address: string): string {
  return address === "@" ? "a Unix socket" : address.replace(/:\d+$/, "");
}

/** Returns, for example, "by alice from 10.0.0.7 on Dec 28, 2026, 9:41:07 AM". */
export function authorText(record: AuditChange): Content {
  const { kind = "PUT", address = "" } = record;
  const time = muted(
    " ",
    h("span.timeline-time", {}, `on ${dateTime(int(record.time_unix_micros) / 1000)}`),
  );
  if (kind === "LEASE_EXPIRE") return ["when its lease expired", time];
  const name = fromBase64(record.user) || fromBase64(record.certificate_name);
  const host = clientHost(address);
  return [
    "by ",
    name ? h("strong.author", {}, keyText(name)) : "an anonymous client",
    CAUSES[kind],
    host && muted(" from ", nameText(host)),
    time,
  ];
}

/** Explains why authors are missing. `authors` is undefined if the user may not search the logs. */
export function missingAuthors(authors: Authors | undefined): Content {
  if (authors === undefined) return "Only users with the root role can see who made a change.";
  const { unlogged, failures, gapReasons } = authors;
  return [
    unlogged.length > 0 && [
      "No author is recorded for changes through ",
      nameText(unlogged.join(", ")),
      ", where no audit log covers this key. kvorum writes one with ",
      h("code", {}, "--audit-log"),
      ". ",
    ],
    failures.map(({ name, cause }) => [
      nameText(`The audit log of ${name} was not searched: ${cause}.`),
      " ",
    ]),
    gapReasons.length > 0 && [
      "The audit logs have gaps (",
      nameText(gapReasons.join(", ")),
      "), so authors and compacted changes may be missing.",
    ],
  ];
}
