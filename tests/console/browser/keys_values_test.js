import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { assertAccessible } from "../harness/browser.js";
import { putKubernetesValues, SECRET_PASSWORD, STORED_VALUES } from "../kubernetes/fixture.js";
import { changedLines, eventually, useKeyBrowser } from "./key_browser.js";

const HTML = "<img src=x onerror=alert(1)>";
const ODD_USER = `${HTML}\u202e\x1b`;
const SHOWN_USER = `${HTML}\\xe2\\x80\\xae\\x1b`;
const AUTH = { users: { [ODD_USER]: ["root"] } };
// A code box renders only the visible lines, and the whole Secret must be among them.
const TALL = { viewport: { width: 1280, height: 1400 } };
const SECRET = STORED_VALUES.find(({ key }) => key === "/registry/secrets/shop/database");

async function assertMasked(page) {
  const html = await page.content();
  for (const text of [SECRET_PASSWORD, btoa(SECRET_PASSWORD)]) assert.ok(!html.includes(text));
}

// Fails if anything but a code box, a diff or an abbreviated name is wider than its box.
async function assertFits(page) {
  const overflowing = await page.evaluate(() =>
    [...document.querySelectorAll("html, body, main, main *, dialog, dialog *")]
      .filter((element) => !element.closest(".CodeMirror, .diff, .tree-name, input"))
      .filter(({ clientWidth, scrollWidth }) => clientWidth > 0 && scrollWidth > clientWidth + 1)
      .filter(
        (element) =>
          element.tagName === "HTML" || getComputedStyle(element).overflowX !== "visible",
      )
      .map(({ tagName, className }) => `${tagName}.${className}`),
  );
  assert.deepEqual(overflowing, []);
}

describe("values", () => {
  const fixture = useKeyBrowser(AUTH, "port");
  const formats = (keys) => keys.pane.locator(".segmented button").allTextContents();

  test("are shown as text, JSON, YAML and hex", async (t) => {
    const json = '{"id":9007199254740993,"a":[true]}';
    await fixture.client.putAll([
      ["/formats/json", json],
      ["/formats/yaml", "a: 1 # one\nb: 2"],
      ["/formats/text", "grüß\n\ndich"],
      ["/formats/binary", Buffer.from([0xff, 0x00, 0x41])],
      ["/formats/empty", ""],
    ]);
    const keys = await fixture.open(t, { prefix: "/formats/", key: "/formats/json" });
    await eventually(keys.value, /^{\n {2}"id": 9007199254740993,\n {2}"a": \[/);
    for (const [format, expected] of [
      ["YAML", /^id: 9007199254740993\na:\n *- true/],
      ["Text", json],
      ["Hex", /7b 22 69 64/],
    ]) {
      await keys.click(format);
      await eventually(keys.value, expected);
    }
    for (const [name, expected, offered] of [
      ["yaml", "a: 1 # one\nb: 2", ["YAML", "Text", "Hex"]],
      ["text", "grüß\n\ndich", ["Text", "Hex"]],
      ["binary", /ff 00 41/, ["Hex"]],
      ["empty", "", ["Text", "Hex"]],
    ]) {
      await keys.row(name).click();
      await eventually(() => formats(keys), offered);
      await eventually(keys.value, expected);
    }
    await keys.pane.getByText("Empty", { exact: true }).waitFor();
  });

  test("of Kubernetes are decoded, masked if secret, and read-only", async (t) => {
    await putKubernetesValues(fixture.client);
    const deployment = "/registry/deployments/shop/checkout";
    const keys = await fixture.open(t, { key: deployment }, TALL);
    await keys.pane.getByText("Kubernetes apps/v1 Deployment").waitFor();
    await eventually(keys.value, /^kind: Deployment$/m);
    await eventually(keys.value, /^ {2}managedFields: \[…\]$/m);
    await keys.click("Show managedFields");
    await eventually(keys.value, /^ {2}- manager: kubectl$/m);
    await keys.pane.getByText("Change them with kubectl.").waitFor();
    await keys.go({ key: deployment, tab: "history" });
    await eventually(
      async () => (await changedLines(keys.pane)).join("\n"),
      /^\+ {2}replicas: 3$/m,
    );
    await keys.changes.nth(1).getByRole("button").click();
    await eventually(
      async () => (await changedLines(keys.pane)).join("\n"),
      /^\+ {2}replicas: 2$/m,
    );
    assert.equal(await keys.pane.getByRole("button", { name: /^(Edit|Delete|Revert)/ }).count(), 0);

    await keys.go({ key: "/registry/example.com/vaults/shop/payments" });
    await keys.pane.getByText("Encrypted by Kubernetes (aescbc)").waitFor();
    assert.deepEqual(await formats(keys), ["Hex"]);

    await keys.go({ key: SECRET.key });
    for (const [format, masked] of [
      ["JSON", /"password": "••••••••"/],
      ["Hex", /hidden until/],
      ["YAML", /password: ••••••••/],
    ]) {
      await keys.click(format);
      await eventually(keys.value, masked);
      await assertMasked(keys.page);
    }
    await keys.click("Reveal secret");
    await eventually(async () => (await keys.value()).includes(btoa(SECRET_PASSWORD)), true);
    await keys.click("Mask secret");
    await eventually(keys.value, /password: ••••••••/);
    await assertMasked(keys.page);

    await keys.click("New key");
    await keys.dialog.getByLabel("Key").fill("/registry/pods/shop/new");
    await keys.click("Review");
    await keys.dialog.getByText("Change them with kubectl.").waitFor();
  });

  test("of a Secret stay masked in the history and in dialogs until revealed", async (t) => {
    // An API server with another prefix has Secrets that the console may change.
    const key = "/other/secrets/shop/database";
    await fixture.client.put(key, SECRET.value);
    await fixture.client.put(key, SECRET_PASSWORD);
    const keys = await fixture.open(t, { key, tab: "history" }, TALL);
    const assertRevealable = async (scope) => {
      await scope.locator(".diff").waitFor();
      await assertMasked(keys.page);
      await keys.click("Reveal secret");
      await scope.locator(".diff").getByText(btoa(SECRET_PASSWORD)).first().waitFor();
      await keys.click("Mask secret");
      await assertMasked(keys.page);
    };
    await keys.pane.locator(".diff").waitFor();
    await assertMasked(keys.page);
    await keys.changes.nth(1).getByRole("button").click();
    await keys.button("Revert to this value").waitFor();
    await assertRevealable(keys.pane);
    await keys.click("Revert to this value");
    await keys.dialog.locator(".diff").waitFor();
    await assertMasked(keys.page);
    await keys.confirm("Revert");
    assert.deepEqual((await fixture.client.get(key)).value, SECRET.value);
    await eventually(() => keys.changes.count(), 3);
    await keys.click("Delete");
    await assertRevealable(keys.dialog);
    await keys.click("Cancel");

    // The editor cannot mask, so it is offered only for a revealed value.
    await keys.pane.getByRole("link", { name: "Value" }).click();
    await eventually(keys.value, /password: ••••••••/);
    assert.equal(await keys.button("Edit").count(), 0);
    await keys.click("Reveal secret", "Edit");
    await keys.dialog.getByText("6b 38 73 00").first().waitFor();
  });

  test("of a Secret stay masked in a diff with a version that is not one", async (t) => {
    const key = "/manifests/database";
    for (const kind of ["Secret", "Secrte"]) {
      const object = { apiVersion: "v1", kind, stringData: { password: SECRET_PASSWORD } };
      await fixture.client.put(key, JSON.stringify(object));
    }
    const keys = await fixture.open(t, { key, tab: "history" }, TALL);
    await keys.pane.locator(".diff").waitFor();
    await assertMasked(keys.page);
  });

  test("keys and authors with markup, control characters and invalid UTF-8 stay text", async (t) => {
    const names = [
      [Buffer.from("\0\r\n\x1b[31m"), "\\x00\\x0d\\x0a\\x1b[31m"],
      [Buffer.from(`"'>${HTML}`), `"'>${HTML}`],
      [Buffer.from("%41&tab=history#?+"), "%41&tab=history#?+"],
      [Buffer.from("\\x41"), "\\\\x41"],
      [Buffer.from("a\u202egnp.exe"), "a\\xe2\\x80\\xaegnp.exe"],
      [Buffer.from([0xff, 0xc3, 0x28, 0xff]), "\\xff\\xc3(\\xff"],
    ];
    const keyOf = (name) => Buffer.concat([Buffer.from("/odd/"), name]);
    const author = fixture.cluster.client(ODD_USER);
    const value = (i) => `<script>alert(${i})</script>${HTML}\x1b\u202e\x07`;
    const shownValue = (i) => `<script>alert(${i})</script>${HTML}\\x1b\\xe2\\x80\\xae\\x07`;
    const revision = await author.put(keyOf(names[1][0]), value(1));
    await author.putAll(
      names.map(([name], i) => [keyOf(name), value(i)]).filter((_, i) => i !== 1),
    );

    const keys = await fixture.open(t, { prefix: "/odd/" });
    const shownNames = names.map(([, shown]) => shown);
    await eventually(keys.rows, shownNames);
    for (const [i, shown] of shownNames.entries()) {
      await keys.row(shown).click();
      await eventually(keys.title, `/odd/${shown}`);
      await eventually(keys.value, shownValue(i));
    }
    await keys.page.reload();
    await eventually(keys.value, shownValue(5));
    await keys.search.fill("/odd/\\xff");
    await eventually(keys.rows, shownNames.slice(5));
    await keys.click("Delete");
    await keys.confirm("Delete");
    assert.equal(await fixture.client.get(keyOf(names[5][0])), undefined);

    await keys.go({ prefix: "/odd/", key: keyOf(names[1][0]), tab: "history" });
    await eventually(keys.history, [`Created Revision ${revision} by ${SHOWN_USER}`]);
    await eventually(() => changedLines(keys.pane), [`+${shownValue(1)}`]);
    await keys.click("Delete");
    await eventually(() => changedLines(keys.dialog), [`-${shownValue(1)}`]);
    assert.equal(await keys.page.locator("body :is(img[src=x], script:not([src]))").count(), 0);
    assert.doesNotMatch(await keys.page.locator("body").textContent(), /(?!\n)\p{Cc}|\u202e/u);
  });

  test("of 1.4 MiB can be read, edited and compared", async (t) => {
    const half = "x".repeat(0.7 * 2 ** 20);
    const zeros = Buffer.alloc(2 * half.length);
    const lines = "a line of text\n".repeat(zeros.length / 15);
    await fixture.client.put("/large/lines", lines);
    await fixture.client.put("/large/zeros", zeros);
    for (const word of ["old", "new"]) await fixture.client.put("/large/line", half + word + half);

    const keys = await fixture.open(t, { key: "/large/lines" });
    await eventually(keys.value, /^a line of text\n/);
    await keys.click("Edit");
    await keys.page.keyboard.insertText("first ");
    await keys.click("Review");
    await eventually(() => changedLines(keys.dialog), ["-a line of text", "+first a line of text"]);
    await keys.confirm("Save");
    assert.ok((await fixture.client.get("/large/lines")).value.toString() === `first ${lines}`);

    await keys.go({ key: "/large/zeros" });
    await keys.click("Edit");
    assert.equal(await keys.button("Hex").getAttribute("aria-pressed"), "true");
    await keys.click("Cancel");

    await keys.go({ key: "/large/line", tab: "history" });
    await eventually(
      async () =>
        (await changedLines(keys.pane)).map((line) => line.replace(/x{2,}|\d[\d,]*/g, "")),
      ["old", "new"].map(
        (word, i) => `${"-+"[i]}[ unchanged characters]${word}[ unchanged characters]`,
      ),
    );
  });

  for (const colorScheme of ["light", "dark"]) {
    test(`are accessible, and fit in 800 px, in the ${colorScheme} theme`, async (t) => {
      const key = `/${colorScheme}/${"level/".repeat(12)}${"long".repeat(60)}`;
      const author = fixture.cluster.client(ODD_USER);
      const lease = await author.grant(3600);
      for (const n of [1, 2]) {
        const list = Array(50).fill(null);
        await author.put(key, JSON.stringify({ n, text: "wide".repeat(99), list }), lease);
      }
      const viewport = { width: 800, height: 700 };
      const keys = await fixture.open(t, { key }, { colorScheme, viewport });
      const check = async (ready) => {
        await ready.first().waitFor();
        await assertFits(keys.page);
        await assertAccessible(keys.page);
      };
      await keys.page.getByRole("treeitem", { selected: true }).waitFor();
      await check(keys.pane.locator(".cm-number"));
      await keys.pane.getByRole("link", { name: "History" }).click();
      await keys.pane.locator(".diff").waitFor();
      await check(keys.pane.locator(".author"));
      await keys.click("Edit");
      await check(keys.dialog.locator(".cm-number"));
      await keys.enterValue('{"mine":1}');
      await author.put(key, "theirs");
      await keys.click("Review", "Save");
      await check(keys.button("Save anyway"));
    });
  }
});
