// The console on a phone. assertUsable also checks each view of the other tests at this width.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { assertAccessible, launchBrowser, openPage } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import { PHONE, assertUsable, button, eventually, link, seeText } from "../harness/console_page.js";

function isOnScreen(element) {
  const { top, right, bottom, left, width } = element.getBoundingClientRect();
  return width > 0 && top >= 0 && left >= 0 && right <= innerWidth && bottom <= innerHeight;
}

describe("a screen of 390 px", () => {
  let cluster, browser;
  before(async () => {
    cluster = await startCluster({ size: 1 });
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });
  const open = (t) => openPage(t, browser, cluster.consoleUrl, { viewport: PHONE });

  test("shows the links to all views, and each view fits", async (t) => {
    const page = await open(t);
    await seeText(page, "The cluster is healthy");
    const views = await page.getByRole("navigation", { name: "Views" }).getByRole("link").all();
    assert.equal(views.length, 8);
    for (const view of views) {
      assert.ok(await view.evaluate(isOnScreen));
      await view.click();
      await page.getByRole("heading", { level: 1, name: await view.textContent() }).waitFor();
      await eventually(() => page.locator("[data-key=loading]:visible").count(), 0);
      await assertAccessible(page);
      await assertUsable(page);
    }
  });

  test("shows a key's value in the full width, and lets the user edit it", async (t) => {
    await cluster.client().put("greeting", "hello from a narrow screen");
    const page = await open(t);
    await link(page, "Keys").click();
    await page.getByRole("treeitem", { name: "greeting" }).click();
    const line = page.locator(".CodeMirror-line", { hasText: "hello from a narrow screen" });
    await eventually(() => line.evaluate(isOnScreen), true);
    const { width, height } = await line.boundingBox();
    assert.ok(width > 300 && height < 30, `the line has ${width} by ${height} px`);
    await assertAccessible(page);

    await button(page, "Edit").click();
    for (const control of await page.getByRole("dialog").getByRole("button").all()) {
      assert.ok(await control.evaluate(isOnScreen), await control.textContent());
    }
    await button(page.getByRole("dialog"), "Cancel").click();
    await link(page, "‹ Back to the keys").click();
    await page.getByRole("treeitem", { name: "greeting" }).waitFor();
  });

  test("keeps the matches when Enter is pressed, and links to a deleted key", async (t) => {
    const client = cluster.client();
    for (const key of ["/app", "/apple"]) await client.put(key, "");
    await client.delete("/app");
    const page = await open(t);
    await link(page, "Keys").click();
    await page.getByRole("searchbox").fill("/app");
    await page.keyboard.press("Enter");
    await page.waitForURL(/prefix=/);
    assert.doesNotMatch(page.url(), /key=/);
    await page.getByRole("treeitem", { name: "apple" }).waitFor();
    await link(page, "History of a key with exactly this name").click();
    await page.locator(".timeline .badge").getByText("Deleted").waitFor();
  });
});
