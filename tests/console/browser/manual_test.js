// The manual in the console. The tests rely on the names of a few pages, but not on their wording.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { passwordOf } from "../harness/auth.js";
import { launchBrowser, openPage } from "../harness/browser.js";
import { startCluster } from "../harness/cluster.js";
import {
  assertUsable,
  button,
  eventually,
  goTo,
  link,
  openConsole,
  seeText,
  submitLogin,
} from "../harness/console_page.js";
import { ROOT } from "../harness/programs.js";
import { startProxy } from "../harness/proxy.js";

const source = (file) => fs.readFileSync(path.join(ROOT, file), "utf8");
const filesIn = (folder, pattern) =>
  fs
    .readdirSync(path.join(ROOT, folder), { recursive: true })
    .filter((name) => pattern.test(name))
    .map((name) => `${folder}/${name}`);
const shownPath = (page) => page.locator(".outline > p").textContent();
const seePage = (page, file) => eventually(() => shownPath(page), file);

// Waits until the section's heading is marked and on the screen.
function seeSection(page, anchor) {
  const isInView = (heading) => {
    const { top, bottom } = heading.getBoundingClientRect();
    return top >= 0 && bottom <= innerHeight;
  };
  return eventually(
    () => page.locator(`.target[data-anchor="${anchor}"]`).evaluate(isInView),
    true,
  );
}

// Opens a page, and returns its anchors and the references of its links within the manual.
async function readPage(page, file) {
  await goTo(page, `manual?page=${file}`);
  await seePage(page, file);
  return page.locator(".prose").evaluate(async (article) => {
    await Promise.all([...article.querySelectorAll("img")].map((image) => image.decode()));
    const referenceOf = ({ hash }) => {
      const params = new URLSearchParams(hash.slice(hash.indexOf("?")));
      return [params.get("page"), params.get("section")].filter(Boolean).join("#");
    };
    return {
      anchors: [...article.querySelectorAll("[data-anchor]")].map((e) => e.dataset.anchor),
      links: [...article.querySelectorAll("a:not([target])")].map(referenceOf),
    };
  });
}

describe("the manual", () => {
  let cluster, browser;
  before(async () => {
    const flags = ["--quota-backend-bytes=1000000"];
    cluster = await startCluster({ size: 1, auth: { roles: {}, users: {} }, flags });
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  test("is readable before a login, and is loaded only when it is opened", async (t) => {
    const page = await openPage(t, browser, `${cluster.consoleUrl}#/leases`);
    const downloads = () =>
      page.evaluate(
        () => performance.getEntriesByType("resource").filter((e) => /manual/.test(e.name)).length,
      );
    await page.getByRole("heading", { name: "Log in" }).waitFor();
    assert.equal(await downloads(), 0);
    await link(page, "Read the manual").click();
    await seePage(page, "docs/README.md");
    await assertUsable(page);
    await page.locator('.prose a[href$="page=docs/backup.md"]').first().click();
    await seePage(page, "docs/backup.md");
    await assertUsable(page);

    await link(page, "Back to the console").click();
    await submitLogin(page, "root");
    await page.getByRole("heading", { name: "Leases", exact: true, level: 1 }).waitFor();
    await link(page, "Manual").click();
    await seePage(page, "docs/README.md");
    assert.equal(await downloads(), 1);
  });

  test("has a search that leads to a section, and back", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "root" });
    await link(page, "Manual").click();
    const search = page.getByLabel("Search the manual");
    const hits = page.getByRole("list", { name: "Search results" }).getByRole("listitem");
    await search.fill("AUTH_BASIC_user_file");
    const hit = hits.filter({ has: page.locator('a[href*="page=docs/console.md"]') });
    assert.equal(await hit.locator("mark").textContent(), "auth_basic_user_file");
    await assertUsable(page);
    await hit.getByRole("link").click();
    await seePage(page, "docs/console.md");
    await seeSection(page, "behind-nginx");

    await page.goBack();
    await hit.waitFor();
    assert.equal(await search.inputValue(), "AUTH_BASIC_user_file");
    await search.fill("<ünknown>\\");
    await seeText(page, "No section contains any of these words");
    await goTo(page, "manual?page=constructor");
    await seeText(page, "The manual has no such page");
  });

  test("finds the remedy of an error that is pasted while the console connects", async (t) => {
    const page = await openPage(t, browser, `${cluster.consoleUrl}#/manual`);
    const pasted = Promise.withResolvers();
    await page.route("**/v3/**", (route) => pasted.promise.then(() => route.fallback()));
    await page.reload();
    const error = "etcdserver: mvcc: database space exceeded";
    await page.getByLabel("Search the manual").focus();
    await page.keyboard.insertText(
      `{"level":"warn","ts":"2027-01-04T03:12:45.118Z","caller":"clientv3/retry_interceptor.go:62","msg":"retrying of unary invoker failed","target":"endpoint://client-5c0e1a52/127.0.0.1:2379","attempt":0,"error":"rpc error: code = ResourceExhausted desc = ${error}"}\nError: ${error}`,
    );
    pasted.resolve();
    await page.locator(".hits a").first().click();
    await seePage(page, "docs/space.md");
    await seeSection(page, "the-quota-is-exceeded");
  });

  test("opens a hit at the match, and returns to the reader's place", async (t) => {
    const page = await openConsole(t, browser, cluster, { user: "root" });
    const rows = Array.from({ length: 90 }, (_, i) => `| row${i} | See [b](tls.md) too. |`);
    const sections = Array.from({ length: 40 }, (_, i) => `## Part ${i}\n\nhay`);
    const json = {
      "docs/README.md": `# A\n\n## Long\n\n| a | b |\n|---|---|\n${rows.join("\n")}`,
      "docs/tls.md": `# B\n\n${sections.join("\n\n")}`,
    };
    await page.route("**/manual.json", (route) => route.fulfill({ json }));
    const scrollTop = () => page.locator("main").evaluate((main) => main.scrollTop);
    // Follows a link that is far down, and expects Back to return there.
    const leaveAndReturn = async (anchor, leave) => {
      await anchor.scrollIntoViewIfNeeded();
      const place = await scrollTop();
      assert.ok(place > 500);
      await leave();
      await anchor.waitFor({ state: "detached" });
      await page.goBack();
      await anchor.waitFor();
      await eventually(scrollTop, place);
    };

    await goTo(page, "manual?search=row40");
    await page.locator(".hits a").click();
    const match = page.locator(".found");
    assert.match(await match.textContent(), /^row40/);
    const { y, height } = await match.boundingBox();
    assert.ok(y >= 0 && y + height <= page.viewportSize().height);
    await assertUsable(page);

    const inRow = (name) => page.locator("tr", { hasText: name }).getByRole("link");
    await leaveAndReturn(inRow("row60"), () => inRow("row60").click());
    await leaveAndReturn(inRow("row80"), () => link(page, "Leases").click());
    await goTo(page, "manual?search=hay");
    const lastHit = page.locator(".hits a", { hasText: "Part 39" });
    await leaveAndReturn(lastHit, () => lastHit.click());
  });

  test("has every page, and the target of every link and finding", async (t) => {
    const page = await openPage(t, browser, `${cluster.consoleUrl}#/manual`);
    const findings = filesIn("features/health", /\.cc$/).flatMap(
      (file) => source(file).match(/docs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [],
    );
    assert.ok(findings.length > 50);
    const references = new Set([...findings, ...filesIn("docs", /\.md$/)]);
    const anchors = new Map();
    // The loop also visits the references that it adds.
    for (const reference of references) {
      const [file, anchor] = reference.split("#");
      if (!anchors.has(file)) {
        const found = await readPage(page, file);
        anchors.set(file, found.anchors);
        for (const next of found.links) references.add(next);
      }
      assert.ok(anchor === undefined || anchors.get(file).includes(anchor), reference);
    }
    assert.ok(anchors.has("CHANGELOG.md"));
  });

  test("shows HTML as text, and links only to pages and to the web", async (t) => {
    const page = await openPage(t, browser, cluster.consoleUrl);
    const markdown = [
      "# Title",
      "<script>alert(1)</script>",
      "<!-- comment -->",
      "a <b>b</b> [c](javascript:alert(1)) [d](../deploy/x.yaml) [e](https://example.com/)",
      "![f](images/f.png) ![g](https://example.com/g.svg)",
    ].join("\n\n");
    await page.route("**/manual.json", (route) =>
      route.fulfill({ json: { "docs/README.md": markdown } }),
    );
    await link(page, "Read the manual").click();
    const article = page.locator(".prose");
    assert.equal(
      (await article.innerText()).replace(/\s+/g, " "),
      "Title <script>alert(1)</script> a <b>b</b> c d (deploy/x.yaml in the source tree) e " +
        "[Picture omitted: f] [Picture omitted: g]",
    );
    assert.deepEqual(await article.locator("a, b, img, script").allTextContents(), ["e"]);
  });

  test("can be loaded again after a failure", async (t) => {
    const page = await openPage(t, browser, cluster.consoleUrl);
    await page.route("**/manual.json", (route) => route.abort(), { times: 1 });
    await link(page, "Read the manual").click();
    await seeText(page, "The manual cannot be loaded");
    await button(page, "Try again").click();
    await seePage(page, "docs/README.md");
  });

  test("is linked from a finding", async (t) => {
    await cluster.client().put("/large", "x".repeat(930_000));
    const page = await openConsole(t, browser, cluster, { user: "root" });
    const reference = page
      .locator(".findings > li", { hasText: "quota" })
      .getByRole("link")
      .first();
    const [, file, anchor] = /(docs\/.+)#(.+)$/.exec(await reference.textContent());
    await assertUsable(page);
    await reference.click();
    await seePage(page, file);
    await seeSection(page, anchor);
    await page.reload();
    await seeSection(page, anchor);
  });

  test("is served by kvorumctl console while no member responds", async (t) => {
    await cluster.kill(...cluster.members);
    const flags = ["--dial-timeout=1s", `--user=root:${passwordOf("root")}`];
    const proxy = await startProxy(cluster, flags);
    t.after(proxy.stop);
    assert.match(proxy.process.output, /^Warning: cannot connect to .*: connection refused$/m);
    const url = await proxy.nextLink();
    const page = await openPage(t, browser, url);
    await seeText(page, "connection refused");
    await link(page, "Manual").click();
    await seePage(page, "docs/README.md");

    const withUsedLink = await openPage(t, browser, url);
    await link(withUsedLink, "Read the manual").click();
    await seePage(withUsedLink, "docs/README.md");
    await withUsedLink.close();

    await cluster.restart();
    await goTo(page, "leases");
    await seeText(page, "No leases");
    await link(page, "Overview").click();
    await seeText(page, /The cluster is (healthy|serving requests)/);
  });
});
