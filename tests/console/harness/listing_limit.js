// Checks that a page never requests or receives more than 500 keys at once.

const MAX_KEYS = 500;

function isUnbounded(rpc, request) {
  const exceeds = ({ limit }) => !(Number(limit) > 0 && Number(limit) <= MAX_KEYS);
  switch (rpc) {
    case "kv/range":
      return Boolean(request.range_end) && !request.count_only && exceeds(request);
    case "kv/txn":
      return [...(request.success ?? []), ...(request.failure ?? [])].some(
        ({ request_range }) => request_range && isUnbounded("kv/range", request_range),
      );
    case "watch":
      return Boolean(request.create_request.range_end);
    default:
      return false;
  }
}

function countKeys({ kvs = [], keys = [], responses = [] }) {
  const nested = responses.map(({ response_range = {} }) => countKeys(response_range));
  return nested.reduce((sum, count) => sum + count, kvs.length + keys.length);
}

// Observes the page from now on. Returns {violations, largest}, which it keeps current. `largest` is
// the highest number of keys in a response.
export function observeListings(page) {
  const observed = { violations: [], largest: 0 };
  const rpcOf = (request) => request.method() === "POST" && request.url().split("/v3/")[1];
  page.on("request", (request) => {
    if (rpcOf(request) && isUnbounded(rpcOf(request), request.postDataJSON())) {
      observed.violations.push(`${request.url()} requested ${request.postData()}`);
    }
  });
  page.on("response", async (response) => {
    if (!/^kv\/|lease\/(keys|timetolive)$/.test(rpcOf(response.request()))) return;
    // The page may have cancelled the request, or closed.
    const keys = countKeys(await response.json().catch(() => ({})));
    observed.largest = Math.max(observed.largest, keys);
    if (keys > MAX_KEYS) observed.violations.push(`${response.url()} returned ${keys} keys`);
  });
  return observed;
}
