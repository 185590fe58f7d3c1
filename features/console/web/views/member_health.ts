// Shows a member's health and metrics endpoints, which respond even without a quorum.

import { count, size } from "../lib/format";
import type { MemberHealth } from "../model/member_health";
import { h } from "../ui/dom";
import { badge, card, dash, facts, nameText } from "../ui/widgets";

export function memberHealthCard({ endpoint, problem, metrics, hasLeader }: MemberHealth) {
  const figure = (name: string, format: (value: number) => string) => {
    const value = metrics.sum(name);
    return value === undefined ? dash() : format(value);
  };
  const body = facts(
    metrics.memberId !== undefined && ["Member", h("span.mono", {}, nameText(metrics.memberId))],
    ["Health check", problem ? nameText(problem) : "passing"],
    ["Leader", hasLeader ? badge("known", "ok") : badge("none", "critical")],
    ["Connected peers", figure("etcd_network_active_peers", count)],
    ["Leader changes", figure("etcd_server_leader_changes_seen_total", count)],
    ["Committed index", figure("etcd_server_proposals_committed_total", count)],
    ["Applied index", figure("etcd_server_proposals_applied_total", count)],
    ["Revision", figure("etcd_debugging_mvcc_current_revision", count)],
    ["Database size", figure("etcd_mvcc_db_total_size_in_bytes", size)],
  );
  const masked = endpoint.replace(/:\/\/.*@/, "://***@");
  return card("Health and metrics of the member", h("div.card-body", {}, body), nameText(masked));
}
