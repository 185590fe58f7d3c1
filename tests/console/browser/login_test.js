import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { passwordOf } from "../harness/auth.js";
import { launchBrowser, openPage } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  button,
  goTo,
  HOSTILE,
  openConsole,
  seeText,
  submitLogin,
} from "../harness/console_page.js";
import { makeDirectory } from "../harness/process.js";
import { waitFor } from "../harness/wait.js";

const HEALTHY = "The cluster is healthy";

const storedToken = (page) =>
  page.evaluate(() => JSON.parse(sessionStorage.getItem("kvorum.login"))?.token);
const expiryDialog = (page) => page.getByRole("dialog", { name: "Your login has expired" });
const loginHeading = (page) => page.getByRole("heading", { name: "Log in" });

async function assertRenews(page, oldToken) {
  await waitFor("a new token", async () => (await storedToken(page)) !== oldToken);
  await seeText(page, HEALTHY);
  assert.equal(await expiryDialog(page).count(), 0);
}

// The tests mostly wait for the page's next poll, and each changes only its own user.
describe("the login", { concurrency: 3 }, () => {
  let cluster, browser;
  before(async () => {
    const users = { [HOSTILE.text]: [], revoked: [], changed: [], promoted: [] };
    cluster = await startCluster({ auth: { users }, front: "nginx" });
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });
  // Revokes the user's tokens, even if the password stays the same.
  const setPassword = (name, password) =>
    cluster.client().call("auth/user/changepw", { name, password });

  test("rejects a wrong password, survives a reload, leaks nothing and ends", async (t) => {
    const url = `${cluster.consoleUrl}#/access`;
    const page = await openPage(t, browser, url);
    const urls = [];
    page.on("request", (request) => urls.push(request.url()));
    page.on("framenavigated", (frame) => urls.push(frame.url()));
    await submitLogin(page, "root", "wrong");
    await seeText(page, "The user name or the password is wrong.");
    await assertUsable(page);

    await submitLogin(page, "root");
    await page.getByRole("table", { name: "Users" }).waitFor();
    await page.reload();
    await page.getByRole("table", { name: "Users" }).waitFor();
    const token = await storedToken(page);
    const lasting = JSON.stringify([urls, await page.context().storageState()]);
    assert.ok(token && !lasting.includes(token) && !lasting.includes(passwordOf("root")));
    assert.deepEqual(await page.context().cookies(), []);
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify(sessionStorage)), /-password/);

    await button(page, "Log out").click();
    await loginHeading(page).waitFor();
    assert.equal(await storedToken(page), undefined);
    await page.reload();
    await loginHeading(page).waitFor();
  });

  test("works for a user without roles whose name has markup", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: HOSTILE.text });
    await seeText(page, HEALTHY);
    const user = page.getByTitle(`The current user is ${HOSTILE.shown}`);
    assert.equal(await user.textContent(), HOSTILE.shown);
  });

  test("renews a revoked token, and asks for the password after a reload", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "revoked" });
    const token = await storedToken(page);
    await setPassword("revoked", passwordOf("revoked"));
    await assertRenews(page, token);

    await page.reload();
    await seeText(page, HEALTHY);
    await setPassword("revoked", passwordOf("revoked"));
    await expiryDialog(page).waitFor();
    await assertUsable(page);
    await page.getByLabel("Password").fill(passwordOf("revoked"));
    await page.keyboard.press("Enter");
    await expiryDialog(page).waitFor({ state: "detached" });
    await seeText(page, HEALTHY);
  });

  test("asks for a changed password, and lets the user log out instead", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "changed" });
    await setPassword("changed", "another");
    await button(expiryDialog(page), "Log out").click();
    await loginHeading(page).waitFor();
    await submitLogin(page, "changed", "another");
    await seeText(page, HEALTHY);

    await page.goto("about:blank");
    await cluster.client().call("auth/user/delete", { name: "changed" });
    await page.goto(cluster.consoleUrl);
    await loginHeading(page).waitFor();
  });

  test("follows a change of the user's roles", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "promoted", route: "activity" });
    await seeText(page, "Only users with the root role can see the activity.");
    await cluster.client().call("auth/user/grant", { user: "promoted", role: "root" });
    await seeText(page, "Busiest prefixes");
    await goTo(page, "no-such-view");
    await seeText(page, "This page does not exist");
  });

  test("cannot be framed", async (t) => {
    const server = http.createServer((_, response) => {
      response.setHeader("Content-Type", "text/html");
      response.end(`<iframe src="${cluster.consoleUrl}"></iframe>`);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const url = `http://127.0.0.1:${server.address().port}/`;
    // Unlike the console's own pages, this one loads another origin.
    const page = await browser.newPage();
    t.after(() => page.close());
    await page.goto(url);
    await waitFor("the frame's error page", () => /^chrome-error:/.test(page.frames()[1].url()));
  });

  test("outlasts the expiry of a JWT only while the password is in memory", async (t) => {
    const key = path.join(makeDirectory(), "key");
    fs.writeFileSync(key, "a shared secret of at least thirty-two bytes");
    const flags = [`--auth-token=jwt,sign-method=HS256,priv-key=${key},ttl=3s`];
    const expiring = await startCluster({ auth: {}, flags });
    t.after(() => expiring.stop());
    const page = await openConsole(t, browser, expiring, { user: "root" });
    await assertRenews(page, await storedToken(page));
    await page.reload();
    await page.getByLabel("Password").waitFor();
  });
});
