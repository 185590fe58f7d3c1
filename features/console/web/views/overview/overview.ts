// The overview: the cluster's health, its members and its traffic.
//
// URL parameter: `range`, the time range of the charts.

import type { Params } from "../../app/routes";
import type { Context, View } from "../../app/view";
import { poll } from "../../lib/async";
import { count } from "../../lib/format";
import { readMemberHealth } from "../../model/member_health";
import { hasQuorum } from "../../model/report";
import { h, render } from "../../ui/dom";
import { icon } from "../../ui/icons";
import { loading } from "../../ui/states";
import { pageHeader } from "../../ui/widgets";
import { memberHealthCard } from "../member_health";
import { TrafficCharts } from "./charts";
import { findingsCard } from "./findings";
import { healthOf } from "./health";
import { membersCard } from "./members";
import { outageCard } from "./outage";
import { summaryStats } from "./summary";

/** Shows the member's own endpoints while the cluster cannot report its state. */
function outagePanel({ client, cluster, signal }: Context): HTMLElement {
  const panel = h("div");
  const step = async () => {
    const { report, error } = cluster;
    const isOutage = error !== undefined || (report !== undefined && !hasQuorum(report));
    render(panel, isOutage && memberHealthCard(await readMemberHealth(client, signal)));
  };
  const onError = () => {
    render(panel);
  };
  poll(step, { signal, pauseMs: 2000, onError });
  return panel;
}

export function openOverview(context: Context, params: Params): View {
  const { cluster, signal } = context;
  const top = h("div.stack");
  const details = h("div.stack");
  cluster.subscribe(signal, () => {
    const { report, revision, drills, error } = cluster;
    const { tone, sentence } = healthOf(cluster);
    const subtitle = report?.clusterID
      ? ["Cluster ", h("span.mono", {}, report.clusterID), ` at revision ${count(revision)}`]
      : "The state of the cluster";
    render(
      top,
      pageHeader("Overview", subtitle),
      h("div.verdict", { class: `tone-${tone}`, role: "status" }, icon(tone), sentence),
      outageCard(cluster, context.client.host.kind),
    );
    render(
      details,
      report === undefined
        ? error === undefined && loading()
        : [
            error !== undefined && h("p.muted", {}, "The figures below are the last known ones."),
            findingsCard(report.findings, context.client.host.kind),
            report.members.length > 0 && [summaryStats(report, drills), membersCard(report)],
          ],
    );
  });
  const charts = new TrafficCharts(context);
  const update = ({ range }: Params) => {
    charts.select(range);
  };
  update(params);
  return { element: h("div.page", {}, top, outagePanel(context), details, charts.element), update };
}
