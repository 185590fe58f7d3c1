// The state that a member exposes without a login and without a quorum.

import type { Client } from "../api/client";
import { ApiError, Code, messageOf } from "../api/errors";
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

/** Reads a member that has a leader, since a login would fail over to it, or else any member. */
export async function readMemberHealth(client: Client, signal: AbortSignal): Promise<MemberHealth> {
  const scrape = async (endpoint: string) => {
    const text = await client.fetchText(endpoint, "/metrics", { signal, timeoutMs: TIMEOUT_MS });
    const metrics = new Metrics(text);
    return { endpoint, metrics, hasLeader: metrics.sum("etcd_server_has_leader") === 1 };
  };
  const scrapeIfLed = async (endpoint: string) => {
    const member = await scrape(endpoint);
    if (!member.hasLeader) throw new ApiError(Code.unavailable, "no leader");
    return member;
  };
  const member = await client.withFailover(scrapeIfLed).catch(() => client.withFailover(scrape));
  return { ...member, problem: await readProblem(client, member.endpoint, signal) };
}
