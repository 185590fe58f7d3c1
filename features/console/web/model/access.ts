// Reads the user's permissions. The members enforce them. The console needs them in order to list
// only readable ranges, because a range read that includes any other key is denied as a whole.

import type { Client } from "../api/client";
import { Code, hasCode, isEtcdError, isTemporary } from "../api/errors";
import type { Permission } from "../api/messages";
import { mapConcurrently } from "../lib/async";
import { fromBase64 } from "../lib/bytes";
import { type KeyRange, RangeSet, prefixRange, rangeOf } from "../lib/ranges";

export interface Access {
  /** Empty if authentication is disabled. */
  readonly user: string;
  readonly roles: readonly string[];
  /** True with the root role, and without authentication. */
  readonly isAdmin: boolean;
  readonly readable: RangeSet;
  readonly writable: RangeSet;
  /** Set if the cluster could not report the permissions. They are then assumed to be full. */
  readonly isAssumed?: boolean;
}

const ALL_KEYS = new RangeSet([prefixRange("")]);
const FULL: Access = { user: "", roles: [], isAdmin: true, readable: ALL_KEYS, writable: ALL_KEYS };

export function rangeOfPermission(permission: Permission): KeyRange {
  return rangeOf(fromBase64(permission.key), fromBase64(permission.range_end));
}

async function accessOf(client: Client, user: string): Promise<Access> {
  const options = { requireLeader: true };
  const { roles = [] } = await client.call("auth/user/get", { name: user }, options);
  if (roles.includes("root")) return { ...FULL, user, roles };
  const granted = await mapConcurrently(roles, (role) =>
    client.call("auth/role/get", { role }, options),
  );
  const permissions = granted.flatMap(({ perm = [] }) => perm);
  const rangesExcept = (type: Permission["permType"]) =>
    new RangeSet(
      permissions.filter(({ permType = "READ" }) => permType !== type).map(rangeOfPermission),
    );
  const [readable, writable] = [rangesExcept("WRITE"), rangesExcept("READ")];
  return { user, roles, isAdmin: false, readable, writable };
}

/** The proxy's user is the name in a certificate or a flag, which the cluster may not require. */
async function accessOfProxyUser(client: Client, user: string): Promise<Access> {
  try {
    const { enabled } = await client.call("auth/status", {}, { requireLeader: true });
    if (!enabled) return FULL;
  } catch (error) {
    // etcd 3.4 lacks the RPC, and 3.5 restricts it to root.
    if (!hasCode(error, Code.unimplemented) && !hasCode(error, Code.permissionDenied)) throw error;
  }
  try {
    return await accessOf(client, user);
  } catch (error) {
    if (!isEtcdError(error, "user name not found")) throw error;
    return { ...FULL, user };
  }
}

/** Rejects with an error for which needsLogin holds if the user must log in first. */
export async function loadAccess(client: Client): Promise<Access> {
  const user = client.credentials.user || client.host.user;
  try {
    if (client.credentials.user) return await accessOf(client, user);
    if (user) return await accessOfProxyUser(client, user);
    // Unlike auth/status, this request needs no quorum and works with every etcd release.
    await client.call("kv/range", { key: btoa("\0"), count_only: true, serializable: true });
    return FULL;
  } catch (error) {
    if (!isTemporary(error)) throw error;
    return { ...FULL, user, isAssumed: true };
  }
}
