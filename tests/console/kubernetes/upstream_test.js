// Kubernetes' Go modules contain an object of every kind with every field set, both in protobuf
// and in JSON. This test decodes the former and compares it with the latter, for every version of
// the modules from which the schema is generated.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { inspect, schema } from "../unit/inspect.js";

const MODULES = {
  "k8s.io/api": "testdata/HEAD",
  "k8s.io/apiextensions-apiserver": "pkg/apis/testdata/HEAD",
};
const go = ["go", "/usr/local/go/bin/go"].find((path) => !spawnSync(path, ["version"]).error);
const skip = go === undefined && !process.env.CI && "Go is not installed";

/** Returns the paths of the objects without their extension. */
function upstreamObjects(version) {
  return Object.entries(MODULES).flatMap(([module, testdata]) => {
    const command = ["mod", "download", "-json", `${module}@${version}`];
    const { Dir } = JSON.parse(execFileSync(go ?? "go", command, { cwd: tmpdir() }));
    const directory = join(Dir, testdata);
    const names = existsSync(directory) ? readdirSync(directory) : [];
    return names
      .filter((name) => name.endsWith(".pb"))
      .map((name) => join(directory, name.slice(0, -3)));
  });
}

// Kubernetes 1.26 to 1.28 gave volume claims the unused field resources.claims. The schema lacks
// it, because 1.29 replaced the enclosing type, so it appears as an unknown field.
function restoreClaims(key, value) {
  if (key !== "resources" || value?.constructor !== Object) return value;
  const { "(unknown field 3 of VolumeResourceRequirements)": claim, ...rest } = value;
  return claim ? { ...rest, claims: [{ name: claim["(field 1)"] }] } : value;
}

for (const version of schema.versions) {
  test(`decodes the test objects of Kubernetes' modules ${version}`, { skip }, async (t) => {
    let count = 0;
    for (const path of upstreamObjects(version)) {
      const expected = JSON.parse(readFileSync(`${path}.json`));
      if (expected.metadata?.name === undefined) continue; // Options and statuses are not stored.
      const value = await inspect(readFileSync(`${path}.pb`));
      assert.equal(value.note, "", path);
      assert.deepEqual(JSON.parse(value.render("json", true), restoreClaims), expected);
      count++;
    }
    assert.ok(count > 100, `only ${count} objects`);
    t.diagnostic(`${count} objects`);
  });
}
