// The page's frames on a real node. The load generator repeats them, by the same file of habits.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { Server, signToken } from "../../../node/src/index.js";
import { launch } from "../chromium.js";
import { startNode, until } from "../node.js";
import { newPage, row } from "./browser.js";

const HABITS = JSON.parse(readFileSync(new URL("../habits.json", import.meta.url), "utf8"));
const KEY_MS = 400;
const COUNTED = /^(typing|mark|send|read|event|ack|read_moved|items_changed)$/;

let dev;
let backend;
let browser;

before(async () => {
  dev = await startNode();
  browser = await launch();
  backend = new Server({ url: new URL(dev.api).origin, apiKey: dev.api_key });
});

after(async () => {
  await browser?.close();
  await dev?.stop();
});

async function group(name, users) {
  await backend.importUsers(users.map((user) => ({ user })));
  await backend.createGroup({ group: crypto.randomUUID(), name, owner: users[0], members: users.slice(1) });
}

/** Opens the group, by default in a browser of its own, and records the frames. */
async function open(t, user, name, context) {
  const page = await (context?.newPage() ?? newPage(browser));
  t.after(() => page.context().close());
  const sent = [];
  const got = [];
  page.on("websocket", (socket) => {
    socket.on("framesent", ({ payload }) => sent.push(JSON.parse(payload)));
    socket.on("framereceived", ({ payload }) => got.push(JSON.parse(payload)));
  });
  if (!context) await page.clock.install();
  const token = signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });
  await page.goto(`${dev.page.replace(/\/$/, "")}/#${new URLSearchParams({ user, token })}`);
  await row(page, name).click();
  await page.locator("#menu").waitFor({ state: "attached" });
  const answered = () => until(() => sent.every(({ id }) => got.some(({ re }) => re === id)), "all is answered");
  const asked = (type) => until(() => sent.findLast((frame) => frame.type === type), type).finally(answered);
  return {
    page,
    sent,
    got,
    asked,
    /** Waits for all answers before each step: a pending request would time out when the clock jumps. */
    async advanceClock(ms) {
      for (let left = ms; left > 0; left -= 1_000) {
        await answered();
        await page.clock.runFor(Math.min(left, 1_000));
      }
    },
    async forget() {
      await answered();
      sent.length = got.length = 0;
    },
    /** From now on only the test moves the page's clock. */
    stopClock: async () => page.clock.pauseAt((await page.evaluate(() => Date.now())) + 1_000),
    setHidden: (hidden) =>
      page.evaluate((value) => {
        Object.defineProperty(document, "hidden", { value, configurable: true });
        Object.defineProperty(document, "visibilityState", { value: value ? "hidden" : "visible", configurable: true });
        document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
      }, hidden),
  };
}

function count(frames) {
  const counts = {};
  for (const { type } of frames) if (COUNTED.test(type)) counts[type] = (counts[type] ?? 0) + 1;
  return counts;
}

test("a typed message has the frames that the load generator sends", async (t) => {
  await group("Lunch", ["ann", "ben", "cid"]);
  const [author, reader, hidden] = [
    await open(t, "ann", "Lunch"),
    await open(t, "ben", "Lunch"),
    await open(t, "cid", "Lunch"),
  ];
  await hidden.asked("group");
  await hidden.setHidden(true);
  await hidden.advanceClock(20_000);
  assert.equal((await hidden.asked("set_visible")).visible, false);
  await author.page.locator("textarea").focus();
  await author.stopClock();
  for (const one of [author, reader, hidden]) await one.forget();

  for (let ms = 0; ms < HABITS.typing_ms; ms += KEY_MS) {
    await author.page.keyboard.press("a");
    await author.advanceClock(KEY_MS);
  }
  await reader.page.getByText("ann is typing").first().waitFor();
  await author.page.keyboard.press("Enter");
  await author.asked("send");
  await reader.asked("read");
  await until(() => hidden.got.some(({ type }) => type === "event"), "the hidden tab has the message");

  // The author's page marks its own message as read only once its clock goes on.
  assert.deepEqual(count(author.sent.filter(({ type }) => type !== "read")), HABITS.author_sends);
  assert.deepEqual(count(reader.sent), HABITS.reader_sends);
  // The node's own clock runs, so on a slow machine it renews or ends the notice.
  const [first, ...later] = reader.got.filter(({ type }) => type === "typing");
  assert.ok([first, ...later].every((frame) => "for_ms" in frame));
  assert.deepEqual(count(reader.got.filter((frame) => !later.includes(frame))), HABITS.reader_gets);
  assert.deepEqual(count(hidden.got), HABITS.hidden_gets);

  await hidden.setHidden(false);
  assert.equal((await hidden.asked("set_visible")).visible, true);
});

test("a draft is saved when its tab is hidden or closed", async (t) => {
  await group("Drafts", ["dan", "eva"]);
  const { page, asked, stopClock, setHidden } = await open(t, "dan", "Drafts");
  await page.locator("textarea").focus();
  await stopClock();
  await page.keyboard.insertText("Shall");
  await setHidden(true);
  assert.equal((await asked("mark")).draft, "Shall");
  await setHidden(false);
  await page.keyboard.insertText(" we");
  await page.close({ runBeforeUnload: true });

  const next = await open(t, "dan", "Drafts");
  await until(async () => (await next.page.locator("textarea").inputValue()) === "Shall we", "the draft is there");
});

test("a reload after a crash has the text that was not saved yet", async (t) => {
  await group("Crashes", ["fay", "gil"]);
  const { page } = await open(t, "fay", "Crashes", await browser.newContext());
  await page.locator("textarea").focus();
  await page.keyboard.insertText("Shall we");
  const devTools = await page.context().newCDPSession(page);
  const crashed = page.waitForEvent("crash");
  devTools.send("Page.crash").catch(() => {});
  await crashed;
  // Playwright has given the page up.
  await devTools.send("Page.reload");
  const expression = `document.querySelector("campanile-chat")?.shadowRoot?.querySelector("campanile-composer")
    ?.shadowRoot?.querySelector("textarea")?.value`;
  const typed = async () => (await devTools.send("Runtime.evaluate", { expression })).result.value;
  await until(async () => (await typed()) === "Shall we", "the text is there");
});

test("a new tab makes the connection of a hidden one visible", async (t) => {
  await group("Tabs", ["hal", "ida"]);
  const { page, sent, asked, setHidden, advanceClock } = await open(t, "hal", "Tabs");
  await setHidden(true);
  await advanceClock(20_000);
  await asked("set_visible");
  const before = sent.length;
  await open(t, "hal", "Tabs", page.context());
  const [first] = sent.slice(before).filter(({ type }) => type !== "ping");
  assert.deepEqual([first.type, first.visible], ["set_visible", true]);
});
