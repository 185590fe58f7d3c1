// The host is the program that served the page: a member, or the proxy of `kvorumctl console`.
// It determines how a request reaches an endpoint, which is the client URL of a member.

export interface Host {
  readonly kind: "member" | "proxy";
  readonly version: string;
  /** The user as whom the proxy acts, or "". */
  readonly user: string;
  /** The endpoints that the user has chosen. */
  readonly endpoints: readonly string[];
  /** The other members' endpoints, as far as the host knew them when the page was loaded. */
  readonly peers: readonly string[];
  /** Returns false if the Content-Security-Policy would block requests to the endpoint. */
  allows(endpoint: string): boolean;
  route(endpoint: string, path: string): { url: string; headers: Record<string, string> };
}

interface Config {
  host: Host["kind"];
  version: string;
  origins: string[];
}

interface ProxySession {
  session: string;
  user: string;
  endpoints: string[];
}

const SESSION_ITEM = "kvorum.session";

/** The link of `kvorumctl console` was missing, or has been used already. */
export class NoProxySession extends Error {}

function originOf(url: string): string {
  try {
    return new URL(url).origin;
  } catch {
    return "";
  }
}

function memberHost({ version, origins }: Config): Host {
  // A reverse proxy may serve the member under a path.
  const self = new URL("..", location.href).href.slice(0, -1);
  const peers = origins.map(originOf).filter((origin) => origin !== "");
  return {
    kind: "member",
    version,
    user: "",
    endpoints: [self],
    peers,
    allows: (endpoint) => endpoint === self || peers.includes(originOf(endpoint)),
    route: (endpoint, path) => ({ url: endpoint + path, headers: {} }),
  };
}

function proxyHost({ version }: Config, { session, user, endpoints }: ProxySession): Host {
  return {
    kind: "proxy",
    version,
    user,
    endpoints,
    peers: [],
    allows: () => true,
    route: (endpoint, path) => ({
      url: path,
      headers: { "X-Console-Session": session, "X-Console-Endpoint": endpoint },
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

export async function connectToHost(): Promise<Host> {
  const token = takeLinkToken();
  const response = await fetch("config");
  if (!response.ok) throw new Error(`The host responded with status ${String(response.status)}.`);
  const config = (await response.json()) as Config;
  return config.host === "member"
    ? memberHost(config)
    : proxyHost(config, await openProxySession(token));
}
