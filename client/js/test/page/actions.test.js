// Forward, Report, search words, pauses and names of groups, on a real node.

import assert from "node:assert/strict";
import { Server } from "@campanile/server";
import { journeyTest, until } from "../node.js";
import { inspect, row } from "./browser.js";
import { startTeam } from "./team.js";

const NAMES = { ann: "Ann Berg", ben: "Ben Lee", aruiz: "Ana Ruiz", kim: "Kim Lee" };

const button = (page, name) => page.getByRole("button", { name, exact: true });
const see = (page, text) => page.getByText(text).first().waitFor();
const field = (page) => page.locator("#pane textarea");
const message = (page, text) => page.locator("#pane .message", { hasText: text }).last();
const texts = async (client, conversation) =>
  (await client.request({ type: "history", conversation })).events.flatMap(({ body }) => body?.text ?? []);

async function choose(page, text, name) {
  await message(page, text).click({ button: "right" });
  await page.getByRole("menuitem", { name, exact: true }).click();
}

async function forwards({ page, clients, finance, acme }) {
  await choose(page, "Invoice 17", "Forward");
  assert.equal(await button(page, "Forward").isDisabled(), true);
  await page.locator(".choose .person", { hasText: /acme-project.*Private Has guests/ }).waitFor();
  await page.keyboard.type("acme-p");
  await page.keyboard.press("Enter");
  await see(page, "Guests in “acme-project” will see this message.");
  await page.keyboard.type("kim");
  await page.keyboard.press("Enter");
  await button(page, "Remove Kim Lee").waitFor();
  await page.getByLabel("Comment (optional)").fill("Please check");
  await inspect(page, "a message to forward", { ownColours: true });
  assert.deepEqual(await texts(clients.ann, acme), []);
  await button(page, "Forward").click();
  await until(async () => (await texts(clients.ann, acme)).length === 2, "the guest has it");
  await row(page, "Kim Lee").getByText("Invoice 17").waitFor();
  assert.deepEqual(await texts(clients.ann, acme), ["Please check", "Invoice 17"]);
  assert.equal((await texts(clients.ben, finance)).includes("Please check"), false);

  const { seq } = await clients.ben.send(finance, "A password");
  await choose(page, "A password", "Forward");
  await page.locator(".choose .person", { hasText: "acme-project" }).click();
  await clients.ben.recall(finance, seq);
  await message(page, "A password").waitFor({ state: "detached" });
  await button(page, "Forward").click();
  await see(page, "This message is no longer");
  assert.deepEqual(await texts(clients.ann, acme), ["Please check", "Invoice 17"]);
}

async function reports({ page, backend }) {
  const reviews = async () => (await backend.request("GET /reviews")).reviews;
  await choose(page, "Invoice 17", "Report");
  await page.getByLabel("Reason (optional)").fill("A secret");
  await inspect(page, "a report");
  assert.deepEqual(await reviews(), []);
  await button(page, "Report").click();
  await see(page, "Reported.");
  assert.equal((await reviews())[0].text, "A secret");
}

async function searches({ page, clients, finance }) {
  const mentions = { users: ["aruiz"] };
  await clients.ben.send(finance, "The analog clock of Ana");
  await clients.ben.send(finance, "@Ana Ruiz one", { mentions });
  await clients.ben.send(finance, "@aruiz two", { mentions });
  await clients.ben.send(finance, { file: new File(["17"], "march.txt"), text: "The numbers" });
  const search = page.locator("#search");
  async function finds(typed, ...wanted) {
    await search.fill(typed);
    const found = () => page.locator("#conversations .excerpt").allTextContents();
    await until(async () => `${(await found()).toSorted()}` === `${wanted}`, typed);
  }
  await finds("From:ben IN:#Finance invoice", "Ben Lee: Invoice 17");
  await button(page, "From Ben Lee").click();
  assert.equal(await search.inputValue(), "IN:#Finance invoice");
  await finds("from:@Ben Lee in:#finance invoice", "Ben Lee: Invoice 17");
  await button(page, "From Ben Lee").click();
  assert.equal(await search.inputValue(), "in:#finance invoice");
  await finds("@Ana", "Ben Lee: @Ana Ruiz one", "Ben Lee: @aruiz two");
  await finds("from:me in:kim after:2020-01-31 check", "You: Please check");
  await finds("from: ben in: finance invoice", "Ben Lee: Invoice 17");
  await clients.ben.send(finance, "Log in: failed", { mentions: { users: ["ann"] } });
  await finds("log in: failed", "Ben Lee: Log in: failed");
  await finds("has:file", "Ben Lee: march.txt · The numbers");
  await finds("@me", "Ben Lee: Log in: failed");
  for (const [typed, cause] of [
    ["to:me", "“to:” is not a filter."],
    ["from:zed", "No person named “zed” was found."],
    ["in:sales x", "You have no conversation named “sales”."],
    ["before:2027-02-30", "“2027-02-30” is not a date."],
    ["from:lee", /“lee” has several matches: \w+ Lee, \w+ Lee\./],
  ]) {
    await search.fill(typed);
    await see(page, cause);
  }
  await search.press("Escape");
}

async function pauses({ page, clients }) {
  const fields = () => clients.ann.getProfile("ann").fields;
  await page.evaluate(() => {
    window.tones = 0;
    const { createOscillator } = AudioContext.prototype;
    AudioContext.prototype.createOscillator = function () {
      window.tones += 1;
      return createOscillator.call(this);
    };
  });
  await page.locator("#me").click();
  await page.getByRole("textbox", { name: "Status" }).fill("At lunch");
  await page.getByRole("textbox", { name: "Status" }).press("Enter");
  // The choice saves itself, also while the text is still being saved.
  await page.getByLabel("Clear after").selectOption("1 hour");
  await until(() => fields()?.status_until_ms, "the other device has the status's end");
  await see(page, "Status updated.");
  await button(page, "2 hours").click();
  await until(() => fields().notifications_paused_until_ms, "the other device has the pause");
  const minutesTo = (time) => Math.round((time - clients.ann.getServiceTime()) / 600_000) * 10;
  assert.deepEqual([fields().status_until_ms, fields().notifications_paused_until_ms].map(minutesTo), [60, 120]);
  await page.locator("nav .paused").waitFor();
  await inspect(page, "a pause", { ownColours: true });
  await button(page, "Close").click();
  await clients.kim.send({ user: "ann" }, "Unheard");
  await row(page, "Kim Lee").getByText("Unheard").waitFor();
  await button(page, "Resume").click();
  await page.locator("nav .paused").waitFor({ state: "hidden" });
  assert.equal(await page.evaluate(() => window.tones), 0);
  await clients.kim.send({ user: "ann" }, "Heard");
  await page.waitForFunction(() => window.tones > 0);

  await clients.kim.setProfile({ fields: { status_text: "Away", status_until_ms: `${Date.now() + 3_600_000}` } });
  await row(page, "Kim Lee").click();
  await page.locator("#status-text", { hasText: "Away" }).waitFor();
  await row(page, "finance").click();
  await page.locator("#title", { hasText: "finance" }).waitFor();
  await clients.kim.setProfile({ fields: { status_text: "Away", status_until_ms: "1" } });
  await row(page, "Kim Lee").click();
  await page.locator("#title", { hasText: "Kim Lee" }).waitFor();
  await page.locator("#status-text:empty").waitFor({ state: "attached" });
}

async function writes({ page }) {
  await row(page, "finance").click();
  const widthOf = async (selector) => (await page.locator(`#pane ${selector}`).boundingBox()).width;
  await field(page).fill("A long draft. ".repeat(20));
  assert.ok((await widthOf("textarea")) > 0.95 * (await widthOf(".field")));
  await field(page).fill("First");
  await field(page).press("Enter");
  await message(page, "First").getByRole("img", { name: "sent" }).waitFor();
  await field(page).fill("Second");
  // In one task, so that no acknowledgement comes between the keys.
  const shown = await field(page).evaluate((node) => {
    for (const key of ["Enter", "ArrowUp"]) node.dispatchEvent(new KeyboardEvent("keydown", { key }));
    return node.value;
  });
  assert.equal(shown, "");
  await message(page, "Second").getByRole("img", { name: "sent" }).waitFor();
  await field(page).press("ArrowUp");
  assert.equal(await field(page).inputValue(), "Second");
  await field(page).press("Escape");
}

async function linksGroups({ page, clients, finance }) {
  const engineering = await clients.ben.createGroup("engineering", []);
  await clients.ben.request({ type: "change_group", group: engineering.slice(2), change: { findable: true } });
  await clients.ben.createGroup("entry-salaries", [], { kind: "work" });
  await clients.ann.createGroup("english", [], { kind: "work" });
  await field(page).fill("See #en");
  await page.locator("#pane #suggestions .person", { hasText: "engineering" }).waitFor();
  assert.equal(await page.locator("#pane #suggestions .person").count(), 1);
  await field(page).press("Enter");
  assert.equal(await field(page).inputValue(), "See #engineering ");
  await field(page).fill("");
  await clients.ben.send(finance, "Ask #Engineering, #entry-salaries or #acme-project, not `#finance`");
  const links = message(page, "Ask #Engineering").getByRole("link");
  await links.nth(1).waitFor();
  assert.deepEqual(await links.allTextContents(), ["#Engineering", "#acme-project"]);
  await links.nth(1).click();
  await page.locator("#title", { hasText: "acme-project" }).waitFor();
}

async function addsColleague({ page }) {
  await row(page, "finance").click();
  await page.locator("#about", { hasText: /finance.*Private/ }).waitFor();
  await field(page).fill("@ki");
  await page.locator("#pane #suggestions .person", { hasText: /Kim Lee.*Not in this group/ }).waitFor();
  await field(page).press("Enter");
  await field(page).press("Enter");
  await see(page, "Kim Lee is not in this group, and was not notified.");
  await button(page, "Add to the group").click();
  await see(page, "You added Kim Lee");
}

async function namesGroup({ page, clients }) {
  for (const _ of ["made", "found again"]) {
    await row(page, "finance").click();
    await page.locator("#new").click();
    await button(page, "New group").click();
    await button(page, "Ben Lee").click();
    await button(page, "Create group").click();
    await see(page, "Enter a name, or add at least two people.");
    await button(page, "Ana Ruiz").click();
    await button(page, "Create group").click();
    await page.locator("#title", { hasText: "Ana Ruiz, Ben Lee" }).waitFor();
    await row(page, "Ana Ruiz, Ben Lee").waitFor();
    await page.locator(".note.change", { hasText: /^You created the group$/ }).waitFor();
  }
  const { items } = await clients.ben.request({ type: "recent_conversations" });
  assert.equal(items.filter(({ name }) => name?.startsWith("Group of 3")).length, 1);
}

async function chatsWithSeveral({ page }) {
  await page.locator("#new").click();
  await page.keyboard.type("kim");
  await button(page, "Chat with several people").click();
  assert.equal(await button(page, "Start chat").isDisabled(), true);
  await page.keyboard.press("Enter");
  await button(page, "Remove Kim Lee").waitFor();
  await button(page, "Ben Lee").click();
  await button(page, "Start chat").click();
  await page.locator("#title", { hasText: "Ben Lee, Kim Lee" }).waitFor();
}

async function namesFile({ page }) {
  await row(page, "finance").click();
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    message(page, "The numbers").getByText("march.txt").click(),
  ]);
  assert.equal(download.suggestedFilename(), "march.txt");
  await choose(page, "The numbers", "Forward");
  await page.locator("#dialog .quote", { hasText: "march.txt · The numbers" }).waitFor();
  await page.keyboard.press("Escape");
}

async function createUnnamed(page, ...names) {
  await row(page, "finance").click();
  await page.locator("#title", { hasText: "finance" }).waitFor();
  await page.locator("#new").click();
  for (const name of ["New group", ...names, "Create group"]) await button(page, name).click();
  await page.locator("#title", { hasText: "Ana Ruiz" }).waitFor();
  return new URLSearchParams(new URL(page.url()).hash.slice(1)).get("chat");
}

async function reusesGroup({ page, clients, backend }) {
  const open = await createUnnamed(page, "Ben Lee", "Ana Ruiz");
  await clients.ann.request({ type: "change_group", group: open.slice(2), change: { join: "open" } });
  assert.notEqual(await createUnnamed(page, "Ben Lee", "Ana Ruiz"), open);

  // A row of the list does not name so many.
  const more = ["Dan Wu", "Eve Ng"].map((name) => ({ user: name.slice(0, 3).toLowerCase(), name }));
  await backend.importUsers(more);
  const five = ["Ben Lee", "Ana Ruiz", "Kim Lee", "Dan Wu", "Eve Ng"];
  assert.equal(await createUnnamed(page, ...five), await createUnnamed(page, ...five));
}

async function hidesPlaceholder({ page, clients, backend }) {
  const id = await createUnnamed(page, "Kim Lee", "Ana Ruiz");
  await page.locator("#details").click();
  assert.equal(await page.getByLabel("Group name").inputValue(), "");
  await page.keyboard.press("Escape");
  await page.locator("#search").fill("#ruiz");
  await row(page, "Ana Ruiz, Kim Lee").click();

  await page.evaluate(() => {
    window.Notification = class {
      static permission = "granted";
      constructor(title) {
        window.notified = title;
      }
      close() {}
    };
    localStorage.setItem("campanile//alerts/settings", '{"notifications": true}');
    document.hasFocus = () => false;
  });
  await clients.kim.send(id, "Lunch?");
  const notified = await page.waitForFunction(() => window.notified);
  assert.equal(await notified.jsonValue(), "Kim Lee in Ana Ruiz, Kim Lee");

  const other = await clients.kim.createGroup("Group of 3", ["ann", "ben"], { kind: "work" });
  await page.locator(`[role=option][data-id="${other}"]`).click();
  await page.locator("#title", { hasText: /^Ben Lee, Kim Lee/ }).waitFor();
  await backend.request("DELETE /groups/{group}/members/{user}", { group: other.slice(2), user: "ann" });
  await see(page, "You are no longer in “Ben Lee, Kim Lee”.");
}

async function changesFields({ page, clients }) {
  await clients.ann.setProfile({ fields: { title: "Treasurer" } });
  await page.locator("#me").click();
  await page.getByRole("textbox", { name: "Status" }).fill("Writing");
  // In one task, as on a slow network.
  await page.locator("#dialog").evaluate((dialog) => {
    dialog.querySelector("form:has(.status-end)").requestSubmit();
    dialog.querySelector(".pause .quiet").click();
  });
  const fields = () => clients.ann.getProfile("ann").fields;
  await until(() => fields().notifications_paused_until_ms, "the pause has begun");
  assert.deepEqual([fields().title, fields().status_text], ["Treasurer", "Writing"]);
  await page.keyboard.press("Escape");
}

journeyTest("a member's everyday actions do what the page says", async (t) => {
  const { dev, clients, pageOf, command } = await startTeam(t, NAMES);
  const backend = new Server({ url: new URL(dev.api).origin, apiKey: dev.api_key });
  await command("app", "set", "main", "--directory", "on");
  await backend.importUsers([{ user: "gus", name: "Gus Acme", kind: "limited" }]);
  const finance = await clients.ann.createGroup("finance", ["ben", "aruiz"], { kind: "work" });
  const acme = await clients.ann.createGroup("acme-project", ["gus"], { kind: "work" });
  await clients.ben.send(finance, "Invoice 17");
  const { page, problems } = await pageOf("ann", { bypassCSP: true });
  await row(page, "finance").click();
  const scene = { page, clients, backend, finance, acme };
  for (const [name, step] of [
    ["Forward sends only after its warning of guests", forwards],
    ["Report sends the reason after a confirmation", reports],
    ["search words filter, or name their problem", searches],
    ["a pause silences the page until it is resumed", pauses],
    ["the field widens for a long draft, and the up arrow edits the last message", writes],
    ["only groups that the reader may know are links", linksGroups],
    ["mentioning a colleague outside the group offers to add them", addsColleague],
    ["an unnamed group is shown under its members' names", namesGroup],
    ["an unnamed group of the same people is used again only while it is private", reusesGroup],
    ["the stored name of an unnamed group is not shown", hidesPlaceholder],
    ["a pause keeps the other fields, and a status that is still being saved", changesFields],
    ["a chat of several people starts from New conversation", chatsWithSeveral],
    ["a file's name downloads it, and shows in Forward", namesFile],
  ]) {
    let hasPassed = false;
    await t.test(name, async () => {
      await step(scene);
      hasPassed = true;
    });
    // The next step would only wait for its deadline.
    if (!hasPassed) return;
  }
  assert.deepEqual(problems, []);
});
