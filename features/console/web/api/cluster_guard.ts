// ClusterGuard keeps the page with the cluster for which it was opened. The page's address can come
// to lead elsewhere, as when a tunnel closes and its port is forwarded again.

import { hexId } from "../lib/format";
import { Code, ConnectionError, OtherClusterError, needsLogin, onCode } from "./errors";
import { type Host, readConfig, sendTo } from "./host";
import type { Header } from "./messages";
import { readJson } from "./transport";

const PROBE_TIMEOUT_MS = 3000;

export class ClusterGuard {
  /** The proxy's cluster is that of the first response from an endpoint of the user's. */
  private cluster: string | undefined;
  /** Set while a member's address may lead elsewhere. No token is then sent to it. */
  private isInDoubt = false;

  constructor(private readonly host: Host) {
    this.cluster = host.cluster;
  }

  /** Throws an OtherClusterError if the response is from another cluster. */
  check({ header }: { header?: Header }): void {
    this.cluster ??= header?.cluster_id;
    if (header?.cluster_id !== undefined) this.expect(header.cluster_id);
  }

  /** Throws an OtherClusterError if the endpoint leads elsewhere. It sends no credentials. */
  async confirm(endpoint: string, signal?: AbortSignal): Promise<void> {
    if (this.host.kind === "member") {
      this.isInDoubt = true;
      const config = await readConfig(signal).catch(onCode(Code.unimplemented, undefined));
      this.expect(config?.cluster_id);
      this.isInDoubt = false;
    } else if (this.cluster !== undefined) {
      // The proxy has no other request that needs no login. etcd 3.4 and 3.5 do not serve this one.
      const options = { body: {}, signal, timeoutMs: PROBE_TIMEOUT_MS, requireLeader: true };
      const probe = sendTo(this.host, endpoint, "/v3/auth/status", options, readJson<object>);
      this.check(await probe.catch(() => ({})));
    }
  }

  /** Runs a request to the endpoint. After a sign of a change, it confirms the cluster first. */
  async run<T>(
    endpoint: string,
    signal: AbortSignal | undefined,
    request: () => Promise<T>,
  ): Promise<T> {
    // An advertised URL may have come to lead elsewhere, so it must not choose the cluster.
    if (!this.host.endpoints.includes(endpoint)) this.cluster ??= this.host.discovered?.cluster;
    if (this.isInDoubt) await this.confirm(endpoint, signal);
    try {
      return await request();
    } catch (error) {
      const isSign = error instanceof ConnectionError || error instanceof OtherClusterError;
      if (isSign && this.host.kind === "member") this.isInDoubt = true;
      // Another cluster rejects the token too, and the user must not be prompted for it.
      if (needsLogin(error)) await this.confirm(endpoint, signal);
      throw error;
    }
  }

  /** `cluster` is undefined for a server that does not serve this console. */
  private expect(cluster: string | undefined): void {
    if (cluster === this.cluster) return;
    const other =
      cluster === undefined
        ? "a server without this console"
        : `another cluster, ${hexId(cluster)}`;
    throw new OtherClusterError(
      `this address now leads to ${other}. Restore the connection, or reload the page to switch`,
    );
  }
}
