// Measures the console on three members with a million keys, authentication and audit logs. It takes
// about seven minutes, and prints its figures. Run it on an otherwise idle host.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { launchBrowser } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import { goTo, openConsole } from "../harness/console_page.js";
import { observeListings } from "../harness/listing_limit.js";
import { waitFor } from "../harness/wait.js";
import { flatKey, putMillionKeys, TXN_OPS } from "./million_keys.js";

const MAX_PAGE_MS = 1000;
const MAX_CPU_PERCENT = 2;
const WINDOW_MS = 15_000;
const WRITES_PER_SECOND = 20;
// The unit of the CPU times in /proc.
const TICK_MS = 10;

const PREFIXES = [
  ...["", "/flat/", "/flat/4999", "/tenants/", "/tenants/2999/", "/shards/", "/deep/"],
  ...["/deep/a/b/c/d/e/f/g/8/9/", "/leased/"],
];

function cpuMs({ process }) {
  const fields = fs.readFileSync(`/proc/${process.pid}/stat`, "utf8").split(") ")[1].split(" ");
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

// Returns the CPU use of each member during the next `milliseconds`, in percent of a core.
async function measureCpu({ members }, milliseconds = WINDOW_MS) {
  const [start, used] = [performance.now(), members.map(cpuMs)];
  await delay(milliseconds);
  return members.map(
    (member, i) => (100 * (cpuMs(member) - used[i])) / (performance.now() - start),
  );
}

// Writes a key until the test ends. The rate does not depend on the latency, so the cost is constant.
function startWriter(t, client) {
  const pending = new Set();
  const timer = setInterval(() => {
    const put = client.put(flatKey(0), String(performance.now()));
    pending.add(put);
    put.then(() => pending.delete(put));
  }, 1000 / WRITES_PER_SECOND);
  t.after(() => {
    clearInterval(timer);
    return Promise.all(pending);
  });
}

// Runs in the page. Returns the milliseconds until the tree has the whole first page of the prefix.
async function timeFirstPage(prefix) {
  const start = performance.now();
  await new Promise((resolve) => {
    addEventListener("hashchange", resolve, { once: true });
    location.hash = `#/keys?prefix=${prefix}`;
  });
  const isLoaded = () =>
    document.querySelector(".tree") && !document.querySelector('[aria-level="1"] .spinner');
  do await new Promise(requestAnimationFrame);
  while (!isLoaded());
  return Math.round(performance.now() - start);
}

describe("a million keys", () => {
  let cluster, browser, client, lease;
  before(async () => {
    cluster = await startCluster({ audit: true, auth: {}, flags: [`--max-txn-ops=${TXN_OPS}`] });
    client = cluster.client();
    lease = await putMillionKeys(client);
    assert.equal(await client.count(""), 1_000_000);
    await waitFor("idle members", async () => Math.max(...(await measureCpu(cluster, 3000))) < 3);
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  test("the first page of any prefix appears within a second", async (t) => {
    const page = await openConsole(t, browser, cluster, { route: "access", user: "root" });
    const times = new Map(PREFIXES.map((prefix) => [prefix, []]));
    for (let round = 0; round < 3; round++) {
      for (const [prefix, list] of times) list.push(await page.evaluate(timeFirstPage, prefix));
    }
    for (const [prefix, list] of times) t.diagnostic(`"${prefix}": ${list.join(", ")} ms`);
    const median = (list) => [...list].sort((a, b) => a - b)[1];
    const slow = PREFIXES.filter((prefix) => median(times.get(prefix)) >= MAX_PAGE_MS);
    assert.deepEqual(slow, []);
  });

  // Maps the route of each view to an element that shows its data.
  const views = () => ({
    overview: "table",
    [`keys?key=${flatKey(0)}`]: ".CodeMirror:visible",
    [`keys?prefix=/shards/&key=/shards/0000/000&tab=history`]: ".author",
    usage: ".stat",
    activity: ".stat",
    leases: "table",
    [`leases?id=${BigInt(lease).toString(16)}`]: "table",
    access: "table",
  });

  for (const isWriting of [false, true]) {
    const load = isWriting ? `${WRITES_PER_SECOND} writes/s` : "no writes";
    test(`each view lists at most 500 keys and costs under 2 % of a core, with ${load}`, async (t) => {
      if (isWriting) startWriter(t, client);
      const format = (percents) => percents.map((percent) => percent.toFixed(2)).join(", ");
      const baseline = await measureCpu(cluster, 2 * WINDOW_MS);
      t.diagnostic(`without the console: ${format(baseline)} %`);
      const page = await openConsole(t, browser, cluster, { route: "none", user: "root" });
      const listings = observeListings(page);
      const expensive = [];
      for (const [route, content] of Object.entries(views())) {
        await goTo(page, "none");
        await page.getByText("This page does not exist").waitFor();
        await goTo(page, route);
        await page.locator(content).first().waitFor();
        const isExpensive = async () => {
          const cost = (await measureCpu(cluster)).map((percent, i) => percent - baseline[i]);
          t.diagnostic(`${route}: ${format(cost)} % more`);
          return Math.max(...cost) >= MAX_CPU_PERCENT;
        };
        // The members' own background work can fall into one window. A view's cost is in both.
        if ((await isExpensive()) && (await isExpensive())) expensive.push(route);
      }
      t.diagnostic(`the largest response had ${listings.largest} keys`);
      assert.deepEqual([...listings.violations, ...expensive], []);
    });
  }
});
