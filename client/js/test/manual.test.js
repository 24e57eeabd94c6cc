// @ts-check
// The manual as a site, opened from its folder. Its build checks the links and the sidebar.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { launch } from "./chromium.js";

/** Each needs another part of the search: stop words, keywords, synonyms, names, spelling and prefixes. */
const ANSWERS = {
  "How do I make a backup?": "operate/backup",
  "hardware requirements": "operate/capacity",
  k8s: "operate/install-kubernetes",
  disk_tight: "operate/disk",
  promethues: "operate/monitor",
  keycl: "operate/provider-recipes",
};

test("a reader searches the manual and follows a link into the source, without a network", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "manual-"));
  t.after(() => rmSync(dir, { recursive: true }));
  execFileSync(join(import.meta.dirname, "../../../node/deploy/site/build.js"), [dir]);
  const site = pathToFileURL(dir).href;
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage({ offline: true });
  /** @type {string[]} */
  const problems = [];
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("request", (request) => request.url().startsWith(site) || problems.push(request.url()));

  await page.goto(`${site}/index.html`);
  await page.waitForURL("**/docs/README.html");
  await page.locator("#mdbook-search-toggle").click();
  for (const [question, answer] of Object.entries(ANSWERS)) {
    await page.getByRole("searchbox").fill(question);
    await page.getByText(`for '${question}'`).waitFor();
    const hits = page.locator(`#mdbook-searchresults li:nth-child(-n+3) a[href*="/${answer}.html"]`);
    assert.notEqual(await hits.count(), 0, question);
  }

  await page.goto(`${site}/docs/operate/install.html`);
  await page.getByRole("main").getByRole("link", { name: "campanile.service" }).click();
  await page.getByText("ExecStart=").waitFor();
  assert.deepEqual(problems, []);
});
