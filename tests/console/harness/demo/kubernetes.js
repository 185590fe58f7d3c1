// Sample Kubernetes objects, encoded as a kube-apiserver stores them.

import { randomUUID } from "node:crypto";

function varint(number) {
  return number < 128 ? [number] : [(number % 128) + 128, ...varint(Math.floor(number / 128))];
}

// Encodes {fieldNumber: value} as Protobuf. A value is an integer, a string, a Buffer, a nested
// message, or an array of these.
function encode(message) {
  const field = (number, value) => {
    if (typeof value === "number") return Buffer.from([...varint(number * 8), ...varint(value)]);
    const isBytes = typeof value === "string" || Buffer.isBuffer(value);
    const bytes = isBytes ? Buffer.from(value) : encode(value);
    return Buffer.concat([
      Buffer.from([...varint(number * 8 + 2), ...varint(bytes.length)]),
      bytes,
    ]);
  };
  return Buffer.concat(
    Object.entries(message).flatMap(([number, values]) =>
      [values].flat().map((value) => field(Number(number), value)),
    ),
  );
}

const map = (object) => Object.entries(object).map(([key, value]) => ({ 1: key, 2: value }));

// Returns [key, value] of an object in the namespace "shop". `fields` follow the metadata.
function object(apiVersion, kind, name, app, fields) {
  const created = { 1: Math.floor(Date.now() / 1000) - 86_400 };
  const metadata = { 1: name, 3: "shop", 5: randomUUID(), 8: created, 11: map({ app }) };
  const envelope = encode({ 1: { 1: apiVersion, 2: kind }, 2: { 1: metadata, ...fields } });
  return [
    `/registry/${kind.toLowerCase()}s/shop/${name}`,
    Buffer.concat([Buffer.from("k8s\0"), envelope]),
  ];
}

// Yields [key, value] of a Deployment, its Pods, a ConfigMap and a Secret for each application.
export function* kubernetesObjects(apps) {
  for (const [index, app] of apps.entries()) {
    const labels = map({ app });
    const container = { 1: app, 2: `registry.example.com/shop/${app}:2.4.1`, 6: { 3: 8080 } };
    const template = { 1: { 11: labels }, 2: { 2: container } };
    yield object("apps/v1", "Deployment", app, app, { 2: { 1: 3, 2: { 1: labels }, 3: template } });
    for (const [node, suffix] of ["4xkzq", "m8t2w", "vn7bd"].entries()) {
      yield object("v1", "Pod", `${app}-7d9f8c6b5-${suffix}`, app, {
        2: { 2: container, 10: `node-${node + 1}` },
        3: { 1: "Running", 6: `10.244.${node}.${index + 10}` },
      });
    }
    yield object("v1", "ConfigMap", app, app, { 2: map({ LOG_LEVEL: "info", PORT: "8080" }) });
    yield object("v1", "Secret", `${app}-database`, app, {
      2: map({ password: `sample-password-of-${app}`, username: app }),
      3: "Opaque",
    });
  }
}
