// Values that a real kube-apiserver stored for a made-up application, for browser tests and
// screenshots. capture_fixture.js writes them.

import fs from "node:fs";

export { SECRET_PASSWORD } from "./samples.js";

// [{key, value}] in the order of writing. The Deployment occurs twice, so that it has a history.
export const STORED_VALUES = JSON.parse(
  fs.readFileSync(new URL("fixture.json", import.meta.url)),
).map(([key, value]) => ({ key, value: Buffer.from(value, "base64") }));

// Writes the values with a client of ../harness/client.js.
export async function putKubernetesValues(client) {
  for (const { key, value } of STORED_VALUES) await client.put(key, value);
}
