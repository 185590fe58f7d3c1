// Headless Chromium, and pages that fail their test if they misbehave.

import assert from "node:assert/strict";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { chromiumPath } from "./programs.js";
import { TIMEOUT_MS } from "./wait.js";

// Returns a Playwright Browser, which the caller closes. It can reach only loopback addresses, to
// which the names under .test resolve.
export function launchBrowser() {
  return chromium.launch({
    executablePath: chromiumPath(),
    timeout: TIMEOUT_MS,
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--no-proxy-server",
      "--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
    ],
  });
}

// Requests are observed, not intercepted: interception would answer CORS preflights for the server.
async function recordProblems(context, origin, problems) {
  const checkUrl = (url) => {
    if (/^(blob|data):/.test(url) || new URL(url.replace(/^ws/, "http")).origin === origin) return;
    problems.push(`request to a foreign origin: ${url}`);
  };
  context.on("request", (request) => checkUrl(request.url()));
  context.on("weberror", (error) => problems.push(`page error: ${error.error().stack}`));
  context.on("dialog", (dialog) => {
    // A test that expects a dialog answers it.
    if (dialog.page()?.listenerCount("dialog") > 0) return;
    problems.push(`${dialog.type()} dialog: ${dialog.message()}`);
    dialog.dismiss().catch(() => {}); // The page may have closed.
  });
  context.on("page", (page) => {
    page.on("websocket", (socket) => checkUrl(socket.url()));
    page.on("crash", () => problems.push("the page crashed"));
  });
  await context.exposeFunction("reportViolation", (text) =>
    problems.push(`CSP violation: ${text}`),
  );
  await context.addInitScript(() => {
    addEventListener("securitypolicyviolation", (event) => {
      const place = `${event.sourceFile}:${event.lineNumber}:${event.columnNumber}`;
      window.reportViolation(`${event.effectiveDirective} blocked ${event.blockedURI} at ${place}`);
    });
  });
}

// Opens a blank page in a new browser profile. `options` are those of Playwright's newContext, such
// as colorScheme and viewport. Returns:
//   page      The Playwright Page.
//   problems  Uncaught errors, CSP violations, native dialogs and requests to any other than `origin`.
//   close()   Closes the profile, and throws if there are problems.
export async function newPage(browser, origin, options = {}) {
  const context = await browser.newContext({
    viewport: { width: 1280, height: 800 },
    locale: "en-US",
    timezoneId: "UTC",
    reducedMotion: "reduce",
    ...options,
  });
  context.setDefaultTimeout(TIMEOUT_MS);
  const problems = [];
  await recordProblems(context, origin, problems);
  const close = async () => {
    await context.close();
    assert.deepEqual(problems, []);
  };
  return { page: await context.newPage(), problems, close };
}

// Returns a Page that shows `url`. It is closed after the test `t`, which fails if newPage recorded
// a problem. The page may call only its own origin.
export async function openPage(t, browser, url, options = {}) {
  const { page, close } = await newPage(browser, new URL(url).origin, options);
  t.after(close);
  await page.goto(url);
  return page;
}

// Throws if axe finds a violation of WCAG 2.1 AA in the page as it is now.
export async function assertAccessible(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const { violations } = await page.evaluate(() =>
    window.axe.run({
      runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"],
      resultTypes: ["violations"],
      preload: false,
    }),
  );
  const findings = violations.flatMap(({ id, nodes }) =>
    nodes.map((node) => `${id} at ${node.target.join(" ")}: ${node.failureSummary}`),
  );
  assert.deepEqual(findings, []);
}
