// Cancellation, polling and bounded concurrency.

/** A step that backs off pauses for this multiple of its duration, up to the maximum. */
const BACK_OFF_FACTOR = 10;
const MAX_BACK_OFF_MS = 20_000;

/** Returns the pause that limits the load of a repeated step, which began at `start`. */
export function backOffMs(start: number): number {
  return Math.min(BACK_OFF_FACTOR * (performance.now() - start), MAX_BACK_OFF_MS);
}

/** Returns a controller that is also aborted when `parent` is. */
export function childController(parent: AbortSignal | undefined): AbortController {
  const child = new AbortController();
  const abort = () => {
    child.abort();
  };
  if (parent?.aborted) abort();
  else parent?.addEventListener("abort", abort, { signal: child.signal });
  return child;
}

/** Resolves after the time, or as soon as `signal` is aborted. */
export function sleep(milliseconds: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const waiting = childController(signal);
    if (waiting.signal.aborted) resolve();
    const timer = setTimeout(() => {
      waiting.abort();
    }, milliseconds);
    waiting.signal.addEventListener("abort", () => {
      clearTimeout(timer);
      resolve();
    });
  });
}

async function whenVisible(): Promise<void> {
  if (!document.hidden) return;
  await new Promise((resolve) => {
    document.addEventListener("visibilitychange", resolve, { once: true });
  });
}

export interface PollOptions {
  readonly signal: AbortSignal;
  readonly pauseMs: number;
  readonly onError: (error: unknown) => void;
}

/** Runs `step` now, and repeats it while the page is visible, until the signal is aborted. */
export function poll(step: () => Promise<void>, options: PollOptions): void {
  const aborted = () => options.signal.aborted;
  const run = async () => {
    while (!aborted()) {
      let pauseMs = options.pauseMs;
      try {
        await step();
      } catch (error) {
        if (!aborted()) options.onError(error);
        pauseMs = Math.max(pauseMs, 1000);
      }
      await sleep(pauseMs, options.signal);
      await whenVisible();
    }
  };
  void run();
}

/** Like Promise.all of `items.map(work)`, but leaves some of the browser's six connections free. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  const pending = items.entries();
  const worker = async () => {
    for (const [i, item] of pending) results[i] = await work(item);
  };
  await Promise.all([worker(), worker(), worker()]);
  return results;
}
