// The running clients of the demo. Each works until its AbortSignal fires, and tolerates errors, so
// that members can be killed meanwhile.

import { randomInt } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { base64, prefixRange } from "../client.js";
import { waitFor } from "../wait.js";
import { hexId, SERVICES } from "./data.js";

const ignore = () => {};

// Calls `action` repeatedly, with a pause after each call.
async function repeat(pauseMs, signal, action) {
  while (!signal.aborted) {
    await action().catch(ignore);
    await delay(pauseMs, undefined, { signal }).catch(ignore);
  }
}

async function renewedLease(client, seconds, signal) {
  const ID = await client.grant(seconds);
  repeat(seconds * 250, signal, () => client.call("lease/keepalive", { ID }));
  return ID;
}

// Registers three instances of each service, each under its own lease.
async function registerServices(client, signal) {
  for (const [index, name] of SERVICES.entries()) {
    for (const [i, zone] of ["a", "b", "c"].entries()) {
      const instance = { address: `10.0.${i}.${index + 10}:8080`, zone: `eu-1${zone}` };
      const lease = await renewedLease(client, 120, signal);
      await client.put(`/services/${name}/${name}-${i + 1}`, JSON.stringify(instance), lease);
    }
  }
}

// Queues one contender for each request. The first becomes the holder, and the others wait.
async function contend(client, rpc, name, requests, signal) {
  for (const [i, request] of requests.entries()) {
    const lease = await renewedLease(client, 180, signal);
    client.call(rpc, { ...request, name: base64(name), lease }, signal).catch(ignore);
    await waitFor(
      `contender ${i + 1} of ${name}`,
      async () => (await client.count(`${name}/`)) > i,
    );
  }
}

// Creates the keys with leases: service instances, a lock with two waiters, and an election.
export async function startLeaseHolders(cluster, signal) {
  const worker = cluster.client("worker");
  const candidates = [1, 2, 3].map((i) => ({ value: base64(`scheduler-${i}`) }));
  await registerServices(cluster.client("checkout"), signal);
  await contend(worker, "lock/lock", "/locks/schema-migration", [{}, {}, {}], signal);
  await contend(worker, "election/campaign", "/elections/scheduler", candidates, signal);
}

// Sends at most 35 requests per second. Its writes add less than 10 MiB of history per hour.
export function startLoad(cluster, signal) {
  const { members } = cluster;
  const client = (user, index) => cluster.client(user, members[index % members.length]);
  const [writer, reader, worker] = [
    client("checkout", 0),
    client("checkout", 1),
    client("worker", 2),
  ];
  const anyKey = (prefix, count) => prefix + hexId(prefix + randomInt(count), 10);
  const touched = () => JSON.stringify({ last_seen: new Date().toISOString() });
  repeat(200, signal, () => writer.put(anyKey("/sessions/", 400), touched()));
  repeat(70, signal, () => reader.get("/flags/one-click-checkout"));
  repeat(150, signal, () => reader.get("/config/checkout/settings.json"));
  repeat(250, signal, () => writer.call("kv/range", prefixRange("/services/payments/")));
  repeat(500, signal, () =>
    worker.call("kv/range", { ...prefixRange("/jobs/pending/"), limit: 20 }),
  );
  repeat(700, signal, () => worker.putAll([[anyKey("/jobs/pending/", 120), touched()]]));
}
