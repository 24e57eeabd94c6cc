// Scheduled messages, reminders and saved messages: with sample data for look.test.js, and on a real node for journeys.test.js.

import assert from "node:assert/strict";
import { WebSocket } from "ws";
import { createClient, createLater } from "../../src/index.js";
import { until } from "../node.js";
import { enter, inspect, row } from "./browser.js";

/** @param {import("playwright-core").Browser} browser @param {string} url */
export async function managesWhatIsPutOff(browser, url) {
  const { page, problems } = await enter(browser, { url, query: "?later", context: { bypassCSP: true } });
  const button = (name) => page.getByRole("dialog").getByRole("button", { name });
  await page.getByRole("button", { name: "Later: 2 due" }).click();
  await page.getByText("Not sent. This person doesn't accept messages from you.").waitFor();
  await inspect(page, "scheduled messages");
  await button("Reminders").click();
  await page.getByText("This message is no longer available.").waitFor();
  await button("Remind me again").click();
  await page.getByLabel("Date and time").fill("2020-03-01T09:00");
  await button("Save").click();
  await page.getByText("Choose a time in the future.").waitFor();
  await inspect(page, "a reminder's time");
  await button("Tomorrow morning").click();
  await button("Done").waitFor({ state: "detached" });
  await page.getByRole("dialog").getByText("Fetch the key").waitFor();
  await button("Close").click();
  await row(page, "My notes").click();
  await page.locator(".reference .quote", { hasText: "The plan of the tower" }).click();
  await page.locator(".message:focus", { hasText: "The plan of the tower" }).waitFor();
  assert.deepEqual(problems, []);
}

/** @param {any} she @param {{ dev: any, backend: any, newUser: () => Promise<{ user: string, token: string }> }} node */
export async function putsThingsOff(she, { dev, backend, newUser }) {
  const { user, token } = await newUser();
  const { conversation } = await backend.send({ user }, "Please check the invoice.", { from: "bob" });
  const otherDevice = createClient({ url: dev.client, user, getToken: () => token, WebSocket });
  const later = createLater(otherDevice);
  const end = later.subscribe(() => {});
  otherDevice.connect();
  const itemThat = (has) => until(() => later.get().items.find(has), "the other device has the item");
  async function schedule(text) {
    await she.write(text);
    await she.press('[aria-label="Send later"]');
    await she.press(".ways button", "Tomorrow morning");
    await she.see(".scheduled", "1 scheduled message");
    await until(async () => (await she.draft()) === "", "the field is empty");
  }
  async function fromMenu(text) {
    await she.see("#scroller .message", "invoice", (node) => node.querySelector(".more").click());
    await she.press("#menu button", text);
  }
  const toList = () => she.isPhone && she.press("#back");
  try {
    await she.open(`${dev.page}#${new URLSearchParams({ user, token, chat: conversation })}`);
    await schedule("Happy birthday");
    const { time } = await itemThat(({ message }) => message.text === "Happy birthday");
    assert.equal(await she.run(`new Date(${time}).getHours()`), 9);
    await she.reload();
    await she.press(".scheduled", "1 scheduled message");
    assert.equal(await she.draft(), "");
    await she.press(".kept button", "Edit");
    await she.see("dialog textarea:focus", "", (field) => field.setSelectionRange(99, 99));
    await she.type(", Bob!");
    await she.press("dialog .main", "Save");
    await she.see(".kept .quote", "Happy birthday, Bob!");
    assert.equal((await itemThat(({ message }) => message.text.endsWith("Bob!"))).time, time);
    await she.press(".kept button", "Delete");
    await she.press(".kept button", "Delete permanently?");
    await she.see("dialog .empty", "To send a message later");
    await she.press('dialog [aria-label="Close"]');

    await schedule("It cannot wait");
    await she.press(".scheduled");
    await she.press(".kept button", "Send now");
    await she.see("dialog .empty", "To send a message later");
    await she.press('dialog [aria-label="Close"]');
    await she.see(".own", "It cannot wait");
    const { events } = await backend.history(conversation, { after: 1 });
    assert.deepEqual(
      events.map(({ body }) => body.text),
      ["It cannot wait"],
    );

    await fromMenu("Save for later");
    await she.see("#toast", "Saved to");
    await fromMenu("Remind me");
    await she.press(".ways button", "In 1 hour");
    await later.change(await itemThat(({ kind }) => kind === "reminder"), { when: Date.now(), note: "Pay it" });
    await she.see("#toast", "Reminder set");
    await toList();
    await she.see("#later .badge", "1");
    await she.see("[role=option]", "Reminder", (option) => option.click());
    await she.see(".reference", "Pay it");
    await she.press(".reference .quote", "invoice");
    await she.assertOnScreen(".message:focus", "Please check the invoice.");

    await she.reload();
    await she.see(".message", "invoice");
    await toList();
    await she.press("#later");
    await she.press(".kept button", "Done");
    await she.see("dialog .empty", "To be reminded");
    await she.press(".kinds button", "Saved");
    await she.press(".kept .quote", "invoice");
    await she.assertOnScreen(".message:focus", "Please check the invoice.");
    await fromMenu("Remove from saved");
    await toList();
    await she.press("#later");
    await she.see("dialog .empty", "To save a message");
  } finally {
    end();
    otherDevice.close();
  }
}
