import assert from "node:assert/strict";
import { after, afterEach, before, describe, test } from "node:test";
import { launchBrowser, openPage } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  button,
  eventually,
  goTo,
  link,
  memberRoles,
  openConsole,
  seeText,
  submitLogin,
} from "../harness/console_page.js";
import { waitFor } from "../harness/wait.js";

const HEALTHY = "The cluster is healthy: all 3 members are running";
const NO_LOGIN = "Login is unavailable without a quorum.";

async function seeMemberHealth(page) {
  const fact = (name) => page.locator(`dt:text-is("${name}") + dd`).textContent();
  await waitFor("the member's health and metrics", async () => {
    assert.match(await fact("Health check"), /NO LEADER/);
    assert.equal(await fact("Leader"), "none");
    assert.equal(await fact("Connected peers"), "0");
    assert.match(await fact("Applied index"), /^[1-9]/);
    return true;
  });
}

async function confirmDeletion(page, key) {
  await goTo(page, `keys?key=${key}`);
  await button(page, "Delete").click();
  await button(page.getByRole("dialog"), "Delete").click();
}

describe("an outage", () => {
  let cluster, browser;
  before(async () => {
    const roles = { app: [{ type: "READWRITE", prefix: "/app/" }] };
    cluster = await startCluster({ auth: { roles, users: { bob: ["app"] } }, front: "port" });
    await cluster.client().putAll(["doomed", "kept"].map((name) => [`/app/${name}`, "a value"]));
    browser = await launchBrowser();
  });
  afterEach(() => cluster.restart());
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  test("of another member leaves the console working", async (t) => {
    const leader = await cluster.leader();
    const via = cluster.members.find((member) => member !== leader);
    const page = await openConsole(t, browser, cluster, { user: "bob", via });
    await seeText(page, HEALTHY);
    await cluster.kill(leader);
    await eventually(() => memberRoles(page), ["follower", "leader", "unreachable"]);
    await seeText(page, "The cluster is serving requests, but needs attention.");
    await seeText(page, `Not included: ${leader.name} (`);

    await confirmDeletion(page, "/app/doomed");
    await seeText(page, "This key does not exist");
    assert.equal(await cluster.client().get("/app/doomed"), undefined);

    // The restarted member does not know the token, so the page must log in again by itself.
    await link(page, "Overview").click();
    await cluster.restart(leader);
    await seeText(page, HEALTHY);
    await page.getByText("no details").waitFor({ state: "detached" });
    assert.equal(await page.getByRole("dialog").count(), 0);
  });

  test("of the member that served the page is reported until it ends", async (t) => {
    const [via] = cluster.members;
    const page = await openConsole(t, browser, cluster, { user: "bob", via });
    await seeText(page, HEALTHY);
    await cluster.kill(via);
    await seeText(page, "The state of the cluster is unknown. This browser cannot connect.");
    await cluster.restart(via);
    await seeText(page, HEALTHY);
    assert.equal(await page.getByRole("dialog").count(), 0);
  });

  test("of a majority is explained, with and without a login, until it ends", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "bob" });
    await seeText(page, HEALTHY);
    await cluster.kill(...cluster.members.slice(1));
    await seeText(page, "The cluster has no quorum: writes fail, and login is unavailable.");
    await eventually(() => memberRoles(page), ["leaderless", "unreachable", "unreachable"]);
    await seeMemberHealth(page);
    await assertUsable(page);

    await confirmDeletion(page, "/app/kept");
    await seeText(page, "Nothing was changed. No member with a quorum can be reached.");
    await page.reload();
    await seeText(page, "keys are read from one member's local copy");
    await seeText(page, "a value");

    const visitor = await openPage(t, browser, cluster.consoleUrl);
    await seeText(visitor, NO_LOGIN);
    await seeMemberHealth(visitor);
    await submitLogin(visitor, "bob");
    await seeText(visitor, "The cluster is unavailable. No leader.");
    await assertUsable(visitor);

    await cluster.restart();
    await visitor.getByText(NO_LOGIN).waitFor({ state: "detached" });
    await submitLogin(visitor, "bob");
    await seeText(visitor, HEALTHY);
    await page.getByText("The cluster has no quorum").waitFor({ state: "detached" });
    assert.ok(await cluster.client().get("/app/kept"));
  });
});
