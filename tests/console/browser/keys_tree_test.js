import assert from "node:assert/strict";
import fs from "node:fs";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { prefixRange } from "../harness/client.js";
import { waitFor } from "../harness/wait.js";
import { assertUsable } from "../harness/console_page.js";
import { eventually, useKeyBrowser } from "./key_browser.js";

const AUTH = {
  roles: {
    team: [
      { type: "READWRITE", prefix: "/teams/blue/" },
      { type: "READ", key: "/teams/red/public" },
      { type: "WRITE", prefix: "/teams/inbox/" },
    ],
  },
  users: { bob: ["team"], nobody: [] },
};
const numbered = (count) => Array.from({ length: count }, (_, i) => String(i).padStart(4, "0"));

// Returns the user's denied requests. A further denial marks the end of each member's audit log.
async function deniedRequests(cluster, user) {
  const denials = [];
  for (const member of cluster.members) {
    await assert.rejects(cluster.client(user, member).get("marker"));
    const read = () => fs.readFileSync(`${member.directory}-audit.log`, "utf8").split("\n");
    const isOwn = (line) => line.includes('"denied"') && line.includes(`"user":"${user}"`);
    await waitFor("the marker", () => read().some((l) => isOwn(l) && l.includes('"marker"')));
    denials.push(...read().filter((line) => isOwn(line) && !line.includes('"marker"')));
  }
  return denials;
}

describe("the key tree", () => {
  const fixture = useKeyBrowser(AUTH, "balancer");
  const putKeys = (keys) => fixture.client.putAll(keys.map((key) => [key, `value of ${key}`]));

  test("opens and closes folders, and follows the history of the tab", async (t) => {
    const keys = await fixture.open(t, {});
    await keys.page.getByText("Create one with New key, or with etcdctl put.").waitFor();
    await putKeys(["/app", "/app/", "/app//x", "/app/db/host", "/app/db/port", "plain"]);
    await keys.row("/").click();
    await keys.row("app/").click();
    await keys.row("db/").click();
    const closed = ["/ 5", "  app", "  app/ 4", "plain"];
    const inner = ["(the prefix itself)", "/ 1", "db/ 2", "  host", "  port"];
    await eventually(keys.rows, [...closed.slice(0, 3), ...inner.map((r) => `    ${r}`), "plain"]);

    await keys.row("host").click();
    await eventually(keys.value, "value of /app/db/host");
    assert.equal(new URL(keys.page.url()).hash, "#/keys?key=/app/db/host");
    await keys.row("(the prefix itself)").click();
    await eventually(keys.value, "value of /app/");
    await keys.row("app/").click();
    await eventually(keys.rows, closed);

    await keys.page.goBack();
    await eventually(keys.value, "value of /app/db/host");
    await keys.page.reload();
    await eventually(keys.value, "value of /app/db/host");
    assert.equal(await keys.page.getByRole("treeitem", { selected: true }).textContent(), "host");
    await keys.page.goBack();
    await keys.pane.getByText("No key is selected").waitFor();
  });

  test("loads a large folder page by page, and searches by prefix", async (t) => {
    await putKeys(numbered(1120).map((name) => `/many/${name}`));
    const keys = await fixture.open(t, { prefix: "/many/" });
    await eventually(keys.rows, [...numbered(50), "Show more"]);
    await keys.row("Show more").click();
    await eventually(keys.rows, [...numbered(100), "Show more"]);

    await keys.search.focus();
    await keys.page.keyboard.press("End");
    await keys.page.keyboard.type("111");
    await eventually(keys.rows, numbered(1120).slice(1110));
    assert.equal(new URL(keys.page.url()).hash, "#/keys?prefix=/many/111");
    await keys.page.keyboard.type("7\n");
    await eventually(keys.value, "value of /many/1117");
    await keys.search.fill("/none");
    await keys.page.getByText("No key starts with this prefix.").waitFor();
    await keys.go({ prefix: "/many/00" });
    assert.equal(await keys.search.inputValue(), "/many/00");
  });

  test("finds a word anywhere in a key, and says where it has stopped", async (t) => {
    await putKeys(numbered(120).map((name) => `/words/${name}/Needle-x`));
    const keys = await fixture.open(t, {});
    const matches = keys.page.getByRole("list", { name: "Matches" }).getByRole("link");
    await keys.search.fill("needle");
    await keys.click("Search anywhere in keys");
    // On a slow host, a run can also stop at its time limit.
    const status = keys.page.locator(".search-footer");
    const stops = [];
    for (;;) {
      await status.getByText(/The search (stopped at \/|is complete)/).waitFor();
      if (!(await keys.button("Continue").isVisible())) break;
      stops.push(await matches.count());
      await keys.click("Continue");
    }
    assert.ok(stops.length > 0 && stops[0] <= 100);
    assert.match(await status.textContent(), /^120 results in /);
    assert.equal(await matches.first().locator("mark").textContent(), "Needle");
    await matches.last().click();
    await eventually(keys.value, "value of /words/0119/Needle-x");
    assert.equal(await matches.count(), 120);
    await assertUsable(keys.page);
    await keys.click("Prefix");
    await keys.page.getByText("No key starts with this prefix.").waitFor();
  });

  test("updates the matches of a word", async (t) => {
    await putKeys(["/moving/a-thimble"]);
    const keys = await fixture.open(t, { word: "thimble" });
    const matches = () => keys.page.locator(".match").allTextContents();
    await eventually(matches, ["/moving/a-thimble"]);
    await putKeys(["/moving/b-thimble"]);
    await fixture.client.delete("/moving/a-thimble");
    await eventually(matches, ["/moving/b-thimble"]);
  });

  test("says that a large search is not updated, and repeats it on request", async (t) => {
    await putKeys(numbered(5001).map((name) => `/haystack/${name}`));
    t.after(() => fixture.client.call("kv/deleterange", prefixRange("/haystack/")));
    const keys = await fixture.open(t, { word: "bodkin" });
    const notice = keys.page.getByText("A search of this many keys is not updated.");
    // On a slow host, a run can stop at its time limit.
    await notice.or(keys.button("Continue")).first().waitFor();
    while (!(await notice.isVisible())) {
      await keys.click("Continue");
      await notice.or(keys.button("Continue")).first().waitFor();
    }
    await putKeys(["/a-bodkin"]);
    await keys.click("Search again");
    await eventually(() => keys.page.locator(".match").allTextContents(), ["/a-bodkin"]);
  });

  test("marks the tree as old while it defers an update", async (t) => {
    await putKeys(["/deferred/a"]);
    const keys = await fixture.open(t, { prefix: "/deferred/" });
    await eventually(keys.rows, ["a"]);
    const slowly = (route) => delay(1000).then(() => route.continue());
    await keys.page.route("**/kv/range", slowly);
    await putKeys(["/deferred/b"]);
    await eventually(keys.rows, ["a", "b"]);
    await putKeys(["/deferred/c"]);
    const notice = keys.page.getByText(/This may be out of date. It is from /);
    await notice.waitFor();
    await eventually(keys.rows, ["a", "b", "c"]);
    await notice.waitFor({ state: "detached" });
  });

  test("keeps what the user types while a search starts", async (t) => {
    const keys = await fixture.open(t, {});
    // The next character arrives after the URL has changed, but before the view is told.
    await keys.search.evaluate((input) => {
      navigation.addEventListener("currententrychange", () => (input.value += "b"), { once: true });
    });
    await keys.search.fill("/typed-a");
    await keys.page.getByText("No key starts with this prefix.").waitFor();
    assert.equal(await keys.search.inputValue(), "/typed-ab");
  });

  test("shows the changes of other clients", async (t) => {
    await putKeys(["/live/a", "/live/dir/1", "/live/gone/1"]);
    const keys = await fixture.open(t, { prefix: "/live/", key: "/live/dir/1" });
    await eventually(keys.rows, ["a", "dir/ 1", "  1", "gone/ 1"]);
    await eventually(keys.value, "value of /live/dir/1");
    const other = fixture.cluster.client("root", fixture.cluster.members[2]);
    await other.putAll([
      ["/live/dir/1", "new"],
      ["/live/dir/2", ""],
    ]);
    await other.delete("/live/gone/1");
    await eventually(keys.rows, ["a", "dir/ 2", "  1", "  2"]);
    await eventually(keys.value, "new");
    await other.delete("/live/dir/1");
    await keys.pane.getByText("This key does not exist").waitFor();
    assert.equal(await keys.value(), "");
  });

  test("works with the keyboard alone", async (t) => {
    await putKeys(["/kb/dir/1", "/kb/dir/2", ...numbered(50).map((name) => `/kb/k${name}`)]);
    const keys = await fixture.open(t, { prefix: "/kb/" });
    const focused = () => keys.page.evaluate(() => document.activeElement.textContent);
    const press = async (key, expected) => {
      await keys.page.keyboard.press(key);
      await eventually(focused, expected);
    };
    await keys.row("Show more").waitFor();
    await keys.search.focus();
    await press("ArrowDown", "dir/2");
    await press("ArrowRight", "dir/2");
    await eventually(async () => (await keys.rows()).slice(1, 4), ["  1", "  2", "k0000"]);
    await press("ArrowRight", "1");
    await press("ArrowDown", "2");
    await press("Enter", "2");
    await eventually(keys.value, "value of /kb/dir/2");
    await press("Tab", "Edit");
    await press("Shift+Tab", "2");
    await press("ArrowLeft", "dir/2");
    await press("ArrowLeft", "dir/2");
    await keys.row("1").waitFor({ state: "detached" });
    await press("End", "Show more");
    // The focus stays in the tree when its row disappears.
    await press("Enter", "k0049");
    await fixture.client.delete("/kb/k0049");
    await eventually(focused, "k0048");
    await press("ArrowUp", "k0047");
    await press("Home", "dir/2");
  });

  test("shows a restricted user its own keys, without a denied request", async (t) => {
    const names = ["blue/a", "blue/b", "inbox/a", "red/private", "red/public", "red/public2"];
    await putKeys(names.map((name) => `/teams/${name}`));
    const keys = await fixture.open(t, { key: "/teams/red/public" }, { user: "bob" });
    await eventually(keys.rows, ["/ 3", "  teams/ 3", "    blue/ 2", "    red/ 1", "      public"]);
    await eventually(keys.value, "value of /teams/red/public");
    await keys.pane.getByText("Your roles do not allow writing this key.").waitFor();
    assert.equal(await keys.button("Edit").count(), 0);
    await keys.pane.getByRole("link", { name: "History" }).click();
    await keys.pane.getByText("Only users with the root role can see who made a change.").waitFor();

    await keys.go({ prefix: "/teams/red/pr", key: "/teams/red/private" });
    await keys.pane.getByText("Permission denied").waitFor();
    await keys.page.getByText("No key that you may read starts with this prefix.").waitFor();

    await keys.click("New key");
    for (const [key, problem] of [
      ["/teams/red/new", "Your roles do not allow writing this key."],
      ["/teams/inbox/new", "Your roles do not allow reading this key."],
    ]) {
      await keys.dialog.getByLabel("Key").fill(key);
      await keys.click("Review");
      await keys.dialog.getByText(problem).waitFor();
    }
    await keys.dialog.getByLabel("Key").fill("/teams/blue/new");
    await keys.click("Review");
    await keys.confirm("Create");
    await eventually(keys.title, "/teams/blue/new");
    assert.deepEqual(await deniedRequests(fixture.cluster, "bob"), []);
  });

  test("is empty for a user without roles", async (t) => {
    const keys = await fixture.open(t, {}, { user: "nobody" });
    await keys.page.getByText("The cluster has no key that you may read.").waitFor();
    assert.equal(await keys.button("New key").count(), 0);
    assert.deepEqual(await deniedRequests(fixture.cluster, "nobody"), []);
  });
});
