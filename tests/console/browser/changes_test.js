import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { passwordOf } from "../harness/auth.js";
import { launchBrowser } from "../harness/browser.js";
import { prefixRange } from "../harness/client.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  button,
  eventually,
  goTo,
  hostileKey,
  openConsole,
  seeText,
  tableRows,
} from "../harness/console_page.js";
import { kvorumctlPath } from "../harness/programs.js";
import { waitFor } from "../harness/wait.js";

const FOLDER = hostileKey("/app/it's $HOME ", "/");

describe("the changes view", () => {
  let cluster, browser;
  before(async () => {
    const roles = { all: [{ type: "READWRITE", prefix: "" }] };
    const auth = { roles, users: { alice: ["all"], bob: ["all"] } };
    cluster = await startCluster({ audit: true, auth, front: "balancer" });
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  // Searches again until the rows are as expected, because a record is written after its response.
  function seeRows(page, columns, expected) {
    return waitFor("the changes", async () => {
      await button(page, "Search").click();
      await page.locator("[data-key=loading]").waitFor({ state: "detached" });
      assert.deepEqual(await tableRows(page, "Changes", ...columns), expected);
      return true;
    });
  }

  test("filters the changes of all members, and its command undoes a delete", async (t) => {
    const [alice, bob] = ["alice", "bob"].map((user, i) =>
      cluster.client(user, cluster.members[i + 1]),
    );
    const key = Buffer.concat([FOLDER.bytes, Buffer.from("key")]);
    await alice.put(key, "value");
    await alice.put("/other", "value");
    await bob.call("kv/deleterange", prefixRange(FOLDER.bytes));
    const page = await openConsole(t, browser, cluster, { user: "root", route: "changes" });
    const [deletion, put] = [
      ["Range deleted", "bob 127.0.0.1"],
      ["Written", "alice 127.0.0.1"],
    ];
    const see = (...rows) => seeRows(page, ["Change", "Client"], rows);
    await page.getByLabel("Prefix").fill("/app/");
    await see(deletion, put);
    await seeText(page, `All keys under ${FOLDER.shown}`);
    await assertUsable(page);
    const command = await page.locator(".undo code").textContent();

    await page.getByLabel("User", { exact: true }).fill("alice");
    await see(put);
    await page.getByLabel("Since").fill("2100-01-01T09:00");
    await see();
    assert.match(page.url(), /#\/changes\?prefix=\/app\/&since=2100-01-01T09:00:00Z&user=alice$/);
    await page.getByLabel("Since").fill("2020-01-01T09:00");
    await see(put);
    await page.getByLabel("Until").fill("2021-01-01T09:00");
    await see();
    await goTo(page, "changes?since=yesterday");
    await seeText(page, '"since" must be a time like');

    const flags = `--yes --endpoints ${cluster.clientUrls[0]} --user root:${passwordOf("root")}`;
    const env = { PATH: `${path.dirname(kvorumctlPath())}:${process.env.PATH}` };
    execFileSync("bash", ["-c", `${command} ${flags}`], { env, stdio: "pipe" });
    assert.equal((await alice.get(key)).value.toString(), "value");
  });

  test("names a member that is down, and then the gap in its log", async (t) => {
    const leader = await cluster.leader();
    const member = cluster.members.findLast((candidate) => candidate !== leader);
    await cluster.client("alice", member).put("/app/last", "value");
    await cluster.kill(member);
    const page = await openConsole(t, browser, cluster, { user: "root", route: "changes" });
    await seeText(page, `The audit log of ${member.name} was not searched`);
    await cluster.client("bob", leader).put("/app/meanwhile", "value");
    await cluster.restart();
    await eventually(async () => {
      await button(page, "Search").click();
      await page.locator("[data-key=loading]").waitFor({ state: "detached" });
      return page.getByText(new RegExp(`log of ${member.name} has a gap at .*\\(crash`)).count();
    }, 1);
  });

  test("is denied without the root role", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "bob", route: "changes" });
    await seeText(page, "Only users with the root role can search the audit logs.");
  });
});
