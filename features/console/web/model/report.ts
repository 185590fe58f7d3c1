// The report of `kvorumctl status -w json`, which the host derives from the console's survey.
// docs/kvorumctl.md describes the fields.

export type Role =
  "leader" | "follower" | "learner" | "leaderless" | "running" | "unreachable" | "unstarted";

export interface Certificate {
  flag: string;
  subject: string;
  isCA: boolean;
  notAfter: string;
}

export interface MemberStatus {
  endpoint: string;
  program: "etcd" | "kvorum" | null;
  etcdVersion: string;
  kvorumVersion: string | null;
  leader: string | null;
  raftTerm: number;
  lag: number;
  dbSize: number;
  dbSizeInUse: number;
  dbSizeQuota: number | null;
  diskFree: number | null;
  certificates: Certificate[];
}

export interface ReportedMember {
  id: string;
  name: string;
  role: Role;
  isLearner: boolean;
  clientURLs: string[];
  alarms: string[];
  status: MemberStatus | null;
}

export interface Finding {
  severity: "notice" | "warning" | "critical";
  code: string;
  summary: string;
  remedy: string;
  docs: string;
}

export interface Report {
  clusterID: string | null;
  health: "healthy" | "warning" | "critical";
  backup: { ageSeconds: number; revision: number; error: string | null } | null;
  members: ReportedMember[];
  findings: Finding[];
}

export function nameOf(member: ReportedMember): string {
  return member.name || member.id;
}

/** Also finds a leader whose own state is unknown, from the reports of its followers. */
export function leaderOf({ members }: Report): ReportedMember | undefined {
  const isFollowed = (id: string) => members.some(({ status }) => status?.leader === id);
  return (
    members.find(({ role }) => role === "leader") ??
    members.find(({ role, id }) => role === "running" && isFollowed(id))
  );
}

export function hasQuorum(report: Report): boolean {
  return !report.findings.some(({ code }) => code === "no-quorum");
}

/**
 * Returns the certificate that expires first. Like `kvorumctl status`, it skips an expired CA whose
 * bundle also has a valid one, as it does after a rotation.
 */
export function firstExpiry(states: readonly MemberStatus[], now: number): Certificate | undefined {
  const expiry = (certificate: Certificate) => Date.parse(certificate.notAfter);
  const inUse = states.flatMap(({ certificates }) => {
    const hasValid = (flag: string) => certificates.some((c) => c.flag === flag && expiry(c) > now);
    return certificates.filter((c) => !(c.isCA && expiry(c) <= now && hasValid(c.flag)));
  });
  return inUse.sort((a, b) => expiry(a) - expiry(b))[0];
}
