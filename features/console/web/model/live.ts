// Live updates of keys.
//
// The console polls the store's revision, and reads again what it shows when that has changed. A
// watch would send it every write under a prefix, with its value, however little of that is on the
// screen. Polling costs the same under any load.

import type { Client } from "../api/client";
import { Code, onCode } from "../api/errors";
import { backOffMs, poll } from "../lib/async";
import { dateTime } from "../lib/format";

/** Data that may have changed is marked as old from this age on. */
export const MAX_AGE_MS = 5000;

/** Reports that the data on the screen is old, although no request has failed. */
export class DelayedUpdate extends Error {
  constructor(readAtUnixMs: number) {
    super(`it is from ${dateTime(readAtUnixMs)}, and the next update is pending`);
  }
}

/**
 * `refresh` returns false if it must run again even without a further change. After a slow refresh,
 * the next one is deferred, and `onError` receives a DelayedUpdate if the data becomes old.
 */
export function onStoreChange(
  client: Client,
  signal: AbortSignal,
  refresh: () => Promise<boolean>,
  onError: (error: unknown) => void,
): void {
  let seen: string | undefined;
  /** The last time at which the data was known to be current. */
  let currentAt: number | undefined;
  let notBefore = 0;
  const step = async () => {
    // Some releases of etcd report the status only to root. Every step then reads again.
    const status = await client
      .call("maintenance/status", {}, { signal, timeoutMs: 3000 })
      .catch(onCode(Code.permissionDenied, undefined));
    const revision = status?.header.revision;
    if (revision === undefined || revision !== seen) {
      if (currentAt !== undefined && Date.now() - currentAt > MAX_AGE_MS) {
        onError(new DelayedUpdate(currentAt));
      }
      const start = performance.now();
      if (start < notBefore) return;
      seen = (await refresh()) ? revision : undefined;
      notBefore = performance.now() + backOffMs(start);
    }
    currentAt = Date.now();
  };
  const fail = (error: unknown) => {
    // The error stays on the screen until a refresh succeeds.
    [seen, currentAt, notBefore] = [undefined, undefined, 0];
    onError(error);
  };
  poll(step, { signal, pauseMs: 1000, onError: fail });
}
