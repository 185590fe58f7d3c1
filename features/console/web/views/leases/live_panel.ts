// Keeps a panel of leases current. It reloads the data every few seconds, and redraws it every
// second, so that the remaining times count down.

import { Code, hasCode } from "../../api/errors";
import { childController, poll } from "../../lib/async";
import { type Content, h, render } from "../../ui/dom";
import { failure, loading, staleNotice } from "../../ui/states";

const RELOAD_PAUSE_MS = 3000;

export function livePanel<T>(
  signal: AbortSignal,
  load: () => Promise<T>,
  show: (data: T) => Content,
  denied: () => Content,
): HTMLElement {
  const element = h("div.stack");
  const polling = childController(signal);
  let loaded: { data: T } | undefined;
  let error: unknown;
  const draw = () => {
    if (hasCode(error, Code.permissionDenied)) render(element, h("div.card", {}, denied()));
    else if (loaded) render(element, staleNotice(error), show(loaded.data));
    else render(element, h("div.card", {}, error === undefined ? loading() : failure(error)));
  };
  const step = async () => {
    [loaded, error] = [{ data: await load() }, undefined];
    draw();
  };
  const onError = (cause: unknown) => {
    error = cause;
    // Each denied request would leave a record in the audit log.
    if (hasCode(error, Code.permissionDenied)) polling.abort();
    draw();
  };
  poll(step, { signal: polling.signal, pauseMs: RELOAD_PAUSE_MS, backOff: true, onError });
  const timer = setInterval(draw, 1000);
  signal.addEventListener("abort", () => {
    clearInterval(timer);
  });
  draw();
  return element;
}
