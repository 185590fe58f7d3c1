// Sends one HTTP request to one endpoint. Every failure becomes an ApiError, except that a request
// whose signal is aborted rejects with the browser's AbortError.

import { childController } from "../lib/async";
import { ApiError, Code, ConnectionError } from "./errors";

export interface RequestOptions {
  readonly signal?: AbortSignal;
  /** Infinity disables the timeout. */
  readonly timeoutMs?: number;
  /** Makes a member without a leader fail at once, instead of waiting for an election. */
  readonly requireLeader?: boolean;
  /** False for a write, which must not be sent again after a failed connection. */
  readonly isRepeatable?: boolean;
}

const DEFAULT_TIMEOUT_MS = 10_000;

/** Describes a response that is not the gateway's, such as the error page of a reverse proxy. */
function foreignError(status: number, body: string): ApiError {
  const text = body.trim();
  const detail = text.startsWith("<") ? (/<title>(?:\d+ )?([^<]*)/i.exec(text)?.[1] ?? "") : text;
  const message = `HTTP status ${String(status)}${detail && ": "}${detail.slice(0, 300)}`;
  if (status === 404) return new ApiError(Code.unimplemented, message);
  if (status >= 502) return new ConnectionError(`a proxy cannot reach the member (${message})`);
  const causes: Partial<Record<number, string>> = {
    401: "a proxy in front of the member requires its own login; reload the page",
    413: "the request is too large for a proxy in front of the member",
  };
  const cause = causes[status];
  return new ApiError(Code.unknown, cause === undefined ? message : `${cause} (${message})`);
}

function errorOf(status: number, body: string): ApiError {
  try {
    interface Failure {
      code?: number;
      grpc_code?: number;
      message?: string;
      error?: Failure | string;
    }
    const outer = JSON.parse(body) as Failure;
    const { code, grpc_code, message } = typeof outer.error === "object" ? outer.error : outer;
    if (message !== undefined) return new ApiError(code ?? grpc_code ?? Code.unknown, message);
  } catch {
    // The body is not the gateway's. The status decides below.
  }
  return foreignError(status, body);
}

/** Returns the JSON body of a successful response, and throws the error of any other. */
export async function readJson<T>(response: Response): Promise<T> {
  const body = await response.text();
  // A member without the route responds with status 404, and an error that names no object.
  if (response.status === 404 && !/(etcdserver|kvorum): /.test(body)) {
    throw new ApiError(Code.unimplemented, "this member does not have the RPC");
  }
  if (!response.ok) throw errorOf(response.status, body);
  return JSON.parse(body) as T;
}

/** Passes each message of a streaming RPC to `receive`, until that returns false. */
export async function readStream(
  response: Response,
  receive: (message: unknown) => boolean,
): Promise<void> {
  if (!response.ok || !response.body) throw errorOf(response.status, await response.text());
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let partial = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = chunk.value.split("\n");
    lines[0] = partial + (lines[0] ?? "");
    partial = lines.pop() ?? "";
    for (const line of lines) {
      const { result } = JSON.parse(line) as { result?: unknown };
      if (result === undefined) throw errorOf(response.status, line);
      if (!receive(result)) return;
    }
  }
  throw new ApiError(Code.unavailable, "the member closed the stream");
}

export interface HttpRequest extends RequestOptions {
  readonly url: string;
  readonly headers?: Record<string, string>;
  /** Sent as JSON in a POST request. Without it, the method is GET. */
  readonly body?: object;
}

/** The timeout covers `read`, and the connection is released when `read` returns. */
export async function send<T>(
  request: HttpRequest,
  read: (response: Response) => Promise<T>,
): Promise<T> {
  const { url, body, signal, timeoutMs = DEFAULT_TIMEOUT_MS } = request;
  const headers = new Headers(request.headers);
  if (request.requireLeader) headers.set("Grpc-Metadata-Hasleader", "true");
  // The page's own URL may contain a user and a password, which fetch rejects.
  const target = new URL(url, location.origin + location.pathname);
  const controller = childController(signal);
  const abort = () => {
    controller.abort();
  };
  const timer = Number.isFinite(timeoutMs) ? setTimeout(abort, timeoutMs) : undefined;
  try {
    const response = await fetch(target, {
      method: body ? "POST" : "GET",
      body: body && JSON.stringify(body),
      headers,
      signal: controller.signal,
      credentials: "same-origin",
      redirect: "error",
      cache: "no-store",
    });
    return await read(response);
  } catch (error) {
    if (error instanceof ApiError || signal?.aborted) throw error;
    if (error instanceof SyntaxError) throw new ApiError(Code.unknown, "the response is not JSON");
    throw controller.signal.aborted
      ? new ApiError(Code.deadlineExceeded, "no response in time")
      : new ConnectionError("this browser cannot connect");
  } finally {
    clearTimeout(timer);
    abort();
  }
}
