// The editor stores what the user entered, shows what a write erases, and loses no draft.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { passwordOf } from "../harness/auth.js";
import { assertUsable } from "../harness/console_page.js";
import { changedLines, eventually, useKeyBrowser } from "./key_browser.js";

const CLIPBOARD = { permissions: ["clipboard-read", "clipboard-write"] };

describe("the value editor", () => {
  const fixture = useKeyBrowser({ roles: {}, users: {} }, "port");
  const stored = async (key) => (await fixture.client.get(key))?.value.toString();

  async function edit(t, key, value) {
    await fixture.client.put(key, value);
    const keys = await fixture.open(t, { key }, CLIPBOARD);
    await keys.click("Edit");
    return keys;
  }

  async function press({ page }, ...names) {
    for (const name of names) await page.keyboard.press(name);
  }

  async function paste(keys, text) {
    await keys.page.evaluate((data) => navigator.clipboard.writeText(data), text);
    await press(keys, "Control+v");
  }

  // Saves the draft, checks the stored value, and opens the editor again.
  async function assertSaves(keys, key, expected) {
    await keys.click("Review");
    await keys.confirm("Save");
    const { value, mod_revision } = await fixture.client.get(key);
    assert.equal(value.toString(), expected);
    await keys.pane.locator("dd").first().getByText(mod_revision, { exact: true }).waitFor();
    await keys.click("Edit");
  }

  // Passes the next write to `handle`. The tree's transactions have no guard.
  async function onNextWrite({ page }, handle) {
    let isDone = false;
    await page.route("**/v3/kv/txn", (route) => {
      if (isDone || !route.request().postDataJSON().compare) return route.fallback();
      isDone = true;
      return handle(route);
    });
  }

  // Clicks the button. The member applies the write, but the page receives no response.
  async function loseResponse(keys, verb) {
    await onNextWrite(keys, async (route) => {
      await route.fetch();
      await route.abort();
    });
    await keys.click(verb);
    await keys.dialog.getByText("may or may not have been applied").waitFor();
  }

  test("stores pasted line endings, shows them, and converts them", async (t) => {
    const key = "/endings/paste";
    const keys = await edit(t, key, "");
    await paste(keys, "[s]\r\nx=1\r\n");
    await assertSaves(keys, key, "[s]\r\nx=1\r\n");
    assert.equal(await keys.button("CRLF").getAttribute("aria-pressed"), "true");
    await paste(keys, "a\rb\n");
    await keys.dialog.getByText("Mixed endings: 1 line with LF, 2 lines with CRLF.").waitFor();
    await assertUsable(keys.page);
    await assertSaves(keys, key, "a\rb\n[s]\r\nx=1\r\n");
    await keys.click("LF");
    await assertSaves(keys, key, "a\rb\n[s]\nx=1\n");
    await keys.click("CRLF");
    await assertSaves(keys, key, "a\rb\r\n[s]\r\nx=1\r\n");
  });

  test("treats CRLF as one character, also when it cuts and formats", async (t) => {
    const key = "/endings/keys";
    const keys = await edit(t, key, "a\r\nb\r\nc\nd\r\ne");
    await press(keys, "End", "End", "1", "ArrowRight", "2", "Home", "ArrowLeft", "3");
    await assertSaves(keys, key, "a13\r\n2b\r\nc\nd\r\ne");
    await press(keys, "Shift+ArrowDown", "Control+x", "ArrowDown", "Control+v");
    await assertSaves(keys, key, "2b\r\na13\r\nc\nd\r\ne");
    await press(keys, "End", "Delete", "ArrowDown", "Home", "Backspace", "Control+End", "Enter");
    await assertSaves(keys, key, "2ba13c\nd\r\ne\r\n");
    await press(keys, "Control+a");
    await paste(keys, '{"a":1}\r\n');
    await keys.click("Format JSON");
    await assertSaves(keys, key, '{\r\n  "a": 1\r\n}\r\n');
  });

  test("stores one byte order mark at most, and can remove it", async (t) => {
    const keys = await edit(t, "/mark", "\ufeffold");
    await press(keys, "Control+a");
    await paste(keys, "\ufeffa\r\nb");
    await assertSaves(keys, "/mark", "\ufeffa\r\nb");
    await press(keys, "End", "Insert", "x");
    await keys.click("Remove byte order mark");
    await assertSaves(keys, "/mark", "ax\r\nb");
  });

  test("adds no indentation, and marks trailing spaces", async (t) => {
    const key = "/indent/a.json";
    const keys = await edit(t, key, '{\n    "a": 1');
    await press(keys, "Control+End", "Enter", "Enter", "Space", "}", "Shift+Enter");
    await assertSaves(keys, key, '{\n    "a": 1\n\n }\n');
    await press(keys, "End", "Space");
    await keys.dialog.locator(".CodeMirror .cm-trailing-space").waitFor();
    await keys.click("Review");
    await keys.dialog.locator("ins .cm-trailing-space").waitFor();
  });

  test("shows every change of a long line, in a conflict and in the history", async (t) => {
    const key = "/diff/line";
    const line = (...words) => words.join(" filler".repeat(2000) + " ");
    const keys = await edit(t, key, line("first", "second", "third"));
    await keys.enterValue(line("mine", "second", "third"));
    await keys.click("Review");
    await fixture.client.put(key, line("first", "theirs", "too"));
    await keys.click("Save");
    await keys.button("Save anyway").waitFor();
    const assertShown = async (scope) => {
      await scope.locator(".diff").waitFor();
      const lines = (await changedLines(scope)).join("\n");
      assert.match(lines, /^-first.*theirs.*too\n\+mine.*second.*third$/);
      assert.ok(lines.length < 1000);
    };
    await assertShown(keys.dialog);
    await assertUsable(keys.page);
    await keys.confirm("Save anyway");
    await keys.go({ key, tab: "history" });
    await assertShown(keys.pane);
  });

  test("shows a large diff page by page", async (t) => {
    const key = "/diff/pages";
    await fixture.client.put(key, "line\n".repeat(2500) + "last");
    const keys = await fixture.open(t, { key, tab: "history" });
    await keys.pane.getByText("This is page 1 of 2.").waitFor();
    await keys.click("Next page");
    // An update of the panel keeps the page.
    await fixture.client.put(key, "line\n".repeat(2500) + "end");
    await keys.button("Show newer changes").waitFor();
    assert.equal((await changedLines(keys.pane)).at(-1), "+last");
    await keys.click("Delete");
    await keys.dialog.getByText("2,501 lines removed, 0 lines added.").waitFor();
    await keys.click("Next page");
    assert.equal((await changedLines(keys.dialog)).at(-1), "-end");
  });

  test("says that formatted JSON hides changes, and shows them", async (t) => {
    const key = "/diff/json";
    await fixture.client.put(key, '{"a":1,\r\n"b":2}');
    await fixture.client.put(key, '{"a":1,\n"b":3}');
    const keys = await fixture.open(t, { key, tab: "history" });
    await keys.pane.getByText("Formatting as JSON hides changes").waitFor();
    await keys.click("Compare exact text");
    assert.deepEqual(await changedLines(keys.pane), [
      '-{"a":1,\\x0d',
      '-"b":2}',
      '+{"a":1,',
      '+"b":3}',
    ]);
  });

  for (const [verb, steps] of [
    ["Save", ["Edit", "Review"]],
    ["Delete", ["Delete"]],
  ]) {
    test(`stays open during a slow ${verb}`, async (t) => {
      const key = `/slow/${verb}`;
      await fixture.client.put(key, "old");
      const keys = await fixture.open(t, { key });
      const held = Promise.withResolvers();
      await onNextWrite(keys, held.resolve);
      await keys.click(...steps, verb);
      const route = await held.promise;
      assert.ok(await keys.button("Cancel").isDisabled());
      assert.equal(
        await keys.dialog.getByRole("button", { name: "Back", disabled: false }).count(),
        0,
      );
      await press(keys, "Escape", "Escape", "Escape");
      await keys.dialog.getByText("can no longer be cancelled").waitFor();
      await route.continue();
      await keys.page.getByText(`The key was ${verb.toLowerCase()}d.`).waitFor();
    });
  }

  test("recognizes its own write after a lost response", async (t) => {
    const key = "/lost/key";
    const keys = await fixture.open(t, { key });
    await keys.click("Create");
    await keys.enterValue("one");
    await keys.click("Review");
    await loseResponse(keys, "Create");
    await keys.confirm("Create");
    await keys.page.getByText("The key already has this value.").waitFor();
    assert.equal((await fixture.client.get(key)).version, "1");

    await keys.click("Edit");
    await keys.enterValue("two");
    await keys.click("Review");
    await loseResponse(keys, "Save");
    assert.equal(await keys.button("Cancel").count(), 0);
    await keys.click("Back");
    await keys.enterValue("three");
    await keys.click("Review", "Save");
    await keys.dialog.getByText("Your earlier attempt was applied").waitFor();
    await eventually(() => changedLines(keys.dialog), ["-two", "+three"]);
    await keys.confirm("Save");
    await eventually(keys.value, "three");

    await keys.click("Delete");
    await loseResponse(keys, "Delete");
    await keys.confirm("Delete");
    assert.equal(await stored(key), undefined);
  });

  test("asks before a reload or a logout discards a draft", async (t) => {
    const key = "/draft/key";
    const keys = await edit(t, key, "old");
    const { page } = keys;
    const questions = [];
    page.on("dialog", (dialog) => {
      questions.push(dialog.type());
      void dialog.dismiss();
    });
    await page.reload();
    await keys.click("Edit");
    assert.deepEqual(questions, []);

    await keys.enterValue("draft");
    await page.evaluate(() => location.reload());
    await eventually(() => questions, ["beforeunload"]);
    await keys.go({ key: "/draft/other" });

    const json = { code: 16, message: "etcdserver: invalid auth token" };
    await page.route("**/v3/**", (route) => route.fulfill({ status: 403, json }));
    await keys.button("Log out").click();
    await eventually(() => questions, ["beforeunload", "confirm"]);
    await page.unroute("**/v3/**");
    await page.getByLabel("Password").fill(passwordOf("root"));
    await keys.click("Log in", "Review");
    await keys.confirm("Save");
    assert.equal(await stored(key), "draft");
    await page.reload();
    assert.equal(questions.length, 2);
  });
});
