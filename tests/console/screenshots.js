// Saves a screenshot of each view of a demo cluster in both themes, as DIRECTORY/VIEW-THEME.png.
// It fails if a page has a problem that would fail a test.

import path from "node:path";
import { passwordOf } from "./harness/auth.js";
import { launchBrowser, newPage } from "./harness/browser.js";
import { startDemo } from "./harness/demo/demo.js";
import { waitFor } from "./harness/wait.js";

// Maps each file's name to the route of its view.
const VIEWS = {
  overview: "overview",
  keys: "keys?key=/config/gateway/routes.yaml",
  history: "keys?key=/config/checkout/settings.json&tab=history",
  search: "keys?word=checkout&key=/flags/one-click-checkout",
  changes: "changes?prefix=/config/",
  kubernetes: "keys?key=/registry/deployments/shop/checkout",
  secret: "keys?key=/registry/secrets/shop/checkout-database",
  usage: "usage",
  activity: "activity",
  leases: "leases",
  access: "access",
};
// The overview is saved when the members have recorded this many intervals for its charts.
const CHART_POINTS = Number(process.env.CHART_POINTS ?? 12);

const directory = process.argv[2] ?? "build/screenshots";

async function save(page, name) {
  const file = path.join(directory, `${name}.png`);
  const isLoading = async () => (await page.locator("[data-key=loading]:visible").count()) > 0;
  await page.locator("#app > *").first().waitFor();
  await waitFor(`the view ${name}`, async () => !(await isLoading()));
  await page.screenshot({ path: file });
  console.log(file);
}

async function saveViews(browser, cluster, theme) {
  const options = { colorScheme: theme, viewport: { width: 1440, height: 900 } };
  const { page, close } = await newPage(browser, new URL(cluster.consoleUrl).origin, options);
  await page.goto(cluster.consoleUrl);
  await page.getByLabel("User", { exact: true }).fill("root");
  await save(page, `login-${theme}`);
  await page.getByLabel("Password").fill(passwordOf("root"));
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("img", { name: /^Chart: Requests\. The highest/ }).waitFor();
  for (const [name, route] of Object.entries(VIEWS)) {
    // The page's own listener runs first, so the view has been replaced when this one is called.
    await page.evaluate(
      (fragment) =>
        new Promise((resolve) => {
          if (location.hash === fragment) resolve();
          addEventListener("hashchange", () => resolve(), { once: true });
          location.hash = fragment;
        }),
      `#/${route}`,
    );
    await save(page, `${name}-${theme}`);
  }
  await close();
}

const { cluster, stop } = await startDemo({ load: true });
const client = cluster.client();
const hasPoints = async () =>
  (await client.call("kvorum/traffic")).intervals?.length >= CHART_POINTS;
await waitFor("the charts' points", hasPoints, Infinity);
const browser = await launchBrowser();
await Promise.all(["light", "dark"].map((theme) => saveViews(browser, cluster, theme)));
await browser.close();
await stop();
