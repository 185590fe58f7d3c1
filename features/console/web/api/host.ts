// The host is the program that served the page: a member, or the proxy of `kvorumctl console`.
// Every request goes to the page's own origin. A member serves it itself, and the proxy forwards it
// to an endpoint, which is the client URL of a member.

import { type RequestOptions, readJson, send } from "./transport";

/** The members' client URLs that have led to the proxy's cluster, and its decimal ID. */
interface Discovered {
  readonly endpoints: readonly string[];
  readonly cluster: string;
}

export interface Host {
  readonly kind: "member" | "proxy";
  readonly version: string;
  /** The user as whom the proxy acts, or "". */
  readonly user: string;
  /** The decimal ID of the member's cluster. The proxy does not report one. */
  readonly cluster: string | undefined;
  /** The endpoints that the user has chosen. A member's page has only its own address. */
  readonly endpoints: readonly string[];
  /** The further endpoints that the proxy knew when the page was loaded. */
  readonly discovered?: Discovered;
  /** `token` is empty without a login. */
  route(
    endpoint: string,
    path: string,
    token: string,
  ): { url: string; headers: Record<string, string> };
}

interface Config {
  host: Host["kind"];
  version: string;
  cluster_id?: string;
}

interface ProxySession {
  session: string;
  user: string;
  endpoints: string[];
  discovered?: Discovered;
}

const SESSION_ITEM = "kvorum.session";

/** The link of `kvorumctl console` was missing, or has been used already. */
export class NoProxySession extends Error {}

function memberHost({ version, cluster_id }: Config): Host {
  // A reverse proxy may serve the member under a path.
  const self = new URL("..", location.origin + location.pathname).href.slice(0, -1);
  // The proxy may also use Basic authentication. That occupies the Authorization header, and the
  // browser forgets the proxy's password when it receives status 401.
  const headers = (token: string) => ({
    "X-Console-Avoid-401": "true",
    ...(token && { "Grpc-Metadata-Token": token }),
  });
  return {
    kind: "member",
    version,
    user: "",
    cluster: cluster_id,
    endpoints: [self],
    route: (_, path, token) => ({ url: self + path, headers: headers(token) }),
  };
}

function proxyHost(
  { version }: Config,
  { session, user, endpoints, discovered }: ProxySession,
): Host {
  return {
    kind: "proxy",
    version,
    user,
    cluster: undefined,
    endpoints,
    discovered,
    route: (endpoint, path, token) => ({
      url: path,
      headers: {
        "X-Console-Session": session,
        "X-Console-Endpoint": endpoint,
        ...(token && { Authorization: token }),
      },
    }),
  };
}

/** Returns the one-time token of the link, if any, and removes it from the address bar. */
function takeLinkToken(): string | undefined {
  const token = /^#token=(\w+)$/.exec(location.hash)?.[1];
  if (token !== undefined) history.replaceState(null, "", location.pathname);
  return token;
}

async function openProxySession(token: string | undefined): Promise<ProxySession> {
  const attempts: RequestInit[] = [];
  if (token !== undefined) attempts.push({ method: "POST", body: JSON.stringify({ token }) });
  const stored = sessionStorage.getItem(SESSION_ITEM);
  if (stored !== null) attempts.push({ headers: { "X-Console-Session": stored } });
  for (const attempt of attempts) {
    const response = await fetch("session", attempt);
    if (!response.ok) continue;
    const session = (await response.json()) as ProxySession;
    sessionStorage.setItem(SESSION_ITEM, session.session);
    return session;
  }
  throw new NoProxySession();
}

export function readConfig(signal?: AbortSignal): Promise<Config> {
  return send({ url: "config", signal }, readJson<Config>);
}

export async function connectToHost(): Promise<Host> {
  const token = takeLinkToken();
  const config = await readConfig();
  return config.host === "member"
    ? memberHost(config)
    : proxyHost(config, await openProxySession(token));
}

/** Sends a request to a path of a member, such as "/metrics". */
export function sendTo<T>(
  host: Host,
  endpoint: string,
  path: string,
  options: RequestOptions & { body?: object; token?: string },
  read: (response: Response) => Promise<T>,
): Promise<T> {
  return send({ ...options, ...host.route(endpoint, path, options.token ?? "") }, read);
}
