// Summarizes the cluster's health.

import { OtherClusterError, needsLogin } from "../../api/errors";
import { printable } from "../../lib/bytes";
import { abbreviate } from "../../lib/format";
import type { Cluster } from "../../model/cluster";
import { type Report, hasQuorum, leaderOf, nameOf } from "../../model/report";
import { explain } from "../../ui/states";
import type { Tone } from "../../ui/widgets";

export interface Health {
  readonly tone: Tone;
  /** One or two words. */
  readonly label: string;
  readonly sentence: string;
}

function healthySentence(report: Report): string {
  const { members } = report;
  const leader = leaderOf(report);
  if (members.length === 1) return "The cluster is healthy: its only member is serving requests.";
  const leads = leader ? `, and ${abbreviate(printable(nameOf(leader)), 60)} is the leader` : "";
  return `The cluster is healthy: all ${String(members.length)} members are running${leads}.`;
}

export function healthOf({ report, error }: Cluster): Health {
  if (error !== undefined) {
    let label = needsLogin(error) ? "Login expired" : "Unavailable";
    if (error instanceof OtherClusterError) label = "Wrong cluster";
    const sentence = `The state of the cluster is unknown. ${explain(error)}`;
    return { tone: "critical", label, sentence };
  }
  if (report === undefined) {
    return { tone: "info", label: "Checking…", sentence: "Checking the members…" };
  }
  if (!hasQuorum(report)) {
    const sentence = "The cluster has no quorum: writes fail, and login is unavailable.";
    return { tone: "critical", label: "No quorum", sentence };
  }
  if (report.health === "critical") {
    const sentence = "The cluster has a critical problem that needs action now.";
    return { tone: "critical", label: "Critical", sentence };
  }
  if (report.health === "warning") {
    const sentence = "The cluster is serving requests, but needs attention.";
    return { tone: "warning", label: "Needs attention", sentence };
  }
  return { tone: "ok", label: "Healthy", sentence: healthySentence(report) };
}
