// The fixture of the key browser's tests, and the parts of its page.

import assert from "node:assert/strict";
import { after, before } from "node:test";
import { launchBrowser, openPage } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import { submitLogin } from "../harness/console_page.js";
import { observeListings } from "../harness/listing_limit.js";
import { waitFor } from "../harness/wait.js";

// Returns the fragment of the key browser. Parameters are strings or Buffers.
export function keysRoute(params = {}) {
  const encode = (value) => Buffer.from(value).toString("hex").replace(/../g, "%$&");
  const pairs = Object.entries(params).map(([name, value]) => `${name}=${encode(value)}`);
  return `#/keys?${pairs.join("&")}`;
}

// Waits until `read` returns a value that deeply equals `expected`, or matches it if it is a RegExp.
export function eventually(read, expected) {
  return waitFor(`the expected state ${String(expected).slice(0, 200)}`, async () => {
    if (expected instanceof RegExp) assert.match(await read(), expected);
    else assert.deepEqual(await read(), expected);
    return true;
  });
}

// Returns the lines of the diff in `scope` that were removed or added, as in "-old" and "+new".
export function changedLines(scope) {
  return scope
    .locator(".diff :is(del, ins)")
    .evaluateAll((lines) => lines.map((l) => (l.tagName === "DEL" ? "-" : "+") + l.textContent));
}

export class KeyBrowser {
  constructor(page) {
    this.page = page;
    this.search = page.getByRole("searchbox");
    this.pane = page.getByRole("region", { name: "Selected key" });
    this.dialog = page.getByRole("dialog");
    this.changes = page.locator(".timeline > li");
  }

  // Follows a link within the page, and returns when the view has received it.
  go(params) {
    return this.page.evaluate(
      (fragment) =>
        new Promise((resolve) => {
          addEventListener("hashchange", () => resolve(), { once: true });
          location.hash = fragment;
        }),
      keysRoute(params),
    );
  }

  // Returns the tree's rows, indented by level, with the number of keys after a folder.
  rows = () =>
    this.page.locator("[role=treeitem]").evaluateAll((rows) =>
      rows.map((row) => {
        const parts = [...row.children].map((part) => part.textContent).filter(Boolean);
        return "  ".repeat(row.ariaLevel - 1) + parts.join(" ");
      }),
    );

  row(name) {
    const label = this.page.getByText(name, { exact: true });
    return this.page.getByRole("treeitem").filter({ has: label });
  }

  title = () => this.pane.locator("h2").textContent();

  // Returns the lines of the value that are rendered, which are those near the visible ones.
  value = async () => {
    const lines = await this.pane.locator(".CodeMirror-code pre:visible").allTextContents();
    // CodeMirror puts a zero-width space on an empty line, and indents with no-break spaces.
    return lines.map((line) => line.replace(/^\u200b$/, "").replaceAll("\xa0", " ")).join("\n");
  };

  // Returns a line for each change, such as "Created Revision 5 by alice".
  history = () =>
    this.changes.locator(".timeline-head").evaluateAll((heads) =>
      heads.map((head) => {
        const text = head.querySelector(".timeline-text").textContent.replace(/ (from|on) .*/, "");
        return `${head.querySelector(".badge").textContent} ${text.trim()}`;
      }),
    );

  // Returns the button in the open dialog or, without one, in the page.
  button(name) {
    const scope = this.page.locator("dialog[open], body:not(:has(dialog[open]))");
    return scope.getByRole("button", { name, exact: true });
  }

  async click(...names) {
    for (const name of names) await this.button(name).click();
  }

  // Replaces the text in the editor of the open dialog.
  async enterValue(text) {
    await this.dialog.getByLabel("New value").focus();
    await this.page.keyboard.press("Control+a");
    await this.page.keyboard.insertText(text);
  }

  // Clicks the confirming button, and waits until the change has been applied.
  async confirm(name) {
    await this.click(name);
    await this.dialog.waitFor({ state: "detached" });
  }
}

// Call this inside describe(). It starts three members with audit logs and the users of `auth`,
// behind the front with this name.
// Returns an object with `cluster`, root's `client`, and `open`, which logs in at a deep link.
export function useKeyBrowser(auth, front) {
  let browser;
  const fixture = {
    async open(t, params, { user = "root", ...options } = {}) {
      const url = fixture.cluster.consoleUrl + keysRoute(params);
      const page = await openPage(t, browser, url, options);
      const { violations } = observeListings(page);
      t.after(() => assert.deepEqual(violations, []));
      await submitLogin(page, user);
      await page.locator(".shell").waitFor();
      return new KeyBrowser(page);
    },
  };
  before(async () => {
    browser = await launchBrowser();
    fixture.cluster = await startCluster({ audit: true, auth, front });
    fixture.client = fixture.cluster.client();
  });
  after(async () => {
    await browser?.close();
    await fixture.cluster?.stop();
  });
  return fixture;
}
