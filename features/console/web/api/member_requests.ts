// Sends a request to one particular member, directly or through the relay (proto/relay.proto).
// Only a response that names this member is accepted, because a load balancer can pick any.

import type { Client } from "./client";
import { ApiError, Code } from "./errors";
import type { Header, Int64, Responses } from "./messages";
import type { RequestOptions } from "./transport";

/** The RPC of each field of RelayRequest. */
const RPCS = {
  status: "maintenance/status",
  member_list: "cluster/member/list",
  describe: "kvorum/describe",
  activity: "kvorum/activity",
  audit_search: "kvorum/audit/search",
  traffic: "kvorum/traffic",
} as const;

export type MemberRpc = keyof typeof RPCS;
export type MemberResponse<R extends MemberRpc> = Responses[(typeof RPCS)[R]];

/** How to reach a member. */
export interface Target {
  readonly memberId: Int64;
  readonly endpoint: string;
  /** False if the endpoint has led to the member itself. */
  readonly isRelayed: boolean;
}

export async function requestFrom<R extends MemberRpc>(
  client: Client,
  { memberId, endpoint, isRelayed }: Target,
  rpc: R,
  body: object,
  options: RequestOptions,
): Promise<MemberResponse<R>> {
  const isOwn = (response?: { header?: Header }) => response?.header?.member_id === memberId;
  if (!isRelayed) {
    const response = await client.callMember(endpoint, RPCS[rpc], body, options);
    if (isOwn(response)) return response;
  }
  const { requireLeader, ...rest } = options;
  const request = { member_id: memberId, [rpc]: body, require_leader: requireLeader };
  const response = (await client.callMember(endpoint, "kvorum/relay", request, rest))[rpc];
  if (!isOwn(response)) throw new ApiError(Code.unavailable, "another member responded");
  return response as MemberResponse<R>;
}
