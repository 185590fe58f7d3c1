// The members, as far as the views send requests to them.

import type { Client } from "../api/client";
import { ApiError, Code } from "../api/errors";
import {
  type MemberResponse,
  type MemberRpc,
  type Target,
  requestFrom,
} from "../api/member_requests";
import type { RequestOptions } from "../api/transport";

export interface Peer {
  /** In hexadecimal. */
  readonly id: string;
  readonly name: string;
  /** Undefined if the member did not return its status in the last survey. */
  readonly target: Target | undefined;
  /** Why a member that is running did not. */
  readonly refusal?: string;
}

export async function callPeer<R extends MemberRpc>(
  client: Client,
  { target, refusal }: Peer,
  rpc: R,
  body: object,
  options: RequestOptions,
): Promise<MemberResponse<R>> {
  if (target !== undefined) return requestFrom(client, target, rpc, body, options);
  throw refusal === undefined
    ? new ApiError(Code.unavailable, "it is unreachable")
    : new ApiError(Code.unknown, refusal);
}
