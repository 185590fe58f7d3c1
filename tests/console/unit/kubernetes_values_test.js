// Tests the decoding of Kubernetes values that a real API server does not readily produce.
// ../kubernetes compares ordinary objects with the API server's JSON.

import assert from "node:assert/strict";
import { test } from "node:test";
import { STORED_VALUES } from "../kubernetes/fixture.js";
import { cbor, inspect, message, schema, stored, varint } from "./inspect.js";

async function decode(bytes, loadSchema) {
  const value = await inspect(bytes, "key", loadSchema);
  assert.equal(value.note, "");
  return JSON.parse(value.render("json", true));
}

/** Decodes `value` as a field of the given type. */
async function decodeField(type, value, omit) {
  const messages = { ...schema.messages, "v1.Test": [[1, "field", type, omit]] };
  messages["meta.k8s.io/v1.Duration"] ??= [[1, "duration", "int64"]]; // No stored kind has one yet.
  return (await decode(stored("v1", "Test", { 1: value }), async () => ({ messages }))).field;
}

test("an object is shown as YAML, with its type first and embedded structs flattened", async () => {
  const volume = { 1: "cache", 2: { 2: { 1: "" } } };
  const value = await inspect(
    stored("v1", "Pod", { 1: { 1: "web", 2: "", 8: {} }, 2: { 1: volume } }),
  );
  assert.equal(value.label, "Kubernetes v1 Pod");
  assert.deepEqual(value.formats, ["yaml", "json", "hex"]);
  assert.equal(
    value.render("yaml", false),
    "apiVersion: v1\nkind: Pod\nmetadata:\n  name: web\nspec:\n  volumes:\n" +
      "  - name: cache\n    emptyDir: {}\n  containers: null\n",
  );
});

test("fields are converted as in Kubernetes' JSON", async () => {
  const meta = "meta.k8s.io/v1";
  const props = "apiextensions.k8s.io/v1.JSONSchemaProps";
  const durations = {
    "0s": 0,
    "999ns": 999,
    "1.5µs": 1500,
    "-20ms": -2e7,
    "1m0.5s": 605e8,
    "1h0m10s": 361e10,
  };
  for (const [type, value, expected, omit] of [
    ["int32", -1, -1],
    ["int32", 0, undefined],
    ["int32", 0, 0, "never"],
    ["*int32", 0, 0],
    ["*bool", 0, false],
    ["string", ["first", "last"], "last"],
    ["string", Buffer.from([0x61, 0xff]), "a\ufffd"],
    ["bytes", Buffer.alloc(10_000, 0xfb), Buffer.alloc(10_000, 0xfb).toString("base64")],
    ["[]int64", [1, Buffer.concat([varint(300), varint(-2)])], [1, 300, -2]],
    ["[]string", [], null, "never"],
    ["{}string", [{ 1: "a", 2: "old" }, { 1: "a" }], { a: "" }],
    ["{}string", { 1: "__proto__", 2: "x" }, { ["__proto__"]: "x" }],
    ["{}bytes", [{ 1: "nil" }, { 1: "empty", 2: "" }], { nil: null, empty: "" }],
    ["{}certificates.k8s.io/v1.ExtraValue", { 1: "a", 2: { 1: ["b", "c"] } }, { a: ["b", "c"] }],
    [`${meta}.ObjectMeta`, [{ 1: "a" }, { 3: "b" }], { name: "a", namespace: "b" }],
    [`${meta}.Time`, {}, null],
    [`${meta}.Time`, { 1: 0, 2: 5 }, "1970-01-01T00:00:00Z"],
    [`${meta}.MicroTime`, { 1: -1, 2: 42_999 }, "1969-12-31T23:59:59.000042Z"],
    ...Object.entries(durations).map(([text, value]) => [`${meta}.Duration`, { 1: value }, text]),
    ["resource.Quantity", { 1: "1500m" }, "1500m"],
    ["intstr.IntOrString", { 1: 0, 2: 0, 3: "" }, 0],
    ["intstr.IntOrString", { 1: 1, 2: 0, 3: "80" }, "80"],
    ["runtime.RawExtension", {}, null],
    ["runtime.RawExtension", { 1: cbor("a1 'a' 01") }, { a: 1 }],
    [`${props}OrBool`, { 1: 0 }, false],
    [`${props}OrBool`, { 1: 1, 2: { 5: "string" } }, { type: "string" }],
    [`${props}OrArray`, { 2: [{ 5: "string" }] }, [{ type: "string" }]],
    [`${props}OrStringArray`, { 2: ["a"] }, ["a"]],
  ]) {
    assert.deepEqual(await decodeField(type, value, omit), expected, type);
  }
});

test("integers beyond 2^53 are exact", async () => {
  const value = await inspect(stored("v1", "Pod", { 1: { 7: 2n ** 63n - 1n } }));
  assert.match(value.render("yaml", false), /generation: 9223372036854775807\n/);
});

test("unknown fields are shown", async () => {
  const spec = {
    1: "node-1",
    4: { 1: 0, 9: 1 },
    90: -7,
    91: ["a", "b"],
    92: { 1: "c" },
    93: Buffer.from([0xff]),
  };
  assert.deepEqual(
    await decode(stored("coordination.k8s.io/v1", "Lease", { 2: spec }, { 9: "d" })),
    {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      spec: {
        holderIdentity: "node-1",
        renewTime: { value: "1970-01-01T00:00:00.000000Z", "(unknown field 9 of MicroTime)": 1 },
        "(unknown field 90 of LeaseSpec)": -7,
        "(unknown field 91 of LeaseSpec)": ["a", "b"],
        "(unknown field 92 of LeaseSpec)": { "(field 1)": "c" },
        "(unknown field 93 of LeaseSpec)": "base64:/w==",
      },
      "(unknown field 9 of the envelope)": "d",
    },
  );
});

test("a custom resource is labeled in JSON, YAML and CBOR", async () => {
  for (const bytes of [
    '{"apiVersion":"a.io/v1","kind":"B","metadata":{}}\n',
    "apiVersion: a.io/v1\nkind: B\nmetadata: {}\n",
    cbor("a3 'kind' 'B' 'metadata' a0 'apiVersion' 'a.io/v1'"),
  ]) {
    const value = await inspect(bytes);
    assert.equal(value.label, "Kubernetes a.io/v1 B");
    assert.equal(
      value.render(value.formats[0], false),
      "apiVersion: a.io/v1\nkind: B\nmetadata: {}\n",
    );
  }
  assert.equal((await inspect('{"apiVersion":"v1","kind":"<b>","metadata":{}}')).label, "JSON");
});

test("CBOR items are decoded", async () => {
  for (const [notation, json] of [
    ["1b ffffffffffffffff", "18446744073709551615"],
    ["38 63", "-100"],
    ["84 f9be00 f90001 fa47c35000 fb3ff199999999999a", "[-1.5,5.960464477539063e-8,100000,1.1]"],
    ["83 f4 f5 f6", "[false,true,null]"],
    ["d6 42 00ff", '"AP8="'],
    ["bf 6161 9f 01 ff ff", '{"a":[1]}'],
    ["5f 'a' 'b' ff", '"ab"'],
  ]) {
    assert.equal((await inspect(cbor(notation))).render("json", false).replace(/\s/g, ""), json);
  }
});

test("an encrypted value names its provider", async () => {
  for (const provider of ["aescbc", "kms"]) {
    const value = await inspect(`k8s:enc:${provider}:v2:key:abc`, "/registry/secrets/a/b");
    assert.equal(value.label, `Encrypted by Kubernetes (${provider})`);
    assert.deepEqual(value.formats, ["hex"]);
    assert.match(value.render("hex", false), /^00000000 {2}6b 38 73 3a/);
  }
});

function nestedSchemas(depth) {
  let props = Buffer.alloc(0);
  for (let i = 0; i < depth; i++) props = message({ 28: props });
  return stored("apiextensions.k8s.io/v1", "JSONSchemaProps", props);
}

test("a value that cannot be decoded is shown as hex, with the reason", async () => {
  const containers = Buffer.alloc(3 << 20, Buffer.from([0x12, 0]));
  for (const [bytes, reason] of [
    [stored("future.k8s.io/v1", "Thing", {}), /does not know its kind/],
    [stored("v1", "<b>", {}), /no valid apiVersion and kind/],
    ["k8s\0", /no valid apiVersion and kind/],
    [stored("v1", "Pod", []), /no object/],
    [stored("v1", "Pod", {}, { 3: "gzip" }), /content encoding/],
    [stored("v1", "Pod", { 1: 5 }), /damaged/],
    [stored("v1", "Pod", { 1: { 7: "text" } }), /damaged/],
    [stored("v1", "Pod", Buffer.from("0affffffffffffffff7f", "hex")), /damaged/],
    [stored("v1", "Pod", { 1: { 8: { 1: 2n ** 62n } } }), /invalid time/],
    [stored("apps/v1", "ControllerRevision", { 2: { 1: "{" } }), /invalid JSON/],
    [stored("v1", "Pod", { 2: containers }), /too large/],
    [nestedSchemas(2000), /nested too deeply/],
    [cbor("81".repeat(100_000)), /nested too deeply/],
    ...["9b ffffffffffffffff", "9f", "01 01", "a1 01 01", "f97e00", "c1 00"].map((notation) => [
      cbor(notation),
      /damaged/,
    ]),
  ]) {
    const value = await inspect(bytes);
    assert.match(value.note, reason);
    assert.deepEqual(value.formats, ["hex"]);
    assert.match(value.render("hex", false), /^00000000 /);
  }
});

test("a schema that fails to load is reported", async () => {
  const throws = () => assert.fail("offline");
  for (const load of [throws, async () => throws(), async () => null, async () => ({})]) {
    const value = await inspect(stored("v1", "Pod", {}), "key", load);
    assert.equal(value.label, "Kubernetes v1 Pod");
    assert.match(value.note, /schema could not be loaded/);
  }
});

test("no damaged byte causes an unexpected error", async () => {
  const expected = /^$|: (it|its|this version) /;
  for (const { value: original } of STORED_VALUES) {
    for (let position = 0; position < original.length; position += 7) {
      const bytes = Buffer.from(original);
      bytes[position] ^= 1 << (position % 8);
      const value = await inspect(bytes);
      assert.match(value.note, expected);
      assert.notEqual(value.render(value.formats[0], false), "");
    }
  }
});

test("the schema describes every type that it refers to", () => {
  const types = Object.values(schema.messages).flatMap((fields) => fields.map((field) => field[2]));
  const missing = types
    .map((type) => type.replace(/^(\*|\[\]|\{\})/, ""))
    .filter(
      (type) => !/^(string|bytes|bool|int32|int64|double)$/.test(type) && !schema.messages[type],
    );
  assert.deepEqual(missing, []);
});
