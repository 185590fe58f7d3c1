// A million keys in the shapes that are hard for a key browser.

import { base64 } from "../harness/client.js";

// The members must run with this value of --max-txn-ops.
export const TXN_OPS = 2000;

const padded = (number, digits) => String(number).padStart(digits, "0");
const nested = (i, size) => `${padded(Math.floor(i / size), 4)}/${padded(i % size, 3)}`;

export const flatKey = (i) => `/flat/${padded(i, 6)}`;

const SHAPES = [
  { count: 500_000, key: flatKey },
  // There are thousands of folders on one level.
  { count: 300_000, key: (i) => `/tenants/${nested(i, 100)}` },
  // Each folder is larger than a batch of the skip scan.
  { count: 90_000, key: (i) => `/shards/${nested(i, 300)}` },
  { count: 90_000, key: (i) => `/deep/a/b/c/d/e/f/g/${[...padded(i, 5)].join("/")}` },
  { count: 20_000, key: (i) => `/leased/${padded(i, 5)}`, isLeased: true },
];

// Writes the keys, and returns the ID of the lease that the keys under /leased/ have.
export async function putMillionKeys(client) {
  const lease = await client.grant(86_400);
  const value = base64("v".repeat(64));
  const putShape = async ({ count, key, isLeased }) => {
    for (let first = 0; first < count; first += TXN_OPS) {
      const success = Array.from({ length: TXN_OPS }, (_, i) => ({
        request_put: { key: base64(key(first + i)), value, lease: isLeased && lease },
      }));
      await client.call("kv/txn", { success });
    }
  };
  await Promise.all(SHAPES.map(putShape));
  return lease;
}
