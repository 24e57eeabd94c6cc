// A sale in a shop that is made of the lines of docs/build/live-kit.md, with a real node.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { build } from "esbuild";
import WebSocket from "ws";
import { HERE } from "../../../chat/scripts/bundle.js";
import { signGuestToken } from "../../../node/src/index.js";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { startNode, startWay, until } from "../node.js";
import { inspect, newPage, PATIENCE_MS, PHONE, problemsOf } from "./browser.js";
import { listen } from "./server.js";

const manual = codeBlocks(new URL("../../../../docs/build/live-kit.md", import.meta.url));
const HEAD = `<!doctype html><html lang="en"><title>Shop</title><link rel="icon" href="data:,">
  <meta name="viewport" content="width=device-width"><style>:root { color-scheme: light dark; background: Canvas }</style>`;
/** The shop's answers by path. */
const answers = new Map();
let dev;
let way;
let browser;
let shop;
let alice;
let group;

const guestToken = (room) =>
  signGuestToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", watch: [room] });
const line = (page, text) => page.locator(".feed li", { hasText: text });
const button = (page, name) => page.getByRole("button", { name });

before(async () => {
  dev = await startNode();
  way = await startWay(dev.page);
  alice = createClient({ url: dev.client, user: "alice", getToken: () => dev.users.alice.token, WebSocket });
  alice.connect();
  await alice.setProfile({ name: "Alice of Bell Shop" });
  shop = await listen((request, response) =>
    response.writeHead(200, { "content-type": "text/html; charset=utf-8" }).end(answers.get(request.url)),
  );
  browser = await launch();
});
after(async () => {
  alice?.close();
  await browser?.close();
  shop?.close();
  way?.close();
  await dev?.stop();
});

async function startSale() {
  group = (await alice.createGroup("Winter sale", [], { kind: "meeting" })).slice(2);
  await alice.request({ type: "set_live", group });
  await alice.send({ group }, "**Welcome!** See https://example.org/bells");
}

async function openShop(t, user, options) {
  const path = `/${user ?? "guest"}`;
  const kit = blockWith(manual, "html", "room=")
    .replace("https://chat.example.org", new URL(user ? dev.page : way.url).origin)
    .replace('"ROOM"', `"${group}"${user ? ` user="${user}"` : ""}`)
    .replace("/chat-token", `${path}/token`);
  answers.set(path, `${HEAD}<main><h1>Bell Shop</h1>${kit}</main>`);
  answers.set(`${path}/token`, user ? dev.users[user].token : guestToken(group));
  const page = await newPage(browser, options);
  const errors = [];
  page.on("pageerror", (error) => errors.push(error));
  t.after(() =>
    page
      .context()
      .close()
      .then(() => assert.deepEqual(errors, [])),
  );
  await page.goto(shop.url + path);
  await line(page, "Alice of Bell Shop admin Welcome!").getByRole("link").waitFor();
  return page;
}

/** Returns what is left in the field after the service's answer. */
async function write(page, text) {
  await page.getByRole("textbox").fill(text);
  await page.keyboard.press("Enter");
  await page.locator(".send:enabled").waitFor();
  return page.getByRole("textbox").inputValue();
}

async function choose(page, text, action) {
  await line(page, text).getByRole("button").click();
  await button(page, action).click();
}

async function moderate(seller, bob, guest) {
  await write(bob, "<b>Junk</b>, buy at https://example.org/junk");
  await line(guest, "<b>Junk</b>").waitFor();
  assert.equal(await line(guest, "Junk").getByRole("link").count(), 0);
  await line(seller, "Junk").waitFor();
  await seller.getByRole("log").press("ArrowUp");
  await seller.keyboard.press("Enter");
  await inspect(seller, "a message's actions");
  await button(seller, "Mute for 10 minutes").click();
  await seller.getByText("Muted: ").waitFor();
  assert.equal(await write(bob, "Sorry"), "Sorry");
  await bob.getByText("You can't send messages here right now.").waitFor();
  await button(seller, "Undo").click();
  await button(seller, "Undo").waitFor({ state: "detached" });
  await choose(seller, "Junk", "Ban from room");
  await bob.getByText("You are banned from this room.").waitFor();
  await button(seller, "Undo").click();
  await button(seller, "Undo").waitFor({ state: "detached" });
  await button(bob, "Try again").click();
  await line(bob, "Junk").waitFor();
  await choose(seller, "Junk", "Delete");
  for (const page of [bob, guest]) await line(page, "Junk").waitFor({ state: "detached" });
}

test("a guest watches a sale, a user writes, and the seller moderates", async (t) => {
  await startSale();
  const guest = await openShop(t, undefined, PHONE);
  const bob = await openShop(t, "bob");
  const seller = await openShop(t, "alice");
  await guest.getByText("3 viewers").waitFor();
  await guest.getByRole("link", { name: "Log in to join in" }).waitFor();
  await button(guest, "Like").click({ clickCount: 3 });
  await button(seller, "Like 3").waitFor();
  await alice.request({ type: "change_group", group, change: { announcement: "Free shipping today" } });
  await guest.getByText("Free shipping today").waitFor();
  await choose(bob, "Welcome", "Report");
  await bob.getByText("Reported.").waitFor();
  await moderate(seller, bob, guest);
  assert.deepEqual(await guest.evaluate(async () => [localStorage.length, await indexedDB.databases()]), [0, []]);

  // Bob's tabs share a connection, and the one that stays goes on watching.
  const tab = await bob.context().newPage();
  await tab.goto(bob.url());
  await line(tab, "Welcome").waitFor();
  await tab.locator("campanile-chat").evaluate((chat) => chat.remove());
  await tab.close();

  // The guest misses some messages, and then reads earlier ones in peace.
  way.block();
  await guest.getByText("Connecting…").waitFor();
  for (let bell = 1; bell <= 20; bell++) await alice.send({ group }, `Bell ${bell} is sold`);
  way.allow();
  for (const page of [bob, guest]) await line(page, "Bell 20").waitFor();
  await guest.getByRole("log").evaluate((feed) => feed.scrollTo(0, 0));
  await button(guest, "Jump to latest").waitFor();
  assert.equal(await write(bob, "One for me"), "");
  await line(seller, "One for me").waitFor();
  await inspect(bob, "a live room", { ownColours: true });
  assert.equal(await line(guest, "One for me").count(), 0);
  await button(guest, "Jump to latest").click();
  await line(guest, "One for me").waitFor();

  await alice.request({ type: "set_live", group, rate: 1 });
  await until(() => write(bob, "Me too"), "a text that stays in the field", PATIENCE_MS);
  await bob.getByText("Not sent: the room is busy.").waitFor();
  await alice.request({ type: "end_live", group });
  await guest.getByText("This room is not live now.").waitFor();

  // The site shows another room, and forgets the token.
  await startSale();
  const warned = guest.waitForEvent("console", (warning) => warning.text().includes('to its claim "watch"'));
  await guest.locator("campanile-chat").evaluate((chat, room) => chat.setAttribute("room", room), group);
  await warned;
  await guest.getByText("The chat is not available now.").waitFor();
});

test("a site's own interface watches as a guest, also with React and without WebSockets", async (t) => {
  await startSale();
  way.upgrades = "refused";
  const url = `ws://${new URL(way.url).host}/v1/connect`;
  const contents = `
    import { useLiveRoom } from "@campanile/react";
    import { createElement, StrictMode } from "react";
    import { createRoot } from "react-dom/client";
    const getToken = () => "${guestToken(group)}";
    const draw = ({ name, likes }) => (document.querySelector("h1").textContent = name + " " + likes);
    ${blockWith(manual, "js", "createLiveRoom")
      .replace(/wss:[^"]+/, url)
      .replace("ROOM", group)}
    function Room() {
      const { messages, like } = useLiveRoom("${group}", { url: "${url}", getToken: () => getToken() });
      return createElement("button", { onClick: like }, messages[0]?.text);
    }
    createRoot(document.querySelector("main")).render(createElement(StrictMode, {}, createElement(Room)));`;
  const { outputFiles } = await build({ stdin: { contents, resolveDir: HERE }, bundle: true, write: false });
  answers.set("/", `${HEAD}<h1></h1><main></main>`);
  const page = await newPage(browser);
  t.after(() => page.context().close());
  const problems = problemsOf(page);
  await page.goto(shop.url);
  await page.addScriptTag({ content: outputFiles[0].text });
  await button(page, "Welcome").click();
  await page.getByText("Winter sale 1").waitFor();
  assert.deepEqual(
    problems.filter((problem) => !problem.startsWith("WebSocket")),
    [],
  );
});
