import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { launchBrowser } from "../harness/browser.js";
import { base64 } from "../harness/client.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  eventually,
  goTo,
  HOSTILE,
  hostileKey,
  link,
  openConsole,
  seeText,
  tableRows,
} from "../harness/console_page.js";

const PREFIX = hostileKey("/", "/");
const LONG_NAME = "x".repeat(200);
const APP_PERMISSIONS = "read and write the prefix /app/ write the key /flag";

const users = (page) => tableRows(page, "Users", "User", "Roles");
const roles = (page) => tableRows(page, "Roles", "Role", "Permissions");

describe("the view of users and roles", () => {
  let cluster, browser;
  before(async () => {
    const auth = {
      roles: {
        [HOSTILE.text]: [{ type: "READ", prefix: PREFIX.bytes }],
        app: [
          { type: "READWRITE", prefix: "/app/" },
          { type: "WRITE", key: "/flag" },
        ],
        range: [],
        [LONG_NAME]: [],
      },
      users: {
        [HOSTILE.text]: [HOSTILE.text, "app"],
        bob: ["app"],
        "root ": [],
        worker: [LONG_NAME],
      },
    };
    cluster = await startCluster({ auth, front: "port" });
    const perm = { key: base64("a"), range_end: base64("m") };
    await cluster.client().call("auth/role/grant", { name: "range", perm });
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  test("shows root all users, roles and permissions", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "root", route: "access" });
    await eventually(
      () => users(page),
      [
        [HOSTILE.shown, `${HOSTILE.shown} app`],
        ["bob", "app"],
        ["root", "root"],
        ["root\\x20", "none"],
        ["worker", LONG_NAME],
      ],
    );
    assert.deepEqual(await roles(page), [
      [HOSTILE.shown, `read the prefix ${PREFIX.shown}`],
      ["app", APP_PERMISSIONS],
      ["range", "read the keys from a up to m"],
      ["root", "full access all keys, and administration"],
      [LONG_NAME, "none"],
    ]);
    await assertUsable(page);
  });

  test("shows another user only itself", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "bob", route: "access" });
    await eventually(() => users(page), [["bob", "app"]]);
    assert.deepEqual(await roles(page), [["app", APP_PERMISSIONS]]);
  });

  test("has pages, and tolerates a role that is deleted while it loads", async (t) => {
    const client = cluster.client();
    for (let i = 10; i < 56; i++) await client.call("auth/role/add", { name: `y${i}` });
    const page = await openConsole(t, browser, cluster, { user: "root" });
    let deletion;
    await page.route("**/auth/role/get", async (route) => {
      await (deletion ??= client.call("auth/role/delete", { role: "y10" }));
      await route.continue();
    });
    await goTo(page, "access");
    await seeText(page, "51 roles");
    assert.deepEqual((await roles(page))[5], ["y10", "unknown"]);
    await client.call("auth/role/add", { name: "y10" });
    await link(page, "Next").click();
    await eventually(() => roles(page), [["y55", "none"]]);
  });
});
