// The table of members.

import { count, size } from "../../lib/format";
import {
  type MemberStatus,
  type Report,
  type ReportedMember,
  type Role,
  leaderOf,
  nameOf,
} from "../../model/report";
import { type Content, h } from "../../ui/dom";
import {
  type Column,
  type Tone,
  badge,
  card,
  dash,
  muted,
  nameText,
  table,
} from "../../ui/widgets";

const ROLE_TONES: Record<Role, Tone | undefined> = {
  leader: "info",
  follower: undefined,
  learner: undefined,
  leaderless: "warning",
  running: undefined,
  unreachable: "critical",
  unstarted: "warning",
};

function programOf({ program, kvorumVersion, etcdVersion }: MemberStatus): string {
  if (kvorumVersion !== null) return `kvorum ${kvorumVersion}`;
  return program === "etcd" ? `etcd ${etcdVersion}` : etcdVersion;
}

function ofStatus(cell: (status: MemberStatus) => Content): Column<ReportedMember>["cell"] {
  return ({ status }) => (status ? cell(status) : dash());
}

const COLUMNS: readonly Column<ReportedMember & { isLeader: boolean }>[] = [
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
    cell: ({ role, isLeader, alarms }) =>
      h(
        "div.badges",
        {},
        isLeader ? badge("leader", ROLE_TONES.leader) : badge(role, ROLE_TONES[role]),
        alarms.map((a) => badge(a, "critical")),
      ),
  },
  {
    title: "Version",
    cell: ({ role, status }) => {
      if (status) return nameText(programOf(status));
      return role === "running" ? muted("no details") : dash();
    },
  },
  { title: "Lag (entries)", kind: "number", cell: ofStatus(({ lag }) => count(lag)) },
  { title: "Size", kind: "number", cell: ofStatus(({ dbSize }) => size(dbSize)) },
  {
    title: "Free disk",
    kind: "number",
    cell: ofStatus(({ diskFree }) => (diskFree === null ? dash() : size(diskFree))),
  },
];

export function membersCard(report: Report): HTMLElement {
  const leader = leaderOf(report);
  const members = report.members.map((member) => ({ ...member, isLeader: member === leader }));
  return card(
    "Members",
    table("Members", COLUMNS, members, ({ id }) => id),
  );
}
