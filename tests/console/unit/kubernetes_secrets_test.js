// Tests that no format shows the data of a Secret until it is revealed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { cbor, inspect, stored } from "./inspect.js";

const PASSWORD = "hunter2hunter2x";
const ENCODED = btoa(PASSWORD);
const FORMATS = ["text", "json", "yaml", "hex"];

function showsPassword(value, reveal) {
  const isLeak = (text) => /hunter|aHVudGVy|^00000000 /.test(text);
  return FORMATS.some((format) => isLeak(value.render(format, reveal)));
}

const metadata = { name: "db", annotations: { "example.com/copy": PASSWORD } };
const secret = { apiVersion: "v1", kind: "Secret", metadata, data: { password: ENCODED } };
const json = JSON.stringify(secret);
const yaml = `apiVersion: v1\nkind: Secret\nmetadata: {}\nstringData:\n  a: ${PASSWORD} # ${PASSWORD}\n`;
const binary = cbor(
  `a4 'kind' 'Secret' 'data' a1 'a' '${ENCODED}' 'metadata' a0 'apiVersion' 'v1'`,
);
const protobuf = stored("v1", "Secret", {
  1: { 1: "db", 12: { 1: "kubectl.kubernetes.io/last-applied-configuration", 2: json } },
  2: { 1: "password", 2: PASSWORD },
  3: "Opaque",
});

test("a masked Secret shows its name, type and keys", async () => {
  const lines = ["apiVersion: v1", "kind: Secret", "metadata:", "  name: db", "  annotations:"];
  lines.push("    kubectl.kubernetes.io/last-applied-configuration: ••••••••");
  lines.push("data:", "  password: ••••••••", "type: Opaque", "");
  const value = await inspect(protobuf);
  assert.equal(value.render("yaml", false), lines.join("\n"));
  assert.equal(JSON.parse(value.render("json", true)).data.password, ENCODED);
});

for (const [name, bytes, key] of [
  ["protobuf", protobuf],
  ["JSON", json],
  ["JSON with a byte order mark", "\ufeff" + json],
  ["JSON with escapes", json.replace("Secret", "\\u0053ecret").replace('"data', '"d\\u0061ta')],
  ["JSON with duplicate keys", `{"kind":"ConfigMap","data":{"a":"${ENCODED}"},${json.slice(1)}`],
  [
    "JSON with unknown fields",
    JSON.stringify({ ...secret, x: PASSWORD, metadata: { y: PASSWORD } }),
  ],
  ["JSON with malformed data", JSON.stringify({ ...secret, data: [PASSWORD], metadata: PASSWORD })],
  ["YAML", yaml],
  ["a YAML stream", `a: 1\n---\n${yaml}`],
  ["CBOR", binary],
  ["a List", JSON.stringify({ apiVersion: "v1", kind: "List", metadata, items: [secret] })],
  ["a SecretList", JSON.stringify({ kind: "SecretList", items: [{ data: secret.data }] })],
  ["another object", stored("apps/v1", "ControllerRevision", { 1: {}, 2: { 1: json } })],
  [
    "unknown protobuf fields",
    stored(
      "v1",
      "Secret",
      { 1: { 90: PASSWORD, 13: { 90: PASSWORD } }, 90: PASSWORD },
      { 9: PASSWORD },
    ),
  ],
  ["truncated protobuf", protobuf.subarray(0, -8)],
  ["truncated JSON", json.slice(0, -2)],
  ["truncated CBOR", binary.subarray(0, -2)],
  ["invalid YAML", `${yaml}]`],
  ["JSON beyond the limits", `${json.slice(0, -1)},"x":${"[".repeat(999)}${"]".repeat(999)}}`],
  ["unknown bytes under a Secret's key", `\x01${PASSWORD}`, "/kubernetes.io/secrets/shop/db"],
  [
    "an unknown kind under a Secret's key",
    stored("v9", "Secret", { 2: PASSWORD }),
    "/x/secrets/a/b",
  ],
]) {
  test(`a Secret is masked in ${name}`, async () => {
    const value = await inspect(bytes, key);
    assert.ok(value.secret);
    assert.ok(!showsPassword(value, false));
    assert.ok(showsPassword(value, true));
    assert.doesNotMatch(value.label + value.note, /hunter|aHVudGVy/);
  });
}

test("a Secret is masked if the schema fails to load", async () => {
  const value = await inspect(protobuf, "key", () => Promise.reject(new Error("offline")));
  assert.ok(value.secret && !showsPassword(value, false));
});

test("a reference to a Secret is not masked", async () => {
  const reference = { apiVersion: "v1", kind: "Secret", name: "db" };
  const owned = { ...secret, kind: "ConfigMap", metadata: { ownerReferences: [reference] } };
  for (const [bytes, key] of [
    [JSON.stringify(owned)],
    [JSON.stringify({ secretRef: reference, data: 1 })],
    [stored("v1", "Event", { 1: {}, 2: { 1: "Secret", 5: "v1" } })],
    [stored("v1", "Pod", { 1: {} }), "/registry/pods/secrets/web"],
    ["", "/registry/secrets/a/b"],
  ]) {
    assert.equal((await inspect(bytes, key)).secret, false, String(bytes));
  }
});
