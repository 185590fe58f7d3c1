import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, before, describe, test } from "node:test";
import { launchBrowser } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  button,
  eventually,
  goTo,
  HOSTILE,
  legend,
  openConsole,
  seeStat,
  seeText,
  tableRows,
} from "../harness/console_page.js";
import { startLoad } from "../harness/load.js";
import { kvorumctlPath } from "../harness/programs.js";
import { waitFor } from "../harness/wait.js";

const NAMES = ["m1", HOSTILE.text, "m3"];
const shownName = ({ name }) => (name === HOSTILE.text ? HOSTILE.shown : name);

describe("the overview without authentication", () => {
  let cluster, browser;
  before(async () => {
    const flags = ["--quota-backend-bytes=4000000"];
    cluster = await startCluster({ names: NAMES, backup: true, flags, front: "balancer" });
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  function status() {
    const args = ["status", "-w", "json", `--endpoints=${cluster.clientUrls[0]}`];
    return JSON.parse(spawnSync(kvorumctlPath(), args, { encoding: "utf8" }).stdout);
  }

  test("shows a healthy cluster, its members and its figures", async (t) => {
    const revision = await cluster.client().put("/key", "x".repeat(100_000));
    const page = await openConsole(t, browser, cluster);
    assert.equal(await button(page, "Log out").count(), 0);
    await waitFor("the members", async () => {
      const leader = await cluster.leader();
      const version = `kvorum ${status().members[0].status.kvorumVersion}`;
      assert.equal(
        await page.locator(".verdict").textContent(),
        `The cluster is healthy: all 3 members are running, and ${shownName(leader)} is the leader.`,
      );
      const rows = await tableRows(page, "Members", "Member", "Role", "Version", "Lag (entries)");
      assert.equal(rows.length, 3);
      for (const member of cluster.members) {
        const [name, ...cells] = rows.find(([text]) => text.endsWith(member.url));
        assert.ok(name.startsWith(`${shownName(member)} `), name);
        assert.deepEqual(cells, [member === leader ? "leader" : "follower", version, "0"]);
      }
      return true;
    });
    await seeStat(page, "Database", /^1\d\d kB \| [23][.\d]*% of the 4 MB quota/);
    await seeStat(page, "Alarms", /^None/);
    await seeStat(page, "Continuous backup", new RegExp(`s behind \\| At revision ${revision}$`));
    await seeStat(page, "Certificate expiry", /^None/);
    await seeStat(page, "Last verified restore", /^Never/);
    await assertUsable(page);
    await goTo(page, "access");
    await seeText(page, "Authentication is disabled.");
    await seeText(page, "No users and no roles");
  });

  // Lets `change` edit the responses to the page's relayed requests of one kind, such as "status".
  function editRelayed(page, kind, change) {
    return page.route("**/v3/kvorum/relay", async (route) => {
      const request = route.request().postDataJSON();
      if (!(kind in request)) return route.fallback();
      const json = await cluster.client().call("kvorum/relay", request);
      change(json[kind]);
      await route.fulfill({ json });
    });
  }

  test("shows the lag of a member, and the restore drills", async (t) => {
    const page = await openConsole(t, browser, cluster, { route: "access" });
    const { header } = await cluster.client(null, cluster.members[2]).call("maintenance/status");
    // A real member catches up too quickly to be observed.
    await editRelayed(page, "status", (status) => {
      if (status.header.member_id === header.member_id) status.raftAppliedIndex -= 3;
    });
    const verified = { age_milliseconds: String(3 * 3600_000), revision: "1234" };
    const drills = { last_drill: verified, last_verified_drill: verified };
    await editRelayed(page, "describe", ({ backup }) => Object.assign(backup, drills));
    await goTo(page, "overview");
    const lags = async () => (await tableRows(page, "Members", "Lag (entries)")).flat().sort();
    await eventually(lags, ["0", "0", "3"]);
    await seeStat(page, "Last verified restore", /^3 h ago \| Up to revision 1,234$/);
    drills.last_drill = { age_milliseconds: "1000", error: "a segment is missing" };
    await seeStat(page, "Last verified restore", /^3 h ago \| The latest drill failed\.$/);
    await page.unrouteAll({ behavior: "wait" });
  });

  test("has charts that follow the load on any member, and show the past", async (t) => {
    const page = await openConsole(t, browser, cluster);
    const client = cluster.client(null, cluster.members[2]);
    const stop = startLoad(t, () => client.put("/load", "x"));
    await waitFor("the load", async () => {
      assert.ok(parseFloat((await legend(page, "Requests")).Writes) > 0);
      assert.match((await legend(page, "Latency")).p99, /\d m?s$/);
      const fsync = await legend(page, "WAL fsync");
      for (const member of cluster.members) assert.match(fsync[shownName(member)], /\d m?s$/);
      return true;
    });
    await stop();
    await eventually(async () => (await legend(page, "Requests")).Writes, "0");

    // The load has ended, so only the members' memory can give the reloaded page a latency to draw.
    await button(page, "15 min").click();
    await page.reload();
    await page.getByRole("button", { name: "15 min", pressed: true }).waitFor();
    await page.getByRole("img", { name: /^Chart: Latency\. The highest value is \d/ }).waitFor();
  });

  test("shows an alarm, and the findings of kvorumctl status", async (t) => {
    const page = await openConsole(t, browser, cluster);
    const client = cluster.client();
    const fill = async () => {
      for (let i = 0; i < 100; i++) await client.put(`/large/${i}`, "x".repeat(200_000));
    };
    await assert.rejects(fill, /database space exceeded/);
    await cluster.kill(cluster.members[1]);
    await seeStat(page, "Alarms", /^NOSPACE/);
    await seeText(page, "The cluster has a critical problem");
    // The page and the command reach the member in different ways.
    const withoutCause = (text) => text.replace(/(cannot be reached from this host).*/, "$1");
    await waitFor("the same findings", async () => {
      const { findings } = status();
      const codes = findings.map(({ code }) => code);
      assert.ok(codes.includes("alarm-nospace") && codes.includes("member-unreachable"), codes);
      const shown = await page.locator(".findings li").evaluateAll((items) => {
        const texts = (item) => [".badge", "p"].map((part) => item.querySelector(part).textContent);
        return items.map(texts);
      });
      assert.deepEqual(
        shown.map(([severity, summary]) => [severity, withoutCause(summary)]),
        findings.map(({ severity, summary }) => [
          severity,
          withoutCause(summary.replace(HOSTILE.text, HOSTILE.shown)),
        ]),
      );
      return true;
    });
    await assertUsable(page);
  });
});
