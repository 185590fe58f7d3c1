import assert from "node:assert/strict";
import { test } from "node:test";
import { foldManagedFields } from "../../../features/console/web/kubernetes/managed_fields.ts";
import {
  findProblem,
  formatText,
  syntaxOfDraft,
} from "../../../features/console/web/values/syntax.ts";
import { inspect } from "./inspect.js";

test("the syntax follows from the key, then the stored value, then the draft", () => {
  for (const [key, stored, draft, expected] of [
    ["/a.yml", "json", "{", "yaml"],
    ["/a.json", undefined, "text", "json"],
    ["/a", "yaml", "{", "yaml"],
    ["/a", undefined, '{"a":1,}', "json"],
    ["/a", undefined, "{a: 1}", "json"],
    ["/a", undefined, "[true]", "json"],
    ["/a", undefined, "a:\n- b", "yaml"],
    ["/a", undefined, "[section]\na=1", undefined],
    ["/a", undefined, "{{ name }}", undefined],
    ["/a", undefined, "some text", undefined],
  ]) {
    assert.equal(syntaxOfDraft(key, stored, draft), expected, draft);
  }
});

test("a problem has its place, and does not quote the text", () => {
  for (const [syntax, text, expected] of [
    ["json", '{\n  "a": 1,\n}', "Invalid JSON: trailing comma at line 2, column 9."],
    ["json", "[1, ]", "Invalid JSON: trailing comma at line 1, column 3."],
    ["json", '{"a": hunter2}', "Invalid JSON: syntax error at line 1, column 7."],
    ["json", '{"a": 1', "Invalid JSON: unexpected end at line 1, column 8."],
    ["json", "[".repeat(999), "The JSON could not be checked, because it is nested too deeply."],
    ["json", '{"a": [1e400]}', undefined],
    ["yaml", "a: 1\na: 2", "Invalid YAML: duplicated mapping key at line 2, column 1."],
    ["yaml", "a: *hunter2", "Invalid YAML: unidentified alias at line 1, column 12."],
    ["yaml", "a: &x !Ref b\n---\nc: d", undefined],
  ]) {
    assert.equal(findProblem(syntax, text), expected);
  }
});

test("formatting keeps numbers, comments, anchors and block scalars", () => {
  const json = '{\n  "2": 12345678901234567890,\n  "1": []\n}\n';
  assert.equal(formatText("json", '{"2":12345678901234567890,"1":[]}\n'), json);
  const before =
    "a: &x   \n     # why\n     b:\n        -   c: 0755\n            d: |\n                 one  \n\n                   two\n        - 'e'\nf: *x\n";
  const after =
    "a: &x\n  # why\n  b:\n    - c: 0755\n      d: |\n        one  \n\n          two\n    - 'e'\nf: *x\n";
  assert.equal(formatText("yaml", before), after);
  assert.equal(formatText("yaml", after), after);
});

test("a text is not formatted if it is invalid, or if its meaning would change", () => {
  assert.equal(formatText("json", "[1,]"), undefined);
  assert.equal(formatText("yaml", "a: |1\n     indented\n"), undefined);
});

test("only the managedFields of the object's own metadata are folded", async () => {
  const managedFields = [{ manager: "kubectl", fieldsV1: { "f:a": {} } }];
  const object = { apiVersion: "v1", kind: "Pod", metadata: { managedFields, name: "a" } };
  const fold = async (tree, format) =>
    foldManagedFields((await inspect(JSON.stringify(tree))).render(format, false));
  assert.match(await fold(object, "yaml"), /^metadata:\n {2}managedFields: \[…\]\n {2}name: a$/m);
  assert.match(await fold(object, "json"), /"managedFields": \[…\],\n {4}"name": "a"/);
  for (const format of ["yaml", "json"]) {
    assert.match(
      await fold({ ...object, metadata: { name: "a" }, spec: { managedFields } }, format),
      /kubectl/,
    );
  }
});
