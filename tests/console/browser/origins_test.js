// Which pages may call a member. Unlike localhost, the names under .test are not trustworthy
// origins, so the browser sends them no Sec-Fetch-Site.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { after, before, describe, test } from "node:test";
import { launchBrowser, openPage } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import { seeText } from "../harness/console_page.js";
import { FRONTS } from "../harness/fronts.js";

// Runs in a page. Sends a put that needs no preflight, and returns true if a WebSocket opens.
async function callMember(url) {
  const body = JSON.stringify({ key: btoa(location.hostname) });
  await fetch(`${url}/v3/kv/put`, { method: "POST", mode: "no-cors", body });
  const socket = new WebSocket(`${url.replace("http", "ws")}/v3/watch`);
  return new Promise((resolve) => {
    socket.onopen = () => resolve(true);
    socket.onerror = () => resolve(false);
  });
}

describe("a member with the default --cors", () => {
  let browser, cluster, url;
  before(async () => {
    [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ size: 1 })]);
    url = cluster.members[0].url;
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  async function callFrom(t, pageUrl, memberUrl) {
    const page = await browser.newPage();
    t.after(() => page.close());
    await page.goto(pageUrl);
    const opened = await page.evaluate(callMember, memberUrl);
    const written = (await cluster.client().get(new URL(pageUrl).hostname)) !== undefined;
    return { opened, written };
  }

  test("serves a page from its own address", async (t) => {
    assert.deepEqual(await callFrom(t, `${url}/version`, url), { opened: true, written: true });
  });

  test("refuses a foreign page", async (t) => {
    const site = http.createServer((_, response) => response.end("another site"));
    await once(site.listen(0, "127.0.0.1"), "listening");
    t.after(() => site.close());
    const pageUrl = `http://foreign.test:${site.address().port}/`;
    assert.deepEqual(await callFrom(t, pageUrl, url), { opened: false, written: false });
  });

  test("refuses a page under an unknown name, and the console names the flag", async (t) => {
    const named = url.replace("127.0.0.1", "unknown.test");
    const result = await callFrom(t, `${named}/version`, named);
    assert.deepEqual(result, { opened: false, written: false });
    await seeText(await openPage(t, browser, `${named}/ui/`), "to --cors");
  });

  test("serves the console behind the documented nginx without TLS", async (t) => {
    const front = await FRONTS["nginx-documented"](cluster);
    t.after(() => front.stop());
    const named = front.url.replace("127.0.0.1", "proxy.test");
    await seeText(await openPage(t, browser, `${named}/ui/`), "The cluster is healthy");
  });
});
