// The browser's globals that the code in features/console/web/api/ uses, for one test.

export const SELF = "http://m1";

// Returns a response of the JSON gateway.
export const json = (body, status = 200) => new Response(JSON.stringify(body), { status });

export const etcdError = (code, text) => json({ code, message: `etcdserver: ${text}` }, 400);

export function refuseConnection() {
  throw new TypeError("Failed to fetch");
}

// Rejects when the request is aborted, and never responds.
export function hang({ signal }) {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}

// Replaces fetch with `respond`, which receives {member, path, token, body, headers, signal}.
// Returns the list to which each request is appended.
export function fakeBrowser(t, respond) {
  const items = new Map();
  const sessionStorage = {
    getItem: (name) => items.get(name) ?? null,
    setItem: (name, value) => items.set(name, value),
    removeItem: (name) => items.delete(name),
  };
  Object.defineProperty(globalThis, "sessionStorage", {
    value: sessionStorage,
    configurable: true,
  });
  globalThis.location = new URL(`${SELF}/ui/`);
  const requests = [];
  t.mock.method(globalThis, "fetch", async (url, { headers, body, signal }) => {
    signal.throwIfAborted();
    const { host, pathname } = new URL(url, location);
    const request = {
      member: host,
      path: pathname.replace("/v3/", ""),
      token: headers.get("Authorization") ?? headers.get("Grpc-Metadata-Token"),
      body: body && JSON.parse(body),
      headers,
      signal,
    };
    requests.push(request);
    return respond(request);
  });
  return requests;
}

// The host of `kvorumctl console` with three endpoints. Its URLs name the endpoint, for the tests.
export const PROXY_HOST = {
  kind: "proxy",
  user: "",
  endpoints: [SELF, "http://m2", "http://m3"],
  route: (endpoint, path, token) => ({
    url: endpoint + path,
    headers: token ? { Authorization: token } : {},
  }),
};
