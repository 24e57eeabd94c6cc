// What a new user meets first, on real nodes: an empty account, a first group, a second tab, and the death of a node.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { WebSocket } from "ws";
import { NODE_PAGE } from "../../../chat/scripts/bundle.js";
import { Server, signToken } from "../../../node/src/index.js";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { createClient, createLater } from "../../src/index.js";
import { launch } from "../chromium.js";
import { startCluster } from "../console/cluster.js";
import { startNode, until } from "../node.js";
import { enter, inspect, newPage, PATIENCE_MS, row } from "./browser.js";
import { photograph } from "./photograph.js";
import { serveFiles } from "./server.js";

let dev;
let backend;
/** @type {import("playwright-core").Browser} */
let browser;

before(async () => {
  [dev, browser] = await Promise.all([startNode(), launch()]);
  backend = new Server({ url: new URL(dev.api).origin, apiKey: dev.api_key });
});
after(async () => {
  await browser?.close();
  await dev?.stop();
});

/** A new account, with a client of its own beside any page. */
async function newUser(t, user) {
  await backend.importUsers([{ user }]);
  const token = signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });
  const client = createClient({ url: dev.client, user, getToken: () => token, WebSocket });
  client.connect();
  t.after(() => client.close());
  return { user, token, client };
}

async function pageOf(t, options) {
  const { page } = await enter(browser, { url: dev.page, ...options });
  t.after(() => page.context().close());
  return page;
}

const button = (page, name) => page.getByRole("button", { name, exact: true }).first();
const see = (page, text) => page.getByText(text).first().waitFor();

async function write(page, text) {
  await page.getByRole("textbox", { name: "Message" }).first().fill(text);
  await page.keyboard.press("Enter");
}

async function sendPhoto(page) {
  const buffer = await photograph(page, 640, 480);
  await page.locator("input[type=file]").setInputFiles({ name: "tower.jpg", mimeType: "image/jpeg", buffer });
  await write(page, "The tower");
}

test("each view of the kit is right when it is empty, has one item, and has lost it", async (t) => {
  const { user, token, client } = await newUser(t, "nina");
  const manual = codeBlocks(new URL("../../../../docs/build/kit.md", import.meta.url));
  const lines = blockWith(manual, "html", "kit.js").replace("https://chat.example.org/", dev.page);
  const files = new Map([
    ["index.html", `<!doctype html><html lang="en">${lines.replace("carol", user)}`],
    ["chat-token", token],
  ]);
  const site = await serveFiles(files, () => "default-src * data: blob:");
  const page = await newPage(browser);
  t.after(() => page.context().close().then(site.close));
  await page.goto(site.url);

  const inDialog = (text) => see(page.locator("#dialog"), text);
  async function allViewsShow({ list, threads, scheduled, reminders, saved }) {
    await see(page.locator("nav"), list);
    await page.locator("#threads").click();
    await inDialog(threads);
    await page.keyboard.press("Escape");
    await page.locator("#later").click();
    for (const [tab, text] of Object.entries({ Scheduled: scheduled, Reminders: reminders, Saved: saved })) {
      await page.locator(".kinds button", { hasText: tab }).click();
      await inDialog(text);
    }
    await page.keyboard.press("Escape");
  }
  async function allViewsAreEmpty() {
    await see(page, "No conversations yet?");
    await allViewsShow({
      list: "Your conversations will appear here.",
      threads: "Threads you reply to",
      scheduled: "To send a message later",
      reminders: "To be reminded",
      saved: "To save a message",
    });
    await page.locator("#search").fill("rope");
    await see(page, "No results.");
    await page.locator("#search").fill("");
  }
  await allViewsAreEmpty();

  const group = crypto.randomUUID();
  await backend.createGroup({ group, name: "Tower", owner: "bob", members: [user] });
  const first = await backend.send({ group }, "Who has the rope?", { from: "bob" });
  await backend.send({ group }, "You do", { from: "bob", thread: first.seq, mentions: { users: [user] } });
  const later = createLater(client);
  const tomorrow = Date.now() + 86_400_000;
  const putOff = [
    await later.schedule(first.conversation, "Good morning", tomorrow),
    await later.remind(first, tomorrow, "Fetch it"),
  ];
  await allViewsShow({
    list: "Tower",
    threads: "Who has the rope?",
    scheduled: "Good morning",
    reminders: "Fetch it",
    saved: "To save a message",
  });
  await page.locator("#search").fill("rope");
  await see(page.locator("nav"), "Who has the rope?");
  await page.locator("#search").fill("");

  for (const item of putOff) await later.withdraw(item);
  await client.leave(group);
  await allViewsAreEmpty();
});

test("a pasted password logs in, and two colleagues of one name are told apart", async (t) => {
  const twins = ["lee", "lee2"].map((user) => ({ user, name: "Sam Lee" }));
  await backend.importUsers([{ user: "maya", password: "green tea at noon" }, ...twins]);
  await backend.send({ user: "maya" }, "Hello", { from: "lee" });
  const page = await pageOf(t, { user: "maya", password: "green tea at noon " });
  await row(page, /^Sam Lee$/).click();
  await backend.send({ user: "maya" }, "Hello", { from: "lee2" });
  for (const { user } of twins) await row(page, `Sam Lee (${user})`).waitFor();
  await see(page.locator("#title"), "Sam Lee (lee)");

  await page.locator("#new").click();
  await page.getByRole("button", { name: "New group" }).click();
  for (const { user } of twins) await button(page, `Sam Lee ${user}`).click();
  await button(page, "Remove Sam Lee (lee2)").waitFor();
});

test("a second link to My data in one tab shows the data of its own user", async (t) => {
  const page = await newPage(browser);
  t.after(() => page.context().close());
  for (const name of ["ursula", "viktor"]) {
    const { user, token } = await newUser(t, name);
    await page.goto(`${dev.page}my-data#${new URLSearchParams({ user, token })}`);
    await see(page, `to confirm: ${user}`);
    assert.equal(new URL(page.url()).hash, "");
  }
});

test("a group is for those who are invited, until its owner opens it, and never for the removed", async (t) => {
  const [olga, mia, sam] = await Promise.all(["olga", "mia", "sam"].map((user) => newUser(t, user)));
  const page = await pageOf(t, olga);
  await page.locator("#new").click();
  await page.getByRole("button", { name: "New group" }).click();
  await page.getByLabel("Add members").fill("mia");
  await page.keyboard.press("Enter");
  await button(page, "Remove mia").waitFor();
  await page.getByLabel("Group name").fill("Salaries");
  await page.keyboard.press("Enter");
  await see(page, "You created the group");
  await write(page, "Only for us");
  const [, group] = /chat=g:([\w-]+)/.exec(page.url());
  const join = ({ client }) => client.request({ type: "join", group });
  await assert.rejects(join(sam), { name: "not_a_member" });
  const his = await pageOf(t, sam);
  await his.goto(page.url());
  await button(his, "Join").click();
  await see(his, "Ask a member to invite you.");
  assert.equal(await his.locator("#title").textContent(), "Group");
  assert.equal(await his.getByRole("textbox", { name: "Message" }).count(), 0);
  await inspect(his, "no member");

  const hers = await pageOf(t, mia);
  await row(hers, "Salaries").click();
  await button(hers, "Conversation details").click();
  await see(hers, "Invited people only");
  await see(hers, "All earlier messages");
  assert.equal(await hers.locator(".access select").count(), 0);

  await button(page, "Conversation details").click();
  await button(page, "Manage mia").click();
  await button(page, "Remove").click();
  await button(page, "Remove from group?").click();
  await see(hers, "No conversations yet?");
  await page.locator("#state", { hasText: "1 member" }).waitFor();

  await page.getByLabel("What new members can read").selectOption("Only messages sent after they join");
  await page.getByLabel("Who can join").selectOption("Anyone except guests");
  await see(page, "Anyone except guests can find and join it.");
  await page.locator("#access", { hasText: "Public" }).waitFor();
  await assert.rejects(join(mia), { name: "banned" });
  await hers.goto(page.url());
  await button(hers, "Join").click();
  await see(hers, "You were removed from this group.");
  await button(his, "Join").click();
  await see(his, "You joined");
  await his.getByRole("textbox", { name: "Message" }).waitFor();
  const { events } = await sam.client.request({ type: "history", conversation: `g:${group}` });
  assert.deepEqual(
    events.map(({ event }) => event),
    ["joined"],
  );

  await page.getByLabel("Add members").fill("mia");
  await page.keyboard.press("Enter");
  await row(hers, "Salaries").waitFor();
  await see(hers, "olga added you");
  await see(page, "You changed who can join");
  await inspect(page, "who may join");
});

test("notifications stay on in a new tab, and a reminder says what it is about", async (t) => {
  const { user, token, client } = await newUser(t, "rita");
  const first = await newPage(browser);
  const context = first.context();
  t.after(() => context.close());
  // A browser without a window shows none, and its pages always have the focus.
  await context.addInitScript(() => {
    document.hasFocus = () => false;
    window.Notification = class {
      static permission = "granted";
      static requestPermission = async () => "granted";
      constructor(title, { body }) {
        window.notified = { title, body };
      }
      close() {}
    };
  });
  const openSettings = async (page) => {
    await page.goto(`${dev.page}#${new URLSearchParams({ user, token })}`);
    await page.locator("#me").click();
  };
  await openSettings(first);
  await first.getByLabel("Show notifications").check();
  await first.getByLabel("Play a sound").uncheck();
  await first.close();

  const message = await backend.send({ user }, "The invoice is due.", { from: "bob" });
  const later = createLater(client);
  const reminder = await later.remind(message, Date.now() + 86_400_000, "Pay it");
  const page = await context.newPage();
  await openSettings(page);
  assert.ok(await page.getByLabel("Show notifications").isChecked());
  assert.ok(!(await page.getByLabel("Play a sound").isChecked()));
  await page.keyboard.press("Escape");
  await page.locator("#later").click();
  await see(page, "Pay it");
  await page.keyboard.press("Escape");

  await later.change(reminder, { when: Date.now() });
  const notified = await until(() => page.evaluate(() => window.notified), "a notification");
  assert.deepEqual(notified, { title: "Reminder", body: "Pay it\nThe invoice is due." });
  await row(page, "Notices").click();
  await page.locator("#title", { hasText: "Notices" }).waitFor();
  assert.doesNotMatch(await page.locator("#chat").innerText(), /system|offline/);
});

test("when the node that served a page dies, pictures and emoji go on at another one", async (t) => {
  const cluster = await startCluster(process.env.CAMPANILE_BIN, 3);
  t.after(() => cluster.stop());
  const password = "bells ring at noon";
  const file = join(cluster.dir, "password");
  writeFileSync(file, password, { mode: 0o600 });
  for (const user of ["ann", "ben"]) cluster.run(["user", "add", user, "--password-file", file]);
  const url = cluster.clients.replace("wss:", "https:").replace("/v1/connect", "/");
  const visit = (user) => pageOf(t, { url, user, password, context: { ignoreHTTPSErrors: true } });
  const [ann, ben] = await Promise.all([visit("ann"), visit("ben")]);

  // All that a page may ever load, so that a new part cannot be forgotten. Only a site shows live rooms, and only a newcomer signs up.
  // A page with the team layout loads its two parts at the start.
  const needed = readdirSync(join(NODE_PAGE, "built/page")).filter(
    (name) =>
      name.endsWith(".js") && !/^(ar|de|es|fr|zh|my-data|chinese|site|room|push|sign-up|layout|tools)-/.test(name),
  );
  for (const page of [ann, ben]) {
    const loaded = () =>
      page.evaluate(() =>
        performance
          .getEntriesByType("resource")
          .map(({ name }) => name)
          .join(),
      );
    const missing = () => loaded().then((all) => needed.filter((name) => !all.includes(name)));
    await until(async () => !(await missing()).length, "all code", PATIENCE_MS).catch(() => {});
    assert.deepEqual(await missing(), []);
  }
  cluster.nodes[0].kill("SIGKILL");
  // Between two connections, a dialog's search is refused.
  const hasMoved = () => ann.locator("campanile-chat").evaluate(({ client }) => client.getConnection().node > 1);
  await until(hasMoved, "another node", PATIENCE_MS);

  await ann.locator("#new").click();
  await ann.getByLabel("To", { exact: true }).fill("ben");
  await ann.keyboard.press("Enter");
  await ann.locator("#title", { hasText: "ben" }).waitFor();
  await sendPhoto(ann);
  await row(ben, "ann").click();
  await ben.locator(".picture .loaded").waitFor();
  await button(ben, "Emoji").click();
  await ben.getByRole("dialog", { name: "Emoji" }).getByTitle(":smile:").click();
  await ben.keyboard.press("Enter");
  await ann.locator(".message", { hasText: "😄" }).waitFor();

  // The browser's way back closes the viewer, then the conversation. Closing it otherwise leaves no step behind.
  for (const close of [() => ben.goBack(), () => ben.keyboard.press("Escape")]) {
    await button(ben, "Open photo").click();
    await ben.getByRole("dialog").getByRole("img", { name: "The tower" }).waitFor();
    await close();
    await ben.locator("#viewer").waitFor({ state: "hidden" });
    await until(() => ben.evaluate(() => !history.state.viewer), "the viewer's step is gone");
    assert.ok(await ben.locator("#title").isVisible());
  }
  await ben.goBack();
  await see(ben, "Choose a conversation");
});
