import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import sharp from "sharp";
import { WebSocket as NodeSocket } from "ws";
import { createClient } from "../src/index.js";
import { browserStorage } from "../src/storage.js";
import { drawNoise, isReady, openTab, send, servePages, shown, startChat, status } from "./browser.js";
import { launch } from "./chromium.js";
import { startNode, startWay, until } from "./node.js";

let node, way, pages, browser;

before(async () => {
  node = await startNode();
  pages = await servePages();
  browser = await launch();
  way = await startWay(node.client);
});
after(async () => {
  await browser?.close();
  way?.close();
  pages?.close();
  await node?.stop();
});

async function newContext(t) {
  const context = await browser.newContext();
  t.after(() => context.close());
  return context;
}

/** Tabs of one browser, all of `user`. */
async function openTabs(context, count, user, peer) {
  const options = { url: way.url, user, peer, token: node.users[user].token };
  const tabs = [];
  for (let index = 0; index < count; index += 1) tabs.push(await openTab(context, pages, options));
  for (const tab of tabs) await until(() => isReady(tab), "online, with the latest messages");
  return tabs;
}

const texts = async (tab) => (await shown(tab)).map(([text]) => text);
const all = async (tabs, wanted) => {
  for (const tab of tabs) await until(async () => String(await texts(tab)) === String(wanted), wanted).catch(() => {});
  for (const tab of tabs) assert.deepEqual(await texts(tab), wanted);
};

test("what is stored while the user leaves the page is there on the next one", async (t) => {
  const tab = await (await newContext(t)).newPage();
  await tab.addInitScript(`globalThis.storage = (${browserStorage})(indexedDB)`);
  await tab.goto(pages.url);
  await tab.evaluate(async () => {
    await globalThis.storage.set("message", "none");
    addEventListener("pagehide", () => globalThis.storage.set("message", "unsent"));
  });
  await tab.reload();
  assert.equal(await tab.evaluate(() => globalThis.storage.get("message")), "unsent");
});

test("a value that cannot be stored spoils no other write of its moment", async (t) => {
  const tab = await (await newContext(t)).newPage();
  await tab.addInitScript(`globalThis.storage = (${browserStorage})(indexedDB)`);
  await tab.goto(pages.url);
  const outcome = await tab.evaluate(async () => {
    const { storage } = globalThis;
    const writes = [storage.set("a", () => {}), storage.set("b", 2), storage.set("c", () => {}), storage.set("d", 4)];
    return [(await Promise.allSettled(writes)).map(({ status }) => status), await storage.keys("")];
  });
  assert.deepEqual(outcome, [
    ["rejected", "fulfilled", "rejected", "fulfilled"],
    ["b", "d"],
  ]);
});

test("messages that are sent as the page is left are not lost, also behind an earlier write and if they are to be encrypted", async (t) => {
  const options = { url: way.url, user: "bob", peer: "bob", token: node.users.bob.token, offline: true };
  const tab = await openTab(await newContext(t), pages, options);
  await until(() => isReady(tab), "online");
  const said = ["one", "two", "three"];
  const loaded = tab.waitForEvent("load");
  await tab.evaluate(() => {
    WebSocket.prototype.send = () => {};
    // Only a message that waits behind another one can be discarded.
    for (const text of ["zero", "discarded"]) window.chat.send(window.peer, text);
  });
  await until(() => keptMessages(tab, "/sealed/outbox/").then((count) => count === 2), "they are stored encrypted");
  await tab.evaluate(async (all) => {
    // As on a busy device, neither the encryption nor an earlier write ends.
    crypto.subtle.encrypt = () => new Promise(() => {});
    const opening = indexedDB.open("campanile");
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    const values = opening.result.transaction("values", "readwrite").objectStore("values");
    const keepBusy = () => values.count().addEventListener("success", keepBusy);
    keepBusy();
    window.chat.discard(window.chat.getMessages(window.peer).items.at(-1).id);
    for (const text of all) window.chat.send(window.peer, text);
    location.reload();
  }, said);
  await loaded;
  await startChat(tab, options);
  const sent = async () => (await shown(tab)).filter(([, state]) => state === "sent").map(([text]) => text);
  await until(async () => (await sent()).includes("three"), "all are sent");
  assert.deepEqual(await sent(), ["zero", ...said]);
  await until(() => keptMessages(tab).then((count) => count === 0), "nothing is left");
  await until(() => tab.evaluate(() => localStorage.length === 0), "no note is left");
});

test("four tabs share one connection, and go on when the one that has it is closed", async (t) => {
  const context = await newContext(t);
  const tabs = await openTabs(context, 4, "alice", "bob");
  await until(() => way.open.size === 1, "one connection");

  for (const [index, tab] of tabs.entries()) {
    await send(tab, `from tab ${index}`);
    await until(() => tab.evaluate(() => window.results.length), "the answer");
  }
  const said = tabs.map((_, index) => `from tab ${index}`);
  await all(tabs, said);

  // The first tab has the connection. It goes while others send.
  const [first, ...rest] = tabs;
  const sending = rest.map((tab, index) => send(tab, ...[1, 2, 3].map((count) => `${index}: ${count}`)));
  await Promise.all([first.close(), ...sending]);
  for (const tab of rest) await until(() => tab.evaluate(() => window.results.length === 4), "all answers");
  const [tab] = rest;
  await until(async () => (await shown(tab)).length === 13, "everything said");
  const now = await texts(tab);
  assert.equal(new Set(now).size, 13);
  await until(() => way.open.size === 1, "one connection");
  await all(rest, now);
});

test("when the tab with the connection freezes, another takes over", async (t) => {
  const context = await newContext(t);
  const [first, second] = await openTabs(context, 2, "alice", "bob");
  const before = (await texts(second)).length;
  const devtools = await context.newCDPSession(first);
  await devtools.send("Page.setWebLifecycleState", { state: "frozen" });
  await send(second, "is anybody there?");
  await until(() => second.evaluate(() => window.results.length), "the answer");
  assert.equal((await texts(second)).length, before + 1);

  await devtools.send("Page.setWebLifecycleState", { state: "active" });
  await until(async () => (await texts(first)).at(-1) === "is anybody there?", "the first tab catches up");
  await until(() => way.open.size === 1, "one connection");
});

/** Playwright feigns that its pages are looked at, and those are never frozen. Returns what sends a command to a page of the browser's own. */
async function openBareTab(t) {
  const devtools = await browser.newBrowserCDPSession();
  const { targetId } = await devtools.send("Target.createTarget", { url: pages.url });
  t.after(() => devtools.send("Target.closeTarget", { targetId }));
  const { sessionId } = await devtools.send("Target.attachToTarget", { targetId });
  const waiting = [];
  devtools.on("Target.receivedMessageFromTarget", ({ message }) => {
    const { id, result } = JSON.parse(message);
    waiting[id]?.(result?.result?.value);
  });
  return (method, params) =>
    new Promise((resolve) => {
      const message = JSON.stringify({ id: waiting.push(resolve) - 1, method, params });
      devtools.send("Target.sendMessageToTarget", { sessionId, message });
    });
}

test("a page has no connection while it is frozen or in the history, and catches up afterwards", async (t) => {
  const command = await openBareTab(t);
  const evaluate = (act, value) =>
    command("Runtime.evaluate", { expression: `(${act})(${JSON.stringify(value)})`, returnByValue: true });
  const tab = { evaluate };
  await until(() => evaluate(() => document.title), "the page");
  await startChat(tab, { url: way.url, user: "alice", peer: "bob", token: node.users.alice.token });
  await until(() => isReady(tab), "online");
  const bob = { url: node.client, user: "bob", peer: "alice", token: node.users.bob.token };
  const other = await openTab(await newContext(t), pages, bob);
  const lifecycle = (state) => command("Page.setWebLifecycleState", { state });
  const transition = (name) =>
    evaluate((type) => dispatchEvent(new PageTransitionEvent(type, { persisted: true })), name);

  for (const [change, away, back] of [
    [lifecycle, "frozen", "active"],
    [transition, "pagehide", "pageshow"],
  ]) {
    await change(away);
    await until(() => way.open.size === 0, "no connection");
    await other.evaluate((text) => window.chat.send(window.peer, text), away);
    await change(back);
    await until(async () => (await texts(tab)).at(-1) === away, "it catches up");
  }
});

test("what was written offline survives a reload and leaves once, and never as another user", async (t) => {
  const context = await newContext(t);
  const [tab] = await openTabs(context, 1, "bob", "alice");
  const before = await texts(tab);
  way.block();
  t.after(() => way.allow());
  await send(tab, "written offline", "and one more");
  await until(async () => (await status(tab)) === "recovering", "offline");
  await until(async () => (await shown(tab)).length === before.length + 2, "shown at once");
  assert.equal((await shown(tab)).at(-1)[1], "sending");
  // What is not in the storage yet cannot survive.
  await until(() => keptMessages(tab).then((count) => count === 2), "stored");
  await tab.reload();
  way.allow();

  const chat = { url: way.url, user: "alice", peer: "bob", token: node.users.alice.token };
  await startChat(tab, chat);
  await until(() => isReady(tab), "online as alice");
  await send(tab, "from alice");
  await until(() => tab.evaluate(() => window.results.length), "the answer");
  await all([tab], [...before, "from alice"]);

  await tab.reload();
  await startChat(tab, { ...chat, user: "bob", peer: "alice", token: node.users.bob.token });
  await all([tab], [...before, "from alice", "written offline", "and one more"]);
  await until(() => keptMessages(tab).then((count) => count === 0), "nothing is left");
});

const keptMessages = (tab, folder = "/outbox/") =>
  tab.evaluate(async (part) => {
    const database = await new Promise((resolve) => {
      const request = indexedDB.open("campanile");
      request.onsuccess = () => resolve(request.result);
    });
    const values = database.transaction("values").objectStore("values");
    const keys = await new Promise((resolve) => {
      const request = values.getAllKeys();
      request.onsuccess = () => resolve(request.result);
    });
    database.close();
    return keys.filter((key) => key.includes(part)).length;
  }, folder);

/** Bob, and what he receives from now on. */
async function newChat(t) {
  const bob = createClient({
    url: node.client,
    user: "bob",
    getToken: () => node.users.bob.token,
    WebSocket: NodeSocket,
  });
  t.after(() => bob.close());
  t.after(() => way.allow());
  const heard = [];
  bob.on("message", (message) => heard.push(message));
  bob.connect();
  await until(() => bob.getConnection().status === "online", "bob is online");
  return {
    bob,
    heard,
    options: { url: way.url, user: "alice", peer: "bob", token: node.users.alice.token },
    /** The last message shows that no other one follows. */
    async expect(tab, wanted) {
      await until(() => wanted.every((text) => heard.some((one) => one.text === text)), `bob has ${wanted}`);
      await send(tab, "the end");
      await until(() => heard.at(-1).text === "the end", "the end");
      assert.deepEqual(
        heard.map(({ text }) => text),
        [...wanted, "the end"],
      );
      await until(async () => (await keptMessages(tab)) === 0, "nothing is left");
    },
  };
}

const waiting = async (tab) => (await shown(tab)).filter(([, state]) => state !== "sent").map(([text]) => text);
async function allWait(tabs, wanted) {
  for (const tab of tabs) await until(async () => String(await waiting(tab)) === String(wanted), `waiting: ${wanted}`);
}
async function goOffline(tabs) {
  way.block();
  for (const tab of tabs) await until(async () => (await status(tab)) === "recovering", "offline");
}
const act = (tab, method, text) =>
  tab.evaluate(
    ([name, wanted]) =>
      window.chat[name](window.chat.getMessages(window.peer).items.findLast((one) => one.text === wanted).id),
    [method, text],
  );
const results = (tab, wanted) =>
  until(async () => (await tab.evaluate(() => String(window.results))) === String(wanted), `results: ${wanted}`);
const wake = (tab) => tab.evaluate(() => dispatchEvent(new Event("online")));

/** Two tabs of one browser, the first of which has the connection and can be frozen. */
async function openPair(t, options) {
  const tabs = [];
  for (const _ of [1, 2]) {
    const command = await openBareTab(t);
    const evaluate = (action, value) =>
      command("Runtime.evaluate", {
        expression: `(${action})(${JSON.stringify(value)})`,
        returnByValue: true,
        awaitPromise: true,
      });
    const start = async () => {
      await until(() => evaluate(() => document.title && !window.chat), "the page");
      await startChat({ evaluate }, options);
    };
    const reload = () => command("Page.reload").then(start);
    tabs.push({ evaluate, reload, become: (state) => command("Page.setWebLifecycleState", { state }) });
    await start();
    await until(() => isReady({ evaluate }), "online");
  }
  return tabs;
}

for (const offline of [false, true]) {
  test(`two tabs show one queue over a reload and a freeze, and it leaves in order${offline ? ", encrypted" : ""}`, async (t) => {
    const { bob, heard, options, expect } = await newChat(t);
    const tabs = await openPair(t, { ...options, offline });
    const [first, second] = tabs;
    await goOffline(tabs);
    await drawNoise(first);
    await first.evaluate(() => void window.chat.send(window.peer, { file: window.noise, name: "noise.png" }));
    await send(first, "What do you think?", "Never mind");
    await allWait(tabs, ["noise.png", "What do you think?", "Never mind"]);
    await send(second, "Third");
    assert.equal(await act(second, "discard", "Never mind"), true);
    const written = ["noise.png", "What do you think?", "Third"];
    await allWait(tabs, written);
    await results(first, ["refused"]);
    await until(async () => (await keptMessages(first, "/files/")) === 1, "the picture is stored");

    await first.reload();
    await allWait(tabs, written);
    // The second tab has the connection now. The first one sends its message while it is frozen.
    await second.become("frozen");
    way.allow();
    await wake(first);
    await expect(first, written);
    assert.equal(
      (await sharp(await (await fetch(await bob.getFileUrl(heard[0]))).arrayBuffer()).metadata()).width,
      1200,
    );
    await second.become("active");
    await results(second, ["acked"]);
    await allWait(tabs, []);
    await until(async () => (await keptMessages(first, "/files/")) === 0, "no file is left");
  });
}

test("a tab without the connection pauses its upload, and hears of its failure, which any tab can mend", async (t) => {
  const { bob, options, expect } = await newChat(t);
  const tabs = await openTabs(await newContext(t), 2, "alice", "bob");
  const [first, second] = tabs;
  await goOffline(tabs);
  await second.evaluate(() => void window.chat.send(window.peer, { file: new Blob(["Soup"]), name: "menu.txt" }));
  await act(second, "pauseUpload", "menu.txt");
  await send(second, "Hello");
  await allWait(tabs, ["menu.txt", "Hello"]);
  await bob.request({ type: "block", user: options.user });
  way.allow();
  await wake(second);
  await results(second, ["refused"]);
  assert.deepEqual((await shown(second)).slice(-2), [
    ["menu.txt", "sending"],
    ["Hello", "failed"],
  ]);
  await bob.request({ type: "unblock", user: options.user });
  await act(first, "resend", "Hello");
  await allWait(tabs, ["menu.txt"]);
  await act(second, "continueUpload", "menu.txt");
  await expect(second, ["Hello", "menu.txt"]);
});

test("a newer page takes the connection from one whose code for files is gone", async (t) => {
  const { expect } = await newChat(t);
  const [first, second] = await openTabs(await newContext(t), 2, "alice", "bob");
  await first.route("**/files.js", (route) => route.abort());
  await first.evaluate(() => {
    // The pause between two attempts to load it.
    const usual = setTimeout;
    window.setTimeout = (action, ms) => usual(action, ms === 5_000 ? 20 : ms);
  });
  await second.evaluate(() => void window.chat.send(window.peer, { file: new Blob(["Soup"]), name: "menu.txt" }));
  await expect(second, ["menu.txt"]);
});

test("a message of another tab waits for the making of its group", async (t) => {
  const { expect } = await newChat(t);
  const [, second] = await openTabs(await newContext(t), 2, "alice", "bob");
  const outcome = await second.evaluate(async () => {
    const group = crypto.randomUUID();
    window.chat.createGroup("Team", ["bob"], { group });
    return (await window.chat.send({ group }, "Welcome")).status;
  });
  assert.equal(outcome, "acked");
  await expect(second, ["Welcome"]);
});

test("a closed client does not bring back what another tab has discarded meanwhile", async (t) => {
  const { expect } = await newChat(t);
  const tabs = await openTabs(await newContext(t), 2, "alice", "bob");
  const [first, second] = tabs;
  await goOffline(tabs);
  await send(second, "Never mind", "Hello");
  await allWait(tabs, ["Never mind", "Hello"]);
  await until(async () => (await keptMessages(first)) === 2, "both are stored");
  await second.evaluate(() => window.chat.close());
  await act(first, "discard", "Never mind");
  await until(async () => (await keptMessages(first)) === 1, "one is stored");
  await first.close();
  way.allow();
  await second.evaluate(() => window.chat.connect());
  await expect(second, ["Hello"]);
});

test("a logout ends the session in all tabs and forgets what was not sent", async (t) => {
  const context = await newContext(t);
  const tabs = await openTabs(context, 3, "alice", "bob");
  await tabs[1].evaluate(() => window.chat.logout());
  for (const tab of tabs) await until(async () => (await status(tab)) === "closed", "closed");
  assert.equal(await tabs[2].evaluate(() => window.chat.getConnection().error.name), "logged_out");
  assert.deepEqual(await shown(tabs[0]), []);
  await until(() => way.open.size === 0, "no connection is left");
});

test("the tab that leads gives its token to the logout of one that has none", async (t) => {
  const context = await newContext(t);
  await openTabs(context, 1, "alice", "bob");
  const second = await openTab(context, pages, {
    url: way.url,
    user: "alice",
    peer: "bob",
    token: "none",
    app: "main",
  });
  await until(() => isReady(second), "online");
  way.block();
  t.after(() => way.allow());
  await second.evaluate(() => window.chat.logout());
  const kept = () =>
    second.evaluate(async () => {
      const storage = (await import("/storage.js")).browserStorage(indexedDB);
      const [key] = await storage.keys("campanile/logouts/");
      return (await storage.get(key)).auth?.token;
    });
  assert.equal(await until(kept, "the token is kept"), node.users.alice.token);
});
