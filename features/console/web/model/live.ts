// Live updates of keys.
//
// The console polls the store's revision, and reads again what it shows when that has changed. A
// watch would send it every write under a prefix, with its value, however little of that is on the
// screen. Polling costs the same under any load.

import type { Client } from "../api/client";
import { Code, onCode } from "../api/errors";
import { poll } from "../lib/async";

/** `refresh` returns false if it must run again even without a further change. */
export function onStoreChange(
  client: Client,
  signal: AbortSignal,
  refresh: () => Promise<boolean>,
  onError: (error: unknown) => void,
): void {
  let seen: string | undefined;
  const step = async () => {
    // Some releases of etcd report the status only to root. Every step then reads again.
    const status = await client
      .call("maintenance/status", {}, { signal, timeoutMs: 3000 })
      .catch(onCode(Code.permissionDenied, undefined));
    const revision = status?.header.revision;
    if (revision !== undefined && revision === seen) return;
    seen = (await refresh()) ? revision : undefined;
  };
  const fail = (error: unknown) => {
    seen = undefined;
    onError(error);
  };
  poll(step, { signal, pauseMs: 1000, backOff: true, onError: fail });
}
