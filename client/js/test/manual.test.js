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

/** The page or section for each question. They need stop words, word forms, keywords, synonyms, spelling and prefixes. */
const ANSWERS = {
  "How do I make a backup?": "operate/backup#back-up",
  "how do I log in users who already have accounts in our app": "build/tokens#log-users-in-sign-a-token",
  "How do I create a group and add people to it?": "build/groups#groups",
  "Will someone get messages sent while they were offline?": "build/receive#receive-messages-and-read-the-history",
  "Where does the server actually keep all of its data on disk?": "operate/node-files",
  "GDPR export user data": "operate/privacy-requests#a-user-asks-by-letter",
  "Is there a tool that simulates thousands of clients?": "operate/capacity#run-a-load-test",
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
    const [path, section] = answer.split("#");
    const link = `a[href*="/${path}.html"]${section ? `[href$="#${section}"]` : ""}`;
    const hits = page.locator(`#mdbook-searchresults li:nth-child(-n+3) ${link}`);
    assert.notEqual(await hits.count(), 0, question);
  }

  await page.goto(`${site}/docs/operate/install.html`);
  await page.getByRole("main").getByRole("link", { name: "campanile.service" }).click();
  await page.getByText("ExecStart=").waitFor();
  assert.deepEqual(problems, []);
});
