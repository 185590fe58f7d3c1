// Tests the formats of values that do not come from Kubernetes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect, yaml } from "./inspect.js";

const MIB = 1 << 20;

async function render(bytes, format) {
  return (await inspect(bytes)).render(format, false);
}

test("a value gets a label and formats without the Kubernetes schema", async () => {
  for (const [bytes, label, formats] of [
    ["", "Empty", "text hex"],
    ["hello <b>", "Text", "text hex"],
    ["http://host:80/", "Text", "text hex"],
    ["# comment", "Text", "text hex"],
    ["42", "Text", "text json hex"],
    ['{"a": 1}', "JSON", "json yaml text hex"],
    [" [1]\n", "JSON", "json yaml text hex"],
    ['{"a": 1,}', "Text", "text hex"],
    ["a: 1\n", "YAML", "yaml text hex"],
    ["- a\n---\nb: !Ref c\n---\n", "YAML", "yaml text hex"],
    ["a: [1\n", "Text", "text hex"],
    ["a\0b", "Binary", "hex text"],
    [[0x61, 0xff], "Binary", "hex"],
    [[0xed, 0xa0, 0x80], "Binary", "hex"],
  ]) {
    let loads = 0;
    const value = await inspect(bytes, "key", async () => loads++);
    const actual = [value.label, value.formats.join(" "), value.secret, value.note, loads];
    assert.deepEqual(actual, [label, formats, false, "", 0], String(bytes));
  }
});

test("invalid JSON is not offered as JSON", async () => {
  const texts = ["[01]", "[1.]", "[+1]", "[1 2]", '["\\x"]', '["\n"]', '["a', '"\\', "{1:2}"];
  for (const text of [...texts, '{"a" 1}', "[nul]", "[] []", "[", "[,]", "\u00a0[]"]) {
    assert.ok(!(await inspect(text)).formats.includes("json"), text);
  }
});

test("text and YAML appear as they were written", async () => {
  const text = "\ufeff# Comment\r\nb:   &x 0x10\r\na: *x\r\n";
  assert.equal(await render(text, "text"), text);
  assert.equal(await render(text, "yaml"), text);
  assert.equal(await render('\ufeff{"a":1}', "json"), '\ufeff{\n  "a": 1\n}');
});

const LOSSLESS =
  '{"z":9007199254740993,"2":[1.0,-0,1E+400],"1":{},"z":[],"__proto__":{"a":[[null,true],{"b":"c"}]}}';

test("JSON keeps numbers, key order, duplicate keys and __proto__", async () => {
  assert.equal((await render(LOSSLESS, "json")).replace(/\s/g, ""), LOSSLESS);
  const plain = { a: [1, { b: [], c: {} }, 'x"\\\n\ud800'], d: null };
  assert.equal(await render(JSON.stringify(plain), "json"), JSON.stringify(plain, null, 2));
});

test("YAML from JSON keeps them too", async () => {
  const lines = ["z: 9007199254740993", '"2":', "- 1.0", "- -0", "- 1E+400", '"1": {}', "z: []"];
  lines.push("__proto__:", "  a:", "  - - null", "    - true", "  - b: c", "");
  assert.equal(await render(LOSSLESS, "yaml"), lines.join("\n"));
});

test("YAML quotes only the strings that need it", async () => {
  const plain = ["250m", "--flag=a:b", "10.0.0.1", "a#b", "grüß 🌍", "."];
  const quoted = ["yes", "Off", "1_000", "0o17", "1:30", "1e3", "2026-03-02T09:41:07Z", "~", ""];
  const lines = [...plain.map((text) => `- ${text}\n`), ...quoted.map((text) => `- "${text}"\n`)];
  assert.equal(await render(JSON.stringify([...plain, ...quoted]), "yaml"), lines.join(""));
  assert.equal(await render('{"a":"x\\n\\ny\\n"}', "yaml"), "a: |\n  x\n\n  y\n");
});

test("YAML prints Kubernetes' managed fields on one line", async () => {
  const text = '{"fieldsV1":{"f:a":{".":{}},"b":[1.0,"\\u0085"]}}';
  assert.equal(await render(text, "yaml"), 'fieldsV1: {"f:a": {".": {}}, "b": [1.0, "\\u0085"]}\n');
});

test("a YAML parser reads back every string", async () => {
  const atoms = [..."-?:#'\"|>&*!%@`[]{},~ \t\n\r\0a1.e_\x7f\x85\xa0\u2028\ufeff", "\ud800", "---"];
  const pairs = atoms.flatMap((a) => atoms.map((b) => a + b));
  const strings = [...atoms, ...pairs, ...pairs.flatMap((s) => [`a${s}`, `${s}a`, `a\n${s}`])];
  strings.push("k".repeat(2000));
  const data = strings.map((text) => ({ [text]: text, list: [text, { [text]: [text] }] }));
  assert.deepEqual(yaml.load(await render(JSON.stringify(data), "yaml")), data);
});

test("hex is a dump with offsets and ASCII", async () => {
  assert.equal(
    await render(Buffer.from("0123456789abcde \x00\x7f\xff~", "latin1"), "hex"),
    "00000000  30 31 32 33 34 35 36 37  38 39 61 62 63 64 65 20  |0123456789abcde |\n" +
      "00000010  00 7f ff 7e                                       |...~|",
  );
  assert.match(await render(Buffer.alloc(4 * MIB + 5), "hex"), /\n\(5 more bytes are not shown\)$/);
});

function aliasBomb() {
  const levels = Array.from({ length: 40 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`);
  return ["a0: &a0 x", ...levels].join("\n");
}

for (const [name, text, label] of [
  ["a long list", `[${"1,".repeat(0.75 * MIB)}1]`, "JSON"],
  ["a long string", JSON.stringify(["1".repeat(2 * MIB) + "x", "\n".repeat(MIB)]), "JSON"],
  [
    "many indented lines",
    `${'{"a":'.repeat(190)}"x${"\\nx".repeat(MIB)}"${"}".repeat(190)}`,
    "JSON",
  ],
  ["deep JSON", "[".repeat(MIB) + "]".repeat(MIB), "Text"],
  ["deep and wide JSON", `${"[".repeat(190)}${"1,".repeat(MIB / 2)}1${"]".repeat(190)}`, "Text"],
  ["large YAML", Array.from({ length: 1e5 }, (_, i) => `key${i}: value\n`).join(""), "YAML"],
  ["deep YAML", "- ".repeat(MIB / 2) + "a", "Text"],
  ["an alias bomb", aliasBomb(), "Text"],
  ["an alias cycle", "a: &a [*a]", "Text"],
  [
    "aliases in a key",
    `a: &a ${"x".repeat(MIB)}\nb: &b [${"*a,".repeat(400)}]\n${"*b : 1\n".repeat(999)}`,
    "Text",
  ],
  ["white space", `kind${" ".repeat(2 * MIB)}x`, "Text"],
]) {
  test(`time and output are bounded for ${name}`, async () => {
    const start = process.cpuUsage();
    const value = await inspect(text);
    assert.equal(value.label, label);
    for (const format of value.formats) assert.ok(value.render(format, false).length < 20 * MIB);
    assert.ok(process.cpuUsage(start).user < 10e6, "more than 10 s of CPU time");
  });
}
