// Waiting for conditions. Tests never sleep for a fixed time.

import { setTimeout as delay } from "node:timers/promises";

// The limit of every single wait. It only ends a test that fails, so it suits an overloaded host.
export const TIMEOUT_MS = 90_000;
const POLL_INTERVAL_MS = 50;

// A condition throws this error if it can no longer become true.
export class PermanentError extends Error {}

// Polls `condition` and returns its first truthy result. An exception counts as false, so the
// condition may consist of assertions followed by `return true`.
export async function waitFor(what, condition, timeoutMs = TIMEOUT_MS) {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    let cause;
    try {
      const result = await condition();
      if (result) return result;
    } catch (error) {
      if (error instanceof PermanentError) throw error;
      cause = error;
    }
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${what}`, { cause });
    await delay(POLL_INTERVAL_MS);
  }
}
