// Rewrites fixture.json with the values that a real kube-apiserver stores for the sample
// application: node tests/console/kubernetes/capture_fixture.js

import fs from "node:fs";
import { startApiServer } from "./kube_apiserver.js";
import { APPLICATION, deployment, ENCRYPTED, ENCRYPTED_RESOURCE } from "./samples.js";

const SAMPLE_KEY = /\/(shop|kube-node-lease\/.+|shop\/.+|databases\.example\.com)$/;

const server = await startApiServer({ encrypt: ENCRYPTED_RESOURCE });
try {
  await server.create([...APPLICATION, ...ENCRYPTED]);
  const records = (await server.stored("/registry/")).filter(({ key }) => SAMPLE_KEY.test(key));
  await server.replace(deployment(3, "2.14.1"));
  records.push(...(await server.stored("/registry/deployments/shop/")));
  const lines = records.map(({ key, value }) => JSON.stringify([key, value.toString("base64")]));
  fs.writeFileSync(new URL("fixture.json", import.meta.url), `[\n${lines.join(",\n")}\n]\n`);
} finally {
  await server.stop();
}
