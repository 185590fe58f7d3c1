// Reads the state of every member, and has the host diagnose it with the rules of
// `kvorumctl status`.

import { withOtherBackends } from "../api/balancer";
import type { Client } from "../api/client";
import { Code, ConnectionError, hasCode, isEtcdError, isTemporary, messageOf } from "../api/errors";
import { readConfig } from "../api/host";
import { type Target, requestFrom } from "../api/member_requests";
import {
  type DescribeResponse,
  type KeyUsage,
  type Member,
  type RestoreDrill,
  type StatusResponse,
  int,
} from "../api/messages";
import { type RequestOptions, readJson, send } from "../api/transport";
import { hexId } from "../lib/format";
import { type Contact, Contacts, type Failure, failureOf } from "./contacts";
import { LargestKey } from "./largest_key";
import type { Peer } from "./peers";
import { type Report, nameOf } from "./report";

const TIMEOUT_MS = 3000;

/** A member's entry in the request of /ui/diagnose, as proto/console.proto defines it. */
interface Observation {
  member: Member;
  endpoint?: string;
  status?: StatusResponse;
  describe?: DescribeResponse;
  describe_error?: string;
  program?: string;
  served_certificate?: unknown;
  read_error?: string;
  failures?: readonly Failure[];
  largest_key?: KeyUsage;
}

/** The latest restore drill that any member knows, and the latest that succeeded. */
export interface Drills {
  readonly last?: RestoreDrill;
  readonly lastVerified?: RestoreDrill;
}

export interface SurveyResult {
  readonly report: Report;
  readonly revision: number;
  readonly peers: readonly Peer[];
  readonly drills: Drills;
}

/** Returns true for a voter that has a leader. */
function isVoting(status: StatusResponse | undefined): boolean {
  return status?.leader !== undefined && !status.isLearner;
}

function drillsOf(members: readonly Observation[]): Drills {
  const latest = (field: "last_drill" | "last_verified_drill") =>
    members
      .flatMap(({ describe }) => describe?.backup?.[field] ?? [])
      .sort((a, b) => int(a.age_milliseconds) - int(b.age_milliseconds))[0];
  return { last: latest("last_drill"), lastVerified: latest("last_verified_drill") };
}

function peersOf({ members }: Report, contacts: readonly Contact[]): Peer[] {
  return members.map((reported) => {
    const contact = contacts.find(({ member }) => hexId(member.ID) === reported.id);
    const refusal = contact?.failures.find(({ running }) => running)?.cause;
    return { id: reported.id, name: nameOf(reported), target: contact?.reached?.target, refusal };
  });
}

function diagnose(body: object, options: RequestOptions): Promise<Report> {
  return withOtherBackends(() => send({ url: "diagnose", body, ...options }, readJson<Report>));
}

export class Survey {
  /** The failure of each endpoint, if none could be reached in the last run. */
  outage: readonly Failure[] = [];

  private members: Member[] = [];
  private readonly contacts: Contacts;
  private readonly largestKey: LargestKey;

  constructor(private readonly client: Client) {
    this.contacts = new Contacts(client);
    this.largestKey = new LargestKey(client);
  }

  /** Rejects if no member reports its state, or at least that it has no leader. */
  async run(signal: AbortSignal): Promise<SurveyResult> {
    const options = { signal, timeoutMs: TIMEOUT_MS };
    // A lag that is measured against an earlier commit index is never overstated.
    const first = await this.firstStatus(options);
    if (Array.isArray(first)) {
      const report = await diagnose({ failed_endpoints: first }, options);
      return { report, revision: 0, peers: [], drills: {} };
    }
    const listError = await this.updateMembers(options);
    const contacts = await this.contacts.reach(this.members, options);
    const cause = contacts.flatMap(({ failures }) => failures)[0]?.cause;
    if (cause !== undefined && !contacts.some(({ reached }) => reached)) {
      throw new Error(`no member reported its status: ${cause}`);
    }
    const members = await Promise.all(contacts.map((contact) => this.observe(contact, options)));
    this.orderEndpoints(members.filter((_, i) => contacts[i]?.reached?.target.isRelayed === false));
    await this.largestKey.addTo(members, options);
    const body = { members, list_error: listError, committed: first.raftIndex };
    const report = await diagnose({ ...body, ...this.contacts.strays(contacts) }, options);
    const revision = int(first.header.revision);
    return { report, revision, peers: peersOf(report, contacts), drills: drillsOf(members) };
  }

  /** Returns the failures instead if a member has no leader, and so cannot log the proxy in. */
  private async firstStatus(options: RequestOptions): Promise<StatusResponse | Failure[]> {
    const { client } = this;
    const failures: Failure[] = [];
    this.outage = [];
    try {
      return await client.withFailover((endpoint) =>
        client.callMember(endpoint, "maintenance/status", {}, options).catch((error: unknown) => {
          failures.push(failureOf(endpoint, error));
          throw error;
        }),
      );
    } catch (error) {
      if (!isTemporary(error)) throw error;
      if (failures.some(({ leaderless }) => leaderless)) return failures;
      // If the proxy itself is gone, the failures say nothing about the members.
      if (client.host.kind === "proxy") await readConfig(options.signal);
      this.outage = failures;
      throw error;
    }
  }

  /** Keeps the last list if none can be read. Returns the error if there is no list at all. */
  private async updateMembers(options: RequestOptions): Promise<string> {
    try {
      this.members = (await this.client.call("cluster/member/list", {}, options)).members ?? [];
    } catch (error) {
      if (this.members.length === 0) return messageOf(error);
    }
    return "";
  }

  /** Lets `kvorumctl console` fail over to the members that it has reached directly. */
  private orderEndpoints(direct: readonly Observation[]): void {
    const serving = direct.filter(({ status, read_error }) => isVoting(status) && !read_error);
    const isChosen = ({ endpoint = "" }: Observation) =>
      this.client.host.endpoints.includes(endpoint);
    const order = [...serving.filter(isChosen), ...serving, ...direct];
    this.client.prefer(order.flatMap(({ endpoint }) => endpoint ?? []));
  }

  private async observe(contact: Contact, options: RequestOptions): Promise<Observation> {
    const { member, reached, failures } = contact;
    if (reached === undefined) return { member, failures };
    const { target, status, servedCertificate } = reached;
    return {
      member,
      endpoint: target.endpoint,
      status,
      failures,
      served_certificate: servedCertificate,
      ...(await this.describe(target, options)),
      read_error: isVoting(status) ? await this.testLinearizableRead(target, options) : "",
    };
  }

  private async describe(target: Target, options: RequestOptions) {
    try {
      return { describe: await requestFrom(this.client, target, "describe", {}, options) };
    } catch (error) {
      if (hasCode(error, Code.unimplemented) && !target.isRelayed) return { program: "etcd" };
      return { describe_error: faultOf(error) };
    }
  }

  /** Returns the error, or "". */
  private async testLinearizableRead(target: Target, options: RequestOptions): Promise<string> {
    const [body, strict] = [{ linearizable: true }, { ...options, requireLeader: true }];
    const read = () => requestFrom(this.client, target, "member_list", body, strict);
    try {
      await read().catch((error: unknown) => {
        if (isEtcdError(error, "leader changed")) return read();
        throw error;
      });
      return "";
    } catch (error) {
      return faultOf(error);
    }
  }
}

/** Returns the text of a member's error. A lost connection to the host is not the member's fault. */
function faultOf(error: unknown): string {
  if (error instanceof ConnectionError) throw error;
  return messageOf(error);
}
