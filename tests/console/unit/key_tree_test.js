// Tests Lister, KeyTree and the polling that keeps a tree current.

import assert from "node:assert/strict";
import { test } from "node:test";
import { waitFor } from "../harness/wait.js";
import { FakeStore } from "./fake_store.js";
import { ApiError, Code, KeyTree, Lister, RangeSet } from "./key_model.ts";
import { onStoreChange, prefixRange, rangeOf } from "./key_model.ts";
import { seeds } from "./random.js";

const ALPHABET = ["/", "/", ".", "0", "a", "\0", "\xff"];
const ALL_KEYS = new RangeSet([prefixRange("")]);
const { signal } = new AbortController();

const numbered = (count, make) =>
  Array.from({ length: count }, (_, i) => make(String(i).padStart(4, "0")));
const paths = ({ children }) => children.map(({ path }) => path);
const summary = (children) => children.map(({ path, isFolder, count }) => [path, isFolder, count]);
const newTree = (store, prefix) =>
  new KeyTree(prefix, new Lister(store, ALL_KEYS), signal, () => {});

// Groups all keys, without the skip scan.
function expectedChildren(keys, prefix) {
  const children = [];
  for (const key of [...keys].filter((key) => key.startsWith(prefix)).sort()) {
    const [name, ...below] = key.slice(prefix.length).split("/");
    const folder = `${prefix}${name}/`;
    if (below.length === 0) children.push([key, false, undefined]);
    else if (children.at(-1)?.[0] === folder) children.at(-1)[2]++;
    else children.push([folder, true, 1]);
  }
  return children;
}

function randomPermissions(random, keys) {
  const kinds = [
    () => prefixRange(random.string(ALPHABET, 3)),
    () => rangeOf(random.pick(keys), ""),
    () => rangeOf(random.pick(keys), random.pick(keys)),
  ];
  return random.list(8, () => random.pick(kinds)());
}

function rangeRequests(store) {
  return store.requests.flatMap(([, body]) => body.success?.map((op) => op.request_range) ?? body);
}

test("pages of a listing equal the grouped readable keys, and request nothing else", async () => {
  for (const random of seeds(150)) {
    const anyKey = () => random.pick(ALPHABET) + random.string(ALPHABET, 5);
    const keys = [...new Set(["/", ...random.list(random.pick([20, 1500]), anyKey)])];
    const permissions = random.below(2) ? randomPermissions(random, keys) : ALL_KEYS.ranges;
    const readable = new RangeSet(permissions);
    const store = new FakeStore(keys);
    const request = { prefix: random.string(ALPHABET, 2), limit: random.pick([1, 3, 50]), signal };
    const listed = [];
    for (let more = true; more;) {
      const page = await new Lister(store, readable).list({ ...request, after: listed.at(-1) });
      listed.push(...page.children);
      more = page.more;
      if (more) assert.equal(page.children.length, request.limit);
      else assert.ok(page.children.length > 0 || listed.length === 0, "the last page is empty");
    }
    const mayRead = (key) => permissions.some(({ start, end }) => start <= key && key < end);
    assert.deepEqual(summary(listed), expectedChildren(keys.filter(mayRead), request.prefix));
    for (const { key, range_end: end = "", limit, count_only } of rangeRequests(store)) {
      assert.ok(readable.covers(rangeOf(atob(key), atob(end))));
      assert.ok(count_only || (limit > 0 && limit <= 500));
    }
  }
});

test("a page of large folders takes few requests, whatever their names", async () => {
  const [random] = seeds(1);
  const anyName = (alphabet) => () => numbered(12, () => random.pick(alphabet)).join("");
  for (const [nameOf, maxRequests] of [
    [(number) => `shard-${number}`, 6],
    [anyName("0123456789abcdef"), 20],
    [anyName("abcdefghijklmnopqrstuvwxyz"), 20],
  ]) {
    const keys = numbered(120, nameOf).flatMap((name) => numbered(60, (n) => `/${name}/${n}`));
    const store = new FakeStore(keys);
    const { children } = await new Lister(store, ALL_KEYS).list({ prefix: "/", limit: 50, signal });
    assert.deepEqual(summary(children), expectedChildren(keys, "/").slice(0, 50));
    assert.ok(store.requests.length <= maxRequests, `${store.requests.length} requests`);
    for (const [, { success = [] }] of store.requests) {
      assert.ok(success.reduce((sum, op) => sum + (op.request_range.limit ?? 0), 0) <= 500);
    }
  }
});

test("a large page stays within the limits of a request and a transaction", async () => {
  const store = new FakeStore(numbered(700, (name) => `${name}/key`));
  const { children } = await new Lister(store, ALL_KEYS).list({ prefix: "", limit: 999, signal });
  assert.deepEqual(
    summary(children),
    numbered(700, (name) => [`${name}/`, true, 1]),
  );
  assert.ok(rangeRequests(store).every(({ limit = 0 }) => limit <= 500));
});

test("a listing is complete, but has no counts, if the member rejects transactions", async () => {
  const store = new FakeStore(numbered(5, (a) => numbered(60, (b) => `${a}/${b}`)).flat());
  store.intercept = (rpc) => {
    if (rpc === "kv/txn") throw new ApiError(3, "etcdserver: too many operations in txn request");
  };
  const { children } = await new Lister(store, ALL_KEYS).list({ prefix: "", limit: 50, signal });
  assert.deepEqual(
    summary(children),
    numbered(5, (a) => [`${a}/`, true, undefined]),
  );
});

test("a tree opens folders without siblings, but not thousands of them", async () => {
  const tree = newTree(new FakeStore(["/a/b/1", "/a/c/1", "plain"]), "");
  await tree.load();
  assert.deepEqual(paths(tree.folder("/a/")), ["/a/b/", "/a/c/"]);
  assert.equal(tree.folder("/a/b/"), undefined);
  tree.close("/");
  assert.equal(tree.folder("/a/"), undefined);

  const store = new FakeStore(["/".repeat(5000)]);
  const deep = newTree(store, "");
  await deep.load();
  await deep.reveal("/".repeat(5000));
  assert.ok(store.requests.length < 100);
});

test("a folder that is still loading does not count as having one child", async () => {
  const store = new FakeStore([...numbered(60, (name) => `/a/${name}`), "/b/1"]);
  const tree = newTree(store, "");
  let release;
  store.intercept = () => {
    if (store.requests.length === 2) return new Promise((resolve) => (release = resolve));
  };
  const revealing = tree.reveal("/x");
  await waitFor("the second request", () => release);
  store.intercept = () => {};
  const loading = tree.load();
  await waitFor("the root", () => !tree.root.isLoading);
  release();
  await Promise.all([revealing, loading]);
  assert.deepEqual(paths(tree.folder("/")), ["/a/", "/b/"]);
  assert.equal(tree.folder("/a/"), undefined);
});

test("a refresh brings every open folder up to date", async () => {
  for (const random of seeds(100)) {
    const anyKey = () => `/${random.string(ALPHABET, 4)}`;
    const keys = new Set(random.list(100, anyKey));
    const store = new FakeStore(keys);
    const tree = newTree(store, "/");
    await tree.load();
    await tree.reveal("///x");
    for (let i = 0; i < 100; i++) {
      const key = anyKey();
      if (keys.delete(key)) store.delete(key);
      else store.put(keys.add(key) && key, "");
    }
    assert.equal(await tree.refresh(), true);
    for (const { prefix, children } of [tree.root, tree.folder("//"), tree.folder("///")]) {
      assert.deepEqual(summary(children), expectedChildren(keys, prefix).slice(0, 50));
    }
  }
});

test("a folder that grows keeps the number of pages that the user has loaded", async () => {
  const store = new FakeStore(["0"]);
  const tree = newTree(store, "");
  await tree.load();
  for (const key of numbered(160, String)) {
    store.put(key, "");
    await tree.refresh();
  }
  assert.deepEqual([tree.root.children.length, tree.root.more], [50, true]);
  await tree.loadMore(tree.root);
  await tree.refresh();
  assert.deepEqual([tree.root.children.length, tree.root.more], [100, true]);
});

test("a refresh does not discard a page that was loaded meanwhile", async () => {
  const store = new FakeStore(numbered(120, String));
  const tree = newTree(store, "");
  await tree.load();
  store.intercept = () => {
    store.intercept = () => {};
    return tree.loadMore(tree.root);
  };
  assert.equal(await tree.refresh(), false);
  assert.equal(tree.root.children.length, 100);
});

test("a page that fails halfway continues without gaps or duplicates", async () => {
  const store = new FakeStore(numbered(30, (a) => numbered(60, (b) => `${a}/${b}`)).flat());
  const tree = newTree(store, "");
  store.intercept = () => {
    if (store.requests.length === 3) throw new ApiError(Code.unavailable, "no leader");
  };
  await tree.load();
  assert.equal(tree.root.error.message, "no leader");
  await tree.loadMore(tree.root);
  assert.deepEqual(
    paths(tree.root),
    numbered(30, (a) => `${a}/`),
  );
  assert.equal(tree.root.error, undefined);
});

test("live updates read only after a change, or always if the status is denied", async (t) => {
  globalThis.document = { hidden: false };
  const scope = new AbortController();
  t.after(() => scope.abort());
  const follow = (store) => {
    const refreshes = [];
    onStoreChange(store, scope.signal, async () => refreshes.push(store.revision) > 0, assert.fail);
    return refreshes;
  };
  const [idle, busy, denied] = [new FakeStore(), new FakeStore(), new FakeStore()];
  busy.intercept = () => busy.put("key", "");
  denied.intercept = () => {
    throw new ApiError(Code.permissionDenied, "etcdserver: permission denied");
  };
  const [whenIdle, whenBusy, whenDenied] = [idle, busy, denied].map(follow);
  await waitFor(
    "a second poll",
    () => idle.requests.length > 1 && whenBusy.length > 1 && whenDenied.length > 1,
  );
  assert.deepEqual(whenIdle, [1]);
});
