// Client calls the cluster's public API as the user. It renews an expired token, and fails over to
// another member when the current one cannot serve.

import { sleep } from "../lib/async";
import { Credentials } from "./credentials";
import { ApiError, Code, hasCode, isEtcdError, isTemporary, needsLogin } from "./errors";
import type { Host } from "./host";
import type { Responses, Rpc, WatchResponse } from "./messages";
import { type RequestOptions, readJson, readStream, sendTo } from "./transport";

/** A member that rejects every token must not cause a login for each request. */
const MIN_RENEWAL_INTERVAL_MS = 1000;

export class Client {
  readonly credentials = new Credentials();
  /** Without a quorum, range reads return a member's local state. */
  hasQuorum = true;
  /** Called when a request needs a login that only the user can perform. */
  onLoginNeeded: (() => void) | undefined;

  /** The endpoints to try, the best first. */
  private endpoints: readonly string[];
  /** The endpoints that the user has chosen, or at which a member of this cluster has responded. */
  private readonly verified: Set<string>;
  private renewal: Promise<void> | undefined;
  private renewedAt = -Infinity;

  constructor(readonly host: Host) {
    this.endpoints = [...new Set([...host.endpoints, ...host.peers])];
    this.verified = new Set(host.endpoints);
  }

  /** The endpoint that serves the next request. */
  get endpoint(): string {
    return this.endpoints[0] ?? "";
  }

  /**
   * Moves endpoints of this cluster to the front of the failover order, and drops the unverified
   * ones. From the browser's host, an advertised URL such as localhost can lead to another cluster.
   */
  useVerified(endpoints: readonly string[]): void {
    for (const endpoint of endpoints) this.verified.add(endpoint);
    this.prefer(endpoints);
    this.endpoints = this.endpoints.filter((endpoint) => this.verified.has(endpoint));
  }

  async logIn(name: string, password: string): Promise<void> {
    this.credentials.set(name, password, await this.authenticate(name, password));
  }

  /** Runs an RPC on any member. The request must be safe to repeat. */
  call<R extends Rpc>(rpc: R, body: object, options: RequestOptions = {}): Promise<Responses[R]> {
    return this.withFailover((endpoint) => this.callMember(endpoint, rpc, body, options), rpc);
  }

  /** Runs an RPC at most once, because a failed attempt may have taken effect. */
  async write<R extends Rpc>(rpc: R, body: object): Promise<Responses[R]> {
    // This read selects a member that works, and waits for a running election.
    await this.call("cluster/member/list", { linearizable: true }, { requireLeader: true }).catch(
      (error: unknown) => {
        throw isTemporary(error) ? new Error("No member with a quorum can be reached.") : error;
      },
    );
    return this.callMember(this.endpoint, rpc, body);
  }

  callMember<R extends Rpc>(
    endpoint: string,
    rpc: R,
    body: object,
    options: RequestOptions = {},
    read: (response: Response) => Promise<Responses[R]> = readJson,
  ): Promise<Responses[R]> {
    return this.withToken((token) =>
      sendTo(this.host, endpoint, `/v3/${rpc}`, { ...options, body, token }, read),
    );
  }

  /** Runs a watch until `receive` returns false. After a failover, it starts again. */
  watch(
    request: object,
    signal: AbortSignal,
    receive: (response: WatchResponse) => boolean,
  ): Promise<void> {
    const options = { body: { create_request: request }, signal, timeoutMs: Infinity };
    const onMessage = (message: unknown) => {
      const response = message as WatchResponse;
      if (response.cancel_reason) throw new ApiError(Code.unknown, response.cancel_reason);
      return receive(response);
    };
    return this.withFailover((endpoint) =>
      this.withToken((token) =>
        sendTo(this.host, endpoint, "/v3/watch", { ...options, token }, (response) =>
          readStream(response, onMessage),
        ),
      ),
    );
  }

  /** Returns the body of an endpoint that needs no login, such as /metrics, whatever its status. */
  fetchText(endpoint: string, path: string, options: RequestOptions): Promise<string> {
    return sendTo(this.host, endpoint, path, options, async (response) => {
      // /health reports a failure with status 503.
      if (!response.ok && response.status !== 503) await readJson(response);
      return response.text();
    });
  }

  /** Tries each endpoint in turn, while its failure is one that another member may not have. */
  async withFailover<T>(attempt: (endpoint: string) => Promise<T>, rpc = ""): Promise<T> {
    const errors: unknown[] = [];
    let rejectedToken: string | undefined;
    for (const endpoint of this.endpoints) {
      try {
        const result = await attempt(endpoint);
        this.prefer([endpoint]);
        return result;
      } catch (error) {
        // In a mixed cluster, only some members have kvorum's RPCs.
        const lacksRpc = rpc.startsWith("kvorum/") && hasCode(error, Code.unimplemented);
        const isLearner = isEtcdError(error, "rpc not supported for learner");
        if (!isTemporary(error) && !lacksRpc && !isLearner && !needsLogin(error)) throw error;
        errors.push(error);
        if (needsLogin(error)) rejectedToken = this.credentials.token;
        // Another member may accept a token, but all of them require one.
        if (rejectedToken === "") break;
      }
    }
    // The user may have logged in while the later attempts ran.
    if (rejectedToken === this.credentials.token) this.onLoginNeeded?.();
    // An error of a member says more than a failure to connect.
    throw errors.find(needsLogin) ?? errors.find((error) => !isTemporary(error)) ?? errors[0];
  }

  private prefer(endpoints: readonly string[]): void {
    this.endpoints = [...new Set([...endpoints, ...this.endpoints])];
  }

  /** Returns a new token. */
  private async authenticate(name: string, password: string): Promise<string> {
    const options = { body: { name, password }, requireLeader: true };
    const { token } = await this.withFailover((endpoint) =>
      sendTo(this.host, endpoint, "/v3/auth/authenticate", options, (response) =>
        readJson<Responses["auth/authenticate"]>(response),
      ),
    );
    return token;
  }

  private async withToken<T>(attempt: (token: string) => Promise<T>): Promise<T> {
    const { token } = this.credentials;
    try {
      return await attempt(token);
    } catch (error) {
      if (!needsLogin(error)) throw error;
      if (token === this.credentials.token) await this.renewToken();
      if ([token, ""].includes(this.credentials.token)) throw error;
      return attempt(this.credentials.token);
    }
  }

  /** Concurrent requests share one login. The token stays as it is if none is possible. */
  private renewToken(): Promise<void> {
    this.renewal ??= this.logInAgain().finally(() => {
      this.renewal = undefined;
    });
    return this.renewal;
  }

  private async logInAgain(): Promise<void> {
    const { credentials } = this;
    const { user, password, token } = credentials;
    if (password === undefined) return;
    // The user may log out, or log in again, before the response arrives.
    const isCurrent = () => credentials.token === token;
    const pauseMs = this.renewedAt + MIN_RENEWAL_INTERVAL_MS - performance.now();
    if (pauseMs > 0) await sleep(pauseMs);
    try {
      const renewed = await this.authenticate(user, password);
      if (isCurrent()) credentials.set(user, password, renewed);
    } catch (error) {
      if (isTemporary(error)) throw error;
      if (isCurrent()) credentials.password = undefined;
    } finally {
      this.renewedAt = performance.now();
    }
  }
}
