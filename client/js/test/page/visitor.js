// A person at a browser, Chromium or Firefox, with a keyboard or with a phone. Keys and touches are the browser's own input.

import assert from "node:assert/strict";
import { launchFirefox } from "../firefox.js";
import { until } from "../node.js";
import { newPage, PATIENCE_MS, PHONE, problemsOf } from "./browser.js";

const DESK = { width: 1100, height: 700 };
/** As WebDriver names them. */
const KEYS = { Tab: "\uE004", Enter: "\uE007", Control: "\uE009", PageDown: "\uE00F" };

/** Runs in the page: the last visible element of this selector and with this text, in any shadow root. */
function find(selector, text = "") {
  const inside = (root) =>
    [...root.querySelectorAll("*")].flatMap((node) => (node.shadowRoot ? inside(node.shadowRoot) : node));
  return inside(document).findLast(
    (node) => node.matches(selector) && node.textContent.includes(text) && node.checkVisibility(),
  );
}

/** Runs in the page. */
function visibleText() {
  const shadowed = (root) =>
    [...root.querySelectorAll("*")].flatMap(({ shadowRoot }) =>
      shadowRoot ? [...shadowRoot.children, ...shadowed(shadowRoot)] : [],
    );
  // biome-ignore lint/performance/useDomNodeTextContent: hidden text would mislead
  const texts = [document.body, ...shadowed(document)].map((node) => node.innerText);
  return texts.join(" ").replace(/\s+/g, " ").slice(-2_000);
}

const chromium = async (browser, isPhone) => chromiumTab(await newPage(browser, isPhone ? PHONE : { viewport: DESK }));

export function chromiumTab(page) {
  const problems = problemsOf(page);
  const frame = () => page.frames().at(-1);
  return {
    open: (url) => page.goto(url),
    reload: () => page.reload(),
    run: (expression) => frame().evaluate(expression),
    key: (name) => page.keyboard.press(name),
    type: (text) => page.keyboard.insertText(text),
    async touch({ x, y }) {
      const corner = frame().parentFrame() ? await page.locator("iframe").boundingBox() : { x: 0, y: 0 };
      await page.touchscreen.tap(corner.x + x, corner.y + y);
    },
    problems: async () => problems,
    close: () => page.context().close(),
  };
}

async function firefox(isPhone) {
  // 1 is a coarse pointer that cannot hover, 6 a mouse.
  const pointer = isPhone ? 1 : 6;
  const { ask, close } = await launchFirefox({
    "ui.primaryPointerCapabilities": pointer,
    "ui.allPointerCapabilities": pointer,
  });
  return { ...(await firefoxTab(ask, isPhone)), close };
}

export async function firefoxTab(ask, isPhone) {
  // In the first tab the focus stays in the address bar.
  const { context } = await ask("browsingContext.create", { type: "tab" });
  await ask("browsingContext.setViewport", { context, viewport: isPhone ? PHONE.viewport : DESK });
  const keepProblems = () => {
    for (const name of ["error", "unhandledrejection", "securitypolicyviolation"])
      addEventListener(name, (event) =>
        sessionStorage.setItem("problem", `${event.message ?? event.reason ?? event.violatedDirective}`),
      );
  };
  await ask("script.addPreloadScript", { functionDeclaration: `${keepProblems}` });
  const frame = async () =>
    (await ask("browsingContext.getTree", { root: context })).contexts[0].children[0]?.context ?? context;
  const act = async (source) => ask("input.performActions", { context: await frame(), actions: [source] });
  const keys = (actions) => act({ type: "key", id: "keyboard", actions });
  const held = (values) => [
    ...values.map((value) => ({ type: "keyDown", value })),
    ...values.map((value) => ({ type: "keyUp", value })),
  ];
  async function run(expression) {
    const how = {
      expression: `Promise.resolve(${expression}).then((value) => JSON.stringify(value ?? null))`,
      target: { context: await frame() },
      awaitPromise: true,
    };
    const { result, exceptionDetails } = await ask("script.evaluate", how);
    if (exceptionDetails) throw new Error(exceptionDetails.text);
    return JSON.parse(result.value);
  }
  return {
    open: (url) => ask("browsingContext.navigate", { context, url, wait: "complete" }),
    reload: () => ask("browsingContext.reload", { context, wait: "complete" }),
    run,
    key: (name) => keys(held(name.split("+").map((key) => KEYS[key] ?? key))),
    type: (text) => keys([...text].flatMap((letter) => held([letter]))),
    touch({ x, y }) {
      const actions = [
        { type: "pointerMove", x, y },
        { type: "pointerDown", button: 0 },
        { type: "pointerUp", button: 0 },
      ];
      return act({ type: "pointer", id: "finger", actions });
    },
    problems: async () => [await run('sessionStorage.getItem("problem")')].filter(Boolean),
    close: () => ask("browsingContext.close", { context }),
  };
}

/** @param {import("playwright-core").Browser | "Firefox"} browser @param {boolean} isPhone */
export async function visit(browser, isPhone) {
  return visitorAt(await (browser === "Firefox" ? firefox(isPhone) : chromium(browser, isPhone)), isPhone);
}

export function visitorAt(driver, isPhone = false) {
  /** Waits for an element, and returns what `look` says of it in the page. */
  async function see(selector, text, look = () => true) {
    const expression = `((node) => node && [(${look})(node)])((${find})(${JSON.stringify(selector)}, ${JSON.stringify(text)}))`;
    // The page may be between two documents.
    const [value] = await until(
      () => driver.run(expression).catch(() => undefined),
      `${selector} ${text ?? ""}`,
      PATIENCE_MS,
    ).catch(async (error) => {
      assert.fail(`${error.message}. The page shows: ${await driver.run(`(${visibleText})()`).catch(String)}`);
    });
    return value;
  }
  const focus = (selector, text) => see(selector, text, (node) => node.focus());
  async function touch(selector, text) {
    const middle = await see(selector, text, (node) => {
      node.scrollIntoView({ block: "nearest" });
      const { x, y, width, height } = node.getBoundingClientRect();
      return { x: Math.round(x + width / 2), y: Math.round(y + height / 2) };
    });
    await driver.touch(middle);
  }
  const press = (selector, text) =>
    isPhone ? touch(selector, text) : focus(selector, text).then(() => driver.key("Enter"));
  return {
    ...driver,
    isPhone,
    see,
    focus,
    press,
    async write(text) {
      await (isPhone ? touch : focus)("textarea");
      await see("textarea:focus");
      await driver.type(text);
    },
    send: () => press(isPhone ? ".field .send" : "textarea"),
    draft: () => see("textarea", "", (field) => field.value),
    async assertOnScreen(selector, text) {
      const isOnScreen = (node) => {
        const { top, bottom } = node.closest("#scroller").getBoundingClientRect();
        return node.getBoundingClientRect().bottom > top && node.getBoundingClientRect().top < bottom;
      };
      assert.ok(await see(selector, text, isOnScreen), `${selector} is on the screen`);
    },
  };
}
