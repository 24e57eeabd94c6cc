// Requests, contacts and deactivated people, typing beside the field, and the reader's place.

import assert from "node:assert/strict";
import { test } from "node:test";
import { WebSocket } from "ws";
import { loginRefusal } from "../../../chat/src/refusals.js";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { Talk } from "../core/talk.js";
import { journeyTest, until } from "../node.js";
import { enter, inspect, PATIENCE_MS, PHONE, row } from "./browser.js";
import { servePage } from "./server.js";
import { startTeam } from "./team.js";

const button = (page, name) => page.getByRole("button", { name, exact: true });
const field = (page) => page.locator("#pane textarea");
const see = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor();
const gone = (locator) => locator.waitFor({ state: "hidden" });
const look = (page, place) => inspect(page, place, { ownColours: true });

test("the client knows who is deactivated, a guest or an app, and addresses, also without a profile", () => {
  const talk = new Talk();
  const users = ["bob", "carol", "dave", "constructor"];
  function knownAfter(answer) {
    talk.store.loadProfiles(users, true);
    talk.later(100);
    talk.answer(talk.asked("profiles")[0], { type: "profiles", profiles: [], ...answer });
    const { standings, addresses } = talk.store.people;
    return users.map((user) => standings.get(user) ?? addresses.get(user));
  }
  talk.up();
  const marked = { deactivated: ["bob"], limited: ["bob", "carol"], apps: ["dave"] };
  assert.deepEqual(knownAfter(marked), ["deactivated", "limited", "app", undefined]);
  assert.deepEqual(knownAfter({ addresses: { bob: "bob@example.org" } }), ["bob@example.org", ...Array(3).fill()]);
  assert.deepEqual(knownAfter({}), Array(4).fill());
});

test("deactivated people and guests are marked, and nobody writes to the former", async (t) => {
  const [server, browser] = await Promise.all([servePage(), launch()]);
  t.after(() => browser.close().then(server.close));
  const { page, problems } = await enter(browser, {
    url: server.url,
    query: "?standings=bob:deactivated,carol:limited",
  });
  await row(page, "Bob Okafor").click();
  await see(page.locator("#about"), /^Deactivated$/);
  await see(page.locator("#compose"), "This account is deactivated.");
  assert.equal(await field(page).isVisible(), false);
  await look(page, "a deactivated person");
  await row(page, "Carol").click();
  await see(page.locator("#about"), /^Guest$/);
  await field(page).waitFor();
  assert.deepEqual(problems, []);
});

async function answersJoins({ hers, clients: { nina, omar, pia, quin } }) {
  const id = await nina.createGroup("Tower", [], { kind: "public" });
  const group = id.slice(2);
  await nina.request({ type: "change_group", group, change: { join: "approval" } });
  const count = (text) => see(row(hers, "Tower").locator(".joins"), text);
  await omar.request({ type: "join", group, text: "I ring <b>bells</b>" });
  await count("1");
  await pia.request({ type: "join", group });
  await quin.request({ type: "join", group });
  await count("3");
  await hers.reload();
  await count("3");
  await nina.request({ type: "answer_join", group, user: "pia", accept: true });
  await count("2");
  await row(hers, "Tower").click();
  await button(hers, "Join requests 2").waitFor();
  await look(hers, "a count of requests");
  await button(hers, "Requests 2").click();
  await see(hers, "I ring <b>bells</b>");
  await look(hers, "requests to join");
  await button(hers, "Approve: Omar Said").click();
  await button(hers, "Decline: Quin Adler").click();
  await see(hers, "No pending requests.");
  await hers.keyboard.press("Escape");
  for (const selector of [".joins", "#requests", ".request-bar"]) await gone(hers.locator(selector));
  return id;
}

async function marksEditedMention({ hers, clients: { omar } }, id) {
  const { seq } = await omar.send(id, "Who has the rope?");
  await see(hers.locator("#messages"), "Who has the rope?");
  await omar.edit(id, seq, "Who has the rope, @nina?", { mentions: { users: ["nina"] } });
  await see(hers.locator(".named .mention"), "@Nina Berg");
}

async function asksForContact({ hers, his, command, clients: { nina, quin } }) {
  await command("app", "set", "main", "--strangers", "may-ask");
  await hers.locator(".from", { hasText: "Omar Said" }).locator("bdi").click();
  await button(hers, "Add contact: Omar Said").waitFor();
  await look(hers, "a person");
  await button(hers, "Send direct message").click();
  await see(hers.locator("#title"), "Omar Said");
  await hers.keyboard.type("Lunch at noon?\n");
  await see(hers, "may only accept messages from contacts");
  await look(hers, "the offer to ask");
  await button(hers, "Add contact: Omar Said").click();
  await see(hers, "Your message will be sent once");
  await hers.reload();
  await see(hers, "Your message will be sent once");

  await button(his, "Requests 1").click();
  await look(his, "a request for contact");
  await button(his, "Accept: Nina Berg").click();
  await see(his, "No pending requests.");
  await button(his, "Close").click();
  await see(row(his, "Nina Berg"), "Lunch at noon?");
  for (const selector of [".request-bar", ".failed"]) await gone(hers.locator(selector));
  assert.equal(await hers.locator(".message").count(), 1);

  await quin.request({ type: "ask_contact", user: "nina", text: "It is <i>Quin</i>" });
  await button(hers, "Requests 1").waitFor();
  await hers.locator("#me").click();
  await button(hers, "Contacts").click();
  await see(hers, "It is <i>Quin</i>");
  await look(hers, "contacts");
  await button(hers, "Decline: Quin Adler").click();
  // The answer draws the list again, which would undo the first of the next two clicks.
  await gone(button(hers, "Decline: Quin Adler"));
  await button(hers, "Remove contact").click();
  await button(hers, "Remove for both of you?").click();
  await see(hers, "You have no contacts.");
  await hers.keyboard.press("Escape");
  await until(() => !nina.getContacts().length && !quin.getContacts().length, "no contacts", PATIENCE_MS);
}

async function typesAfterClicks({ hers }) {
  await row(hers, "Tower").click();
  const rope = hers.locator(".message", { hasText: "the rope" });
  await rope.locator(".foot").click();
  await hers.keyboard.type(" one moment");
  assert.equal(await field(hers).inputValue(), " one moment");
  await field(hers).clear();

  // A dialog has no message field.
  await hers.locator("#details").click();
  const pinned = hers.getByLabel("Pin conversation");
  await pinned.click();
  await hers.keyboard.type("a b c d\n");
  assert.equal(await pinned.isChecked(), true);
  await hers.keyboard.press("Tab");
  await hers.keyboard.press("Shift+Tab");
  await hers.keyboard.press("Space");
  assert.equal(await pinned.isChecked(), false, "the keyboard has led there");

  // The focus returns to the button that opened it.
  await button(hers, "Close").click();
  await hers.keyboard.press("Enter");
  assert.equal(await hers.locator("#dialog").isVisible(), false);
  assert.equal(await field(hers).evaluate((node) => node.matches(":focus")), true);
}

async function writesRarerTexts({ hers }) {
  await field(hers).fill("＠om");
  await hers.keyboard.press("Enter");
  assert.equal(await field(hers).inputValue(), "@Omar Said ");

  const code = "SELECT\nname FROM bells";
  await field(hers).fill(`\`\`\`${code}\n\`\`\``);
  await hers.keyboard.press("Enter");
  await hers.locator(".message:has([data-icon=sent]) code", { hasText: "SELECT" }).waitFor();
  await button(hers, "Copy code").click();
  await see(hers, "Copied.");
  assert.equal(await hers.evaluate(() => navigator.clipboard.readText()), code);

  await field(hers).fill("ä line of a log ".repeat(2_500));
  await look(hers, "a text that is too long");
  await button(hers, "Attach as file").click();
  assert.equal(await field(hers).inputValue(), "");
  await hers.keyboard.press("Enter");
  await hers.locator(".message:has([data-icon=sent])", { hasText: "text.txt" }).waitFor();
}

async function keepsPlace({ hers, clients: { nina, omar } }) {
  const id = await omar.createGroup("Minutes", [], { kind: "public" });
  const sent = [];
  for (let line = 0; line < 45; line++)
    sent.push(await omar.send(id, `Line ${line}. ${"The bells ring. ".repeat(20)}`));
  await omar.send({ conversation: id, thread: sent[30].seq }, "Indeed");
  await nina.request({ type: "join", group: id.slice(2) });
  await row(hers, "Minutes").click();
  const line = hers.locator("#pane .message", { hasText: "Line 30." });
  await line.evaluate((node) => node.closest("#scroller").scrollTo(0, node.offsetTop));
  const below = () =>
    line.evaluate(async (node) => {
      for (const _ of [1, 2]) await new Promise(requestAnimationFrame);
      return node.offsetTop - node.closest("#scroller").scrollTop;
    });
  const before = await below();
  for (const [step, act] of Object.entries({
    narrow: () => hers.setViewportSize({ width: 850, height: 720 }),
    wide: () => hers.setViewportSize({ width: 1280, height: 720 }),
    thread: () => line.locator(".to-thread").click(),
    "no thread": () => button(hers, "Close thread").click(),
  })) {
    await act();
    assert.ok(Math.abs((await below()) - before) < 5, `${step}: ${await below()} px, and ${before} before`);
  }
}

/** As through a forwarded port. */
async function comesFromUnknownAddress({ dev }) {
  const origin = "https://forwarded.example.org";
  class FromThere extends WebSocket {
    constructor(url, protocols) {
      super(url, protocols, { origin });
    }
  }
  const client = createClient({ url: dev.client, user: "alice", password: "any", WebSocket: FromThere });
  client.connect();
  const error = await until(() => client.getConnection().error, "a refusal", PATIENCE_MS);
  globalThis.location = { origin };
  assert.match(loginRefusal(error), /address https:\/\/forwarded\.example\.org\. .*\[client\] url/);
  delete globalThis.location;
}

journeyTest("colleagues ask, answer, type and read on", async (t) => {
  const team = await startTeam(t, { nina: "Nina Berg", omar: "Omar Said", pia: "Pia Roth", quin: "Quin Adler" });
  const nina = await team.pageOf("nina", { permissions: ["clipboard-read", "clipboard-write"] });
  const omar = await team.pageOf("omar", PHONE);
  const story = { ...team, hers: nina.page, his: omar.page };
  const id = await answersJoins(story);
  for (const phase of [marksEditedMention, asksForContact, typesAfterClicks, writesRarerTexts, keepsPlace])
    await phase(story, id);
  await comesFromUnknownAddress(team);
  assert.deepEqual([...nina.problems, ...omar.problems], []);
});

test("the reason why the user may not write replaces the field, and the draft returns with it", async (t) => {
  const { clients, pageOf } = await startTeam(t, { nina: "Nina Berg", omar: "Omar Haddad" });
  const id = await clients.nina.createGroup("Tower", ["omar"]);
  const ask = (type, more) => clients.nina.request({ type, group: id.slice(2), ...more });
  await clients.nina.send(id, "Welcome");
  const { page, problems } = await pageOf("omar");
  await row(page, "Tower").click();
  await field(page).fill("Thank you");
  await page.keyboard.press("Enter");
  await page.locator(".own [data-icon=sent]").waitFor();
  await field(page).fill("Half a thought");
  const bar = page.locator("#compose");

  await ask("change_group", { change: { mute_all: true } });
  await see(bar, "You can't send messages here right now.");
  assert.equal(await field(page).isVisible(), false);
  await look(page, "a muted group");
  // The service decides whether a message may be edited.
  await page.locator(".own").click({ button: "right" });
  await page.getByRole("menuitem", { name: "Edit" }).waitFor();
  assert.equal(await page.getByRole("menuitem", { name: /^Reply/ }).count(), 0);
  await page.getByRole("menuitem", { name: "Edit" }).click();
  await field(page).press("Escape");
  await gone(field(page));
  await ask("change_group", { change: { mute_all: false } });
  await field(page).waitFor();
  assert.equal(await field(page).inputValue(), "Half a thought");

  await ask("mute", { user: "omar", duration_ms: 3_600_000 });
  await see(bar, /^You can't send messages here until .*\d/);
  await ask("dissolve");
  await see(bar, "This group is archived and read-only.");
  assert.deepEqual(problems, []);
});
