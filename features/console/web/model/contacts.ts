// Finds a way to each member. A member's page uses only the relay. `kvorumctl console` tries the
// client URLs first, which also works with etcd. Members are identified by the IDs in their
// responses, so a tunnel or a wrong advertised URL cannot attribute a state to another member.

import type { Client } from "../api/client";
import {
  Code,
  ConnectionError,
  OtherClusterError,
  causeOf,
  hasCode,
  isEtcdError,
  isTemporary,
  needsLogin,
  relayCause,
} from "../api/errors";
import { type Target, requestFrom } from "../api/member_requests";
import type { Header, Member, StatusResponse } from "../api/messages";
import { type RequestOptions, readJson } from "../api/transport";

/** An EndpointFailure of proto/console.proto. */
export interface Failure {
  readonly endpoint: string;
  readonly cause: string;
  readonly leaderless?: boolean;
  readonly running?: boolean;
  readonly affects_clients?: boolean;
}

export interface Contact {
  readonly member: Member;
  /** Undefined if the member did not return its status. */
  readonly reached?: { target: Target; status: StatusResponse; servedCertificate?: unknown };
  readonly failures: readonly Failure[];
}

/** The user's endpoints that lead to no member, as in a DiagnoseRequest. */
export interface Strays {
  readonly failed_endpoints: readonly Failure[];
  readonly outsiders: readonly { endpoint: string; header: Header }[];
}

/** The outcome of a status request to one endpoint. */
interface Attempt {
  readonly endpoint: string;
  readonly status?: StatusResponse;
  readonly servedCertificate?: unknown;
  readonly cause?: string;
  /** Also set if another cluster has responded. */
  readonly header?: Header;
}

function explainFailure(error: unknown): string {
  if (error instanceof OtherClusterError) return "it belongs to another cluster";
  // A member without --client-cert-auth finds no user in a certificate, and no token is involved.
  if (needsLogin(error) && !isEtcdError(error, "user name is empty")) {
    return "it rejects your token until you log in again";
  }
  return causeOf(error);
}

export function failureOf(endpoint: string, error: unknown): Failure {
  return { endpoint, cause: explainFailure(error), leaderless: isEtcdError(error, "no leader") };
}

function relayFailure(error: unknown): Failure {
  const endpoint = "relay";
  if (hasCode(error, Code.unimplemented)) {
    return { endpoint, cause: "it runs etcd or an earlier release of kvorum", running: true };
  }
  const running = !isTemporary(error) && !hasCode(error, Code.notFound);
  return { endpoint, cause: explainFailure(error), running };
}

/** Returns true if the relaying member failed, so that the error says nothing about the other. */
function isRelayUnusable(error: unknown): boolean {
  if (error instanceof ConnectionError || error instanceof OtherClusterError) return true;
  if (hasCode(error, Code.resourceExhausted)) return true;
  return hasCode(error, Code.unimplemented) && relayCause(error) === undefined;
}

function attemptOf(member: Member, attempts: readonly Attempt[]): Attempt | undefined {
  return attempts.find(({ status }) => status?.header.member_id === member.ID);
}

function isLoopback(url: string): boolean {
  return /^\w+:\/\/(localhost|127\.[\d.]+|\[::1\])(:|$)/.test(url);
}

export class Contacts {
  /** The attempts of the last round. A member's page makes none. */
  private attempts: readonly Attempt[] = [];
  /** The endpoints that led to a member in the last round. */
  private known: string[] = [];

  constructor(private readonly client: Client) {}

  /** On a member's page, it rejects if the relay itself fails. */
  async reach(members: readonly Member[], options: RequestOptions): Promise<Contact[]> {
    if (this.client.host.kind === "member") {
      const { endpoint } = this.client;
      return Promise.all(members.map((member) => this.relay(member, endpoint, options)));
    }
    const attempts = await this.attemptAll(members, options);
    this.known = members.flatMap((member) => attemptOf(member, attempts)?.endpoint ?? []);
    this.attempts = attempts;
    const contacts = await Promise.all(
      members.map((member) => this.directOrRelayed(member, attempts, options)),
    );
    return contacts.map((contact) => this.judgeUrls(contact, members));
  }

  /** `contacts` is the result of the last round. */
  strays(contacts: readonly Contact[]): Strays {
    const isExplained = ({ endpoint, status }: Attempt) =>
      contacts.some(
        ({ member, failures }) =>
          status?.header.member_id === member.ID || failures.some((f) => f.endpoint === endpoint),
      );
    const given = this.attempts.filter(({ endpoint }) =>
      this.client.host.endpoints.includes(endpoint),
    );
    const strays = given.filter((attempt) => {
      // Without a member list, a server of this cluster may well be a member.
      if (attempt.status) return contacts.length > 0 && !isExplained(attempt);
      return attempt.header !== undefined || !isExplained(attempt);
    });
    return {
      failed_endpoints: strays.flatMap(({ endpoint, header, cause = "" }) =>
        header ? [] : { endpoint, cause },
      ),
      outsiders: strays.flatMap(({ endpoint, header }) => (header ? { endpoint, header } : [])),
    };
  }

  /**
   * Keeps the failures of a relayed member only if another member's own URL works from this host.
   * A loopback endpoint of the user's may be a tunnel, and then proves nothing about clients.
   */
  private judgeUrls(contact: Contact, members: readonly Member[]): Contact {
    if (!contact.reached?.target.isRelayed) return contact;
    const working = members.flatMap((member) => {
      const url = attemptOf(member, this.attempts)?.endpoint ?? "";
      const isShared = members.every(({ clientURLs }) => clientURLs?.includes(url));
      return member.clientURLs?.includes(url) && !isShared ? url : [];
    });
    const affects_clients = working.some(
      (url) => !(isLoopback(url) && this.client.host.endpoints.includes(url)),
    );
    const failures = working.length === 0 ? [] : contact.failures;
    return { ...contact, failures: failures.map((failure) => ({ ...failure, affects_clients })) };
  }

  private async relay(member: Member, endpoint: string, options: RequestOptions): Promise<Contact> {
    const target = { memberId: member.ID, endpoint, isRelayed: true };
    try {
      const status = await requestFrom(this.client, target, "status", {}, options);
      return { member, reached: { target, status }, failures: [] };
    } catch (error) {
      if (isRelayUnusable(error)) throw error;
      return { member, failures: [relayFailure(error)] };
    }
  }

  private async directOrRelayed(
    member: Member,
    attempts: readonly Attempt[],
    options: RequestOptions,
  ): Promise<Contact> {
    const direct = attemptOf(member, attempts);
    if (direct?.status) {
      const { endpoint, status, servedCertificate } = direct;
      const target = { memberId: member.ID, endpoint, isRelayed: false };
      return { member, reached: { target, status, servedCertificate }, failures: [] };
    }
    const failures = attempts
      .filter(({ endpoint }) => member.clientURLs?.includes(endpoint))
      .map(({ endpoint, cause = "another member responds there" }) => ({ endpoint, cause }));
    for (const endpoint of this.known) {
      // In a mixed cluster, only some members can relay.
      const contact = await this.relay(member, endpoint, options).catch(() => undefined);
      if (contact) return { ...contact, failures: [...failures, ...contact.failures] };
    }
    return { member, failures };
  }

  /** Sends the token to a member's advertised URLs only if no other endpoint leads to it. */
  private async attemptAll(members: readonly Member[], options: RequestOptions) {
    const attemptEach = (endpoints: string[]) =>
      Promise.all([...new Set(endpoints)].map((endpoint) => this.attempt(endpoint, options)));
    const attempts = await attemptEach([...this.client.host.endpoints, ...this.known]);
    const untried = members
      .filter((member) => attemptOf(member, attempts) === undefined)
      .flatMap(({ clientURLs = [] }) => clientURLs)
      .filter((url) => !attempts.some(({ endpoint }) => endpoint === url));
    return [...attempts, ...(await attemptEach(untried))];
  }

  private async attempt(endpoint: string, options: RequestOptions): Promise<Attempt> {
    let servedCertificate: unknown;
    let header: Header | undefined;
    const read = async (response: Response) => {
      const certificate = response.headers.get("X-Console-Certificate");
      if (certificate !== null) servedCertificate = JSON.parse(atob(certificate));
      const status = await readJson<StatusResponse>(response);
      header = status.header;
      return status;
    };
    try {
      const rpc = "maintenance/status";
      const status = await this.client.callMember(endpoint, rpc, {}, options, read);
      return { endpoint, status, servedCertificate, header };
    } catch (error) {
      return { endpoint, cause: explainFailure(error), header };
    }
  }
}
