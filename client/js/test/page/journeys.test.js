// What people do with the chat on a real node: on its own page, in a shop's page and in a frame, by keyboard and on a phone.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { WebSocket } from "ws";
import { Server, signToken } from "../../../node/src/index.js";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { journeyTest, startNode, until } from "../node.js";
import { enter, newPage, row } from "./browser.js";
import { pollsAndTidies } from "./journey-polls.js";
import { putsThingsOff } from "./later-stories.js";
import { photograph } from "./photograph.js";
import { findsAnOldOrder } from "./search-stories.js";
import { serveFiles, underPath } from "./server.js";
import { releaseInThread } from "./threads-journey.js";
import { visit } from "./visitor.js";

const manual = codeBlocks(new URL("../../../../docs/build/kit.md", import.meta.url));

const OAK = `<title>Oak chair &lt;b&gt;</title><meta name="description" content="Made by hand"><meta property="og:image" content="oak.jpg">`;

let dev;
let backend;
/** @type {import("playwright-core").Browser} */
let browser;
/** A JPEG file. */
let chair;
/** The shop's pages by their paths. */
const shopFiles = new Map();
let shop;
/** The service as the shop has it: under a path. */
let proxy;
/** Another site, which the node may make previews of, and the paths that it was asked for. */
let catalogue;
const fetched = [];
/** The shop's side of the chat. */
let support;

before(async () => {
  const catalogueFiles = new Map([["chairs/oak.html", OAK]]);
  catalogue = await serveFiles(catalogueFiles, () => "default-src 'none'");
  catalogue.server.on("request", ({ url }) => fetched.push(url));
  const settings = `[outbound]\nlink_previews = true\npreview_sites = ["${new URL(catalogue.url).host}"]`;
  dev = await startNode({ settings });
  browser = await launch();
  backend = new Server({ url: new URL(dev.api).origin, apiKey: dev.api_key });
  proxy = await underPath(dev.page);
  const policy = blockWith(manual, "text", "script-src")
    .trim()
    .replaceAll(/(http|ws)s:\/\/chat.example.org/g, `$1://${new URL(proxy.url).host}`);
  shop = await serveFiles(
    shopFiles,
    () => `default-src 'none'; frame-src *; require-trusted-types-for 'script'; ${policy}`,
  );
  for (const origin of [shop.url, proxy.url, new URL(dev.page).origin])
    execFileSync(process.env.CAMPANILE_BIN, ["app", "client", "add", "--config", dev.config, "main", origin], {
      stdio: "ignore",
    });
  const darkroom = await browser.newPage();
  chair = await photograph(darkroom, 640, 480);
  catalogueFiles.set("chairs/oak.jpg", await photograph(darkroom, 160, 120));
  await darkroom.close();
  await backend.importUsers([{ user: "support" }]);
  for (const [user, name] of Object.entries({ alice: "Alice Moreau", bob: "Bob Okafor", support: "The Chair Shop" }))
    await backend.setProfile(user, { name });
  support = createClient({ url: dev.client, user: "support", getToken: () => tokenOf("support"), WebSocket });
  support.connect();
});

after(async () => {
  await browser?.close();
  support?.close();
  catalogue?.close();
  shop?.close();
  proxy?.close();
  await dev?.stop();
});

const tokenOf = (user) => signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });

let users = 0;
async function newUser() {
  const user = `u-${++users}`;
  await backend.importUsers([{ user }]);
  await backend.setProfile(user, { name: `Customer ${users}` });
  return { user, token: tokenOf(user) };
}

/** A group of Bob's with so many messages. Returns what sends more. */
async function groupWith(user, name) {
  const group = crypto.randomUUID();
  await backend.createGroup({ group, name, owner: "bob", members: [user] });
  let lines = 0;
  const send = (text, more) => backend.send({ group }, text, { from: "bob", ...more });
  return {
    send,
    /** Their order among each other is that of the service. */
    async fill(count) {
      for (const end = lines + count; lines < end; )
        await Promise.all(Array.from({ length: Math.min(20, end - lines) }, () => send(`Line ${++lines}.`)));
    },
  };
}

/** Registers a story for both browsers and both kinds of input. */
function journey(name, story) {
  for (const program of ["Chromium", "Firefox"]) {
    for (const way of ["by keyboard", "on a phone"]) {
      journeyTest(`${name}: ${program}, ${way}`, async (t) => {
        const visitor = await visit(program === "Firefox" ? program : browser, way === "on a phone");
        t.after(() => visitor.close());
        await story(visitor);
        assert.deepEqual(await visitor.problems(), []);
      });
    }
  }
}

const SENT = '.own [aria-label="sent"]';

journey("a release is discussed in a thread while the group talks on", (she) =>
  releaseInThread(she, { dev, backend, browser, support, newUser, shop, shopFiles }),
);

journey("back on Monday to 300 unread messages", async (she) => {
  const { user, token } = await newUser();
  const group = await groupWith(user, "Warehouse");
  const { seq: old, conversation } = await group.send("The pallet truck is broken.");
  async function unreadAtService() {
    const [{ head, read }] = (await backend.request("GET /users/{user}/conversations", { user })).conversations;
    return head - read;
  }
  // On Friday she comes by the conversation's address.
  await she.open(`${dev.page}#${new URLSearchParams({ user, token, chat: conversation })}`);
  await she.see(".message", "The pallet truck is broken.");
  await until(async () => (await unreadAtService()) === 0, "Friday's message is read");
  await she.open("about:blank");
  await group.send("First thing on Saturday");
  await group.fill(298);
  await group.send("It is mended.", { replyTo: old });

  await she.open(`${dev.page}#${new URLSearchParams({ user, token })}`);
  const unread = async () => Number((await she.run("document.title")).match(/\d+/)?.[0] ?? 0);
  await she.see("[role=option] .badge", "300");
  if (she.isPhone) await she.press("[role=option]", "Warehouse");
  else {
    await she.key("Control+k");
    await she.type("ware");
    await she.key("Enter");
  }
  await she.see(".message", "First thing on Saturday");
  await until(async () => (await unread()) < 300, "the first screen is read");
  await she.assertOnScreen(".note.new");
  await she.assertOnScreen(".message", "First thing on Saturday");
  assert.ok((await unread()) > 270, "only what was on the screen is read");

  // She reads a part, begins an answer, and reloads.
  const readOn = () => (she.isPhone ? she.see("#scroller", "", (node) => node.scrollBy(0, 500)) : she.key("PageDown"));
  if (!she.isPhone) await she.focus(".message", "First thing on Saturday");
  await until(() => readOn().then(async () => (await unread()) < 230), "a part is read");
  await she.write("Thank you all");
  await until(async () => (await unreadAtService()) === (await unread()), "the service knows how far she is");
  const left = await unread();
  assert.ok(left > 100);
  await she.reload();
  await she.see(".note.new");
  await until(async () => (await unread()) < left, "the next screen is read");
  await she.assertOnScreen(".note.new");
  assert.ok((await unread()) > left - 30);
  assert.equal(await she.draft(), "Thank you all");

  // The last message answers one that is far away.
  await she.press("#newest", "new messages");
  await she.press(".quote", "The pallet truck is broken.");
  await she.assertOnScreen(".message:focus:not(:has(.quote))", "The pallet truck is broken.");
  await until(async () => (await unreadAtService()) === 0, "all is read");

  // What is sent right before a reload is a message once, and no draft.
  await she.send();
  await she.see(".own", "Thank you all");
  await she.reload();
  const copies = (node) => node.parentNode.textContent.split("Thank you all").length - 1;
  assert.equal(await she.see(`.message:has([aria-label="sent"])`, "Thank you all", copies), 1);
  assert.equal(await she.draft(), "");
});

journey("a poll, the archive and a folder", async (she) =>
  pollsAndTidies(she, { dev, backend, support, ...(await newUser()) }),
);

/** A customer asks, reloads the shop's page, and gets answers: with a picture, and one that grows and has a link. */
async function asksAboutAnOrder(she, user) {
  await she.see("#title", "The Chair Shop");
  await she.write("Which colour has order 1042?");
  await she.send();
  await she.see(SENT);
  await she.write("And when");
  await she.reload();
  await she.see(".own", "Which colour has order 1042?");
  assert.equal(await she.draft(), "And when");
  await backend.send({ user }, "This one.", { from: "support", file: chair, name: "chair.jpg" });
  await she.press(".picture .loaded");
  assert.equal(await she.see('#viewer img[alt="This one."]', "", (image) => image.naturalWidth), 640);
  await she.press('#viewer [aria-label="Close"]');
  await seesAnAnswerGrow(she, user);
}

async function seesAnAnswerGrow(she, user) {
  const link = `${catalogue.url}/chairs/oak`;
  const message = { to: { user }, client_msg_id: crypto.randomUUID() };
  let text = "";
  async function write(part) {
    await support.request({ type: "stream", ...message, offset: Buffer.byteLength(text), text: part });
    text += part;
  }
  await write("Grüße! It is **oak");
  await she.see(".growing", "Grüße! It is **oak");
  // The screen follows a text that outgrows it.
  await write(`**:${"\nsolid".repeat(40)}\n${link}`);
  await she.see(".growing strong", "oak");
  await she.assertOnScreen(".growing a", link);

  await support.request({ type: "send", ...message, body: { kind: "text", text } });
  const shown = (node) => [node.href, ...[...node.firstChild.children].map((line) => line.textContent)];
  assert.deepEqual(await she.see(".preview", "", shown), [link, new URL(link).host, "Oak chair <b>", "Made by hand"]);
  await until(() => she.see(".preview img", "", (image) => image.naturalWidth === 160), "the preview's picture");
  await she.assertOnScreen(".preview");
  const copies = (node) => [...node.parentNode.children].filter((one) => one.textContent.includes("Grüße")).length;
  assert.equal(await she.see(".message:not(.growing)", "Grüße", copies), 1);
  assert.deepEqual(fetched, ["/chairs/oak", "/chairs/oak.jpg"], "the node asks once, and no browser does");
}

/** The shop's page with lines of the manual. */
function shopPage(words, { user, token }, more = "") {
  const lines = blockWith(manual, "html", words)
    .replaceAll("https://chat.example.org", `${proxy.url}/chat`)
    .replace("https://shop.example.org", shop.url)
    .replace("carol", user)
    .replace("TOKEN", token)
    .replace(/<(iframe|campanile-chat) /, `$&${more} `);
  const head = `<meta name="viewport" content="width=device-width"><title>Shop</title><link rel="icon" href="data:,">`;
  shopFiles.set("index.html", `<!doctype html><html lang="en">${head}${lines}`).set("chat-token", token);
  return shop.url;
}

journey("a customer asks in the shop's frame", async (she) => {
  const customer = await newUser();
  await she.open(shopPage("<iframe", customer, 'width="370" height="600" frameborder="0"'));
  await asksAboutAnOrder(she, customer.user);
  assert.equal(await she.run("location.hash"), "#peer=support", "the token has left the address");
});

journey("two lines in the shop's page, under a strict policy", async (she) => {
  const customer = await newUser();
  await she.open(shopPage("kit.js", customer, 'peer="support"'));
  await asksAboutAnOrder(she, customer.user);
  await she.see("textarea", "", (field) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File(["Two by three metres"], "room.txt", { type: "text/plain" }));
    field.dispatchEvent(
      Object.defineProperty(new Event("paste", { bubbles: true, composed: true }), "clipboardData", {
        value: clipboardData,
      }),
    );
  });
  await she.send();
  await she.see('.own:has([aria-label="sent"])', "room.txt");
});

journey("a support desk finds an old order, until its customer is erased", (she) =>
  findsAnOldOrder(she, { dev, backend, newUser }),
);

journey("send later, a reminder and a saved message", (she) => putsThingsOff(she, { dev, backend, newUser }));

test("only a registered site may frame the chat, and only for the users of its app", async (t) => {
  const policy = async (from) => (await fetch(`${dev.page}?from=${from}`)).headers.get("content-security-policy");
  assert.match(await policy("https://evil.example"), /frame-ancestors 'none'$/);
  const page = await newPage(browser);
  t.after(() => page.context().close());
  shopPage("<iframe", await newUser());
  shopFiles.set("index.html", shopFiles.get("index.html").replace(/#user=[^"]+/, "#user=alice&app=another"));
  await page.goto(shop.url);
  const chat = page.frameLocator("iframe");
  await chat.getByLabel("Password").fill("any");
  await chat.getByRole("button", { name: "Log in" }).press("Enter");
  await chat.getByText("This site isn't allowed to show this app's accounts.").waitFor();
});

test("two people chat, send files, and run a group", async (t) => {
  const join = (user) => enter(browser, { url: dev.page, user, password: dev.users[user].password });
  const [alice, bob] = await Promise.all([join("alice"), join("bob")]);
  t.after(() => Promise.all([alice, bob].map(({ page }) => page.context().close())));
  const field = alice.page.getByRole("textbox", { name: "Message" });

  await alice.page.locator("#begin").getByRole("button", { name: "New conversation" }).click();
  await alice.page.getByLabel("To", { exact: true }).fill("bob");
  await alice.page.keyboard.press("Enter");
  await field.fill("Hello Bob");
  await alice.page.keyboard.press("Enter");

  await bob.page.waitForFunction(() => /^\(\d+\) Campanile$/.test(document.title));
  await row(bob.page, "Alice Moreau").click();
  await bob.page.locator(".message", { hasText: "Hello Bob" }).waitFor();
  await alice.page.getByRole("img", { name: "read" }).waitFor();

  // The line is shown for only some seconds, so the wait begins before the first key.
  const isTyping = alice.page.locator("#typing", { hasText: "Bob Okafor is typing" }).waitFor();
  await Promise.all([isTyping, bob.page.keyboard.type("Good morning")]);
  await bob.page.keyboard.press("Enter");
  await alice.page.locator(".message", { hasText: "Good morning" }).waitFor();

  await field.press("ArrowUp");
  assert.equal(await field.inputValue(), "Hello Bob");
  await alice.page.keyboard.type(", how are you?");
  await alice.page.keyboard.press("Enter");
  const edited = bob.page.locator(".message", { hasText: "Hello Bob, how are you?" });
  await edited.getByText("edited").waitFor();

  await edited.click({ button: "right" });
  await bob.page.getByRole("menuitemcheckbox", { name: "React with 🎉" }).click();
  await alice.page.getByRole("button", { name: /^🎉 1: Bob Okafor/ }).waitFor();

  await field.press("ArrowUp");
  await field.press("Escape");
  assert.equal(await field.inputValue(), "");
  await field.fill("not sent yet");
  await alice.page.reload();
  await alice.page.locator(".message", { hasText: "Good morning" }).waitFor();
  assert.equal(await field.inputValue(), "not sent yet");

  const text = { name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from("First the tenor, then the treble.") };
  const photo = { name: "tower.jpg", mimeType: "image/jpeg", buffer: await photograph(alice.page, 1600, 900) };

  await field.fill("");
  await alice.page.locator("input[type=file]").setInputFiles([photo, text]);
  await alice.page.keyboard.type("The tower and the plan");
  await alice.page.keyboard.press("Enter");

  const picture = bob.page.getByRole("button", { name: "Open photo" });
  await bob.page.locator(".picture .loaded").waitFor();
  assert.equal(await picture.evaluate((node) => node.clientWidth / node.clientHeight), 320 / 180);
  assert.equal(await picture.locator("img").evaluate((thumbnail) => thumbnail.naturalWidth), 480);
  await picture.click();
  const whole = bob.page.getByRole("dialog").getByRole("img", { name: "tower.jpg" });
  assert.equal(await whole.evaluate((/** @type {HTMLImageElement} */ image) => image.naturalWidth), 1600);
  await bob.page.keyboard.press("Escape");
  const [download] = await Promise.all([
    bob.page.waitForEvent("download"),
    bob.page.getByRole("button", { name: "Download plan.txt" }).click(),
  ]);
  assert.equal(download.suggestedFilename(), "plan.txt");
  assert.deepEqual(await readFile(await download.path()), text.buffer);

  await alice.page.getByRole("button", { name: "Open photo" }).click({ button: "right" });
  await alice.page.getByRole("menuitem", { name: "Delete" }).click();
  await alice.page.getByRole("menuitem", { name: "Delete for everyone?" }).click();
  await picture.waitFor({ state: "detached" });
  await bob.page.getByText("This message was deleted").waitFor();

  // A bot's buttons are pressed, and its commands offered.
  await backend.setProfile("alice", { name: "Alice Moreau", fields: { "/order": "Track an order" } });
  const buttons = [{ id: "home", text: "Home" }];
  await backend.send({ user: "bob" }, { kind: "buttons", text: "Where shall it go?", buttons }, { from: "alice" });
  await bob.page.reload();
  await bob.page.getByRole("button", { name: "Home", exact: true }).click();
  await bob.page.locator(".own", { hasText: "Home" }).waitFor();
  await bob.page.getByRole("textbox", { name: "Message" }).pressSequentially("/o");
  await bob.page.getByRole("option", { name: /Track an order/ }).click();
  assert.equal(await bob.page.getByRole("textbox", { name: "Message" }).inputValue(), "/order ");

  // Its owner makes a group, gives it a name and a picture, and manages its members.
  const { page } = alice;
  const button = (name) => page.getByRole("button", { name, exact: true });
  await page.locator("#new").click();
  await page.getByLabel("To", { exact: true }).fill("nobody");
  await page.getByText("try their full email address or username.").waitFor();
  await page.getByRole("button", { name: "New group" }).click();
  await page.getByLabel("Add members").fill("okafor");
  await page.keyboard.press("Enter");
  await button("Remove Bob Okafor").waitFor();
  await page.getByLabel("Group name").fill("Ringers");
  await page.keyboard.press("Enter");
  await page.getByText("You created the group").waitFor();
  await button("Conversation details").click();
  await page.getByLabel("Group name").fill("Tower");
  await button("Rename").click();
  await button("Use emoji as picture").click();
  await page.getByRole("dialog", { name: "Emoji" }).getByTitle(":smile:").click();
  await row(bob.page, "Tower")
    .locator("img")
    .evaluate((image) => image.decode());
  await row(bob.page, "Tower").click();
  await bob.page.getByRole("button", { name: "Conversation details" }).click();
  await bob.page
    .getByRole("dialog")
    .getByRole("button", { name: /Alice Moreau/ })
    .click();
  await bob.page.locator("#title", { hasText: "Alice Moreau" }).waitFor();
  await bob.page.goBack();
  await bob.page.getByText("Choose a conversation").waitFor();
  await button("Manage Bob Okafor").click();
  await button("Make admin").click();
  await page.getByRole("listitem").getByText("admin", { exact: true }).waitFor();
  await button("Manage Bob Okafor").click();
  await button("Remove").click();
  await button("Remove from group?").click();
  await row(bob.page, "Tower").waitFor({ state: "detached" });
  assert.deepEqual([...alice.problems, ...bob.problems], []);
});

journeyTest("figure: the first paint on slow 3G", async (t) => {
  const page = await newPage(browser);
  t.after(() => page.context().close());
  const inspector = await page.context().newCDPSession(page);
  await inspector.send("Network.enable");
  // "3G" of Chromium's developer tools, which was called "Slow 3G".
  await inspector.send("Network.emulateNetworkConditions", {
    offline: false,
    latency: 2_000,
    downloadThroughput: 50_000,
    uploadThroughput: 50_000,
  });
  const visit = async (name, url, ready) => {
    await page.goto("about:blank");
    await page.goto(url, { waitUntil: "commit" });
    await page.locator(ready).waitFor();
    const usable = await page.evaluate(() => performance.now());
    const painted = await page.waitForFunction(
      () => performance.getEntriesByName("first-contentful-paint")[0]?.startTime,
    );
    t.diagnostic(
      `${name}: painted after ${Math.round(await painted.jsonValue())} ms, usable after ${Math.round(usable)} ms`,
    );
  };
  await visit("first visit", dev.page, "#login button:enabled");
  await visit("second visit", dev.page, "#login button:enabled");
});

journeyTest("figure: a key with 3,000 messages loaded", async (t) => {
  const { user, token } = await newUser();
  const group = await groupWith(user, "Archive");
  await group.fill(3_000);
  const { page } = await enter(browser, { url: dev.page, user, token });
  t.after(() => page.context().close());
  await row(page, "Archive").click();
  await page.locator("#newest").click();
  await page.locator(".message:focus").waitFor();
  await page.locator("textarea").focus();
  const loaded = await page.locator("campanile-chat").evaluate(async ({ client, conversation }) => {
    while (client.getMessages(conversation).hasEarlier) await client.loadEarlier(conversation);
    return client.getMessages(conversation).items.length;
  });
  assert.ok(loaded > 3_000);
  const inspector = await page.context().newCDPSession(page);
  // The processor's time, not the clock's: other programs on this machine do not count.
  await inspector.send("Performance.enable", { timeDomain: "threadTicks" });
  const usedMs = async () =>
    1_000 * (await inspector.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration").value;
  const times = [];
  for (const key of "The quick brown fox jumps over the lazy dog") {
    const before = await usedMs();
    await page.keyboard.type(key);
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
    times.push(Math.round((await usedMs()) - before));
  }
  times.sort((a, b) => a - b);
  t.diagnostic(`a key takes ${times[times.length >> 1]} ms in the median, ${times.at(-1)} ms at most`);
});
