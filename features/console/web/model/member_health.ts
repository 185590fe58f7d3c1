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

/** Of several endpoints, it prefers one that has a leader, since a login would fail over to it. */
export async function readMemberHealth(client: Client, signal: AbortSignal): Promise<MemberHealth> {
  const scrape = async (endpoint: string) => {
    const text = await client.fetchText(endpoint, "/metrics", { signal, timeoutMs: TIMEOUT_MS });
    const metrics = new Metrics(text);
    const hasLeader = metrics.sum("etcd_server_has_leader");
    // A reverse proxy may have routed the path to another application.
    if (hasLeader === undefined)
      throw new ApiError(Code.unimplemented, "these are not its metrics");
    return { endpoint, metrics, hasLeader: hasLeader === 1 };
  };
  let leaderless: Awaited<ReturnType<typeof scrape>> | undefined;
  const scrapeIfLed = async (endpoint: string) => {
    const member = await scrape(endpoint);
    if (member.hasLeader) return member;
    leaderless ??= member;
    throw new ApiError(Code.unavailable, "no leader");
  };
  const member = await client.withFailover(scrapeIfLed).catch((error: unknown) => {
    if (leaderless === undefined) throw error;
    return leaderless;
  });
  return { ...member, problem: await readProblem(client, member.endpoint, signal) };
}
