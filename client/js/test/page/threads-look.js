// What the page draws of threads, with sample data. look.test.js runs it.

import assert from "node:assert/strict";
import { enter, inspect, PHONE, row } from "./browser.js";

/** @param {import("playwright-core").Browser} browser @param {string} url */
export async function looksOfThreads(browser, url) {
  const { page, problems } = await enter(browser, { url, query: "?threads", context: { bypassCSP: true } });
  const panel = page.getByRole("region", { name: "Thread" });
  const field = panel.getByRole("textbox");

  await page.getByRole("button", { name: "Threads: 1 unread" }).click();
  await inspect(page, "the list of threads", { ownColours: true });
  await page.getByRole("dialog").getByRole("button", { name: "Welcome, everybody!" }).click();
  await panel.getByText("Eight is fine.").waitFor();
  await page.getByRole("button", { name: "Threads", exact: true }).waitFor();
  assert.equal(await panel.locator(".quote").count(), 0, "answers do not quote the first message");
  await inspect(page, "a thread", { ownColours: true });

  // Each thread has its own text, and files that are pasted there stay there.
  await field.fill("for the first thread");
  await page.getByRole("button", { name: "1 reply" }).click();
  await panel.getByText("Softly, please.").waitFor();
  assert.equal(await field.inputValue(), "");
  await field.evaluate((node) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File(["The plan"], "plan.txt", { type: "text/plain" }));
    node.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, composed: true }));
  });
  await panel.locator(".tray li").waitFor();
  assert.equal(await page.locator(".tray li").count(), 1);
  await page.keyboard.press("Escape");
  await page.locator(".message:focus", { hasText: "before we meet" }).waitFor();

  // The address of an answer opens its thread, also if it does not name that.
  await page.setViewportSize(PHONE.viewport);
  await page.evaluate(() => location.assign(`${location.hash.split("&")[0]}&at=302`));
  await panel.locator(".message:focus", { hasText: "الثامنة" }).waitFor();
  assert.match(page.url(), /&thread=3$/);
  assert.equal(await field.inputValue(), "for the first thread");
  assert.equal(await page.getByRole("textbox").count(), 1, "the conversation is covered");
  await page.goBack();
  await panel.waitFor({ state: "detached" });
  await page.getByRole("button", { name: "Back to conversations" }).click();
  await row(page, "Bell ringers").waitFor();
  assert.deepEqual(problems, []);
}
