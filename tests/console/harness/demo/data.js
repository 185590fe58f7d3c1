// The users and the stored keys of the demo: the data of an imaginary online shop.

import { createHash } from "node:crypto";
import { kubernetesObjects } from "./kubernetes.js";

export const SERVICES = ["cart", "catalog", "checkout", "payments", "search"];

const permit = (type, ...prefixes) => prefixes.map((prefix) => ({ type, prefix }));

export const AUTH = {
  roles: {
    operator: [...permit("READ", "/"), ...permit("READWRITE", "/config/", "/flags/", "/tenants/")],
    developer: [...permit("READ", "/services/"), ...permit("READWRITE", "/config/", "/flags/")],
    service: [
      ...permit("READ", "/config/", "/flags/"),
      ...permit("READWRITE", "/services/", "/sessions/", "/jobs/", "/locks/", "/elections/"),
    ],
    "flag-reader": permit("READ", "/flags/"),
  },
  users: {
    alice: ["operator"],
    bob: ["developer"],
    deploy: ["developer"],
    checkout: ["service"],
    worker: ["service"],
    viewer: ["flag-reader"],
  },
};

export const PREFIX_QUOTAS = { "/tenants/acme/": "2MiB", "/tenants/globex/": "2MiB" };

export const hexId = (seed, length) =>
  createHash("sha256").update(String(seed)).digest("hex").slice(0, length);

const json = (value) => `${JSON.stringify(value, null, 2)}\n`;

const checkoutSettings = (timeout, attempts, providers) =>
  json({
    currency: "EUR",
    timeout_ms: timeout,
    retry: { attempts, backoff_ms: 200 },
    payment_providers: providers,
    database: { host: "orders.db.example.com", port: 5432, pool_size: 20 },
  });

const gatewayRoutes = (limit, services) =>
  `# Routes of the public gateway.\nlisten: 0.0.0.0:8443\nrate_limit: ${limit}\nroutes:\n` +
  services
    .map((name) => `  - path: /api/${name}\n    service: ${name}\n    timeout: 5s\n`)
    .join("");

const flag = (enabled, percent) => json({ enabled, rollout_percent: percent });

// Each edit is [user, key, value], in the order of their revisions.
const EDITS = [
  ["deploy", "/config/checkout/settings.json", checkoutSettings(3000, 2, ["card"])],
  ["deploy", "/config/gateway/routes.yaml", gatewayRoutes(500, SERVICES.slice(0, 3))],
  ["deploy", "/config/search/synonyms.txt", "sofa, couch\nlaptop, notebook\ncafé, coffee shop\n"],
  ...SERVICES.map((name) => ["deploy", `/config/${name}/log-level`, "info"]),
  ["bob", "/flags/one-click-checkout", flag(false, 0)],
  ["bob", "/flags/dark-mode", flag(true, 100)],
  ["alice", "/flags/maintenance-banner", flag(false, 0)],
  ["bob", "/config/checkout/settings.json", checkoutSettings(3000, 2, ["card", "invoice"])],
  ["bob", "/flags/one-click-checkout", flag(true, 5)],
  ["alice", "/config/gateway/routes.yaml", gatewayRoutes(800, SERVICES.slice(0, 3))],
  ["alice", "/config/checkout/settings.json", checkoutSettings(8000, 4, ["card", "invoice"])],
  ["alice", "/config/payments/log-level", "debug"],
  ["deploy", "/config/gateway/routes.yaml", gatewayRoutes(800, SERVICES)],
  ["bob", "/flags/one-click-checkout", flag(true, 25)],
  [
    "bob",
    "/config/checkout/settings.json",
    checkoutSettings(5000, 4, ["card", "invoice", "wallet"]),
  ],
];

// Each row is [prefix, number of keys, approximate bytes of a value, revisions of each key].
const BULK = [
  ["/tenants/acme/orders/", 900, 1100, 1],
  ["/tenants/acme/customers/", 600, 700, 1],
  ["/tenants/globex/orders/", 500, 900, 1],
  ["/tenants/globex/customers/", 200, 600, 1],
  ["/tenants/initech/orders/", 250, 800, 1],
  ["/catalog/products/", 700, 1500, 1],
  ["/catalog/prices/", 700, 100, 4],
  ["/jobs/done/", 600, 500, 1],
  ["/jobs/pending/", 120, 600, 5],
  ["/sessions/", 400, 300, 3],
];

function* records(prefix, count, bytes, version) {
  for (let i = 0; i < count; i++) {
    const id = hexId(prefix + i, 10);
    const items = Array.from({ length: Math.ceil(bytes / 40) - 1 }, (_, n) => ({
      sku: `${id}-${n}`,
      quantity: ((i + n) % 4) + 1,
    }));
    yield [prefix + id, JSON.stringify({ id, version, items })];
  }
}

// Writes the keys that have no lease. The cluster must have the users of AUTH.
export async function writeData(cluster) {
  const root = cluster.client();
  for (const [prefix, count, bytes, revisions] of BULK) {
    for (let version = 1; version <= revisions; version++) {
      await root.putAll(records(prefix, count, bytes, version));
    }
  }
  await root.putAll(kubernetesObjects(SERVICES));
  await root.put("/config/gateway/ticket-key.bin", Buffer.from(hexId("ticket", 64), "hex"));
  // Every member receives edits, so a key's history needs all audit logs.
  for (const [i, [user, key, value]] of EDITS.entries()) {
    await cluster.client(user, cluster.members[i % cluster.members.length]).put(key, value);
  }
  await cluster.client("bob").delete("/config/search/log-level");
}
