// Files on the chat page: from the paper clip to the viewer, with sample data instead of a service.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { launch } from "../chromium.js";
import { enter, row } from "./browser.js";
import { servePage } from "./server.js";

/** @type {import("playwright-core").Browser} */
let browser;
/** @type {Awaited<ReturnType<typeof servePage>>} */
let server;
before(async () => {
  server = await servePage();
  browser = await launch();
});
afterEach(() => Promise.all(browser?.contexts().map((context) => context.close()) ?? []));
after(async () => {
  await browser?.close();
  server?.close();
});

const PICTURE = Buffer.from(
  "iVBORw0KGgoAAAANSUhEUgAAAAMAAAACCAIAAAASFvFNAAAAEElEQVR42mP4sCAAghjgLAB0VAtBuvLh8wAAAABJRU5ErkJggg==",
  "base64",
);
const file = (/** @type {string} */ name, /** @type {string} */ mimeType, buffer = PICTURE) => ({
  name,
  mimeType,
  buffer,
});

/** @param {string} name @param {import("playwright-core").BrowserContextOptions} [context] */
async function chatWith(name, context) {
  const { page, problems } = await enter(browser, { url: server.url, context });
  await row(page, name).click();
  const choose = (/** @type {any[]} */ ...files) => page.locator("input[type=file]").setInputFiles(files);
  /** Says how far the file is that was sent last. */
  const step = (/** @type {object} */ message, /** @type {object} */ attachment = {}) =>
    page.evaluate(
      ([message, attachment]) => {
        const { uploads } = /** @type {any} */ (window);
        uploads.step(uploads.last(), message, attachment);
      },
      [message, attachment],
    );
  return { page, problems, choose, step, field: page.getByRole("textbox", { name: "Message" }) };
}

test("chosen files wait with their caption, and belong to one conversation", async () => {
  const { page, problems, choose, field } = await chatWith("Bob Okafor");
  await choose(file("one.png", "image/png"), file("two.pdf", "application/pdf"), file("three.txt", "text/plain"));
  const tray = page.getByRole("list", { name: "Files to send" });
  assert.equal(await tray.getByRole("listitem").count(), 3);
  await row(page, "Dávid Szabó").click();
  assert.equal(await tray.isVisible(), false);
  await row(page, "Bob Okafor").click();
  await tray.getByRole("button", { name: "Remove two.pdf" }).click();
  assert.equal(await tray.getByRole("listitem").count(), 2);
  await field.fill("Both of them");
  await field.press("Enter");
  assert.equal(await tray.isVisible(), false);
  await page.locator(".message", { hasText: "three.txt" }).getByText("Both of them").waitFor();
  assert.equal(await page.locator(".message .picture").count(), 1);
  assert.deepEqual(problems, []);
});

test("a paste or a drop brings files, and a text with its picture stays a text", async () => {
  const { page, field } = await chatWith("Bob Okafor");
  const bring = (/** @type {string} */ event, /** @type {Record<string, string>} */ texts = {}) =>
    field.evaluate(
      (node, [event, texts]) => {
        const data = new DataTransfer();
        data.items.add(new File(["."], "pasted.png", { type: "image/png" }));
        for (const [type, text] of Object.entries(texts)) data.setData(type, text);
        const options = { bubbles: true, cancelable: true, composed: true };
        const made =
          event === "paste"
            ? new ClipboardEvent(event, { ...options, clipboardData: data })
            : new DragEvent(event, { ...options, dataTransfer: data });
        return node.dispatchEvent(made);
      },
      /** @type {const} */ ([event, texts]),
    );
  const waiting = page.getByRole("list", { name: "Files to send" }).getByRole("listitem");
  assert.equal(await bring("paste", { "text/plain": "A table", "text/html": "<table>" }), true);
  assert.equal(await waiting.count(), 0);
  assert.equal(await bring("paste"), false);
  assert.equal(await waiting.count(), 1);
  await bring("dragover");
  await page.getByText("Drop files to send them").waitFor();
  assert.equal(await bring("drop"), false, "the browser does not leave the page");
  assert.equal(await waiting.count(), 2);
});

test("a file on its way can pause, go on, fail and try again", async () => {
  const { page, choose, step, field } = await chatWith("Bob Okafor");
  await choose(file("plan.pdf", "application/pdf"));
  await field.press("Enter");
  const message = page.locator(".message", { hasText: "plan.pdf" });
  const pause = message.getByRole("button", { name: "Pause" });
  const button = await pause.elementHandle();
  await step({}, { progress: 0.4 });
  const progress = message.getByRole("progressbar", { name: "Sending" });
  await page.waitForFunction((node) => node?.getAttribute("aria-valuenow") === "40", await progress.elementHandle());
  assert.ok(await button?.evaluate((node) => node.isConnected), "progress draws no button anew, or clicks were lost");
  await pause.click();
  await message.getByRole("button", { name: "Resume upload" }).click();
  await pause.waitFor();
  await step({ status: "failed", error: { name: "held_for_review" } });
  await message.getByText("Waiting for a moderator's approval.", { exact: true }).waitFor();
  assert.equal(await message.getByRole("button", { name: "Try again" }).count(), 0);
  await step({ status: "failed", error: { name: "file_unreadable" } });
  await message.getByText("The file can no longer be read.").waitFor();
  await message.getByRole("button", { name: "Try again" }).click();
  await step({ status: "sent", seq: 9 }, { progress: undefined });
  await message.getByRole("button", { name: "Download plan.pdf" }).waitFor();
  assert.equal(await progress.isVisible(), false);
});

test("pictures have their size before they come", async () => {
  const { page } = await chatWith("ليلى حداد");
  const pictures = page.locator(".picture .open");
  const sizes = () => pictures.evaluateAll((all) => all.map((one) => [one.clientWidth, one.clientHeight].join("×")));
  const before = await sizes();
  assert.deepEqual(before, ["320×240", "225×400", "320×180"]);
  await page.locator("#scroller").evaluate((node) => node.scrollTo(0, 0));
  await page.locator(".picture .loaded").nth(2).waitFor();
  assert.deepEqual(await sizes(), before);

  // A backend may send a large picture without a small version: it is loaded when the user asks for it.
  await page.evaluate(() => {
    const attachment = {
      kind: "image",
      name: "chair.jpg",
      size: 3_900_000,
      width: 800,
      height: 600,
      hasThumbnail: false,
    };
    window.service.say("p:alice:layla", "layla", "chair.jpg", {
      attachment,
      body: { kind: "image", name: "chair.jpg" },
    });
  });
  const large = pictures.filter({ hasText: "3.9 MB" });
  await large.click();
  await page.getByRole("dialog").getByRole("img", { name: "chair.jpg" }).waitFor();
  assert.equal(await large.locator("img").getAttribute("src"), null);
});

test("the viewer goes through the pictures by keyboard, and the focus comes back", async () => {
  const { page, problems } = await chatWith("ليلى حداد");
  const first = page.getByRole("button", { name: "Open photo" }).first();
  await first.focus();
  await page.keyboard.press("Enter");
  const viewer = page.getByRole("dialog", { name: "Photos and videos" });
  await viewer.getByRole("img", { name: "IMG_2041.jpg" }).waitFor();
  await page.keyboard.press("ArrowRight");
  await viewer.getByText("The tower from the south.").waitFor();
  const picture = viewer.locator(".picture");
  const fitting = (await picture.boundingBox())?.width ?? 0;
  await picture.dblclick();
  assert.ok(((await picture.boundingBox())?.width ?? 0) >= 1.9 * fitting);
  await picture.dblclick();
  await page.keyboard.press("ArrowLeft");
  await viewer.getByRole("img", { name: "IMG_2041.jpg" }).waitFor();
  const download = page.waitForEvent("download");
  await viewer.getByRole("button", { name: "Download" }).click();
  assert.equal((await download).suggestedFilename(), "IMG_2041.jpg");
  await page.keyboard.press("Escape");
  assert.equal(await viewer.isVisible(), false);
  assert.ok(await first.evaluate((node) => node.matches(":focus")));
  assert.deepEqual(problems, []);
});

test("a voice message is recorded, sent and heard", async () => {
  const { page, problems, step } = await chatWith("Bob Okafor");
  // A microphone that hears a tone.
  await page.evaluate(() => {
    navigator.mediaDevices.getUserMedia = async () => {
      const audio = new AudioContext();
      const tone = audio.createOscillator();
      const microphone = audio.createMediaStreamDestination();
      tone.connect(microphone);
      tone.start();
      return microphone.stream;
    };
  });
  const record = page.getByRole("button", { name: "Record a voice message" });
  await record.click();
  // Not one second exactly: a busy machine may not show it.
  const aSecond = page.getByRole("timer").getByText(/[1-9]$/);
  await aSecond.waitFor();
  await page.keyboard.press("Escape");
  assert.equal(await page.locator(".message .sound").count(), 0);
  await record.click();
  await aSecond.waitFor();
  await page.getByRole("button", { name: "Send voice message" }).click();
  const message = page.locator(".message", { has: page.locator(".sound") });
  await message.waitFor();
  await step({ status: "sent", seq: 9 }, { progress: undefined });
  await message.getByRole("button", { name: "Play" }).click();
  await message.getByRole("button", { name: "Pause" }).waitFor();
  await message.getByRole("button", { name: "Play" }).waitFor();
  await row(page, "Bob Okafor").getByText("Voice message").waitFor();
  assert.deepEqual(problems, []);
});

test("a message is forwarded to somebody else", async () => {
  const { page } = await chatWith("ليلى حداد");
  await page.locator(".message", { hasText: "Page two is about us." }).click({ button: "right" });
  await page.getByRole("menuitem", { name: "Forward" }).click();
  await page.keyboard.type("okafor");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Forward", exact: true }).click();
  await page.getByText("Forwarded to “Bob Okafor”.").waitFor();
  await row(page, "Bob Okafor").click();
  await page.locator(".message", { hasText: "Page two is about us." }).getByText("1.2 MB").waitFor();
});
