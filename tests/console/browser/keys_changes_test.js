import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { changedLines, eventually, useKeyBrowser } from "./key_browser.js";

const writer = [{ type: "READWRITE", prefix: "/" }];
const AUTH = { roles: { writer }, users: { alice: ["writer"], bob: ["writer"] } };

describe("changes of keys", () => {
  const fixture = useKeyBrowser(AUTH, "nginx-basic");
  const stored = async (key) => (await fixture.client.get(key))?.value.toString("latin1");
  const assertDiff = (scope, ...lines) => eventually(() => changedLines(scope), lines);
  const clientOf = (user, member) => fixture.cluster.client(user, fixture.cluster.members[member]);
  const deleteKey = async (client, key) =>
    (await client.call("kv/deleterange", { key: btoa(key) })).header.revision;

  test("are listed with diffs and authors, across deletions and a compaction", async (t) => {
    const key = "/history/key";
    const [alice, bob] = [clientOf("alice", 1), clientOf("bob", 2)];
    const first = await alice.put(key, "one");
    const second = await bob.put(key, "two");
    const deletion = await deleteKey(alice, key);
    const lease = await bob.grant(3600);
    const third = await bob.put(key, "three", lease);
    const keys = await fixture.open(t, { key, tab: "history" });
    const lines = [
      `Created Revision ${third} by bob`,
      `Deleted Revision ${deletion} by alice`,
      `Updated Revision ${second} by bob`,
      `Created Revision ${first} by alice`,
    ];
    await eventually(keys.history, lines);
    await assertDiff(keys.pane, "+three");
    await keys.changes.nth(1).getByRole("button").click();
    await assertDiff(keys.pane, "-two");
    await keys.changes.nth(2).getByRole("button").click();
    await assertDiff(keys.pane, "-one", "+two");
    assert.match(keys.page.url(), new RegExp(`&rev=${second}$`));

    const { header } = await alice.call("lease/revoke", { ID: lease });
    await keys.button("Show newer changes").waitFor();
    assert.deepEqual(await keys.history(), lines);
    await keys.click("Show newer changes");
    lines.unshift(`Deleted Revision ${header.revision} by alice by revoking its lease`);
    await eventually(keys.history, lines);

    await fixture.client.call("kv/compaction", { revision: second, physical: true });
    await keys.page.reload();
    await eventually(keys.history, [...lines.slice(0, 4), `Written Revision ${first} by alice`]);
    await keys.pane.getByText("The previous value has been removed by a compaction.").waitFor();
    await assertDiff(keys.pane, "+two");
  });

  test("are loaded page by page, and a link finds an old one", async (t) => {
    const key = "/history/long";
    const revisions = [];
    for (let i = 0; i < 45; i++) revisions.push(await fixture.client.put(key, `value ${i}`));
    const keys = await fixture.open(t, { key, tab: "history", rev: revisions[10] });
    await assertDiff(keys.pane, "-value 9", "+value 10");
    await eventually(() => keys.changes.count(), 40);
    await keys.click("Show older changes");
    const line = (revision, i) => `${i ? "Updated" : "Created"} Revision ${revision} by root`;
    await eventually(keys.history, revisions.map(line).reverse());
  });

  test("create, edit, revert, delete and restore a key, each after a confirmation", async (t) => {
    const key = "/cycle/key";
    const keys = await fixture.open(t, { prefix: "/cycle/" }, { user: "alice" });
    await keys.click("New key");
    await keys.page.keyboard.type("key");
    await keys.enterValue("one");
    await keys.page.keyboard.press("Escape");
    await keys.click("Review");
    await assertDiff(keys.dialog, "+one");
    assert.equal(await stored(key), undefined);
    await keys.confirm("Create");
    await eventually(keys.value, "one");
    await eventually(keys.rows, ["key"]);

    await keys.click("Edit");
    await keys.enterValue("draft");
    await keys.click("Review", "Back");
    await keys.enterValue("two");
    await keys.click("Review");
    await assertDiff(keys.dialog, "-one", "+two");
    assert.equal(await stored(key), "one");
    await keys.confirm("Save");
    await eventually(keys.value, "two");

    await keys.pane.getByRole("link", { name: "History" }).click();
    await keys.changes.nth(1).getByRole("button").click();
    await keys.click("Revert to this value");
    await assertDiff(keys.dialog, "-two", "+one");
    assert.equal(await stored(key), "two");
    await keys.confirm("Revert");
    await eventually(() => keys.changes.count(), 3);

    await keys.click("Delete");
    await assertDiff(keys.dialog, "-one");
    // The key that opened the dialog may still be pressed.
    await keys.page.keyboard.press("Enter");
    await keys.click("Cancel");
    assert.equal(await stored(key), "one");
    await keys.click("Delete");
    await keys.confirm("Delete");
    await eventually(keys.rows, []);
    assert.equal(await stored(key), undefined);

    await eventually(() => keys.changes.count(), 4);
    await keys.changes.first().getByRole("button").click();
    await keys.click("Restore the deleted value");
    await keys.confirm("Revert");
    assert.equal(await stored(key), "one");
    assert.equal((await fixture.client.get(key)).version, "1");
  });

  test("keep the lease, a byte order mark and line ends", async (t) => {
    const lease = await fixture.client.grant(3600);
    await fixture.client.put("/bytes/crlf", "\ufeffa\r\nb\r\n", lease);
    await fixture.client.put("/bytes/mixed", "a\r\nb\nc\rd");
    const keys = await fixture.open(t, { key: "/bytes/crlf" });
    const appendToFirstLine = async () => {
      await keys.click("Edit");
      await keys.page.keyboard.press("End");
      await keys.page.keyboard.type("1\n2");
      await keys.click("Review");
      await keys.confirm("Save");
    };
    await keys.pane.getByRole("link", { name: BigInt(lease).toString(16) }).waitFor();
    await appendToFirstLine();
    assert.equal(await stored("/bytes/crlf"), "\xef\xbb\xbfa1\r\n2\r\nb\r\n");
    assert.equal((await fixture.client.get("/bytes/crlf")).lease, lease);
    await keys.go({ key: "/bytes/mixed" });
    await appendToFirstLine();
    assert.equal(await stored("/bytes/mixed"), "a1\r\n2\r\nb\nc\rd");
  });

  test("give a deleted key its lease again, and never make it permanent", async (t) => {
    const key = "/leased/lock";
    const { client } = fixture;
    const lease = await client.grant(3600);
    await client.put(key, "holder", lease);
    await client.delete(key);
    const keys = await fixture.open(t, { key, tab: "history" });
    const assertRefused = async () => {
      await keys.dialog.getByText("has expired or was revoked").waitFor();
      assert.equal(await keys.dialog.getByRole("button", { name: /^(Save|Revert)/ }).count(), 0);
      await keys.click("Cancel");
      assert.equal(await stored(key), undefined);
    };
    await keys.click("Restore the deleted value");
    await keys.dialog.getByText(`gets its lease ${BigInt(lease).toString(16)} again`).waitFor();
    await keys.confirm("Revert");
    assert.equal((await client.get(key)).lease, lease);

    await keys.pane.getByRole("link", { name: "Value" }).click();
    await keys.click("Edit", "Review");
    await client.delete(key);
    await keys.click("Save");
    await keys.confirm("Save anyway");
    const { lease: attached, mod_revision } = await client.get(key);
    assert.equal(attached, lease);

    await keys.pane.getByText(mod_revision, { exact: true }).first().waitFor();
    await keys.click("Edit", "Review");
    await client.call("lease/revoke", { ID: lease });
    await keys.click("Save");
    await assertRefused();
    await keys.pane.getByText("This key does not exist").waitFor();
    await keys.pane.getByRole("link", { name: "History", exact: true }).click();
    await keys.click("Restore the deleted value");
    await assertRefused();
  });

  test("are checked as JSON or YAML, and can be formatted", async (t) => {
    await fixture.client.put("/syntax/a", '{"a":1}');
    const keys = await fixture.open(t, { key: "/syntax/a" });
    await keys.click("Edit");
    await keys.enterValue('{"a":1.0,}');
    const problem = "Invalid JSON: trailing comma at line 1, column 9.";
    await keys.dialog.getByRole("status").getByText(problem).waitFor();
    await keys.click("Review");
    await keys.dialog.locator(".notice", { hasText: problem }).waitFor();
    await keys.button("Save anyway").waitFor();
    await keys.click("Back");
    await keys.enterValue('{"a":1.0}');
    await keys.click("Format JSON", "Review");
    await keys.confirm("Save");
    assert.equal(await stored("/syntax/a"), '{\n  "a": 1.0\n}');

    await keys.go({ key: "/syntax/b.yaml" });
    await keys.click("Create");
    await keys.enterValue("a: 1\na: 2\n");
    await keys.dialog.getByText("Invalid YAML: duplicated mapping key at line 2").waitFor();
    await keys.enterValue("a:\n     b: 0755 # mode\n");
    await keys.click("Format YAML", "Review");
    await keys.confirm("Create");
    assert.equal(await stored("/syntax/b.yaml"), "a:\n  b: 0755 # mode\n");
  });

  test("accept binary keys and values, and reject bad input", async (t) => {
    const key = Buffer.from([0x2f, 0xff, 0x00]);
    const keys = await fixture.open(t, {});
    const assertRejected = async (button, problem) => {
      await keys.click(button);
      await keys.dialog.getByRole("alert").getByText(problem).waitFor();
    };
    await keys.click("New key");
    await assertRejected("Review", "Enter a key.");
    await keys.dialog.getByLabel("Key").fill("/\\xff\\x00");
    await keys.click("Hex");
    await keys.enterValue("ff 0");
    await assertRejected("Review", "pairs of hexadecimal digits");
    await keys.enterValue("ff 00\n0D0a");
    await assertRejected("Text", "not valid UTF-8");
    await keys.click("Review");
    await keys.confirm("Create");
    assert.equal(await stored(key), "\xff\0\r\n");

    await keys.click("Edit");
    await keys.page.keyboard.type("80");
    await keys.click("Review");
    await keys.confirm("Save");
    assert.equal(await stored(key), "\x80\xff\0\r\n");
  });

  test("that conflict write nothing until they are confirmed again", async (t) => {
    const key = "/conflict/key";
    const other = clientOf("bob", 1);
    const keys = await fixture.open(t, { key });
    // Another client writes between the review and the confirmation.
    const assertConflict = async (verb, theirs, message, ...diff) => {
      await keys.button(verb).waitFor();
      await (theirs === undefined ? other.delete(key) : other.put(key, theirs));
      await keys.click(verb);
      await keys.dialog.getByRole("alert").getByText(message).waitFor();
      await assertDiff(keys.dialog, ...diff);
      assert.equal(await stored(key), theirs);
    };
    await keys.click("Create");
    await keys.enterValue("created");
    await keys.click("Review");
    await assertConflict("Create", "a", "The key exists already", "-a", "+created");
    await keys.confirm("Create anyway");
    await eventually(keys.value, "created");

    await keys.click("Edit");
    await keys.enterValue("edited");
    // The live update behind the dialog must not move the guard.
    await other.put(key, "b");
    await eventually(keys.value, "b");
    await keys.click("Review", "Save");
    await assertDiff(keys.dialog, "-b", "+edited");
    assert.equal(await stored(key), "b");
    await assertConflict("Save anyway", "c", "has changed the key", "-c", "+edited");
    await assertConflict("Save anyway", undefined, "has deleted the key", "+edited");
    await keys.confirm("Save anyway");
    await eventually(keys.value, "edited");

    await keys.pane.getByRole("link", { name: "History" }).click();
    await keys.changes.nth(2).getByRole("button").click();
    await keys.click("Revert to this value");
    await assertConflict("Revert", "d", "has changed the key", "-d", "+c");
    await keys.confirm("Revert anyway");
    assert.equal(await stored(key), "c");

    await keys.pane.getByRole("link", { name: "Value" }).click();
    await eventually(keys.value, "c");
    await keys.click("Delete");
    await assertConflict("Delete", "e", "has changed the key", "-e");
    await assertConflict("Delete anyway", undefined, "has deleted the key");
    assert.deepEqual(await keys.dialog.getByRole("button").allTextContents(), ["Cancel"]);
  });

  test("get their authors from a member that has been down", async (t) => {
    const key = "/history/outage";
    const { cluster } = fixture;
    const leader = await cluster.leader();
    // The first member serves the page.
    const member = cluster.members.findLast((candidate) => candidate !== leader);
    const revision = await cluster.client("alice", member).put(key, "value");
    // A clean stop writes the audit record.
    await member.process.kill("SIGTERM");
    const keys = await fixture.open(t, { key, tab: "history" });
    await keys.pane.getByText(`The audit log of ${member.name} was not searched`).waitFor();
    await cluster.restart();
    await eventually(keys.history, [`Created Revision ${revision} by alice`]);
  });
});
