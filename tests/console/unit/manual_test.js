import assert from "node:assert/strict";
import { test } from "node:test";
import { Manual, plainText, resolveLink } from "../../../features/console/web/model/manual.ts";
import { searchManual } from "../../../features/console/web/model/manual_search.ts";

test("anchors follow the rule of the link check", () => {
  const source = [
    "# The file `snap/db`",
    "## `--auto_join`, (maybe) & Änderung",
    "```sh\n# A comment\n```",
    "## Again",
    "### Again",
    "## Again",
  ].join("\n\n");
  assert.deepEqual(
    new Manual({ a: source }).page("a").sections.map(({ anchor }) => anchor),
    ["the-file-snapdb", "--auto_join-maybe--Änderung", "again", "again-1", "again-2"],
  );
});

test("text has neither entities nor comments", () => {
  const source = `# T\n\nIt's "a" < b & \`c &lt; <d>\` <b>e</b><!-- f -->`;
  const [{ body }] = new Manual({ a: source }).page("a").sections;
  assert.equal(plainText(body).trim(), `It's "a" < b & c &lt; <d> <b>e</b>`);
});

test("a link is resolved from its page", () => {
  for (const [link, expected] of [
    ["#x", "one/two/a.md#x"],
    ["./b.md", "one/two/b.md"],
    ["../../three/c.md#x", "three/c.md#x"],
    ["mailto:a@example.com", undefined],
    ["//example.com/a.md", undefined],
  ]) {
    assert.equal(resolveLink("one/two/a.md", link), expected);
  }
});

const manual = new Manual({
  CHANGELOG: "# Changelog\n\n## Full disk\n\nA full disk is reported.",
  "docs/a": "# Alpha\n\nThe disk may be full (a.*b).\n\n## Full disk\n\nFree some space.",
  "docs/b": `# Beta\n\n| flag |\n|---|\n| \`--quota\` |\n\n## Long\n\n${"x ".repeat(500)}needle`,
});
const found = (query, limit = 10) =>
  searchManual(manual, query, limit).hits.map(
    ({ page, section }) => `${page.path}#${section.anchor}`,
  );

test("a search prefers headings and the guide, and ignores unknown words", () => {
  const all = ["docs/a#full-disk", "docs/a#alpha", "CHANGELOG#full-disk"];
  assert.deepEqual(found("FULL  disk"), all);
  assert.deepEqual(found("full disk", 1), all.slice(0, 1));
  assert.equal(searchManual(manual, "full disk", 1).total, 3);
  assert.deepEqual(found("--quota"), ["docs/b#beta"]);
  assert.equal(found("(a.*b")[0], "docs/a#alpha");
  assert.deepEqual(found("needl"), ["docs/b#long"]);
  assert.deepEqual(found("Error: 8e9e05c5 needle unheard"), ["docs/b#long"]);
  for (const query of ["", " ", "unheard", "d.sk"]) assert.deepEqual(found(query), []);
});

test("a search finds the reference in a message", () => {
  assert.equal(found("The disk is full. See docs/b#long.")[0], "docs/b#long");
  assert.equal(found("docs/a")[0], "docs/a#alpha");
});

test("an excerpt shows the match", () => {
  const [{ excerpt }] = searchManual(manual, "Needle", 1).hits;
  assert.match(excerpt.join("|"), /^… (x ){20,40}\|needle\|$/);
});
