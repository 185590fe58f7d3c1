import assert from "node:assert/strict";
import { test } from "node:test";
import { diffLines, firstChangedColumn } from "../../../features/console/web/lib/line_diff.ts";
import { seeds } from "./random.js";

const numbered = (count, label = "") => Array.from({ length: count }, (_, i) => label + i);
const diff = (before, after) => diffLines(before.join("\n"), after.join("\n"));
const summary = (lines) => lines.map(({ kind, text, count }) => `${kind} ${text ?? count}`);

function assertTransforms(before, after) {
  const result = [];
  let position = 0;
  for (const { kind, text, count } of diff(before, after)) {
    if (kind === "added") result.push(text);
    else if (kind === "skipped") result.push(before.slice(position, (position += count)));
    else assert.equal(text, before[position++]);
    if (kind === "same") result.push(text);
  }
  assert.equal(position, before.length);
  assert.deepEqual(result.flat(), after);
}

test("a diff transforms the old text into the new one", () => {
  for (const random of seeds(500)) {
    const before = random.list(40, () => random.pick(["a", "b", "b\r", " "]));
    const after = before.flatMap((line) => (random.below(8) ? line : random.list(2, () => "c")));
    if (before.join() === after.join()) assert.deepEqual(diff(before, after), []);
    else assertTransforms(before, after);
  }
});

test("a small change in a long text has three lines of context", () => {
  const before = numbered(100_000);
  const after = before.map((line) => (line === "500" ? "new" : line));
  assert.deepEqual(summary(diff(before, after)), [
    ...["skipped 497", "same 497", "same 498", "same 499", "removed 500", "added new"],
    ...["same 501", "same 502", "same 503", "skipped 99496"],
  ]);
});

test("the largest values are compared in bounded time", () => {
  const many = numbered(100_000);
  const start = process.cpuUsage();
  for (const other of [[], ["x"], numbered(100_000, "x"), [...many].reverse(), numbered(9)]) {
    assertTransforms(many, other);
    assertTransforms(other, many);
  }
  // A quadratic comparison would take minutes.
  assert.ok(process.cpuUsage(start).user < 30e6);
});

test("firstChangedColumn counts from the start of the line", () => {
  assert.equal(firstChangedColumn("abc\ndef", "abc\ndeX"), 2);
  assert.equal(firstChangedColumn("abc", "abcd"), 3);
  assert.equal(firstChangedColumn("", "a"), 0);
});
