// Tests KeyHistory, and the search for the authors of its changes.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { test } from "node:test";
import { waitFor } from "../harness/wait.js";
import { FakeStore } from "./fake_store.js";
import { ApiError, Code, KeyHistory, findAuthors } from "./key_model.ts";
import { seeds } from "./random.js";

// In a script, "p" puts the key, "d" deletes it, and "o" puts another key.
function storeAfter(script, compactRevision = 0) {
  const store = Object.assign(new FakeStore(), { compactRevision });
  for (const step of script) {
    if (step === "d") store.delete("key");
    else store.put(step === "p" ? "key" : "key\0", `value ${store.revision}`);
  }
  return store;
}

function newHistory(t, store, onChange = () => {}) {
  if (!t.scope) {
    t.scope = new AbortController();
    setMaxListeners(0, t.scope.signal);
    t.after(() => t.scope.abort());
  }
  return new KeyHistory(store, "key", t.scope.signal, onChange);
}

const loaded = ({ revisions }) => revisions.map(({ revision, entry }) => [revision, entry?.value]);

// Returns the key's changes that have survived the compaction, newest first.
function retained({ changes, compactRevision }) {
  const own = changes.filter(({ key }) => key === "key");
  const current = own.findLast((change) => change.mod_revision <= compactRevision);
  return own
    .filter((c) => c.mod_revision >= compactRevision || (c === current && c.version > 0))
    .map(({ mod_revision, version, value }) => [mod_revision, version > 0 ? value : undefined])
    .reverse();
}

async function assertComplete(history, store) {
  while (history.older === "more") await history.loadMore();
  assert.deepEqual(loaded(history), retained(store));
  assert.equal(history.older, store.compactRevision > 1 ? "compacted" : "nothing");
}

// Delays the watch's batch with the revision until the returned function is called.
function holdEvent(store, revision) {
  let release;
  const released = new Promise((resolve) => (release = resolve));
  store.intercept = (rpc, events) =>
    rpc === "watch" && events.some(({ kv }) => kv.mod_revision === revision) && released;
  return release;
}

test("the history has all retained changes, wherever the store was compacted", async (t) => {
  const scripts = [
    ...["", "o", "p", "pd", "pdp", "opodo"],
    ...[18, 19, 20, 21, 40].flatMap((n) => [`pd${"p".repeat(n)}`, `${"p".repeat(n)}d`]),
    ...seeds(20).map((random) => random.string("pppdo", 70)),
  ];
  const stores = scripts.flatMap((script) =>
    Array.from({ length: storeAfter(script).revision + 1 }, (_, at) => storeAfter(script, at)),
  );
  await Promise.all(stores.map((store) => assertComplete(newHistory(t, store), store)));
});

test("the history stays complete if a compaction interrupts the reading", async (t) => {
  const script = "ppdopppdopp";
  for (let requests = 1; requests <= 4; requests++) {
    const store = storeAfter(script, 3);
    store.intercept = () => {
      if (store.requests.length === requests) store.compactRevision = 8;
    };
    await assertComplete(newHistory(t, store), store);
  }
});

test("the newest revisions are reported while a slow replay searches for older ones", async (t) => {
  const store = storeAfter("pdopp");
  const release = holdEvent(store, store.revision - 1);
  let reported;
  const history = newHistory(t, store, () => (reported = loaded(history)));
  const loading = history.loadMore();
  await waitFor("a report", () => reported);
  assert.deepEqual(reported, retained(store).slice(0, 2));
  release();
  await loading;
  assert.deepEqual(reported, retained(store));
});

test("a page reads about twenty revisions of a long history", async (t) => {
  const store = storeAfter("p".repeat(1000));
  const history = newHistory(t, store);
  await history.loadMore();
  assert.deepEqual(loaded(history), retained(store).slice(0, 20));
  assert.deepEqual([history.older, store.requests.length], ["more", 20]);
});

test("a replay that fails leaves no gap, and can be repeated", async (t) => {
  const store = storeAfter("pppppppdp");
  store.intercept = (rpc, events) => {
    if (rpc === "watch" && events[0].kv.mod_revision > 2) throw new ApiError(Code.unavailable, "");
  };
  const history = newHistory(t, store);
  await assert.rejects(history.loadMore(), ApiError);
  assert.deepEqual([loaded(history), history.older], [retained(store).slice(0, 1), "more"]);
  store.intercept = () => {};
  await assertComplete(history, store);
});

test("a slow replay of a deleted key does not end at a put", async (t) => {
  const store = storeAfter(`${"p".repeat(50)}d`);
  const release = holdEvent(store, 40);
  const history = newHistory(t, store);
  const loading = history.loadMore();
  await waitFor("the replay", () => store.requests.length > 0);
  // A key without events ends its replay by the timeout.
  await newHistory(t, storeAfter("o")).loadMore();
  assert.deepEqual(loaded(history), []);
  release();
  await loading;
  await assertComplete(history, store);
});

test("late events of a deleted key correct its history", async (t) => {
  const store = storeAfter(`${"ppd".repeat(20)}`);
  const release = holdEvent(store, 40);
  let shown;
  const history = newHistory(t, store, () => (shown = loaded(history)));
  await history.loadMore();
  await history.loadMore();
  assert.equal(shown[0][0], 37);
  release();
  await waitFor("the correction", () => shown[0][0] === store.revision);
  await assertComplete(history, store);
});

// `logs` maps each member to a function that returns its response to a search.
function search(logs, query) {
  const callMember = async (endpoint, _, body) => ({
    header: { member_id: endpoint },
    ...(await logs[endpoint](body)),
  });
  const client = { callMember };
  const peers = Object.keys(logs).map((name) => ({
    name,
    target: logs[name] && { memberId: name, endpoint: name },
  }));
  return findAuthors(client, peers, { key: "key", minRevision: 0, olderChanges: 0, ...query });
}

test("authors come from all members, and missing logs are named", async () => {
  const logOf = (user, revision, time_unix_micros) => () => ({
    enabled: true,
    changes: [{ user, revision, time_unix_micros }],
  });
  const { byRevision, unlogged, failures } = await search({
    afterRestore: logOf("new", "5", "200"),
    beforeRestore: logOf("old", "5", "100"),
    other: logOf("other", "6", "300"),
    disabled: () => ({}),
    etcd: () => Promise.reject(new ApiError(Code.unimplemented, "")),
    excluded: () => ({ enabled: true, excluded: true }),
    stopped: undefined,
  });
  assert.deepEqual([byRevision.get(5).user, byRevision.get(6).user], ["new", "other"]);
  assert.deepEqual(unlogged, ["disabled", "etcd", "excluded"]);
  assert.deepEqual(failures, [{ name: "stopped", cause: "it is unreachable", isTemporary: true }]);
});

test("the search of an endless log stops when it has enough older changes", async () => {
  const endless = ({ cursor = 1e6, limit }) => ({
    enabled: true,
    changes: Array.from({ length: limit }, (_, i) => ({ revision: String(cursor - i) })),
    next_cursor: cursor - limit,
  });
  const minRevision = 1e6 - 190;
  const { byRevision, failures } = await search({ endless }, { minRevision, olderChanges: 20 });
  assert.ok(byRevision.has(minRevision - 20));
  assert.deepEqual(failures, []);
  assert.match((await search({ endless })).failures[0].cause, /too long/);
});
