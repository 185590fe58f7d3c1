// The overview's figures for the whole cluster: size, alarms, backup and certificates.

import { int } from "../../api/messages";
import { count, duration, percent, size } from "../../lib/format";
import { type MemberStatus, type Report, firstExpiry } from "../../model/report";
import type { Drills } from "../../model/survey";
import { h } from "../../ui/dom";
import { type Tone, meter, nameText, stat } from "../../ui/widgets";

/** Returns the tone of the worst finding whose code matches. */
function toneOf({ findings }: Report, codes: RegExp): Tone | undefined {
  const severity = findings.find(({ code }) => codes.test(code))?.severity;
  return severity === "notice" ? undefined : severity;
}

function quotaShare({ dbSize, dbSizeQuota }: MemberStatus): number {
  return dbSizeQuota !== null && dbSizeQuota > 0 ? dbSize / dbSizeQuota : 0;
}

/** Shows the member that is closest to its quota, because the first to reach it stops all writes. */
function databaseStat(report: Report, states: MemberStatus[]): HTMLElement {
  const [fullest] = [...states].sort(
    (a, b) => quotaShare(b) - quotaShare(a) || b.dbSize - a.dbSize,
  );
  if (fullest === undefined) return stat("Database", "Unknown", "No member reported its size.");
  const { dbSize, dbSizeQuota } = fullest;
  if (dbSizeQuota === null || dbSizeQuota < 0) {
    const detail = dbSizeQuota === null ? "The quota is not reported." : "There is no quota.";
    return stat("Database", size(dbSize), detail);
  }
  const share = quotaShare(fullest);
  const detail = [
    `${percent(share)} of the ${size(dbSizeQuota)} quota`,
    meter("Quota", share, true),
  ];
  return stat("Database", size(dbSize), detail, toneOf(report, /^quota-low/));
}

function alarmStat({ members }: Report): HTMLElement {
  const alarms = [...new Set(members.flatMap((member) => member.alarms))];
  if (alarms.length === 0) return stat("Alarms", "None", "No member has raised one.");
  return stat("Alarms", nameText(alarms.join(", ")), "The cluster rejects writes.", "critical");
}

function backupStat(report: Report, states: MemberStatus[]): HTMLElement {
  const { backup } = report;
  if (backup === null) {
    if (!states.some(({ kvorumVersion }) => kvorumVersion !== null)) {
      return stat("Continuous backup", "Unavailable", "It needs a kvorum member.");
    }
    return stat("Continuous backup", "Off", [
      "Enable it with ",
      h("code", {}, "--backup-url"),
      ".",
    ]);
  }
  let value = backup.ageSeconds < 1 ? "< 1 s behind" : `${duration(backup.ageSeconds)} behind`;
  let detail = `At revision ${count(backup.revision)}`;
  if (backup.revision === 0) {
    value = "Unconfirmed";
    detail = "Nothing is known to be restorable.";
  }
  if (backup.error) detail = "The last operation failed.";
  return stat("Continuous backup", value, detail, toneOf(report, /^backup(?!-drill)/));
}

function drillStat(report: Report, { last, lastVerified }: Drills): HTMLElement {
  const label = "Last verified restore";
  const age = lastVerified && `${duration(int(lastVerified.age_milliseconds) / 1000)} ago`;
  const tone = toneOf(report, /^backup-drill/);
  if (last?.error)
    return stat(label, age ?? "Never", "The latest drill failed.", tone ?? "warning");
  if (lastVerified === undefined) {
    return stat(label, "Never", "No drill has been recorded.", tone);
  }
  return stat(label, age, `Up to revision ${count(int(lastVerified.revision))}`, tone);
}

function certificateStat(report: Report, states: MemberStatus[]): HTMLElement {
  const now = Date.now();
  const first = firstExpiry(states, now);
  if (first === undefined) return stat("Certificate expiry", "None", "No certificate is reported.");
  const secondsLeft = (Date.parse(first.notAfter) - now) / 1000;
  const value = secondsLeft > 0 ? `In ${duration(secondsLeft)}` : "Expired";
  return stat("Certificate expiry", value, nameText(first.subject), toneOf(report, /^certificate/));
}

export function summaryStats(report: Report, drills: Drills): HTMLElement {
  const states = report.members.flatMap(({ status }) => status ?? []);
  return h(
    "div.stats",
    {},
    databaseStat(report, states),
    alarmStat(report),
    backupStat(report, states),
    report.backup !== null && drillStat(report, drills),
    certificateStat(report, states),
  );
}
