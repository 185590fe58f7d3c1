import assert from "node:assert/strict";
import { test } from "node:test";
import { partOf } from "../../../features/console/web/views/usage/parts.ts";

const usage = (prefix, keys, live, history, children) => ({
  prefix: btoa(prefix),
  keys: String(keys),
  live_bytes: String(live),
  history_bytes: String(history),
  children,
});
const rows = ({ parts }) => parts.map((p) => [p.prefix, p.keys, p.liveBytes, p.historyBytes]);

test("the parts add up to the whole, and the largest is first", () => {
  const children = [usage("/a/x/", 2, 20, 0), usage("/a/\xff/", 0, 0, 70)];
  assert.deepEqual(rows(partOf(usage("/a/", 5, 50, 80, children))), [
    ["/a/\xff/", 0, 0, 70],
    [undefined, 3, 30, 10],
    ["/a/x/", 2, 20, 0],
  ]);
});

test("an empty rest is omitted, and a prefix without children has no parts", () => {
  const whole = partOf(usage("/a/", 1, 9, 0, [usage("/a/x/", 1, 9, 0)]));
  assert.deepEqual(rows(whole), [["/a/x/", 1, 9, 0]]);
  assert.deepEqual(rows(whole.parts[0]), []);
});

test("the level / is replaced by its children, and its own keys join the rest", () => {
  const slash = usage("/", 3, 31, 0, [usage("/a/", 2, 30, 0)]);
  assert.deepEqual(rows(partOf(usage("", 5, 53, 0, [slash, usage("b/", 1, 20, 0)]))), [
    ["/a/", 2, 30, 0],
    ["b/", 1, 20, 0],
    [undefined, 2, 3, 0],
  ]);
});

test("the level / stays if it has no children", () => {
  assert.deepEqual(rows(partOf(usage("", 1, 9, 0, [usage("/", 1, 9, 0)]))), [["/", 1, 9, 0]]);
});

test("an empty database has no parts", () => {
  assert.deepEqual(partOf({}), { prefix: "", keys: 0, liveBytes: 0, historyBytes: 0, parts: [] });
});
