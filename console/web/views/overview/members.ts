// The table of members.

import { count, size } from "../../lib/format";
import { type MemberStatus, type ReportedMember, type Role, nameOf } from "../../model/report";
import { type Content, h } from "../../ui/dom";
import { type Column, type Tone, badge, card, dash, nameText, table } from "../../ui/widgets";

const ROLE_TONES: Record<Role, Tone | undefined> = {
  leader: "info",
  follower: undefined,
  learner: undefined,
  leaderless: "warning",
  unreachable: "critical",
  unstarted: "warning",
};

function programOf({ program, kvorumVersion, etcdVersion }: MemberStatus): string {
  if (program === "kvorum") return `kvorum ${kvorumVersion ?? "(older)"}`;
  return program === "etcd" ? `etcd ${etcdVersion}` : etcdVersion;
}

function ofStatus(cell: (status: MemberStatus) => Content): Column<ReportedMember>["cell"] {
  return ({ status }) => (status ? cell(status) : dash());
}

const COLUMNS: readonly Column<ReportedMember>[] = [
  {
    title: "Member",
    kind: "main",
    cell: (member) => [
      h("strong", {}, nameText(nameOf(member))),
      h(
        "div.muted.small.mono.member-details",
        {},
        h("span", {}, member.id),
        nameText(member.clientURLs.join(", ") || "no client URL"),
      ),
    ],
  },
  {
    title: "Role",
    cell: ({ role, alarms }) =>
      h(
        "div.badges",
        {},
        badge(role, ROLE_TONES[role]),
        alarms.map((a) => badge(a, "critical")),
      ),
  },
  { title: "Version", cell: ofStatus((status) => nameText(programOf(status))) },
  { title: "Lag (entries)", kind: "number", cell: ofStatus(({ lag }) => count(lag)) },
  { title: "Size", kind: "number", cell: ofStatus(({ dbSize }) => size(dbSize)) },
  {
    title: "Free disk",
    kind: "number",
    cell: ofStatus(({ diskFree }) => (diskFree === null ? dash() : size(diskFree))),
  },
];

export function membersCard(members: readonly ReportedMember[]): HTMLElement {
  return card(
    "Members",
    table("Members", COLUMNS, members, ({ id }) => id),
  );
}
