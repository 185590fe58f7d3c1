// The overview reports the findings of `kvorumctl status`, and each leads to its remedy.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { passwordOf } from "../harness/auth.js";
import { launchBrowser, openPage } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  eventually,
  link,
  memberRoles,
  openConsole,
  seeText,
} from "../harness/console_page.js";
import { freePort } from "../harness/ports.js";
import { startProxy } from "../harness/proxy.js";
import { waitFor } from "../harness/wait.js";

const finding = (page, hasText) => page.locator(".findings > li", { hasText });

// Follows the link of a finding, and checks the heading at which the manual opens.
async function seeRemedy(page, text, heading) {
  await finding(page, text).getByRole("link").click();
  await page.locator(".target", { hasText: heading }).waitFor();
  await link(page, "Overview").click();
}

describe("a remedy", () => {
  let browser;
  before(async () => (browser = await launchBrowser()));
  after(() => browser?.close());

  async function start(t, options) {
    const cluster = await startCluster(options);
    t.after(() => cluster.stop());
    return cluster;
  }

  async function openProxy(t, cluster, endpoints, flags = []) {
    const proxy = await startProxy(cluster, flags, endpoints);
    t.after(() => proxy.stop());
    return { proxy, page: await openPage(t, browser, await proxy.nextLink()) };
  }

  test("for a stopped member is to start it", async (t) => {
    const cluster = await start(t, { front: "port" });
    const page = await openConsole(t, browser, cluster, { via: cluster.members[0] });
    await cluster.kill(cluster.members[2]);
    await finding(page, /Start the member[^]*If its data is lost, replace it/).waitFor();
    await seeRemedy(page, "Member m3 cannot be reached", "A member is down");
    await seeRemedy(page, "Only 2 of 3", "A member is down");
    await cluster.kill(cluster.members[0]);
    await finding(page, "open the console of another member").waitFor();
  });

  test("survives a reload after the proxy's only endpoint has stopped", async (t) => {
    const cluster = await start(t, { console: false });
    const { proxy, page } = await openProxy(t, cluster, cluster.clientUrls.slice(0, 1));
    await seeText(page, "The cluster is healthy");
    await cluster.kill(cluster.members[0]);
    await page.reload();
    await eventually(() => memberRoles(page), ["follower", "leader", "unreachable"]);

    await cluster.kill(...cluster.members.slice(1));
    await page.reload();
    for (const url of cluster.clientUrls)
      await finding(page, `${url}: connection refused`).waitFor();
    await assertUsable(page);
    await seeRemedy(page, "Start the stopped members.", "Start the stopped members");

    // The members are not to blame if the proxy is gone.
    await proxy.stop();
    await seeText(page, "This browser cannot connect.");
    assert.equal(await finding(page, "Start the stopped members.").count(), 0);
  });

  test("is shown if the proxy starts without a quorum, and cannot log in", async (t) => {
    const cluster = await start(t, { console: false, auth: { roles: {}, users: {} } });
    const [survivor, ...others] = cluster.members;
    await cluster.kill(...others);
    await waitFor("the loss of the leader", async () => {
      const metrics = await (await fetch(`${survivor.url}/metrics`)).text();
      return metrics.includes("\netcd_server_has_leader 0");
    });
    const flags = [`--user=root:${passwordOf("root")}`];
    const { page } = await openProxy(t, cluster, [survivor.url], flags);
    await seeText(page, "The cluster has no quorum: writes fail");
    await finding(page, `Endpoint ${survivor.url} did not report its status`).waitFor();
    await assertUsable(page);
    await seeRemedy(page, "a login needs a quorum", "Start the stopped members");
    await cluster.restart();
    await seeText(page, "The cluster is healthy");
  });

  test("is shown for endpoints that lead to no member", async (t) => {
    const cluster = await start(t, { size: 1, console: false });
    const other = await start(t, { size: 1, console: false });
    const dead = `http://127.0.0.1:${await freePort()}`;
    const { page } = await openProxy(t, cluster, [
      ...cluster.clientUrls,
      dead,
      ...other.clientUrls,
    ]);
    await finding(page, `Endpoint ${dead} did not report its status`).waitFor();
    await seeRemedy(page, `Endpoint ${other.clientUrls[0]} belongs to cluster`, "Wrong endpoints");
    assert.equal(await finding(page, "Endpoint ").count(), 2);
  });

  test("is shown for a member that responds only through the relay", async (t) => {
    const cluster = await start(t, { console: false });
    const { page } = await openProxy(t, cluster, cluster.clientUrls.slice(0, 1));
    await seeText(page, "The cluster is healthy");
    const url = cluster.clientUrls[2];
    await page.route("**/v3/**", (route) =>
      route.request().headers()["x-console-endpoint"] === url ? route.abort() : route.continue(),
    );
    await finding(page, /^warning[^]*Member m3 responds only through another member/i).waitFor();
  });

  test("is shown for a key with a large history, until a compaction", async (t) => {
    const cluster = await start(t, {
      size: 1,
      front: "port",
      flags: ["--quota-backend-bytes=8000000"],
    });
    const client = cluster.client();
    for (let i = 0; i < 10; i++) await client.put("/loop", "x".repeat(500_000));
    const page = await openConsole(t, browser, cluster);
    const text = 'The key "/loop" has 10 revisions';
    await seeRemedy(page, text, "A key is rewritten in a loop");
    await finding(page, text).waitFor();
    await client.call("kv/compaction", { revision: 11, physical: true });
    await finding(page, text).waitFor({ state: "detached" });
  });
});
