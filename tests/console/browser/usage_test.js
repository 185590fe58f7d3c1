import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { launchBrowser } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  button,
  eventually,
  goTo,
  hostileKey,
  link,
  openConsole,
  seeStat,
  seeText,
  tableRows,
} from "../harness/console_page.js";

const ODD = hostileKey("/", "/");
const kilobytes = (count) => "x".repeat(count * 1000);

const prefixes = (page) => tableRows(page, "Prefixes", "Prefix", "Keys", "Live", "History");
const tile = (page, name) => page.locator(".tile").filter({ hasText: name });

describe("the usage view", () => {
  let cluster, browser;
  before(async () => {
    const roles = { tenant: [{ type: "READ", prefix: "/tenants/acme/" }] };
    cluster = await startCluster({
      front: "nginx",
      auth: { roles, users: { acme: ["tenant"], nobody: [] } },
      prefixQuotas: { "/tenants/acme/": "800000", "/tenants/globex/": "800000" },
    });
    const client = cluster.client();
    await client.putAll([
      ["/tenants/acme/data/a", kilobytes(400)],
      ["/tenants/globex/b", kilobytes(200)],
      [Buffer.concat([ODD.bytes, Buffer.from("key")]), kilobytes(150)],
    ]);
    for (let i = 0; i < 3; i++) await client.put("/events/latest", kilobytes(100));
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  test("shows live data, history and quotas, and drills down", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "root", route: "usage" });
    await eventually(
      () => prefixes(page),
      [
        ["/tenants/", "2", "600 kB", "0 B"],
        ["/events/", "1", "100 kB", "200 kB"],
        [ODD.shown, "1", "150 kB", "0 B"],
      ],
    );
    await seeStat(page, "History", /^200 kB \| Never compacted/);
    assert.deepEqual(await tableRows(page, "Quotas by prefix", "Prefix", "Limit", "Used"), [
      ["/tenants/acme/", "800 kB", "50%"],
      ["/tenants/globex/", "800 kB", "25%"],
    ]);
    const [mostRevised] = await tableRows(page, "Most revised keys", "Key", "Revisions");
    assert.deepEqual(mostRevised, ["/events/latest", "3"]);
    const area = async (name) => {
      const { width, height } = await tile(page, name).boundingBox();
      return width * height;
    };
    assert.equal(Math.round((await area("acme/")) / (await area("globex/"))), 2);
    await assertUsable(page);

    await tile(page, "/tenants/").click();
    const names = async () => (await prefixes(page)).map(([name]) => name);
    await eventually(names, ["/tenants/acme/", "/tenants/globex/"]);
    await link(page, "All keys").click();
    await tile(page, ODD.shown).click();
    await eventually(() => tableRows(page, "Largest keys", "Key"), [[`${ODD.shown}key`]]);
    await page.reload();
    await seeStat(page, "Total", /^150 kB/);
    await assertUsable(page);
  });

  test("measures again on request", async (t) => {
    const route = "usage?prefix=/new/";
    const page = await openConsole(t, browser, cluster, { user: "root", route });
    await seeText(page, "Nothing is stored here");
    await cluster.client().put("/new/key", kilobytes(20));
    await button(page, "Measure again").click();
    await seeStat(page, "Total", /^20 kB/);
  });

  test("has readable labels on every color", async (t) => {
    const keys = [..."abcdefgh"].flatMap((name) => [`/all/${name}/x/key`, `/all/${name}/y/key`]);
    await cluster.client().putAll(keys.map((key) => [key, kilobytes(1)]));
    const route = "usage?prefix=/all/";
    const page = await openConsole(t, browser, cluster, { user: "root", route });
    await eventually(() => page.locator(".tile-header").count(), 8);
    await assertUsable(page);
  });

  test("offers a user only the prefixes that it may read", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "acme", route: "usage" });
    await seeText(page, "Choose a prefix that you may read");
    await link(page, "/tenants/acme/").click();
    await eventually(() => prefixes(page), [["/tenants/acme/data/", "1", "400 kB", "0 B"]]);
    assert.doesNotMatch(await page.locator("main").innerText(), /globex/);
    await goTo(page, "usage?prefix=/tenants/");
    await seeText(page, "Choose a prefix that you may read");

    const denied = await openConsole(t, browser, cluster, { user: "nobody", route: "usage" });
    await seeText(denied, "Permission denied");
  });
});
