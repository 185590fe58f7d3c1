// Tests the harness itself: a guard that misses a problem would let every other test pass.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { after, before, describe, test } from "node:test";
import { assertAccessible, launchBrowser, newPage, openPage } from "../harness/browser.js";
import { waitFor } from "../harness/wait.js";

const PAGES = {
  "/good": "<p>Text</p>",
  "/error": "<script>Promise.reject(new Error('lost'))</script>",
  "/dialog": "<script>alert(1)</script>",
  "/strict": "<script>document.title = 'ran'</script>",
  "/strict-good": "<p>Text</p>",
  "/strict-unlabeled": "<input>",
};
const POLICY = "default-src 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

function serve(request, response) {
  if (request.url.startsWith("/strict")) response.setHeader("Content-Security-Policy", POLICY);
  response.setHeader("Content-Type", "text/html");
  response.end(`<!doctype html><html lang="en"><title>Test</title>${PAGES[request.url] ?? ""}`);
}

describe("the page guard", () => {
  let browser, server, origin;
  before(async () => {
    server = http.createServer(serve).listen(0, "127.0.0.1");
    await once(server, "listening");
    origin = `http://127.0.0.1:${server.address().port}`;
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    server.close();
  });

  for (const [what, path, allowed, expected] of [
    ["an uncaught error", "/error", true, /page error: .*lost/],
    ["a dialog", "/dialog", true, /alert dialog: 1/],
    ["a CSP violation", "/strict", true, /CSP violation: script-src-elem blocked inline/],
    ["a request to another origin", "/good", false, /request to a foreign origin/],
  ]) {
    test(`reports ${what}`, async () => {
      const { page, problems, close } = await newPage(
        browser,
        allowed ? origin : "http://localhost",
      );
      await page.goto(origin + path);
      await waitFor(what, () => problems.length > 0);
      await assert.rejects(close, expected);
    });
  }

  test("checks accessibility without violating a strict policy", async (t) => {
    const page = await openPage(t, browser, `${origin}/strict-good`);
    await assertAccessible(page);
    await page.goto(`${origin}/strict-unlabeled`);
    await assert.rejects(assertAccessible(page), /label at input/);
  });
});
