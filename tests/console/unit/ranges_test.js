import assert from "node:assert/strict";
import { test } from "node:test";
import * as ranges from "../../../features/console/web/lib/ranges.ts";
import { seeds } from "./random.js";

const ALPHABET = ["\0", "\x01", "a", "\xfe", "\xff"];
const extend = (keys) => keys.flatMap((key) => ALPHABET.map((byte) => key + byte));
const SHORT_KEYS = [...ALPHABET, ...extend(ALPHABET)];
const KEYS = [...ALPHABET, ...extend(SHORT_KEYS)];
const has = ({ start, end }, key) => start <= key && key < end;

test("prefixRange holds exactly the keys with the prefix", () => {
  for (const prefix of ["", ...SHORT_KEYS]) {
    const range = ranges.prefixRange(prefix);
    for (const key of KEYS) assert.equal(has(range, key), key.startsWith(prefix));
    assert.equal(ranges.prefixOf(range), prefix);
  }
  assert.equal(ranges.prefixOf({ start: "a", end: "c" }), undefined);
});

test("ranges convert from and to the fields of the API", () => {
  for (const [range, key, end] of [
    [ranges.prefixRange(""), "\0", "\0"],
    [ranges.prefixRange("\xff"), "\xff", "\0"],
    [ranges.prefixRange("a\xff"), "a\xff", "b"],
    [ranges.keyRange("a"), "a", ""],
  ]) {
    const fields = ranges.rangeFields(range);
    assert.deepEqual([atob(fields.key), atob(fields.range_end ?? "")], [key, end]);
    assert.deepEqual(ranges.rangeOf(key, end), range);
  }
});

test("foldersOf includes folders without a name", () => {
  assert.deepEqual(ranges.foldersOf("/a//b"), ["/", "/a/", "/a//"]);
  assert.deepEqual(ranges.foldersOf("a"), []);
});

test("a RangeSet behaves like the union of its ranges", () => {
  for (const random of seeds(500)) {
    const anyRange = () => ({ start: random.pick(SHORT_KEYS), end: random.pick(SHORT_KEYS) });
    const parts = random.list(6, anyRange);
    const set = new ranges.RangeSet(parts);
    const query = anyRange();
    const wanted = KEYS.filter((key) => has(query, key));
    const inAny = (list) => (key) => list.some((range) => has(range, key));
    assert.deepEqual(KEYS.filter(inAny(set.within(query))), wanted.filter(inAny(parts)));
    if (wanted.length > 0) assert.equal(set.covers(query), wanted.every(inAny(parts)));
    set.ranges.slice(1).forEach((range, i) => assert.ok(set.ranges[i].end < range.start));
  }
});
