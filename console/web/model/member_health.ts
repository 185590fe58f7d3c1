// The state that a member exposes without a login and without a quorum.

import type { Client } from "../api/client";
import { messageOf } from "../api/errors";
import { Metrics } from "../lib/prometheus";

export interface MemberHealth {
  readonly endpoint: string;
  /** The reason that /health gives, or "" if the member is healthy. */
  readonly problem: string;
  readonly metrics: Metrics;
  readonly hasLeader: boolean;
}

const TIMEOUT_MS = 3000;

async function readProblem(client: Client, endpoint: string, signal: AbortSignal): Promise<string> {
  try {
    const text = await client.fetchText(endpoint, "/health", { signal, timeoutMs: TIMEOUT_MS });
    const { health, reason } = JSON.parse(text) as { health?: string; reason?: string };
    return health === "true" ? "" : (reason ?? "unhealthy");
  } catch (error) {
    return messageOf(error);
  }
}

/** Reads the member that serves the client's requests. */
export async function readMemberHealth(client: Client, signal: AbortSignal): Promise<MemberHealth> {
  const { endpoint, text } = await client.withFailover(async (candidate) => ({
    endpoint: candidate,
    text: await client.fetchText(candidate, "/metrics", { signal, timeoutMs: TIMEOUT_MS }),
  }));
  const metrics = new Metrics(text);
  const problem = await readProblem(client, endpoint, signal);
  return { endpoint, problem, metrics, hasLeader: metrics.sum("etcd_server_has_leader") === 1 };
}
