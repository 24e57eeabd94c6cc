// The kit on a site with several apps, and with messages for some members of a group.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createPublicKey, randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { signToken } from "@campanile/server";
import { WebSocket } from "ws";
import { buildNodeFiles } from "../../../chat/scripts/bundle.js";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { startNode, until } from "../node.js";
import { inspect, newPage } from "./browser.js";
import { serveFiles } from "./server.js";

let node, site, browser, key;

before(async () => {
  node = await startNode();
  const files = await buildNodeFiles();
  files.set(
    "index.html",
    '<!doctype html><html lang="en" style="color-scheme: light dark"><title>Clinic</title><main><h1>Clinic</h1></main>',
  );
  site = await serveFiles(files, () => "");
  key = readFileSync(node.token_key_file, "utf8");
  const publicKey = join(node.directory, "public.pem");
  writeFileSync(publicKey, createPublicKey(key).export({ type: "spki", format: "pem" }));
  const run = (...words) => execFileSync(process.env.CAMPANILE_BIN, ["app", ...words, "--config", node.config]);
  for (const app of ["north", "south"]) {
    run("create", app);
    run("key", "add", app, "one", "--public-key", publicKey);
  }
  browser = await launch();
});
after(async () => {
  await browser?.close();
  site?.close();
  await node?.stop();
});

/** A client, with the messages that it receives. */
async function connect(t, app, user) {
  const chat = createClient({ url: node.client, user, getToken: () => signToken({ key, app, user }), WebSocket });
  const heard = [];
  t.after(chat.close);
  chat.on("message", ({ text }) => heard.push(text));
  chat.connect();
  await until(() => chat.getConnection().status === "online", "online");
  return { ...chat, heard };
}

async function newTab(t) {
  const page = await newPage(browser);
  t.after(() => page.context().close());
  return page;
}

/** Returns the composer's field. */
async function showKit(page, app, user, more) {
  await page.goto(site.url);
  await page.evaluate(
    async (properties) => {
      await import("/kit.js");
      document.querySelector("main").append(Object.assign(document.createElement("campanile-chat"), properties));
    },
    { service: node.page, user, token: signToken({ key, app, user }), ...more },
  );
  await page.waitForFunction(
    () => document.querySelector("campanile-chat").client?.getConnection().status === "online",
  );
  return page.getByRole("textbox", { name: "Message" });
}

async function write(field, text) {
  await field.fill(text);
  await field.press("Enter");
}

test("each tab writes in its token's app", async (t) => {
  const context = (await newTab(t)).context();
  const peer = randomUUID();
  const apps = ["south", "main", "north"];
  const patients = await Promise.all(apps.map((app) => connect(t, app, peer)));
  const fields = [];
  for (const app of apps) fields.push(await showKit(await context.newPage(), app, "doc", { peer }));
  for (const [place, app] of apps.entries()) await write(fields[place], app);
  const heard = patients.map((one) => one.heard);
  await until(() => heard.flat().length === apps.length, "all arrive");
  assert.deepEqual(heard, [["south"], ["main"], ["north"]]);
});

test("a draft that was stored without an app opens in one app only", async (t) => {
  const page = await newTab(t);
  await page.goto(site.url);
  await page.evaluate(
    (service) => sessionStorage.setItem(`campanile/doc/${service}#/drafts`, '{"p:doc:doc":"Dose"}'),
    new URL(node.page).href,
  );
  for (const [app, draft] of [
    ["north", "Dose"],
    ["south", ""],
    ["north", "Dose"],
  ]) {
    const field = await showKit(page, app, "doc", { peer: "doc" });
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
    await until(async () => (await field.inputValue()) === draft, `the draft of ${app}`);
  }
});

test("a reply to a note stays among its readers, with all its files", async (t) => {
  const [doctor, patient] = await Promise.all(["doctor", "patient", "nurse"].map((user) => connect(t, "main", user)));
  const group = await doctor.createGroup("Ward", ["nurse", "patient"]);
  await doctor.send(group, "Check the dose", { more: { only_to: ["nurse"] } });
  await doctor.send(group, "Good morning");
  const page = await newTab(t);
  await showKit(page, "main", "nurse", { group });
  await page.locator(".message", { hasText: "Visible only to: doctor, You" }).locator(".more").click();
  await page.getByRole("menuitem", { name: "Copy text" }).waitFor();
  assert.equal(await page.getByRole("menuitem", { name: /Forward|thread/ }).count(), 0);
  await page.getByRole("menuitem", { name: "Reply" }).click();
  const field = await showKit(page, "main", "nurse", { group });
  await page.locator("#about-message", { hasText: "Visible only to: doctor, You" }).waitFor();
  assert.equal(await page.locator("#new-poll").isVisible(), false);
  await inspect(page, "a reply to a note", { ownColours: true });
  const files = ["a.txt", "b.txt"].map((name) => ({ name, mimeType: "text/plain", buffer: Buffer.from(name) }));
  await page.locator("#compose input[type=file]").setInputFiles(files);
  await page.locator(".tray", { hasText: "b.txt" }).waitFor();
  await write(field, "Checked");
  await until(() => doctor.heard.includes("Checked"), "the reply");
  await write(field, "Hello");
  await until(() => patient.heard.includes("Hello"), "the public message");
  assert.deepEqual(patient.heard, ["Good morning", "Hello"]);
});

/** Shows the kit while its site gives no token. The page's `allow()` ends that. */
async function showWithoutToken(page, user, more) {
  await page.goto(site.url);
  await page.evaluate(
    async ({ token, ...properties }) => {
      await import("/kit.js");
      const allowed = new Promise((resolve) => Object.assign(window, { allow: () => resolve(token) }));
      const chat = Object.assign(document.createElement("campanile-chat"), properties, { getToken: () => allowed });
      document.querySelector("main").append(chat);
    },
    { service: node.page, user, token: signToken({ key, app: "north", user }), ...more },
  );
  const field = page.getByRole("textbox", { name: "Message" });
  await field.waitFor();
  return field;
}

for (const leaving of ["with", "without"]) {
  test(`a logout in a tab ${leaving} a token ends all tabs, and what they wrote`, async (t) => {
    const context = (await newTab(t)).context();
    const [online, waiting, closed] = await Promise.all([1, 2, 3].map(() => context.newPage()));
    const user = randomUUID();
    await showKit(online, "north", user, { peer: user });
    for (const page of [waiting, closed]) await write(await showWithoutToken(page, user, { peer: user }), "Unsent");
    await closed.goto(site.url);
    await (leaving === "with" ? online : waiting).locator("campanile-chat").evaluate(({ client }) => client.logout());
    for (const page of [online, waiting]) {
      const ending = () => page.locator("campanile-chat").evaluate(({ client }) => client.getConnection().error?.name);
      await until(async () => (await ending()) === "logged_out", "the logout");
    }
    const { heard } = await connect(t, "north", "reader");
    await write(await showKit(online, "north", user, { peer: "reader" }), user);
    await until(() => heard.includes(user), "a later message");
    const own = await connect(t, "north", user);
    await until(() => !own.getConversations().loading, "the list");
    assert.equal(own.getConversations().items.length, 1);
  });
}

/** The nurse types a text, and then makes it a reply to a note. */
async function beginReply(t) {
  const [doctor, nurse] = await Promise.all(["doctor", "nurse", "patient"].map((user) => connect(t, "north", user)));
  const group = await doctor.createGroup("Ward", ["nurse", "patient"]);
  await doctor.send(group, "Check the dose", { more: { only_to: ["nurse"] } });
  const page = await newTab(t);
  await (await showKit(page, "north", "nurse", { group })).fill("Too high");
  const sharedDraft = () => nurse.getConversation(group).draft;
  await until(sharedDraft, "the draft");
  const file = { name: "lab.txt", mimeType: "text/plain", buffer: Buffer.from("lab") };
  await page.locator("#compose input[type=file]").setInputFiles(file);
  await page.locator(".message .more").click();
  await page.getByRole("menuitem", { name: "Reply" }).click();
  return { page, group, sharedDraft };
}

test("a draft that becomes a reply to a note leaves other devices", async (t) => {
  const { page, sharedDraft } = await beginReply(t);
  await until(() => !sharedDraft(), "no draft");
  assert.equal(await page.getByRole("textbox", { name: "Message" }).inputValue(), "Too high");
});

test("the files of a reply to a note keep their readers in another tab", async (t) => {
  const { page, group, sharedDraft } = await beginReply(t);
  const other = await page.context().newPage();
  await showKit(other, "north", "nurse", { group });
  const readers = other.locator("#about-message", { hasText: "Visible only to: doctor, You" });
  await until(async () => !sharedDraft() && (await readers.isVisible()), "the readers");
});

test("what is typed before the first token replaces no draft", async (t) => {
  const { page, group } = await beginReply(t);
  const field = await showWithoutToken(page, "nurse", { group });
  await field.fill("Halve it");
  await page.evaluate(() => window.allow());
  await until(async () => (await field.inputValue()) === "Too high\nHalve it", "both texts");
  await page.locator("#about-message", { hasText: "Visible only to: doctor, You" }).waitFor();
});

for (const source of ["token", "tokenUrl"]) {
  test(`a ${source} of another app gets a new client`, async (t) => {
    const page = await newTab(t);
    const peer = randomUUID();
    const { heard } = await connect(t, "south", peer);
    const field = await showKit(page, "north", "doc", { peer });
    const token = signToken({ key, app: "south", user: "doc" });
    await page.route("**/south", (route) => route.fulfill({ body: token }));
    const chat = page.locator("campanile-chat");
    await chat.evaluate(
      (one, more) => void Object.assign(one, more),
      source === "token" ? { token } : { tokenUrl: "/south" },
    );
    await until(() => chat.evaluate(({ client }) => client.getAccount()?.app === "south"), "the other app");
    await write(field, "Hello");
    await until(() => heard.includes("Hello"), "the message");
  });
}

test("each app has its own notifications, in place of those stored without an app", async (t) => {
  const context = (await newTab(t)).context();
  await context.addInitScript(() => {
    Object.defineProperty(Notification, "permission", { value: "granted" });
    localStorage.setItem("campanile//alerts/settings", '{"notifications":true}');
  });
  const [north, south] = await Promise.all([1, 2].map(() => context.newPage()));
  const apps = (added) =>
    south.evaluate(async (added) => {
      const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
      const opening = indexedDB.open("campanile-push");
      opening.onupgradeneeded = () => opening.result.createObjectStore("recipients", { keyPath: "scope" });
      const store = (await result(opening)).transaction("recipients", "readwrite").objectStore("recipients");
      if (added) store.put(added);
      return `${(await result(store.getAll())).map(({ app }) => app).sort()}`;
    }, added);
  await south.goto(site.url);
  const user = randomUUID();
  await apps({ scope: "stored", service: new URL(node.page).href, app: "", user });
  await showKit(north, "north", user, { worker: "/push-worker.js" });
  await showKit(south, "south", user, { worker: "/push-worker.js" });
  await until(async () => (await apps()) === "north,south", "a registration for each");
  await north.locator("campanile-chat").evaluate(({ client }) => client.logout());
  await until(async () => (await apps()) === "south", "the other app's registration stays");
});

test("a reply to a note outlasts Escape, shows no typing, and cannot be edited", async (t) => {
  const { page } = await beginReply(t);
  const field = page.getByRole("textbox", { name: "Message" });
  const readers = page.locator("#about-message", { hasText: "Visible only to" });
  await page.locator("campanile-chat").evaluate(({ client }) => {
    client.typing = () => Object.assign(window, { hasTyped: true });
  });
  // The file alone, and then a text too.
  for (const text of ["", "Halve it"]) {
    await field.fill(text);
    await field.press("Escape");
    assert.equal(await readers.isVisible(), true);
  }
  assert.equal(await page.evaluate(() => window.hasTyped), undefined);
  await field.press("Enter");
  const own = (one) => one.client.getMessages({ group: one.group }).items.at(-1);
  await until(async () => (await page.locator("campanile-chat").evaluate(own)).status === "sent", "the reply");
  await field.press("ArrowUp");
  assert.equal(await field.inputValue(), "");
});

test("the list and the pinned bar show a note with a lock", async (t) => {
  const user = randomUUID();
  const doctor = await connect(t, "north", user);
  const group = await doctor.createGroup("Ward", []);
  const { seq } = await doctor.send(group, "Check the dose", { more: { only_to: [user] } });
  await doctor.pin(group, seq);
  await doctor.send(group, "And the time", { more: { only_to: [user] } });
  const page = await newTab(t);
  await showKit(page, "north", user, { conversation: doctor.conversationId(group) });
  for (const place of [".last", "#pins"])
    await page.locator(`${place} [data-icon=lock]`).waitFor({ state: "attached" });
});

test("the draft of a reply to a note outlives its tab, until it is sent", async (t) => {
  const { page, group, sharedDraft } = await beginReply(t);
  await until(() => !sharedDraft(), "no shared draft");
  const next = await page.context().newPage();
  await page.close();
  const field = await showKit(next, "north", "nurse", { group });
  await until(async () => (await field.inputValue()) === "Too high", "the draft");
  await next.locator("#about-message", { hasText: "Visible only to: doctor, You" }).waitFor();
  await field.press("Enter");
  await next.waitForFunction(() => !Object.values(localStorage).some((value) => value.includes("Too high")));
});
