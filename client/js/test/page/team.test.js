// A team's first days, and what the kind of an account changes: with sample data instead of a service.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { launch } from "../chromium.js";
import { enter, inspect, PHONE, row } from "./browser.js";
import { servePage } from "./server.js";

let browser;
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

const press = (place, name) => place.getByRole("button", { name, exact: true }).click();
const fieldOf = (page) => page.getByRole("textbox", { name: "Message" });

async function write(page, text) {
  await fieldOf(page).fill(text);
  await page.locator(".field .send").click();
  await page.locator(".own", { hasText: text }).waitFor();
}

test("a newcomer sees colleagues and open groups without typing", async () => {
  const { page, problems } = await enter(browser, { url: server.url, query: "?empty", context: PHONE });
  const around = page.locator("#around");
  await around.getByRole("button", { name: "Jürgen Müller u-7f3a91" }).waitFor();
  await inspect(page, "the empty list", { ownColours: true });
  await page.locator("#search").fill("Nobody");
  await around.waitFor({ state: "hidden" });
  await page.locator("#search").fill("");
  await press(around, "Join: Bell choir");
  await page.locator("#title", { hasText: "Bell choir" }).waitFor();
  await page.locator("#back").click();
  await row(page, "Bell choir").waitFor();
  await around.getByRole("button", { name: "Jürgen Müller u-7f3a91" }).waitFor();

  await page.locator("#new").click();
  const dialog = page.locator("#dialog");
  await dialog.getByRole("button", { name: "Request to join: Bell founders" }).waitFor();
  await inspect(page, "a new conversation");
  await press(dialog, "Carol Lindqvist");
  await page.locator("#title", { hasText: "Carol Lindqvist" }).waitFor();
  assert.deepEqual(problems, []);
});

/** Runs in the page. The browser has not asked yet, or has the answer that the address names. */
function pretendPermission() {
  let permission = new URLSearchParams(location.search).get("permission") ?? "default";
  window.prompts = 0;
  Object.defineProperty(Notification, "permission", { get: () => permission });
  Notification.requestPermission = async () => {
    window.prompts += 1;
    permission = "granted";
    return permission;
  };
}

test("notifications are offered once, after the first message, where they can work", async () => {
  async function writesToBob(page, query = "") {
    await page.goto("about:blank");
    await page.goto(`${server.url}/${query}#chat=p:alice:bob`);
    await page.locator("#menu").waitFor({ state: "attached" });
    const offer = page.locator("#offer");
    assert.equal(await offer.textContent(), "");
    await write(page, "Good morning");
    return offer.textContent();
  }
  async function loggedIn(how) {
    const { page } = await enter(browser, { url: server.url, context: { ...PHONE, serviceWorkers: "block" }, ...how });
    await page.addInitScript(pretendPermission);
    return page;
  }
  assert.equal(await writesToBob(await loggedIn({ token: "any" })), "", "this login does not last");

  const page = await loggedIn({ password: "any" });
  assert.equal(await writesToBob(page, "?permission=denied"), "");
  assert.match(await writesToBob(page), /Get notified/);
  await inspect(page, "the offer of notifications", { ownColours: true });
  await press(page, "No, thanks");
  assert.deepEqual([await page.locator("#offer").textContent(), await page.evaluate("prompts")], ["", 0]);
  assert.equal(await writesToBob(page), "");

  const other = await loggedIn({ password: "any" });
  await writesToBob(other);
  await press(other, "Turn on notifications");
  await other.getByText("Notifications are on.").waitFor();
  assert.equal(await other.evaluate("prompts"), 1);
});

test("the meeting button of a group sends a link to a room that nobody can guess", async () => {
  const { page, problems } = await enter(browser, { url: server.url, query: "?meetings" });
  const links = page.locator('.own a[href^="https://meet.example.org/"]');
  await row(page, "Bell ringers").click();
  await fieldOf(page).fill("Unfinished");
  await press(page, "Start a meeting");
  await page.getByText("at meet.example.org. Anyone with the link can join.").waitFor();
  await inspect(page, "the question before a meeting");
  await page.keyboard.press("Escape");
  for (const place of [0, 1]) {
    await press(page, "Start a meeting");
    await press(page, "Send link");
    assert.match(await links.nth(place).getAttribute("href"), /org\/[\da-f]{32}#lobby$/);
  }
  const rooms = await links.allTextContents();
  assert.deepEqual([rooms.length, new Set(rooms).size, await fieldOf(page).inputValue()], [2, 2, "Unfinished"]);
  await row(page, "Bob Okafor").click();
  await page.locator("#meeting").waitFor({ state: "hidden" });

  const { page: without } = await enter(browser, { url: server.url });
  await row(without, "Bell ringers").click();
  assert.deepEqual([await without.locator("#meeting").isVisible(), problems], [false, []]);
});

test("a limited account has no controls that it cannot use", async () => {
  async function controlsOf(query) {
    const { page } = await enter(browser, { url: server.url, query });
    const dialog = page.locator("#dialog");
    const shown = [];
    const look = async (text) => (await dialog.getByText(text).isVisible()) && shown.push(text);
    await page.locator("#new").click();
    // A colleague whom only the service knows.
    await dialog.getByText("Jurgen Muller").waitFor();
    for (const text of ["New group", "Bell choir"]) await look(text);
    await page.keyboard.press("Escape");
    await row(page, "Bell ringers").click();
    await page.locator("#details").click();
    await dialog.getByText("Who can join").waitFor();
    for (const text of ["Add members", "Invitation links", "Leave group"]) await look(text);
    await page.keyboard.press("Escape");
    await page.locator("#search").fill("bell c");
    await page
      .getByRole("option", { name: /Bell choir/ })
      .or(page.locator("#none:visible", { hasText: "No results." }))
      .waitFor();
    if (await page.getByRole("option", { name: /Bell choir/ }).isVisible()) shown.push("found");
    return shown;
  }
  assert.deepEqual(await controlsOf(""), [
    "New group",
    "Bell choir",
    "Add members",
    "Invitation links",
    "Leave group",
    "found",
  ]);
  assert.deepEqual(await controlsOf("?kind=limited"), ["Leave group"]);
});

test("the drafts of a staff account stay on their device", async () => {
  const { page, problems } = await enter(browser, { url: server.url, password: "any", query: "?kind=staff" });
  const inService = () =>
    page.evaluate(() => document.querySelector("campanile-chat").client.getConversation("p:alice:noam").draft);
  // The service has a draft of a colleague.
  await row(page, "נועם לוי").click();
  assert.equal(await fieldOf(page).inputValue(), "");
  await fieldOf(page).fill("We can refund 50");
  await row(page, "Bob Okafor").click();
  await row(page, "נועם לוי").getByText("Draft: We can refund 50").waitFor();
  assert.equal(await inService(), "Did you find the");

  const tab = await page.context().newPage();
  await page.close();
  await tab.goto(`${server.url}/?kind=staff#chat=p:alice:noam`);
  assert.equal(await fieldOf(tab).inputValue(), "We can refund 50");
  await fieldOf(tab).press("Enter");
  await row(tab, "Bob Okafor").click();
  await row(tab, "נועם לוי").getByText("You: We can refund 50").waitFor();
  assert.deepEqual(problems, []);
});
