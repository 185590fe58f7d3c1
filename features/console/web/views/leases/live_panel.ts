// Keeps a panel of leases current. A renewal does not change the store's revision, so the panel
// reloads its data after a fixed pause. It marks data that has become old nevertheless.

import { Code, hasCode } from "../../api/errors";
import { childController, poll } from "../../lib/async";
import type { Leases } from "../../model/leases";
import { DelayedUpdate, MAX_AGE_MS } from "../../model/live";
import { type Content, h, render } from "../../ui/dom";
import { failure, loading, staleNotice } from "../../ui/states";

const RELOAD_PAUSE_MS = 1000;

export function livePanel<T>(
  signal: AbortSignal,
  source: Leases,
  load: () => Promise<T>,
  show: (data: T) => Content,
  denied: () => Content,
): HTMLElement {
  const element = h("div.stack");
  const polling = childController(signal);
  let loaded: { data: T; readAtMs: number } | undefined;
  let error: unknown;
  const delay = (readAtMs: number) =>
    Date.now() - readAtMs > MAX_AGE_MS ? new DelayedUpdate(readAtMs) : undefined;
  const draw = () => {
    if (hasCode(error, Code.permissionDenied)) render(element, h("div.card", {}, denied()));
    else if (loaded)
      render(element, staleNotice(error ?? delay(loaded.readAtMs)), show(loaded.data));
    else render(element, h("div.card", {}, error === undefined ? loading() : failure(error)));
  };
  const step = async () => {
    const data = await load();
    [loaded, error] = [{ data, readAtMs: Math.min(Date.now(), source.reusedFromMs) }, undefined];
    draw();
  };
  const onError = (cause: unknown) => {
    error = cause;
    // Each denied request would leave a record in the audit log.
    if (hasCode(error, Code.permissionDenied)) polling.abort();
    draw();
  };
  poll(step, { signal: polling.signal, pauseMs: RELOAD_PAUSE_MS, onError });
  const timer = setInterval(draw, 1000);
  signal.addEventListener("abort", () => {
    clearInterval(timer);
  });
  draw();
  return element;
}
