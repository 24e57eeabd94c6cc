// An officer at the console: the width of the screen, the language, and the controls by the words on them.

import assert from "node:assert/strict";
import { join } from "node:path";
import { newPage } from "../page/browser.js";

/** @typedef {import("playwright-core").Page} Page */
/** @typedef {Page | import("playwright-core").Locator} Scope */

const sources = new URL("../../../../node/server/src/operators/admin/console/", import.meta.url);
const { chinese } = await import(new URL("chinese.js", sources).href);
const { english } = await import(new URL("english.js", sources).href);

/** With a folder in CONSOLE_SCREENSHOTS, each screen that is checked is kept there as a picture, once. */
const pictures = process.env.CONSOLE_SCREENSHOTS;
const taken = new Set();

/** What people and their devices wrote during the day. It stays in their language. */
export const written = new Set(["Chrome on Linux"]);

/** The texts on the screen, except for commands, fields and what is marked as English. @param {Page} page */
const textsOn = (page) =>
  page.evaluate(() => {
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    const texts = [];
    while (walker.nextNode()) {
      const { parentElement, textContent } = walker.currentNode;
      if (!parentElement?.closest("code, textarea, noscript, script, [lang=en]")) texts.push(textContent ?? "");
    }
    return texts;
  });

/** A form that is done may be closing its dialog at this moment, so there is no button to wait for. @param {Page} page */
const closeDialog = (page) =>
  page.evaluate(() => /** @type {HTMLDialogElement | null} */ (document.querySelector("dialog[open]"))?.close());

/** @param {number} width @param {"en" | "zh-CN"} locale */
function desk(width, locale) {
  /** What the console shows for one of its texts. @param {string} text @param {Record<string, string | number>} [values] */
  function say(text, values = {}) {
    /** @type {string | undefined} */
    const words = locale === "en" ? (english[text] ?? text) : chinese[text];
    assert.ok(words, `there is no Chinese for "${text}"`);
    return words.replace(/\{(\w+)\}/g, (_, name) => String(values[name]));
  }
  const exactly = (/** @type {string} */ text) => ({ name: say(text), exact: true });
  const button = (/** @type {Scope} */ scope, /** @type {string} */ text) => scope.getByRole("button", exactly(text));

  /** What was wrong with screens. The task goes on, because later ones build on it. @type {string[]} */
  const flaws = [];

  /** Checks that the screen fits the width and is in the officer's language. @param {Page} page @param {string} moment */
  async function look(page, moment) {
    const screen = [width, locale, moment, new URL(page.url()).hash].join();
    if (pictures && !taken.has(screen)) {
      taken.add(screen);
      const name = [String(taken.size).padStart(3, "0"), width, locale, moment.replace(/\W+/g, "_")].join("-");
      await page.evaluate(() => scrollTo(0, 0));
      await page.screenshot({ path: join(pictures, `${name}.png`), fullPage: true });
    }
    if (
      await page.evaluate(() =>
        [document.documentElement, ...document.querySelectorAll("dialog[open]")].some(
          (one) => one.scrollWidth > one.clientWidth,
        ),
      )
    )
      flaws.push(`too wide at "${moment}"`);
    if (locale === "en") return;
    const longestFirst = [...written].sort((one, other) => other.length - one.length);
    const isEnglish = (/** @type {string} */ text) =>
      /[a-z]+ [a-z]+ [a-z]+/i.test(longestFirst.reduce((rest, own) => rest.replaceAll(own, "…"), text));
    for (const text of (await textsOn(page)).filter(isEnglish)) flaws.push(`English at "${moment}": ${text}`);
  }

  /** Closes what is open, and opens the drawer if the screen has one. @param {Page} page */
  async function sidebar(page) {
    await page.locator("#bar").waitFor();
    await closeDialog(page);
    if (await page.locator("#menu").isVisible()) await button(page, "Menu").click();
    return page.locator("#side");
  }

  return {
    name: `${width} px, ${locale}`,
    options: { locale, viewport: { width, height: 844 } },
    say,
    button,
    flaws,
    look,
    sidebar,
    /** Goes to a page by the sidebar. A count may follow the name of its link. @param {Page} page @param {string} title */
    async go(page, title) {
      const name = new RegExp(`^${say(title)}( \\d+)?$`);
      await (await sidebar(page)).getByRole("link", { name }).click();
      await page.getByRole("heading", { level: 1, ...exactly(title) }).waitFor();
    },
    /** The innermost part with this heading. @param {Page} page @param {string} title */
    part: (page, title) => page.getByRole("heading", exactly(title)).locator("xpath=ancestor::section[1]"),
    /** Opens the first dialog of this title by its button, and returns it. @param {Scope} scope @param {string} title */
    async openDialog(scope, title) {
      await closeDialog("page" in scope ? scope.page() : scope);
      const dialog = scope.locator(`dialog[aria-label="${say(title)}"]`).first();
      await dialog.locator("xpath=preceding-sibling::button").click();
      return dialog;
    },
    /** Fills fields by their labels, and presses a button. @param {Scope} scope @param {Record<string, string>} fields @param {string} verb */
    async submit(scope, fields, verb) {
      const form = button(scope, verb).and(scope.locator("[type=submit]")).first().locator("xpath=ancestor::form");
      for (const [label, value] of Object.entries(fields)) {
        await form.getByLabel(say(label)).first().fill(value);
        written.add(value);
      }
      await form.waitFor();
      await look(form.page(), verb);
      await button(form, verb).click();
    },
  };
}

export const DESKS = [desk(1280, "en"), desk(390, "zh-CN"), desk(390, "en"), desk(1280, "zh-CN")];
/** @typedef {ReturnType<typeof desk>} Desk */

/**
 * Returns a function that draws a screen anew. Loading the console costs more than most tests, so all tests with the same
 * token and desk share a page.
 * @param {import("playwright-core").Browser} browser @param {string} address
 */
export function sharePages(browser, address) {
  /** @type {Map<string, Page>} */
  const pages = new Map();
  /** @param {string} place @param {string} token @param {Desk} desk */
  return async (place, token, desk) => {
    const key = `${token} ${desk.name}`;
    let page = pages.get(key);
    if (!page) {
      page = await newPage(browser, { ignoreHTTPSErrors: true, ...desk.options });
      await page.goto(`${address}/#token=${token}`);
      await page.locator("main h1").waitFor();
      pages.set(key, page);
    }
    await page.unrouteAll();
    await page.evaluate((hash) => {
      // Nothing that an earlier test has left on the screen may satisfy this one.
      for (const id of ["toast", "side"]) document.getElementById(id)?.togglePopover(false);
      document.querySelector("main")?.replaceChildren();
      history.replaceState(null, "", hash);
      dispatchEvent(new Event("hashchange"));
    }, `#/${place}`);
    await page.locator("main h1").waitFor();
    return page;
  };
}
