// Reads the state of every member, and has the host diagnose it with the rules of
// `kvorumctl status`. Members are identified by the IDs in their responses, so a tunnel or a wrong
// advertised URL cannot attribute a state to another member.

import type { Client } from "../api/client";
import { Code, hasCode, isEtcdError, messageOf, needsLogin } from "../api/errors";
import { type Member, type StatusResponse, int } from "../api/messages";
import { readJson, send } from "../api/transport";
import type { Report } from "./report";

const TIMEOUT_MS = 3000;
const IDENTIFY_INTERVAL_MS = 60_000;

/** The outcome of asking one endpoint for its status. */
interface Contact {
  endpoint: string;
  status?: StatusResponse;
  servedCertificate?: unknown;
  cause?: string;
}

/** A member's entry in the request of /ui/diagnose, as proto/console.proto defines it. */
interface Observation {
  member: Member;
  endpoint: string;
  status?: StatusResponse;
  describe?: object;
  describe_error?: string;
  program?: string;
  served_certificate?: unknown;
  read_error?: string;
  failures?: { endpoint: string; cause: string }[];
}

export class Survey {
  private members: Member[] = [];
  /** The endpoints that responded in the last round. */
  private known: string[] = [];
  /** The index in `diagnoseUrls` of the host that diagnosed the last round. */
  private diagnoser = 0;
  private readonly diagnoseUrls: string[];
  private readonly programs = new Map<string, { program: string; checkedAt: number }>();

  constructor(private readonly client: Client) {
    const peers = client.host.peers.map((peer) => `${peer}/ui/diagnose`);
    this.diagnoseUrls = ["diagnose", ...peers];
  }

  /** Rejects if no member responds. */
  async run(signal: AbortSignal): Promise<{ report: Report; revision: number }> {
    const options = { signal, timeoutMs: TIMEOUT_MS };
    // A lag that is measured against an earlier commit index is never overstated.
    const first = await this.client.call("maintenance/status", {}, options);
    const listError = await this.updateMembers(signal);
    const contacts = await this.contactMembers(first.header.cluster_id, signal);
    const members = await Promise.all(
      this.members.map((member) => this.observe(member, contacts, signal)),
    );
    const responded = members.filter((member) => member.status !== undefined);
    this.known = responded.map(({ endpoint }) => endpoint);
    const serving = responded.filter(({ status, read_error }) => isVoting(status) && !read_error);
    const isChosen = ({ endpoint }: Observation) => this.client.host.endpoints.includes(endpoint);
    const order = [...serving.filter(isChosen), ...serving, ...responded];
    this.client.useVerified(order.map(({ endpoint }) => endpoint));
    const body = { members, list_error: listError, committed: first.raftIndex };
    return { report: await this.diagnose(body, signal), revision: int(first.header.revision) };
  }

  /** Keeps the last list if none can be read. Returns the error if there is no list at all. */
  private async updateMembers(signal: AbortSignal): Promise<string> {
    try {
      const options = { signal, timeoutMs: TIMEOUT_MS };
      this.members = (await this.client.call("cluster/member/list", {}, options)).members ?? [];
    } catch (error) {
      if (this.members.length === 0) return messageOf(error);
    }
    return "";
  }

  /** Sends the token to a member's advertised URLs only if no other endpoint leads to it. */
  private async contactMembers(cluster: string | undefined, signal: AbortSignal) {
    const contactAll = (endpoints: string[]) =>
      Promise.all([...new Set(endpoints)].map((url) => this.contact(url, cluster, signal)));
    const contacts = await contactAll([...this.client.host.endpoints, ...this.known]);
    const untried = this.members
      .filter((member) => contactOf(member, contacts) === undefined)
      .flatMap(({ clientURLs = [] }) => clientURLs)
      .filter((url) => !contacts.some(({ endpoint }) => endpoint === url));
    return [...contacts, ...(await contactAll(untried))];
  }

  private async contact(
    endpoint: string,
    cluster: string | undefined,
    signal: AbortSignal,
  ): Promise<Contact> {
    if (!this.client.host.allows(endpoint)) {
      return { endpoint, cause: "this page may not connect to it; reload it if the URL is new" };
    }
    let servedCertificate: unknown;
    const read = (response: Response) => {
      const header = response.headers.get("X-Console-Certificate");
      if (header !== null) servedCertificate = JSON.parse(atob(header));
      return readJson<StatusResponse>(response);
    };
    try {
      const options = { signal, timeoutMs: TIMEOUT_MS };
      const status = await this.client.callMember(
        endpoint,
        "maintenance/status",
        {},
        options,
        read,
      );
      return status.header.cluster_id === cluster
        ? { endpoint, status, servedCertificate }
        : { endpoint, cause: "it belongs to another cluster" };
    } catch (error) {
      const cause = needsLogin(error) ? "it rejects your token; log in again" : messageOf(error);
      return { endpoint, cause };
    }
  }

  private async observe(
    member: Member,
    contacts: Contact[],
    signal: AbortSignal,
  ): Promise<Observation> {
    const contact = contactOf(member, contacts);
    if (contact === undefined) {
      const failures = contacts
        .filter(({ endpoint }) => member.clientURLs?.includes(endpoint))
        .map(({ endpoint, cause = "another member responds there" }) => ({ endpoint, cause }));
      return { member, endpoint: "", failures };
    }
    const { endpoint, status, servedCertificate } = contact;
    return {
      member,
      endpoint,
      status,
      served_certificate: servedCertificate,
      ...(await this.describe(endpoint, signal)),
      read_error: isVoting(status) ? await this.testLinearizableRead(endpoint, signal) : "",
    };
  }

  private async describe(endpoint: string, signal: AbortSignal) {
    try {
      const options = { signal, timeoutMs: TIMEOUT_MS };
      return { describe: await this.client.callMember(endpoint, "kvorum/describe", {}, options) };
    } catch (error) {
      if (!hasCode(error, Code.unimplemented)) return { describe_error: messageOf(error) };
      return { program: await this.identify(endpoint, signal) };
    }
  }

  /** Tells etcd from the releases of kvorum that predate Describe, by their metrics. */
  private async identify(endpoint: string, signal: AbortSignal): Promise<string> {
    const cached = this.programs.get(endpoint);
    if (cached && performance.now() - cached.checkedAt < IDENTIFY_INTERVAL_MS)
      return cached.program;
    const program = await this.client
      .fetchText(endpoint, "/metrics", { signal, timeoutMs: TIMEOUT_MS })
      .then((text) => (text.includes("\nkvorum_build_info") ? "kvorum" : "etcd"))
      .catch(() => "etcd");
    this.programs.set(endpoint, { program, checkedAt: performance.now() });
    return program;
  }

  /** Returns the error, or "". */
  private async testLinearizableRead(endpoint: string, signal: AbortSignal): Promise<string> {
    const options = { signal, timeoutMs: TIMEOUT_MS, requireLeader: true };
    const read = () =>
      this.client.callMember(endpoint, "cluster/member/list", { linearizable: true }, options);
    try {
      await read().catch((error: unknown) => {
        if (isEtcdError(error, "leader changed")) return read();
        throw error;
      });
      return "";
    } catch (error) {
      return messageOf(error);
    }
  }

  /** Uses another member if the one that served the page is down. */
  private async diagnose(body: object, signal: AbortSignal): Promise<Report> {
    for (let remaining = this.diagnoseUrls.length; ; remaining--) {
      try {
        const url = this.diagnoseUrls[this.diagnoser] ?? "";
        return await send({ url, body, signal, timeoutMs: TIMEOUT_MS }, readJson<Report>);
      } catch (error) {
        this.diagnoser = (this.diagnoser + 1) % this.diagnoseUrls.length;
        if (remaining === 1) throw error;
      }
    }
  }
}

function contactOf(member: Member, contacts: Contact[]): Contact | undefined {
  return contacts.find(({ status }) => status?.header.member_id === member.ID);
}

/** Returns true for a voter that has a leader. */
function isVoting(status: StatusResponse | undefined): boolean {
  return status?.leader !== undefined && !status.isLearner;
}
