// Decodes every key in the database of a real kube-apiserver, and compares the result with the
// JSON that the API server returns for the same object, version and revision.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect, yaml } from "../unit/inspect.js";
import { MISSING, startApiServer } from "./kube_apiserver.js";
import {
  APPLICATION,
  ENCRYPTED,
  ENCRYPTED_RESOURCE,
  otherKinds,
  SECRET_PASSWORD,
} from "./samples.js";

const ENCRYPTED_KEY = "/registry/example.com/vaults/shop/payments";
const CUSTOM_RESOURCE_KEY = "/registry/example.com/databases/shop/orders";
// The API does not serve these objects, so there is nothing to compare them with.
const INTERNAL_KEY = /^\/registry\/(ranges|masterleases|peerserverleases)\//;

async function decode({ key, value: bytes }) {
  const value = await inspect(bytes, key);
  assert.equal(value.formats[0], "yaml", `${key} is ${value.label}. ${value.note}`);
  const object = JSON.parse(value.render("json", true));
  assert.deepEqual(yaml.load(value.render("yaml", true)), object);
  assert.doesNotMatch(value.render("json", true), /\(unknown field/);
  assert.equal(value.label, `Kubernetes ${object.apiVersion} ${object.kind}`);
  assert.equal(value.secret, object.kind === "Secret", key);
  for (const format of value.formats) {
    const text = value.render(format, false);
    assert.ok(!text.includes(SECRET_PASSWORD) && !text.includes(btoa(SECRET_PASSWORD)), key);
  }
  return object;
}

// Removes the fields that the API server adds to every response.
function removeUnstoredFields(object) {
  delete object.metadata.resourceVersion;
  for (const template of object.spec?.volumeClaimTemplates ?? []) {
    delete template.apiVersion;
    delete template.kind;
  }
}

// Returns the UID of the object.
async function compareWithApi(server, record) {
  const object = await decode(record);
  if (INTERNAL_KEY.test(record.key)) return undefined;
  if (object.apiVersion === "apiextensions.k8s.io/v1beta1") {
    // The API does not serve the version in which it stores CRDs, but it stores them as JSON.
    assert.deepEqual(object, JSON.parse(record.value));
    return object.metadata.uid;
  }
  const expected = await server.read(object);
  // The API server updates some objects itself, such as its Lease.
  const [current] = await server.stored(record.key, expected.metadata.resourceVersion);
  removeUnstoredFields(expected);
  assert.deepEqual(await decode(current), expected);
  return object.metadata.uid;
}

// Returns the UIDs of all objects that are not encrypted.
async function compareDatabase(server) {
  const uids = new Set();
  for (const record of await server.stored("")) {
    if (record.key === ENCRYPTED_KEY || record.key === "compact_rev_key") continue;
    uids.add(await compareWithApi(server, record));
  }
  uids.delete(undefined);
  return uids;
}

async function start(t, options) {
  const server = await startApiServer(options);
  t.after(() => server.stop());
  await server.create(APPLICATION);
  return server;
}

test("decodes every kind with all APIs and features enabled", { skip: MISSING }, async (t) => {
  const flags = ["--runtime-config=api/all=true", "--feature-gates=AllAlpha=true,AllBeta=true"];
  const server = await start(t, { flags });
  const samples = otherKinds(server.pem);
  await server.create(samples);
  // The API server adds some defaults only when it reads an object. An update stores them.
  for (const sample of samples) await server.replace(await server.read(sample));
  const [customResource] = await server.stored(CUSTOM_RESOURCE_KEY);
  assert.equal(customResource.value.toString("hex", 0, 3), "d9d9f7", "expected CBOR");

  const uids = await compareDatabase(server);
  const resources = await server.resources();
  const withoutSample = [];
  for (const { url } of resources) {
    const { items } = await server.get(url);
    if (!items.some(({ metadata }) => uids.has(metadata.uid))) withoutSample.push(url);
  }
  assert.deepEqual(withoutSample, [], "samples.js needs an object of these resources");
  const kinds = new Set(resources.map(({ kind }) => kind));
  assert.ok(kinds.size > 60, `discovery lists only ${kinds.size} kinds`);
  t.diagnostic(`${uids.size} objects of ${kinds.size} kinds`);
});

test("only encrypted values are hex with the default features", { skip: MISSING }, async (t) => {
  const server = await start(t, { encrypt: ENCRYPTED_RESOURCE });
  await server.create(ENCRYPTED);
  const [customResource] = await server.stored(CUSTOM_RESOURCE_KEY);
  assert.equal(customResource.value.toString("utf8", 0, 1), "{", "expected JSON");
  assert.ok((await compareDatabase(server)).size > APPLICATION.length);

  const [{ key, value }] = await server.stored(ENCRYPTED_KEY);
  const { label, formats } = await inspect(value, key);
  assert.deepEqual([label, formats], ["Encrypted by Kubernetes (aescbc)", ["hex"]]);
});
