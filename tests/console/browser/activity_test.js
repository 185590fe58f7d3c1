import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { after, before, describe, test } from "node:test";
import { passwordOf } from "../harness/auth.js";
import { launchBrowser } from "../harness/browser.js";
import { prefixRange } from "../harness/client.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  button,
  eventually,
  HOSTILE,
  hostileKey,
  link,
  openConsole,
  seeText,
  tableRows,
} from "../harness/console_page.js";
import { startLoad } from "../harness/load.js";
import { waitFor } from "../harness/wait.js";

const BUSY = hostileKey("/jobs/", "/");
const BUSY_KEY = hostileKey("/jobs/", "/key");
const CLIENT = `${HOSTILE.shown} 127.0.0.1`;

describe("the activity view", () => {
  let cluster, browser;
  before(async () => {
    const roles = { all: [{ type: "READWRITE", prefix: "" }] };
    cluster = await startCluster({
      auth: { roles, users: { [HOSTILE.text]: ["all"], bob: ["all"] } },
      front: "balancer",
    });
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  // Opens a watch on the member, and never reads its events.
  async function openStalledWatch(t, member, prefix) {
    const credentials = { name: HOSTILE.text, password: passwordOf(HOSTILE.text) };
    const { token } = await cluster.client(null, member).call("auth/authenticate", credentials);
    const options = { method: "POST", headers: { Authorization: token }, agent: false };
    const request = http.request(`${member.url}/v3/watch`, options);
    t.after(() => request.on("error", () => {}).destroy());
    await once(request.end(JSON.stringify({ create_request: prefixRange(prefix) })), "response");
  }

  test("ranks the prefixes and clients of all members, and drills down", async (t) => {
    const writer = cluster.client(HOSTILE.text, cluster.members[1]);
    const reader = cluster.client("bob", cluster.members[2]);
    startLoad(t, () => writer.put(BUSY_KEY.bytes, "x"));
    startLoad(t, () => reader.get("/config/app/flag"));
    const route = "activity?order=writes";
    const page = await openConsole(t, browser, cluster, { user: "root", route });
    const busiest = async () => [
      (await tableRows(page, "Busiest prefixes", "Prefix"))[0][0],
      (await tableRows(page, "Busiest clients", "Client"))[0][0],
    ];
    await eventually(busiest, [BUSY.shown, CLIENT]);
    await button(page, "Reads").click();
    await eventually(busiest, ["/config/app/", "bob 127.0.0.1"]);
    await link(page, BUSY.shown).click();
    await eventually(busiest, [BUSY_KEY.shown, CLIENT]);
    assert.equal(await page.getByLabel("Filter by prefix").inputValue(), BUSY.shown);
    await button(page, "Pause").click();
    await button(page, "Resume").waitFor();
    await seeText(page, "Sampling is paused. This sample is from ");
  });

  test("reports the requests that the members reject", async (t) => {
    for (const member of cluster.members.slice(1)) {
      const client = cluster.client("bob", member);
      startLoad(t, () => client.put("/rejected/key", "x", "404"));
    }
    const route = "activity?prefix=/rejected/";
    const page = await openConsole(t, browser, cluster, { user: "root", route });
    await seeText(page, /Failed requests per second, for all keys: [\d.]+\./);
    await seeText(page, /The members responded with NotFound \([\d.]+\/s\)\./);
    await seeText(page, "No read or write succeeded in this sample.");
    await assertUsable(page);
  });

  test("shows a slow watcher, and names a member that is missing", async (t) => {
    await openStalledWatch(t, cluster.members[1], "/jobs/");
    // This is more than the buffers of both sockets can hold.
    const client = cluster.client();
    for (let i = 0; i < 20; i++) await client.put(BUSY_KEY.bytes, "x".repeat(1_000_000));
    const page = await openConsole(t, browser, cluster, { user: "root", route: "activity" });
    startLoad(t, () => client.put(BUSY_KEY.bytes, "x"));
    const watchers = async () => {
      const rows = await tableRows(page, "Slow watchers", "Client", "Next key");
      return rows.map(([watcher, key]) => [watcher.replace(/:\d+ /, " "), key]);
    };
    await eventually(watchers, [[`${CLIENT} on member m2`, BUSY_KEY.shown]]);
    await waitFor("the busiest prefix", () => link(page, BUSY.shown).isVisible());
    await assertUsable(page);
    await cluster.kill(cluster.members[2]);
    await seeText(page, "Not included: m3 (");
  });

  test("is denied without the root role", async (t) => {
    await cluster.leader();
    const page = await openConsole(t, browser, cluster, { user: "bob", route: "activity" });
    await seeText(page, "Only users with the root role can see the activity.");
  });
});
