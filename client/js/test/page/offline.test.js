// What a user has begun or done outlives a lost connection, a reload and a closed tab.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { WebSocket } from "ws";
import { Server, signToken } from "../../../node/src/index.js";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { startNode, until } from "../node.js";
import { inspect, newPage, PATIENCE_MS, row } from "./browser.js";

const PASSWORD = "bells ring at noon";

let dev;
let browser;
let backend;
before(async () => {
  dev = await startNode();
  browser = await launch();
  backend = new Server({ url: dev.api, apiKey: dev.api_key });
});
afterEach(() => Promise.all(browser?.contexts().map((context) => context.close()) ?? []));
after(async () => {
  await browser?.close();
  await dev?.stop();
});

const tokenOf = (user) => signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });

function connect(t, user) {
  const client = createClient({ url: dev.client, user, getToken: () => tokenOf(user), WebSocket });
  t.after(() => client.close());
  client.connect();
  return client;
}

const see = (page, text) => page.getByText(text).first().waitFor();
const field = (page) => page.getByRole("textbox", { name: "Message" });
const message = (page, text) => page.locator(".message", { hasText: text });

async function choose(page, text, ...names) {
  await message(page, text).first().locator(".bubble").click({ button: "right" });
  for (const name of names) await page.locator("#menu").getByText(name, { exact: true }).click();
}

async function edit(page, text, next) {
  await choose(page, text, "Edit");
  await field(page).fill(next);
  await page.keyboard.press("Enter");
}

/** Returns the switch for the connections of a browser profile. */
async function network(context) {
  let isUp = true;
  const sockets = [];
  await context.routeWebSocket(/v1\/connect/, (socket) =>
    isUp ? sockets.push(socket, socket.connectToServer()) : socket.close(),
  );
  await context.route(/polling\/v1/, (route) => route.abort());
  return async (on) => {
    isUp = on;
    for (const socket of sockets.splice(0)) await socket.close();
  };
}

/** Runs in the page. */
const storedKeys = (part) =>
  new Promise((resolve) => {
    indexedDB.open("campanile").onsuccess = ({ target }) => {
      const keys = target.result.transaction("values").objectStore("values").getAllKeys();
      keys.onsuccess = () => resolve(keys.result.filter((key) => key.includes(part)).length);
    };
  });

test("what is done offline waits visibly and outlives its tab, or is refused at once", async (t) => {
  const { token } = dev.users.alice;
  const phone = connect(t, "alice");
  const changes = [];
  phone.on("event", ({ event, target, body }) => target && changes.push(body?.text ?? event));
  const team = await phone.createGroup("Ringers", ["bob"]);
  for (const text of ["At nine", "Wrong chat"]) await phone.send(team, text);
  const { seq } = await phone.send(team, "Bring ropes");
  const context = await browser.newContext({ viewport: { width: 390, height: 844 } });
  context.setDefaultTimeout(PATIENCE_MS);
  const setOnline = await network(context);
  async function newTab() {
    const page = await context.newPage();
    await page.goto(`${dev.page}#${new URLSearchParams({ user: "alice", token })}`);
    await row(page, "Ringers").click();
    await page.locator("#menu").waitFor({ state: "attached" });
    await message(page, /At /).waitFor();
    return page;
  }

  const one = await newTab();
  const two = await newTab();
  await choose(two, "Wrong chat", "Pin");
  await until(
    async () => changes.length && !(await one.evaluate(storedKeys, "/acts/")),
    "the first tab sends for the second",
  );
  await setOnline(false);
  await see(two, "No connection.");
  await edit(two, "At nine", "At ten");
  await see(one, "Pending: Edit");
  await edit(one, "At nine", "At eleven");
  await choose(one, "At nine", "👍");
  await choose(one, "Bring ropes", "Pin");
  await message(two, "Bring ropes").getByText("Cancel").click();
  await choose(two, "Wrong chat", "Delete", "Delete for everyone?");
  await edit(two, "Bring ropes", "Bring two ropes");
  await field(two).fill("Half a thought");
  await see(one, "Pending changes: 5.");
  await inspect(one, "waiting changes", { ownColours: true });
  await one.locator("#details").click();
  await one.getByRole("button", { name: "Rename" }).click();
  await see(one.locator("dialog form"), "You need a connection for this.");
  await until(async () => (await two.evaluate(storedKeys, "/acts/")) >= 6, "all is stored");
  for (const page of [one, two]) await page.close();

  // Meanwhile one of the edited messages is deleted elsewhere.
  await phone.recall(team, seq);
  await setOnline(true);
  const next = await newTab();
  await until(() => changes.includes("reacted") && changes.length >= 6, "the changes arrive");
  assert.deepEqual(
    changes.filter((one) => one !== "recalled"),
    ["pinned", "At ten", "At eleven", "reacted"],
  );
  await until(async () => (await field(next).inputValue()) === "Half a thought", "the draft is back");
  await see(next.locator("#refused"), "Bring two ropes");
  await inspect(next, "a refused edit", { ownColours: true });

  await setOnline(false);
  await see(next, "No connection.");
  await next.clock.setFixedTime(Date.now() + phone.getEditWindow() + 60_000);
  await choose(next, "At eleven");
  assert.equal(await next.getByRole("menuitem", { name: "Edit" }).count(), 0);
  await next.getByRole("menuitem", { name: "Pin" }).click();
  await see(next, "Pending: Pin");
  for (const button of ["#back", "#me", "text=Log out", "text=Log out anyway"]) await next.locator(button).click();
  await next.locator("#welcome").waitFor();
  assert.equal(await next.evaluate(storedKeys, "/acts/"), 0);
});

let desks = 0;

/** A new user has the page open at a conversation with Bob, and has a phone too. */
async function atTheDesk(t) {
  const user = `clerk-${++desks}`;
  await backend.importUsers([{ user, password: PASSWORD }]);
  const [phone, bob] = [user, "bob"].map((one) => connect(t, one));
  const heard = [];
  bob.on("message", (one) => one.from === user && heard.push(one));
  const question = await bob.send({ user }, "Lunch at one?");
  const context = await browser.newContext();
  context.setDefaultTimeout(PATIENCE_MS);
  const setOnline = await network(context);
  const page = await context.newPage();
  await page.goto(`${dev.page}#${user}`);
  await page.locator("#login button:enabled").waitFor();
  await page.getByLabel("Password").fill(PASSWORD);
  await page.getByLabel("Stay logged in").check();
  await page.getByRole("button", { name: "Log in" }).click();
  await page.locator("#menu").waitFor({ state: "attached" });
  await row(page, "bob").click();
  await message(page, "Lunch at one?").waitFor();
  const path = join(dev.directory, "menu.txt");
  await writeFile(path, "Soup");
  const attach = () => page.locator("input[type=file]").first().setInputFiles(path);
  const fileOf = async (one) => (await fetch(await bob.getFileUrl(one))).text();
  return { page, phone, heard, question, setOnline, path, attach, fileOf };
}

const stored = (page, part, count) => until(async () => (await page.evaluate(storedKeys, part)) === count, part);
const holds = (page, text) => until(async () => (await field(page).inputValue()) === text, `the field has "${text}"`);

test("a draft keeps its reply and its files over a reload", async (t) => {
  const { page, heard, question, path, attach, fileOf } = await atTheDesk(t);
  await choose(page, "Lunch at one?", "Reply");
  await attach();
  await field(page).fill("See the menu");
  await stored(page, "/sealed/files/draft/", 2);
  await rm(path);
  await page.reload();
  await see(page.locator("#about-message"), "Lunch at one?");
  await see(page.locator(".tray"), "menu.txt");
  await inspect(page, "a whole draft");
  await field(page).press("Enter");
  const sent = await until(() => heard[0], "the message");
  const parts = [sent.text, sent.replyTo, sent.attachment.name, await fileOf(sent)];
  assert.deepEqual(parts, ["See the menu", question.seq, "menu.txt", "Soup"]);
  await stored(page, "/files/", 0);

  await choose(page, "Lunch at one?", "Reply");
  await field(page).fill("Yes, agreed");
  // As after a restore from a backup, another message has that seq.
  await page.evaluate(() => {
    const key = Object.keys(sessionStorage).find((name) => name.endsWith("/purposes"));
    sessionStorage[key] = sessionStorage[key].replace('"id":"bob/', '"id":"bob/lost-');
  });
  await page.reload();
  await see(page, "The original message is no longer available.");
  await field(page).press("Enter");
  const plain = await until(() => heard[1], "the second message");
  assert.deepEqual([plain.text, plain.replyTo], ["Yes, agreed", undefined]);
});

test("a draft that is changed and sent on another device leaves the field", async (t) => {
  const { page, phone } = await atTheDesk(t);
  const bob = { user: "bob" };
  await choose(page, "Lunch at one?", "Reply");
  await field(page).fill("Yes, at");
  await until(() => phone.getConversation(bob).draft === "Yes, at", "the phone has the draft");
  const later = Date.now() + 60_000;
  await page.clock.setFixedTime(later);
  phone.setDraft(bob, "Yes, at one");
  await holds(page, "Yes, at one");
  await phone.send(bob, "Yes, at one");
  await holds(page, "");
  await page.locator("#about-message").waitFor({ state: "hidden" });

  await field(page).fill("Or at two");
  // Leaving the window saves the draft, so soon after the key that both devices are typing.
  await page.clock.setFixedTime(later + 1_600);
  await page.evaluate(() => dispatchEvent(new Event("blur")));
  await until(() => phone.getConversation(bob).draft === "Or at two", "the phone has the second draft");
  await phone.request({ type: "mark", conversation: phone.conversationId(bob), draft: "" });
  await phone.send(bob, "See you");
  await message(page, "See you").waitFor();
  assert.equal(await field(page).inputValue(), "Or at two");
});

test("a draft that another device has replaced comes back with undo", async (t) => {
  const { page, phone } = await atTheDesk(t);
  const bob = { user: "bob" };
  await field(page).fill("A long and careful text");
  await until(() => phone.getConversation(bob).draft, "the phone has the draft");
  await page.clock.setFixedTime(Date.now() + 60_000);
  phone.setDraft(bob, "ok");
  await phone.send(bob, "ok");
  await holds(page, "");
  await field(page).press("ControlOrMeta+z");
  await holds(page, "A long and careful text");

  // A touch screen has no such key.
  await page.clock.setFixedTime(Date.now() + 120_000);
  await until(() => phone.getConversation(bob).draft === "A long and careful text", "the phone has it again");
  phone.setDraft(bob, "No");
  await holds(page, "No");
  const undo = page.locator("#compose").getByRole("button", { name: "Undo" });
  await inspect(page, "a replaced draft", { ownColours: true });
  await undo.click();
  await holds(page, "A long and careful text");
  await undo.waitFor({ state: "detached" });
});

test("two tabs have the same files in a draft, and send them once", async (t) => {
  const { page, heard, attach } = await atTheDesk(t);
  const other = await page.context().newPage();
  await other.goto(page.url());
  await row(other, "bob").click();
  await attach();
  await stored(page, "/files/draft/", 2);
  await other.evaluate(() => dispatchEvent(new Event("focus")));
  await see(other.locator(".tray"), "menu.txt");
  await field(page).fill("See the menu");
  await holds(other, "See the menu");
  await field(page).press("Enter");
  await until(() => heard.length === 1, "the message");
  await stored(page, "/files/", 0);
  await other.evaluate(() => dispatchEvent(new Event("focus")));
  await other.locator(".tray").waitFor({ state: "hidden" });
});

test("offline, a text can be taken back, a mute waits, and a file no longer needs its original", async (t) => {
  const { page, phone, heard, setOnline, path, attach, fileOf } = await atTheDesk(t);
  await setOnline(false);
  await see(page, "No connection.");
  await field(page).fill("Never mind");
  await field(page).press("Enter");
  await attach();
  await see(page.locator(".tray"), "menu.txt");
  await field(page).press("Enter");
  await row(page, "bob").click({ button: "right" });
  for (const name of ["Mute", "Until I unmute it"]) await page.getByRole("menuitem", { name, exact: true }).click();
  await see(page, "Pending: Mute");
  await inspect(page, "what waits", { ownColours: true });
  await message(page, "Never mind").getByText("Cancel").click();
  await stored(page, "/files/draft/", 0);
  await stored(page, "/files/", 1);
  await rm(path);
  await setOnline(true);
  assert.equal(await fileOf(await until(() => heard[0], "the file")), "Soup");
  await until(() => phone.getConversation({ user: "bob" }).mutedUntil > Date.now(), "the mute");
  assert.equal(heard.length, 1);
});

test("writing offline in a partly loaded conversation keeps the loaded messages", async (t) => {
  await backend.importUsers([{ user: "nina" }, { user: "omar" }]);
  const chat = await connect(t, "omar").createGroup("Tower", ["nina"]);
  // So many that the pages which load unasked do not reach the end.
  for (let number = 1; number <= 200; number++)
    await backend.send({ group: chat.slice(2) }, `Line ${number}.`, { from: "omar" });
  const page = await newPage(browser);
  const setOnline = await network(page.context());
  await page.goto(`${dev.page}#${new URLSearchParams({ user: "nina", token: tokenOf("nina"), chat })}`);
  await page.locator("#menu").waitFor({ state: "attached" });
  await message(page, "Line 1.").waitFor();
  await setOnline(false);
  await see(page, "No connection.");

  await field(page).fill("I will be there");
  await field(page).press("Enter");
  await page.locator(".note.later ~ .own", { hasText: "I will be there" }).waitFor();
  await page.locator(".note.later", { hasText: "Reconnect to load more messages." }).waitFor();
  await message(page, "Line 1.").waitFor();
  await page.locator("#newest").waitFor({ state: "hidden" });

  await setOnline(true);
  await message(page, "Line 200.").waitFor();
  await message(page, "I will be there").locator("[data-icon=sent]").waitFor();
});
