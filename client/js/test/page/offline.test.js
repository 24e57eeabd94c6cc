// A user works in two tabs without a connection, closes them, and comes back.

import assert from "node:assert/strict";
import { test } from "node:test";
import { WebSocket } from "ws";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { startNode, until } from "../node.js";
import { inspect, PATIENCE_MS, row } from "./browser.js";

const see = (page, text) => page.getByText(text).first().waitFor();
const field = (page) => page.getByRole("textbox", { name: "Message" });
const message = (page, text) => page.locator(".message", { hasText: text });

async function choose(page, text, ...names) {
  await message(page, text).locator(".bubble").click({ button: "right" });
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
const storedActs = () =>
  new Promise((resolve) => {
    indexedDB.open("campanile").onsuccess = ({ target }) => {
      const keys = target.result.transaction("values").objectStore("values").getAllKeys();
      keys.onsuccess = () => resolve(keys.result.filter((key) => key.includes("/acts/")).length);
    };
  });

test("what is done offline waits visibly and outlives its tab, or is refused at once", async (t) => {
  const [dev, browser] = await Promise.all([startNode(), launch()]);
  const { token } = dev.users.alice;
  const phone = createClient({ url: dev.client, user: "alice", getToken: () => token, WebSocket });
  t.after(async () => {
    phone.close();
    await browser.close();
    await dev.stop();
  });
  const changes = [];
  phone.on("event", ({ event, target, body }) => target && changes.push(body?.text ?? event));
  phone.connect();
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
  await until(async () => changes.length && !(await one.evaluate(storedActs)), "the first tab sends for the second");
  await setOnline(false);
  await see(two, "There is no connection.");
  await edit(two, "At nine", "At ten");
  await see(one, "Waiting: Edit");
  await edit(one, "At nine", "At eleven");
  await choose(one, "At nine", "👍");
  await choose(one, "Bring ropes", "Pin");
  await message(two, "Bring ropes").getByText("Take it back").click();
  await choose(two, "Wrong chat", "Delete", "Delete for everybody?");
  await edit(two, "Bring ropes", "Bring two ropes");
  await field(two).fill("Half a thought");
  await see(one, "Waiting changes: 5.");
  await inspect(one, "waiting changes", { ownColours: true });
  await one.locator("#details").click();
  await one.getByRole("button", { name: "Rename" }).click();
  await see(one.locator("dialog form"), "This needs a connection.");
  await until(async () => (await two.evaluate(storedActs)) >= 6, "all is stored");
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
  await see(next, "There is no connection.");
  await next.clock.setFixedTime(Date.now() + phone.getEditWindow() + 60_000);
  await choose(next, "At eleven");
  assert.equal(await next.getByRole("menuitem", { name: "Edit" }).count(), 0);
  await next.getByRole("menuitem", { name: "Pin" }).click();
  await see(next, "Waiting: Pin");
  for (const button of ["#back", "#me", "text=Log out", "text=Log out anyway"]) await next.locator(button).click();
  await next.locator("#welcome").waitFor();
  assert.equal(await next.evaluate(storedActs), 0);
});
