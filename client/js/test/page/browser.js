// What the page's tests do in a browser again and again.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { isFullSize } from "../node.js";

/** Enough for a machine that does much else: what is broken fails by it, what is slow does not. */
export const PATIENCE_MS = Number(process.env.PATIENCE_MS ?? 120_000);

/**
 * A page in a browser profile of its own.
 * @param {import("playwright-core").Browser} browser
 * @param {import("playwright-core").BrowserContextOptions} [options]
 */
export async function newPage(browser, options) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(PATIENCE_MS);
  return context.newPage();
}

export const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

/** What the page complains about from now on. @param {import("playwright-core").Page} page */
export function problemsOf(page) {
  /** @type {string[]} */
  const problems = [];
  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("console", (message) => message.type() === "error" && problems.push(message.text()));
  return problems;
}

/**
 * A page where a user is logged in, in a browser profile of its own: by the form if there is a password, else by a link with a token.
 * @param {import("playwright-core").Browser} browser
 * @param {{url: string, user?: string, password?: string, token?: string, query?: string, context?: import("playwright-core").BrowserContextOptions}} options
 */
export async function enter(browser, { url, user = "alice", password, token = "any", query = "", context = {} }) {
  const page = await newPage(browser, context);
  const problems = problemsOf(page);
  await page.goto(`${url.replace(/\/$/, "")}/${query}#${password ? user : new URLSearchParams({ user, token })}`);
  if (password) {
    // Not before all scripts are there: without them the page is loaded again.
    await page.locator("#login button:enabled").waitFor();
    await page.getByLabel("Password").fill(password);
    await page.getByRole("button", { name: "Log in" }).click();
  }
  // It comes with extras.js.
  await page.locator("#menu").waitFor({ state: "attached" });
  return { page, problems };
}

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/**
 * Fails if axe-core finds anything on the page as it is now. In the dark only the colours are other ones, so it is usually
 * enough to look at the screens that have `ownColours`.
 * @param {import("playwright-core").Page} page @param {string} place
 */
export async function inspect(page, place, { ownColours = false } = {}) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(AXE);
  for (const colorScheme of ownColours || isFullSize ? ["dark", "light"] : ["light"]) {
    await page.emulateMedia({ colorScheme });
    const only = colorScheme === "dark" && { runOnly: ["color-contrast"] };
    // The whole report is large, and Playwright is slow to copy it.
    const found = await page.evaluate(
      async (how) =>
        (await window.axe.run(how)).violations.map(
          ({ id, nodes }) => `${id}: ${nodes.map((node) => `${node.html} ${node.failureSummary}`).join("\n")}`,
        ),
      { resultTypes: ["violations"], selectors: false, ...only },
    );
    assert.deepEqual(found, [], `${place}, ${colorScheme}`);
  }
}

/** @param {import("playwright-core").Page} page @param {string} name */
export const row = (page, name) =>
  page
    .locator("[role=option]")
    .filter({ has: page.locator(".name", { hasText: name }) })
    .first();
