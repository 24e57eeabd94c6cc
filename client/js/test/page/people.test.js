// How people, groups and mentions are shown: with sample data instead of a service.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { launch } from "../chromium.js";
import { enter, inspect, PHONE, row } from "./browser.js";
import { servePage } from "./server.js";

const TEAM = "g:01936f3e-7c00-7000-8000-00000000000a";
const USERS = ["alice", "bob", "carol", "dave", "erin", "layla", "noam", "yuki", "u-7f3a91", "u-8b2c04"];
const types = readFileSync(new URL("../../src/types.d.ts", import.meta.url), "utf8");
const STANDINGS = /type Standing = (.*);/.exec(types)[1].match(/\w+/g);
const MARKS = { limited: "Guest", app: "App", deactivated: "Deactivated" };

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

const press = (place, name) => place.getByRole("button", { name, exact: true }).first().click();
const pick = (page, name) => page.getByRole("menuitem", { name, exact: true }).click();
const field = (page) => page.locator("#pane textarea");
const message = (page, text) => page.locator("#pane .message", { hasText: text }).last();
const say = (page, ...what) => page.evaluate((values) => window.service.say(...values), [TEAM, ...what]);
const openGroup = (page) => row(page, "Bell ringers").click();

async function choose(page, text, name) {
  await message(page, text).locator(".more").click();
  await pick(page, name);
}

async function write(page, text) {
  await field(page).fill(text);
  await page.locator("#pane .field .send").click();
}

/**
 * Where a name stands, whose it is, and what leads there from the place before. Deactivated people are not offered.
 * @type {{ place: string, name: string, go?: (page: import("playwright-core").Page) => unknown, isOffer?: boolean }[]}
 */
const PLACES = [
  { place: "#conversations .line:has(.name)", name: "Bob Okafor" },
  { place: "#conversations .last", name: "Bob Okafor" },
  { place: "#about", name: "Carol Lindqvist", go: (page) => row(page, "Carol").click() },
  { place: "#typing", name: "Carol Lindqvist" },
  { place: "#dialog .large", name: "Carol Lindqvist", go: (page) => page.locator("#details").click() },
  { place: ".from", name: "Bob Okafor", go: openGroup },
  { place: ".note.change", name: "Carol Lindqvist" },
  { place: ".message .quote b", name: "Carol Lindqvist" },
  { place: ".to-thread", name: "Carol Lindqvist" },
  { place: ".origin", name: "Dávid Szabó", go: (page) => say(page, "bob", "Look", { forwardedFrom: "dave" }) },
  { place: "#thread .from", name: "Bob Okafor", go: (page) => page.locator(".to-thread").first().click() },
  { place: ".threads .last", name: "Carol Lindqvist", go: (page) => page.locator("#threads").click() },
  { place: "#pane #about-message", name: "Bob Okafor", go: (page) => choose(page, "Look", "Reply") },
  { place: "#pane #suggestions .person", name: "Bob Okafor", go: (page) => field(page).fill("@bo"), isOffer: true },
  { place: ".person-card", name: "Bob Okafor", go: (page) => choose(page, "Look", "View profile") },
  { place: ".choose .person", name: "Bob Okafor", go: (page) => choose(page, "Look", "Forward"), isOffer: true },
  { place: ".when-form .quote", name: "Bob Okafor", go: (page) => choose(page, "Look", "Remind me") },
  { place: ".people .person", name: "Bob Okafor", go: (page) => choose(page, "Of course.", "Read by") },
  {
    place: ".votes .person",
    name: "Alice Moreau",
    async go(page) {
      await page.locator("campanile-chat").evaluate(async ({ client }, id) => {
        const { seq } = await client.send(id, { kind: "poll", question: "Lunch?", options: ["Yes", "No"] });
        await client.vote(id, seq, [0]);
      }, TEAM);
      await press(page, "View votes");
    },
  },
  { place: ".members .person", name: "Bob Okafor", go: (page) => page.locator("#details").click() },
  { place: "#dialog .quote b", name: "Carol Lindqvist" },
  { place: ".join-requests .person", name: "佐藤 由紀" },
  {
    place: ".choose .person",
    name: "Jurgen Muller",
    async go(page) {
      await page.locator("#details").click();
      await page.getByLabel("Add members").fill("u-8");
    },
    isOffer: true,
  },
  { place: ".contacts .person", name: "נועם לוי", go: (page) => page.locator("#requests").click() },
  {
    place: ".blocked li",
    name: "Dávid Szabó",
    go: (page) =>
      page
        .locator("#me")
        .click()
        .then(() => press(page, "Blocked people")),
  },
  { place: ".choose .person", name: "Bob Okafor", go: (page) => page.locator("#new").click() },
  {
    place: ".chosen .chip",
    name: "Bob Okafor",
    async go(page) {
      await page.locator("#new").click();
      await press(page, "New group");
      await page.locator(".choose .person", { hasText: "Bob Okafor" }).click();
    },
  },
  { place: "#conversations .excerpt", name: "Bob Okafor", go: (page) => page.locator("#search").fill("new ropes") },
  {
    place: "#conversations .line:has(.name)",
    name: "Jurgen Muller",
    go: (page) => page.locator("#search").fill("u-8"),
    isOffer: true,
  },
  {
    place: "#viewer strong",
    name: "ليلى حداد",
    async go(page) {
      await page.locator("#search").fill("");
      await row(page, "ليلى حداد").click();
      await press(page, "Open photo");
    },
  },
];

for (const standing of [undefined, ...STANDINGS])
  test(`each place that shows a person marks ${standing ?? "no ordinary"} accounts`, async () => {
    const standings = standing ? USERS.map((user) => `${user}:${standing}`) : "";
    const query = `?threads&requests&relations&standings=${standings}`;
    const { page, problems } = await enter(browser, {
      url: server.url,
      query,
      context: { viewport: { width: 1400, height: 1400 } },
    });
    const expected = standing ? MARKS[standing] : undefined;
    assert.ok(!standing || expected, `${standing} has a mark`);
    for (const { place, name, go, isOffer } of PLACES) {
      if (isOffer && standing === "deactivated") continue;
      if (go) await page.locator("dialog[open]").evaluateAll((all) => all.map((dialog) => dialog.close()));
      await go?.(page);
      const text = await page.locator(place, { hasText: name }).first().textContent();
      const [mark] = new RegExp(`(?<=${name} \\(?)(${Object.values(MARKS).join("|")})`).exec(text) ?? [];
      assert.equal(mark, expected, `${place}: ${text}`);
    }
    assert.deepEqual(problems, []);
  });

test("a group tells of its guests, does not count its apps, and says that it is private", async () => {
  const query = "?threads&standings=bob:limited,carol:app";
  const { page } = await enter(browser, { url: server.url, query, context: PHONE });
  await openGroup(page);
  await page.locator("#pane").getByText("This group includes guests.").waitFor();
  await page.locator("#about", { hasText: /6 members.*Private/ }).waitFor();
  await inspect(page, "a group with a guest and an app", { ownColours: true });
  await page.locator(".to-thread").first().click();
  await page.locator("#thread").getByText("This group includes guests.").waitFor();

  const { page: without } = await enter(browser, { url: server.url });
  await openGroup(without);
  await without.locator("#about", { hasText: /7 members.*Private/ }).waitFor();
  assert.equal(await without.locator(".guests-bar").count(), 0);
});

test("namesakes are told apart by their addresses, where the app shows them", async () => {
  const { page } = await enter(browser, { url: server.url, query: "?addresses" });
  const shown = (selector) => page.locator(selector, { hasText: /J.rgen/ }).allTextContents();
  const expected = ["JMJürgen Müllermail1@example.org", "JMJurgen Mullermail4@example.org"];
  await openGroup(page);
  await field(page).fill("@j");
  await page.getByRole("option", { name: "Jurgen Muller" }).waitFor();
  assert.deepEqual(await shown("#suggestions .person"), expected);
  await page.locator("#new").click();
  await page.locator(".choose").getByText("mail4@example.org").waitFor();
  assert.deepEqual(await shown(".choose .person"), expected);
});

test("readers see mentions, and the sender sees what mentions nobody: also in an edit, a thread and for later", async () => {
  const { page } = await enter(browser, { url: server.url, query: "?threads" });
  const told = (place, words) =>
    page.locator(`${place} .problem`, { hasText: `No one was notified for ${words}` }).waitFor();
  await openGroup(page);
  await page.locator("#access", { hasText: "Private" }).waitFor();
  await write(page, "@Channel: @CAROL and @nobody, not `@bob`");
  await told("#pane", "@nobody");
  const sent = message(page, "@nobody");
  assert.deepEqual(await sent.locator(".mention").allTextContents(), ["@Channel", "@Carol Lindqvist"]);
  const { mentions } = await page.evaluate((id) => window.service.last(id), TEAM);
  assert.deepEqual(mentions, { users: ["carol"], all: true });
  await inspect(page, "a word that mentions nobody", { ownColours: true });

  await choose(page, "@nobody", "Edit");
  await write(page, "@anybody, please");
  await told("#pane", "@anybody");

  await field(page).fill("@somebody, tomorrow");
  await press(page, "Send later");
  await page.getByRole("button", { name: /^Tomorrow morning/ }).click();
  await told("#pane", "@somebody");

  await page.locator(".to-thread").first().click();
  await page.locator("#thread textarea").fill("@erin and @yan, hello");
  await page.keyboard.press("Enter");
  await told("#thread", "@yan");
  await page.locator("#thread .own .mention", { hasText: "@Erin O’Sullivan" }).waitFor();
});

test("a link's host is not repeated, unless that could hide where the link leads", async () => {
  const { page } = await enter(browser, { url: server.url });
  await openGroup(page);
  const [git, evil] = ["git.example", "evil.example"].map((host) => (name) => `[${name}](https://${host}/a)`);
  for (const [number, [text, hosts]] of [
    [`${git("Ann")} pushed to **${git("main")}**\n- ${git("1a2b3c")}: release ${git("v1.2")}`, "git"],
    [`${git("a")} ${evil("b")} ${git("c")} ${evil("Log in")}`, "git evil git evil"],
    [`${evil("a")} ${evil("bank.example")}`, "evil evil"],
    [`${evil("a")} ${evil("bank**.**example")}`, "evil evil"],
    [`${evil("a")} ${evil("Log in")} (bank.example)`, "evil evil"],
    [`${evil("a")} https://bank.example ${evil("Log in")}`, "evil evil"],
  ].entries()) {
    await say(page, "bob", `Case ${number}: ${text}`);
    const shown = message(page, `Case ${number}:`);
    await shown.waitFor();
    assert.equal(
      (await shown.locator(".host").allTextContents()).join(" ").replace(/\(|\.example\)/g, ""),
      hosts,
      text,
    );
  }
});

test("a new group is private or public, and its members add colleagues and pin", async () => {
  const pins = { type: "change_group", change: { attribute: { key: "@pins", value: "member" } } };
  const rights = { send: "member", invite: "member", change_info: "admin" };
  const listed = [{ findable: true }, { rights }].map((change) => ({ type: "change_group", change }));
  for (const [access, kind, changes] of [
    [undefined, "work", []],
    [/^Public/, "public", listed],
  ]) {
    const { page } = await enter(browser, { url: server.url });
    await page.locator("#new").click();
    await press(page, "New group");
    await page.getByLabel("Group name").fill("Choir");
    if (access) await page.getByRole("radio", { name: access }).check();
    await press(page, "Bob Okafor");
    await inspect(page, "a new group");
    await press(page, "Create group");
    await page.locator("#title", { hasText: "Choir" }).waitFor();
    const created = { type: "create_group", members: ["bob"], kind };
    assert.deepEqual(await page.evaluate(() => window.service.requests), [created, ...changes, pins]);
  }
  for (const [query, count] of [
    ["?member", 0],
    ["?member&pins", 1],
  ]) {
    const { page } = await enter(browser, { url: server.url, query });
    await openGroup(page);
    await page.locator("#access", { hasText: "Private" }).waitFor();
    await message(page, "See you at the door").locator(".more").click();
    assert.equal(await page.getByRole("menuitem", { name: "Pin", exact: true }).count(), count);
  }
});

test("a group notifies of all messages, of mentions, or of nothing", async () => {
  const { page } = await enter(browser, { url: server.url });
  await page.evaluate(() => {
    document.hasFocus = () => false;
    localStorage.setItem("campanile//alerts/settings", '{"notifications": true}');
    window.notified = [];
    window.Notification = class {
      static permission = "granted";
      constructor(title, { body, tag, renotify }) {
        this.tag = tag;
        window.notified.push(`${title}: ${body}${renotify && tag ? "" : " (no new banner)"}`);
      }
      close() {}
    };
  });
  for (const level of ["All messages", "Mentions only", "None, not even mentions"]) {
    await row(page, "Bell ringers").click({ button: "right" });
    await pick(page, "Notifications");
    await page.getByRole("menuitemcheckbox", { name: level }).click();
    await say(page, "bob", level);
    await say(page, "bob", `${level}, @alice`, { mentions: { users: ["alice"], all: false } });
  }
  await page.evaluate(() => window.service.say("p:alice:dave", "dave", "The end"));
  await page.waitForFunction(() => window.notified.includes("Dávid Szabó: The end"));
  const inGroup = ["All messages", "All messages, @Alice Moreau", "Mentions only, @Alice Moreau"];
  assert.deepEqual(
    await page.evaluate(() => window.notified.slice(0, -1)),
    inGroup.map((text) => `Bob Okafor in Bell ringers: ${text}`),
  );
  const stored = await page
    .locator("campanile-chat")
    .evaluate(({ client }, id) => client.getConversation(id).mutedUntil, TEAM);
  assert.equal(stored, 9_007_199_254_740_990);
  await openGroup(page);
  await page.locator("#details").click();
  assert.equal(
    await page.getByLabel("Notifications").evaluate((select) => select.selectedOptions[0].text),
    "None, not even mentions",
  );
});

test("a folder's count follows at once when a mute ends", async () => {
  const { page } = await enter(browser, { url: server.url, query: "?many=30" });
  const all = page.locator("#folders [value=main] .badge");
  const before = Number.parseInt(await all.textContent(), 10);
  const mute = ({ client }) => client.mark("p:alice:yuki", { mutedUntil: Date.now() + 500 });
  await page.locator("campanile-chat").evaluate(mute);
  // The drawing that comes once a minute would be too late.
  await all.filter({ hasText: `${before + 1}` }).waitFor({ timeout: 30_000 });
});
