// The search: with sample data for look.test.js, and on a real node for journeys.test.js.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { until } from "../node.js";
import { enter, inspect, row } from "./browser.js";

/** @param {import("playwright-core").Browser} browser @param {string} url */
export async function searchesWithFilters(browser, url) {
  const { page, problems } = await enter(browser, { url, query: "?messages=100", context: { bypassCSP: true } });
  const button = (name) => page.getByRole("button", { name, exact: true });
  const rows = (count) => page.locator(`#conversations [aria-setsize="${count}"]`).first().waitFor();
  await page.locator("#search").fill("bell fo");
  await row(page, "Bell founders").locator("mark", { hasText: "fo" }).waitFor();
  await page.locator("#search").fill("bell");
  await page.locator(".excerpt mark", { hasText: "bell" }).first().waitFor();
  await inspect(page, "what a search has found", { ownColours: true });
  await row(page, "Bell founders").click();
  await button("Request to join").click();
  await page.getByText("will appear in your list once an admin approves your request.").waitFor();
  await button("Close").click();

  // Only pages near the screen are asked for.
  await page.locator("#search").fill("line");
  await rows(20);
  await page.locator("#conversations").evaluate((box) => box.scrollTo(0, box.scrollHeight));
  await rows(40);
  await button("Person").click();
  await button("From me").click();
  await rows(20);
  await page.locator("#conversations").evaluate((box) => box.scrollTo(0, box.scrollHeight));
  await rows(24);
  await button("Date").click();
  await page.getByLabel("End date").fill("2020-03-31");
  await button("Search").click();
  await page.getByText("No results.").waitFor();
  await button("Clear search").click();

  await row(page, "ليلى حداد").click();
  await button("Search in this conversation").click();
  await button("Files").click();
  await rows(7);
  await page.locator("#search").press("Escape");
  await row(page, "Bob Okafor").waitFor();
  assert.deepEqual(problems, []);
}

/** @param {any} she @param {{ dev: any, backend: any, newUser: () => Promise<{ user: string, token: string }> }} node */
export async function findsAnOldOrder(she, { dev, backend, newUser }) {
  const desk = await newUser();
  const { user: customer } = await newUser();
  await backend.setProfile(customer, { name: "Mara Löwenthal" });
  const write = (text) => backend.send({ user: desk.user }, text, { from: customer });
  const { conversation } = await write("Good morning! The chair of my order ORD88412 has a crack.");
  await Promise.all(Array.from({ length: 60 }, (_, line) => write(`Line ${line}.`)));
  const { seq: last } = await write("Or was it 88413?");
  const answer = { to: { user: desk.user }, from: customer, client_msg_id: crypto.randomUUID(), thread: 2 };
  await backend.request("POST /messages", { body: { ...answer, body: { kind: "text", text: "It is the oak one." } } });
  const group = crypto.randomUUID();
  await backend.createGroup({ group, name: `Returns ${desk.user}`, kind: "public", owner: "bob" });
  await backend.request("PATCH /groups/{group}", { group, body: { change: { findable: true } } });
  async function search(text) {
    await she.see("#search", "", (field) => {
      field.focus();
      field.select();
    });
    await she.type(text);
  }
  const choose = async (selector, text) => {
    await she.see(selector, text);
    await (she.isPhone ? she.press(selector, text) : she.key("Enter"));
  };

  await she.open(`${dev.page}#${new URLSearchParams(desk)}`);
  await search("lowen");
  await she.see(".name mark", "Löwen");
  await search("8841");
  await she.see(".excerpt", "88413");
  await backend.recall(conversation, last);
  await until(() => she.see("#conversations", "88412", (box) => !box.textContent.includes("88413")), "the hit goes");
  await choose(".excerpt mark", "8841");
  await she.assertOnScreen(".message:focus", "ORD88412 has a crack");
  if (she.isPhone) await she.press("#back");
  await search("oak");
  await choose(".excerpt mark", "oak");
  await she.see("#thread .message:focus", "It is the oak one.");
  await she.press('#thread [aria-label="Close thread"]');
  if (she.isPhone) await she.press("#back");

  for (const words of [
    ["app", "set", "main", "--cooling-off", "0"],
    ["user", "erase", customer, "--yes"],
  ])
    execFileSync(process.env.CAMPANILE_BIN, [...words, "--config", dev.config], { stdio: "ignore" });
  await search(`returns ${desk.user}`);
  await choose("[role=option]", "Join group");
  await she.press("dialog .main", "Join group");
  await she.see("#title", "Returns");
  if (she.isPhone) await she.press("#back");
  await until(
    async () => !(await backend.history(conversation, { after: 0, limit: 1 })).events[0]?.body,
    "the erasure",
  );
  await search("8841");
  await she.see("#none", "No results.");
  await she.reload();
  await she.see("[role=option]", "Returns");
  await search("lowen");
  await she.see("#none", "No results.");
}
