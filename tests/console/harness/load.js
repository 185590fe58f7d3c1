// A light background load.

import { setTimeout as delay } from "node:timers/promises";

const PAUSE_MS = 20;

// Repeats `request` until the test `t` ends, or until the returned function is called. A failed
// request is ignored: the test waits for the load's effect.
export function startLoad(t, request) {
  let running = true;
  const loop = (async () => {
    while (running) {
      await request().catch(() => {});
      await delay(PAUSE_MS);
    }
  })();
  const stop = () => {
    running = false;
    return loop;
  };
  t.after(stop);
  return stop;
}
