// Explains why the list of changes can be incomplete.

import { type AuditGap, int } from "../../api/messages";
import { printable, showName } from "../../lib/bytes";
import { abbreviate, count, dateTime, plural } from "../../lib/format";
import type { ChangeSearch, MemberLog } from "../../model/changes";
import { type Content, h } from "../../ui/dom";
import { notice } from "../../ui/widgets";

const MAX_GAPS_PER_MEMBER = 5;

function revisionsOf({ first_revision, last_revision }: AuditGap): string {
  const [first, last] = [int(first_revision), int(last_revision)];
  if (last === 0) return `revisions from ${count(first)} on`;
  return first >= last ? `revision ${count(last)}` : `revisions ${count(first)} to ${count(last)}`;
}

function gapText(gap: AuditGap): string {
  if (gap.reason === "removed member") {
    return `lacks the changes made through removed members, at ${revisionsOf(gap)}`;
  }
  if (gap.reason === "earlier member") {
    return `dates from before a restore or a rejoin, so changes at ${revisionsOf(gap)} may be missing or discarded`;
  }
  if (gap.reason === "excluded keys") return "excludes some keys under this prefix";
  if (gap.reason === "output stream") return "goes to an output stream, which cannot be searched";
  if (gap.reason === "before the log") {
    const first = int(gap.last_revision);
    return first > 0 ? `begins only at revision ${count(first)}` : "has no records";
  }
  const [from, to] = [int(gap.from_unix_micros) / 1000, int(gap.to_unix_micros) / 1000];
  const period = [from > 0 && ` from ${dateTime(from)}`, to > 0 && ` until ${dateTime(to)}`];
  const cause = `${gap.reason ?? "unknown cause"}${period.filter(Boolean).join("")}`;
  return `has a gap at ${revisionsOf(gap)} (${cause})`;
}

/** Returns phrases that follow "The audit log of NAME". */
function omissionsOf(log: MemberLog, isUnfinished: boolean): string[] {
  const { state, gaps, error = "" } = log;
  const unlisted = gaps.length - MAX_GAPS_PER_MEMBER;
  return [
    state === "disabled" && "is off; --audit-log enables it",
    state === "unsupported" && "cannot be searched, as it runs etcd or an earlier release",
    state === "failed" && `was not searched${log.cursor ? " to its end" : ""}: ${error}`,
    isUnfinished && "has older records that have not been searched yet",
    log.isExcluded && "excludes this prefix",
    ...gaps.slice(0, MAX_GAPS_PER_MEMBER).map(gapText),
    unlisted > 0 && `has ${plural(unlisted, "older gap")}`,
  ].filter((phrase) => phrase !== false);
}

export function omissionsNotice({ logs, unfinished }: ChangeSearch): Content {
  const items = logs.flatMap((log) =>
    omissionsOf(log, unfinished.includes(log)).map((phrase) => {
      const name = abbreviate(showName(log.peer.name));
      return h("li", {}, `The audit log of ${name} ${printable(phrase)}.`);
    }),
  );
  return (
    items.length > 0 &&
    notice(
      "warning",
      h("strong", {}, "Changes may be missing."),
      h("ul.omissions", {}, items),
      h(
        "p",
        {},
        h("code", {}, "kvorumctl history KEY --prefix"),
        " also lists the uncompacted changes that no log has.",
      ),
    )
  );
}
