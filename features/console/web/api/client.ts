// Client calls the cluster's public API as the user, and renews an expired token. A member's page
// has one endpoint. With `kvorumctl console`, it fails over when the current one cannot serve.

import { sleep } from "../lib/async";
import { withOtherBackends } from "./balancer";
import { ClusterGuard } from "./cluster_guard";
import { Credentials } from "./credentials";
import {
  ApiError,
  Code,
  OtherClusterError,
  hasCode,
  isLearnerError,
  isTemporary,
  needsLogin,
} from "./errors";
import { type Host, sendTo } from "./host";
import type { Responses, Rpc, WatchResponse } from "./messages";
import { type RequestOptions, readJson, readStream } from "./transport";

/** A member that rejects every token must not cause a login for each request. */
const MIN_RENEWAL_INTERVAL_MS = 1000;

export class Client {
  readonly credentials: Credentials;
  /** Without a quorum, range reads return a member's local state. */
  hasQuorum = true;
  /** Called when a request needs a login that only the user can perform. */
  onLoginNeeded: (() => void) | undefined;

  /** The endpoints to try, the best first. */
  private endpoints: readonly string[];
  private readonly guard: ClusterGuard;
  private renewal: Promise<void> | undefined;
  private renewedAt = -Infinity;

  constructor(readonly host: Host) {
    this.credentials = new Credentials(host.cluster);
    this.guard = new ClusterGuard(host);
    this.endpoints = [...host.endpoints, ...(host.discovered?.endpoints ?? [])];
  }

  /** The endpoint that serves the next request. */
  get endpoint(): string {
    return this.endpoints[0] ?? "";
  }

  /** Moves endpoints to the front of the failover order. They must belong to this cluster. */
  prefer(endpoints: readonly string[]): void {
    this.endpoints = [...new Set([...endpoints, ...this.endpoints])];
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
    // This read confirms the cluster, selects a member that works, and waits for an election.
    await this.call("cluster/member/list", { linearizable: true }, { requireLeader: true }).catch(
      (error: unknown) => {
        if (error instanceof OtherClusterError) throw new Error(error.message);
        throw isTemporary(error) ? new Error("No member with a quorum can be reached.") : error;
      },
    );
    return this.callMember(this.endpoint, rpc, body, { isRepeatable: false });
  }

  callMember<R extends Rpc>(
    endpoint: string,
    rpc: R,
    body: object,
    options: RequestOptions = {},
    read: (response: Response) => Promise<Responses[R]> = readJson,
  ): Promise<Responses[R]> {
    const readChecked = async (response: Response) => {
      const message = await read(response);
      this.guard.check(message);
      return message;
    };
    return this.withToken((token) =>
      this.send(endpoint, `/v3/${rpc}`, { ...options, body, token }, readChecked),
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
      this.guard.check(response);
      if (response.cancel_reason) throw new ApiError(Code.unknown, response.cancel_reason);
      return receive(response);
    };
    return this.withFailover((endpoint) =>
      this.withToken((token) =>
        this.send(endpoint, "/v3/watch", { ...options, token }, (response) =>
          readStream(response, onMessage),
        ),
      ),
    );
  }

  /** Returns the body of an endpoint that needs no login, such as /metrics, whatever its status. */
  fetchText(endpoint: string, path: string, options: RequestOptions): Promise<string> {
    return this.send(endpoint, path, options, async (response) => {
      // /health reports a failure with status 503.
      if (!response.ok && !(response.status === 503 && path === "/health"))
        await readJson(response);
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
        const isLearner = isLearnerError(error);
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

  private send<T>(
    endpoint: string,
    path: string,
    options: RequestOptions & { body?: object; token?: string },
    read: (response: Response) => Promise<T>,
  ): Promise<T> {
    const request = () => sendTo(this.host, endpoint, path, options, read);
    const guarded = () => this.guard.run(endpoint, options.signal, request);
    return this.withRetries(guarded, options.isRepeatable);
  }

  /** A member's address may be that of a load balancer. `kvorumctl console` fails over instead. */
  private withRetries<T>(attempt: () => Promise<T>, isRepeatable?: boolean): Promise<T> {
    return this.host.kind === "member" ? withOtherBackends(attempt, isRepeatable) : attempt();
  }

  /** Returns a new token. */
  private authenticate(name: string, password: string): Promise<string> {
    const options = { body: { name, password }, requireLeader: true };
    const read = readJson<Responses["auth/authenticate"]>;
    return this.withFailover(async (endpoint) => {
      await this.withRetries(() => this.guard.confirm(endpoint));
      const response = await this.send(endpoint, "/v3/auth/authenticate", options, read);
      this.guard.check(response);
      return response.token;
    });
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
