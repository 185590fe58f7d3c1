import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeStore } from "./fake_store.js";
import { KeySearch, prefixRange, RangeSet, RUN_LIMITS } from "./key_model.ts";

const numbered = (prefix, count) => Array.from({ length: count }, (_, i) => prefix + (1e5 + i));

function newSearch(keys, word, prefixes = [""]) {
  const store = new FakeStore(keys);
  const search = new KeySearch(store, new RangeSet(prefixes.map(prefixRange)), word);
  return { store, search, run: () => search.run(new AbortController().signal, () => {}) };
}

// Replaces limits for one test.
function setLimits(t, limits) {
  const before = { ...RUN_LIMITS };
  Object.assign(RUN_LIMITS, { milliseconds: Infinity }, limits);
  t.after(() => Object.assign(RUN_LIMITS, before));
}

test("a search reads only the names of readable keys, and ignores only ASCII case", async (t) => {
  setLimits(t, {});
  const keys = ["/a/xDB\xe4", "/a/db\xc4", "/b/db\xe4", "/c/Db\xe4/y"];
  const { store, search, run } = newSearch(keys, "dB\xe4", ["/a/", "/c/"]);
  await run();
  assert.deepEqual([search.matches, search.isComplete], [["/a/xDB\xe4", "/c/Db\xe4/y"], true]);
  assert.ok(store.requests.every(([, body]) => body.keys_only && body.limit <= 500));
});

for (const [what, limits, word, examined] of [
  ["keys", { keys: 1000 }, "99", 1000],
  ["matches", { matches: 100 }, "/k", 100],
  ["time", { milliseconds: -1 }, "99", 500],
]) {
  test(`a run stops at its limit of ${what}, and later runs miss no key`, async (t) => {
    setLimits(t, limits);
    const keys = numbered("/k", 1200);
    const { search, run } = newSearch(keys, word);
    await run();
    assert.deepEqual([search.examined, search.lastKey], [examined, keys[examined - 1]]);
    assert.equal(search.isComplete, false);
    while (!search.isComplete) await run();
    assert.deepEqual(
      search.matches,
      keys.filter((key) => key.includes(word)),
    );
  });
}

test("a repeated search stops where the first did, even at a deleted key, and continues", async (t) => {
  setLimits(t, { matches: 2 });
  const { store, search, run } = newSearch(["/b-x", "/c-x", "/d-x"], "x");
  await run();
  store.delete("/c-x");
  store.put("/a-x", "");
  const { signal } = new AbortController();
  const next = await search.repeat(signal);
  assert.deepEqual(
    [next.matches, next.lastKey, next.isComplete],
    [["/a-x", "/b-x"], "/c-x", false],
  );
  await next.run(signal, () => {});
  assert.deepEqual([next.matches, next.isComplete], [["/a-x", "/b-x", "/d-x"], true]);
});

test("a repeated search is bounded if the store has grown", async (t) => {
  setLimits(t, {});
  for (const [word, examined, isRepeatable] of [
    ["/k", 100, true],
    ["none", 5500, false],
  ]) {
    const { store, search, run } = newSearch([], word);
    await run();
    for (const key of numbered("/k", 7000)) store.put(key, "");
    const next = await search.repeat(new AbortController().signal);
    assert.deepEqual(
      [next.examined, next.isRepeatable, next.isComplete],
      [examined, isRepeatable, false],
    );
  }
});
