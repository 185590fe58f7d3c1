// The errors of API calls, and their classification.

/** The gRPC status codes that the console distinguishes. */
export const Code = {
  unknown: 2,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  unimplemented: 12,
  unavailable: 14,
} as const;

export class ApiError extends Error {
  constructor(
    readonly code: number,
    message: string,
  ) {
    super(message);
  }
}

/** The request did not reach a member, or its response was lost. */
export class ConnectionError extends ApiError {
  constructor(message: string) {
    super(Code.unavailable, message);
  }
}

/** The address leads to something other than the cluster for which the page was opened. */
export class OtherClusterError extends ApiError {
  constructor(message: string) {
    super(Code.unavailable, message);
  }
}

const RELAY_PREFIX = "kvorum: relay: ";

/** Returns the cause of an error of the relay itself, and undefined for any other error. */
export function relayCause(error: unknown): string | undefined {
  const message = messageOf(error);
  return message.startsWith(RELAY_PREFIX) ? message.slice(RELAY_PREFIX.length) : undefined;
}

export function hasCode(error: unknown, code: number): boolean {
  return error instanceof ApiError && error.code === code;
}

/** Returns true for etcd's error "etcdserver: TEXT". */
export function isEtcdError(error: unknown, text: string): boolean {
  return error instanceof ApiError && error.message.endsWith(`etcdserver: ${text}`);
}

export function isLearnerError(error: unknown): boolean {
  return isEtcdError(error, "rpc not supported for learner");
}

/** Returns true if the member could not serve the request now. A write may have taken effect. */
export function isTemporary(error: unknown): boolean {
  return hasCode(error, Code.unavailable) || hasCode(error, Code.deadlineExceeded);
}

/** Returns true if a new login would let the request proceed. */
export function needsLogin(error: unknown): boolean {
  return ["invalid auth token", "user name is empty", "revision of auth store is old"].some(
    (text) => isEtcdError(error, text),
  );
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Like messageOf, but without the prefix of the relay's errors. */
export function causeOf(error: unknown): string {
  return relayCause(error) ?? messageOf(error);
}

/** Returns a rejection handler that maps one status code to `fallback`. */
export function onCode<T>(code: number, fallback: T): (error: unknown) => T {
  return (error) => {
    if (hasCode(error, code)) return fallback;
    throw error;
  };
}
