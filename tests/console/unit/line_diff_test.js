import assert from "node:assert/strict";
import { test } from "node:test";
import { paginate } from "../../../features/console/web/lib/diff_pages.ts";
import { diffLines, diffRows } from "../../../features/console/web/lib/line_diff.ts";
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

const textOf = (spans) => spans.map(({ text = "" }) => text).join("");

test("a long line skips only text that both versions have", () => {
  for (const random of seeds(200)) {
    const words = numbered(400).map(() => random.pick(["alpha", "😀😀", "é", "0123456789"]));
    const edited = words.map((word, i) => (i === 7 || random.below(100) === 0 ? "X" : word));
    const texts = [words.join(" "), edited.join(" ")];
    const skipped = diffRows(...texts).map(({ spans }, side) => {
      let position = 0;
      const parts = spans.flatMap(({ text, count = text.length }) => {
        const part = texts[side].slice(position, (position += count));
        assert.ok(part.isWellFormed());
        assert.equal(text ?? part, part);
        return text === undefined ? part : [];
      });
      assert.equal(position, texts[side].length);
      return parts;
    });
    assert.ok(skipped[0].length > 0);
    assert.deepEqual(skipped[0], skipped[1]);
    assert.ok(!skipped[1].join().includes("X"));
  }
});

test("every long line is compared with its own counterpart", () => {
  const text = (a, b) => `${a} ${"x ".repeat(3000)}\nsame\n${"y ".repeat(3000)}${b}`;
  const marked = diffRows(text("a", "b"), text("A", "B")).flatMap(({ spans }) =>
    spans.filter(({ kind }) => kind === "changed"),
  );
  assert.equal(textOf(marked), "aAbB");
});

test("the pages of a large diff are bounded, and hold all of it", () => {
  const start = process.cpuUsage();
  const lines = (count, word) => numbered(count).map((i) => `${word} `.repeat(1e6 / count / 2) + i);
  for (const [before, after] of [
    ["", `a${"😀".repeat(300_000)}`],
    ["", numbered(100_000).join("\n")],
    [lines(1, "a").join("\n"), lines(1, "b").join("\n")],
    [lines(1000, "a").join("\n"), lines(1000, "b").join("\n")],
    [numbered(1000).join("\n"), lines(1000, "b").join("\n")],
  ]) {
    const pages = paginate(diffRows(before, after));
    for (const page of pages) {
      const text = textOf(page.flatMap(({ spans }) => spans));
      assert.ok(page.length <= 2000 && text.length <= 100_000 && text.isWellFormed());
    }
    const added = pages.flat().filter(({ kind }) => kind === "added");
    assert.ok(textOf(added.flatMap(({ spans }) => spans)) === after.replaceAll("\n", ""));
  }
  assert.ok(process.cpuUsage(start).user < 30e6);
});
