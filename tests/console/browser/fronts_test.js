// A member's console through tunnels, load balancers and nginx. The members advertise URLs that do
// not work from the browser, and a page that requests another origin fails its test.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { passwordOf } from "../harness/auth.js";
import { launchBrowser, newPage, openPage } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import {
  eventually,
  goTo,
  legend,
  link,
  memberRoles,
  openConsole,
  seeText,
  submitLogin,
  tableRows,
} from "../harness/console_page.js";
import { forwardPort, FRONTS } from "../harness/fronts.js";
import { waitFor } from "../harness/wait.js";
import { KeyBrowser } from "./key_browser.js";

const HEALTHY = "The cluster is healthy";
const NAMES = Object.keys(FRONTS).filter((name) => name !== "none");

const storedLogin = (page) => page.evaluate(() => JSON.parse(sessionStorage["kvorum.login"]));

let browser;

// The tests mostly wait for the page's next poll, and each has its own user and keys.
describe("the console", { concurrency: 2 }, () => {
  let cluster;
  before(async () => {
    const users = Object.fromEntries(NAMES.map((name) => [name, ["root"]]));
    cluster = await startCluster({ audit: true, hidden: true, auth: { users } });
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  // A change of any user also fails the other users' running requests, and a page retries only once.
  let turn = Promise.resolve();
  const inTurn = (steps) => (turn = turn.then(steps, steps));

  async function assertForbidsOtherOrigins(url) {
    const { page } = await newPage(browser, new URL(url).origin);
    await page.goto(url);
    const directive = await page.evaluate(
      (other) =>
        new Promise((resolve) => {
          addEventListener("securitypolicyviolation", (e) => resolve(e.effectiveDirective));
          fetch(other).then(
            () => resolve("none"),
            () => {},
          );
        }),
      `${cluster.members[1].url}/version`,
    );
    await page.context().close();
    assert.equal(directive, "connect-src");
  }

  for (const name of NAMES) {
    test(`is complete behind the front ${name}`, async (t) => {
      const front = await FRONTS[name](cluster);
      t.after(() => front.stop());
      const key = `/${name}/key`;
      const created = await cluster.client(name, cluster.members[1]).put(key, "old");
      await cluster.client("root", cluster.members[2]).delete(key);

      const page = await openPage(t, browser, `${front.url}/ui`);
      await submitLogin(page, name);
      await seeText(page, `${HEALTHY}: all 3 members are running`);
      assert.deepEqual(await memberRoles(page), ["follower", "follower", "leader"]);
      await waitFor("the charts", async () => /^\d/.test((await legend(page, "Requests")).Writes));
      assert.equal(await page.getByText("Not included").count(), 0);

      // The history of a deleted key comes from a stream, which a proxy must not buffer.
      const keys = new KeyBrowser(page);
      await keys.go({ key, tab: "history" });
      await eventually(
        async () => (await keys.history())[1],
        `Created Revision ${created} by ${name}`,
      );

      // A new password revokes the token, which the page must renew without a prompt.
      const { token } = await storedLogin(page);
      await inTurn(async () => {
        await cluster.client().call("auth/user/changepw", { name, password: passwordOf(name) });
        await keys.click("Restore the deleted value");
        await keys.confirm("Revert");
      });
      assert.equal((await cluster.client().get(key)).value.toString(), "old");
      assert.notEqual((await storedLogin(page)).token, token);

      await goTo(page, `changes?prefix=/${name}/`);
      const kinds = async () => (await tableRows(page, "Changes", "Change")).flat();
      await eventually(async () => (await kinds()).slice(-2), ["Deleted", "Written"]);
      await assertForbidsOtherOrigins(`${front.url}/ui/`);
    });
  }
});

describe("the console through a tunnel", () => {
  before(async () => (browser = await launchBrowser()));
  after(() => browser?.close());

  async function start(t, options) {
    const cluster = await startCluster(options);
    t.after(() => cluster.stop());
    return cluster;
  }

  test("neither logs in to nor writes to another cluster at its address", async (t) => {
    const [own, other] = await Promise.all([1, 2].map(() => start(t, { size: 1, auth: {} })));
    for (const cluster of [own, other]) await cluster.client().put("/key", "old");
    const stored = async (cluster) => (await cluster.client().get("/key")).value.toString();
    let current = own;
    const via = await forwardPort(() => current.members[0]);
    t.after(() => via.stop());
    const reconnect = (cluster) => {
      current = cluster;
      via.disconnect();
    };
    const page = await openConsole(t, browser, own, { user: "root", route: "keys?key=/key", via });
    const keys = new KeyBrowser(page);
    await keys.click("Edit");
    await keys.enterValue("edited");
    await keys.click("Review");

    reconnect(other);
    await page.getByTitle("Wrong cluster").waitFor({ state: "attached" });
    await keys.click("Save");
    await seeText(page, "Nothing was changed. This address now leads to another cluster");
    assert.doesNotMatch(via.sentTo(other.members[0]), /root-password|request_put/);
    assert.equal(await stored(other), "old");

    reconnect(own);
    await page.getByTitle("Healthy").waitFor({ state: "attached" });
    await keys.confirm("Save");
    assert.equal(await stored(own), "edited");
  });

  test("shows a member that runs etcd without details, and raises no alarm", async (t) => {
    const cluster = await start(t, { hidden: true, audit: true, front: "port" });
    const page = await openConsole(t, browser, cluster);
    // Debian 12's etcd is too old for a mixed cluster, so the relay's response for etcd is simulated.
    const { header } = await cluster.client(null, cluster.members[2]).call("maintenance/status");
    await page.route("**/v3/kvorum/relay", (route) =>
      route.request().postDataJSON().member_id === header.member_id
        ? route.fulfill({ status: 501, json: { code: 12, message: "kvorum: relay: no relay" } })
        : route.continue(),
    );
    await seeText(page, "Member m3 is running, but was not examined: it runs etcd or an earlier");
    await seeText(page, `${HEALTHY}: all 3 members are running, and`);
    assert.deepEqual((await tableRows(page, "Members", "Version"))[2], ["no details"]);
    await link(page, "Changes").click();
    await seeText(page, /The audit log of m3 was not searched.*runs etcd/);
    await page.unrouteAll({ behavior: "wait" });
  });
});
