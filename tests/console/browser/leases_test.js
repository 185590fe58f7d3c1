import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { launchBrowser } from "../harness/browser.js";
import { base64 } from "../harness/client.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  eventually,
  goTo,
  hostileKey,
  link,
  openConsole,
  seeText,
  tableRows,
} from "../harness/console_page.js";
import { waitFor } from "../harness/wait.js";

const LOCK = hostileKey("/locks/");
const VALUE = hostileKey("");
// The IDs are hexadecimal. The queue's order is neither that of the IDs nor that of the keys.
const CONTENDERS = ["b", "c", "a"];
const LARGE = "1";
// A number of JavaScript cannot hold this ID.
const HIGHEST = "7fffffffffffffff";
const EMPTY_LEASES = 25;
const SERVICE_KEYS = Array.from({ length: 120 }, (_, i) => `/services/${100 + i}`);

const decimal = (id) => BigInt(`0x${id}`).toString();
const queue = (page) => tableRows(page, "Contenders", "Position", "Lease");
const keys = async (page) => (await tableRows(page, "Keys of the lease", "Key")).flat();

describe("the leases view", () => {
  let cluster, browser;
  before(async () => {
    const roles = { locks: [{ type: "READ", prefix: "/locks/" }] };
    cluster = await startCluster({ auth: { roles, users: { bob: ["locks"] } }, front: "port" });
    const client = cluster.client();
    const empty = Array.from({ length: EMPTY_LEASES }, (_, i) => (0x100 + i).toString(16));
    for (const id of [LARGE, ...CONTENDERS, ...empty, HIGHEST]) {
      await client.call("lease/grant", { ID: decimal(id), TTL: 36_000 });
    }
    for (const id of CONTENDERS) {
      await client.put(hostileKey("/locks/", `/${id}`).bytes, VALUE.bytes, decimal(id));
    }
    const put = (key) => ({ request_put: { key: base64(key), lease: decimal(LARGE) } });
    await client.call("kv/txn", { success: SERVICE_KEYS.map(put) });
    await client.put("/last", "", decimal(HIGHEST));
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  test("lists the leases and their keys page by page", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "root", route: "leases" });
    await seeText(page, "30 leases, page 1 of 2");
    const leases = () => tableRows(page, "Leases", "Lease", "Keys");
    const rows = await leases();
    assert.equal(rows.length, 25);
    assert.deepEqual(rows.slice(0, 2), [
      [LARGE, "/services/100 /services/101 and 118 more"],
      ["a", `${LOCK.shown}/a`],
    ]);
    assert.match(
      (await tableRows(page, "Leases", "Time left"))[0][0],
      /^(9|10):\d\d:\d\d of 10:00:00$/,
    );
    await assertUsable(page);
    await link(page, "Next").click();
    await eventually(async () => (await leases()).at(-1), [HIGHEST, "/last"]);
    await link(page, HIGHEST).click();
    await eventually(() => keys(page), ["/last"]);

    await page.getByLabel("Lock name or lease ID").fill(LARGE);
    await page.keyboard.press("Enter");
    await eventually(() => keys(page), SERVICE_KEYS.slice(0, 100));
    await link(page, "Next").click();
    await eventually(() => keys(page), SERVICE_KEYS.slice(100));
    await goTo(page, "leases?id=<b>");
    await seeText(page, "This is not a lease ID");
  });

  test("shows a user only the keys that it may read", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "bob", route: "leases" });
    await seeText(page, "The list needs read permission on the keys of all leases.");
    await goTo(page, `leases?id=${LARGE}`);
    await seeText(page, "Your roles do not allow reading all keys of this lease.");
    await goTo(page, "leases?id=a");
    await eventually(() => keys(page), [`${LOCK.shown}/a`]);
    assert.equal((await queue(page)).length, 3);
  });

  test("shows a lock's queue in order, and follows it", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "root", route: "leases?id=c" });
    await page.getByRole("heading", { name: `Lock or election ${LOCK.shown}` }).waitFor();
    assert.deepEqual(await tableRows(page, "Contenders", "Position", "Lease", "Value"), [
      ["holder", "b", VALUE.shown],
      ["waiter 1", "c", VALUE.shown],
      ["waiter 2", "a", VALUE.shown],
    ]);
    await assertUsable(page);
    await cluster.client().call("lease/revoke", { ID: decimal("b") });
    await eventually(
      () => queue(page),
      [
        ["holder", "c"],
        ["waiter 1", "a"],
      ],
    );
    await goTo(page, "leases?id=b");
    await seeText(page, "This lease does not exist");
  });

  test("masks a secret in a queue", async (t) => {
    const client = cluster.client();
    const id = await client.grant(3600);
    const name = BigInt(id).toString(16);
    await client.put(`/vault/secrets/${name}`, "hunter2", id);
    const route = `leases?id=${name}`;
    const page = await openConsole(t, browser, cluster, { user: "root", route });
    await eventually(() => tableRows(page, "Contenders", "Value"), [["masked secret"]]);
    assert.doesNotMatch(await page.content(), /hunter2/);
  });

  // Returns the lease's hexadecimal ID.
  async function contend(name) {
    const lease = await cluster.client().grant(3600);
    const id = BigInt(lease).toString(16);
    await cluster.client().put(`${name}/${id}`, "", lease);
    return id;
  }

  test("follows a lock promptly after a slow load", async (t) => {
    const [holder, waiter] = [await contend("/slow"), await contend("/slow")];
    const page = await openConsole(t, browser, cluster, { user: "root", route: "access" });
    const slowly = (route) => delay(2500).then(() => route.continue());
    await page.route("**/lease/timetolive", slowly, { times: 1 });
    await goTo(page, `leases?id=${waiter}`);
    await link(page, holder).waitFor();
    await cluster.client().call("lease/revoke", { ID: decimal(holder) });
    // A pause in proportion to the load's duration would last 20 s.
    await waitFor("the next holder", async () => (await queue(page))[0][1] === waiter, 15_000);
  });

  test("marks a lease that it cannot read as old, and does not count it down", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "root", route: "leases?id=a" });
    const timeLeft = page.locator(".time-left");
    await timeLeft.waitFor();
    await new Promise((hold) => void page.route("**/lease/timetolive", hold));
    const lastRead = await timeLeft.textContent();
    await seeText(page, "This may be out of date.");
    assert.equal(await timeLeft.textContent(), lastRead);
  });

  test("finds a lock by its name or by a part of it", async (t) => {
    const migration = await contend("/locks/db-migration");
    const hexadecimal = await contend("cafe");
    await cluster.client().put("/locks/migration-notes/0123456789abcdef", "not a contender");
    const page = await openConsole(t, browser, cluster, { user: "root", route: "leases" });
    const find = async (text) => {
      await page.getByLabel("Lock name or lease ID").fill(text);
      await page.keyboard.press("Enter");
      await page.locator(".breadcrumbs").getByText(text, { exact: true }).waitFor();
    };
    await find("Migration");
    await eventually(() => queue(page), [["holder", migration]]);
    await assertUsable(page);
    await find("cafe");
    await eventually(() => queue(page), [["holder", hexadecimal]]);
    // The IDs of this lock's leases are too short for the search by a part of the name.
    await find(LOCK.shown);
    await eventually(async () => (await queue(page)).at(-1)[1], "a");
    const bodies = [];
    page.on("response", (response) => bodies.push(response.text().catch(() => "")));
    await cluster.client().put("/services/1", "an ordinary value");
    await find("/services");
    await seeText(page, "No lock or election was found");
    assert.ok(!(await Promise.all(bodies)).join().includes(btoa("an ordinary value")));
    await find("later");
    await seeText(page, "No lock or election was found");
    const later = await contend("/locks/later");
    await eventually(() => queue(page), [["holder", later]]);
  });

  test("finds only readable locks for a user who may not list the leases", async (t) => {
    const readable = await contend("/locks/nightly");
    await contend("/private/nightly");
    const route = "leases?find=nightly";
    const page = await openConsole(t, browser, cluster, { user: "bob", route });
    await eventually(() => queue(page), [["holder", readable]]);
  });
});
