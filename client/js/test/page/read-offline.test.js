// A user who stays logged in opens the page on a train, reads, answers, and later logs out.

import assert from "node:assert/strict";
import { test } from "node:test";
import { WebSocket } from "ws";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { startNode, startWay, until } from "../node.js";
import { enter, inspect, PATIENCE_MS, row } from "./browser.js";

const see = (page, text) => page.locator("#messages").getByText(text).waitFor();

/** Runs in the page: all that the browser stores, `raw` and as the key opens it. */
async function storage() {
  const result = (request) =>
    new Promise((resolve) => request.addEventListener("success", () => resolve(request.result)));
  const table = (await result(indexedDB.open("campanile"))).transaction("values").objectStore("values");
  const [names, values] = await Promise.all([result(table.getAllKeys()), result(table.getAll())]);
  const key = values[names.findIndex((name) => name.endsWith("/sealed/key"))];
  const text = (bytes) => new TextDecoder().decode(bytes);
  const opened = values.map(({ data }, place) => {
    const additionalData = new TextEncoder().encode(names[place].replace("/sealed", ""));
    return (
      key &&
      data &&
      crypto.subtle.decrypt({ name: "AES-GCM", iv: data.slice(0, 12), additionalData }, key, data.slice(12)).then(text)
    );
  });
  const raw = [names, values.map((value) => (value.data ? text(value.data) : value)), localStorage, sessionStorage];
  return { raw: JSON.stringify(raw), opened: (await Promise.all(opened)).join() };
}

const stores = (page, text) =>
  until(async () => (await page.evaluate(storage)).opened.includes(text), text, PATIENCE_MS);

test("the page starts without a network, an answer arrives once, and a logout leaves nothing", async (t) => {
  const [dev, browser] = await Promise.all([startNode(), launch()]);
  const way = await startWay(dev.page);
  const bob = createClient({ url: dev.client, user: "bob", getToken: () => dev.users.bob.token, WebSocket });
  t.after(async () => {
    bob.close();
    way.close();
    await browser.close();
    await dev.stop();
  });
  const heard = [];
  bob.on("message", ({ text }) => heard.push(text));
  bob.connect();
  await bob.setProfile({ name: "Robert Okafor" });
  const { page: home } = await enter(browser, { url: way.url, password: dev.users.alice.password });
  const context = home.context();
  const team = await bob.createGroup("Ringers", ["alice"]);
  await bob.send(team, "Who brings the ropes?");
  await bob.send({ user: "alice" }, "The door code", { more: { burn: true } });
  for (const text of ["ropes", "Robert Okafor", "notStored"]) await stores(home, text);
  await home.evaluate(() => navigator.serviceWorker.ready);
  await home.close();

  way.block();
  async function newTab(name) {
    const page = await context.newPage();
    await page.goto(way.url);
    await row(page, name).click();
    return page;
  }
  const train = await newTab("Robert Okafor");
  await see(train, "Reconnect to load this message.");
  await row(train, "Ringers").click();
  await see(train, "Who brings the ropes?");
  await see(train, /^Robert Okafor created/);
  await train.getByText("Only recent messages are available offline").waitFor();
  const field = (page) => page.getByRole("textbox", { name: "Message" });
  await field(train).fill("Leave that to me");
  await train.keyboard.press("Enter");
  await stores(train, '"text":"Leave that to me"');
  assert.doesNotMatch((await train.evaluate(storage)).raw, /ropes|Ringers|Robert|Leave that/);
  await field(train).fill("Half a thought");
  await stores(train, "Half a thought");
  await inspect(train, "the offline copy");
  await train.close();

  const one = await newTab("Ringers");
  await see(one, "Leave that to me");
  await until(async () => (await field(one).inputValue()) === "Half a thought", "the draft is back");
  const two = await newTab("Ringers");
  await see(two, "Who brings the ropes?");
  way.allow();
  await two.evaluate(() => dispatchEvent(new Event("online")));
  await until(() => heard.length, "the answer arrives", PATIENCE_MS);
  await bob.send(team, "Thank you");
  for (const page of [one, two]) await see(page, "Thank you");
  await stores(two, "Thank you");
  assert.deepEqual(heard, ["Leave that to me"]);

  way.block();
  await two.getByText("No connection.").waitFor();
  await two.locator("#details").click();
  await field(two).evaluate((node) => Object.assign(node, { value: "A thought" }).dispatchEvent(new Event("input")));
  await two.locator(".members", { hasText: "You need a connection for this." }).waitFor();
  await two.keyboard.press("Escape");
  await two.locator("#me").click();
  await two.getByLabel("Quiet hours").check();
  await two.getByRole("button", { name: "Log out" }).click();
  await two.getByRole("button", { name: "Log out anyway" }).click();
  for (const page of [one, two]) await page.locator("#login button.main:enabled").waitFor();
  // The login's secret is random, so it can contain a short word.
  const left = (await two.evaluate(storage)).raw.replace(/"secret":"[\w-]+"/, "");
  assert.doesNotMatch(left, /bob|g:|thought|sealed|copy|quiet/i);
  // What it takes to tell the service stays until there is a connection.
  const isOwed = async () => (await two.evaluate(storage)).raw.includes("campanile/logouts/");
  assert.ok(await isOwed());
  way.allow();
  await two.evaluate(() => dispatchEvent(new Event("online")));
  await until(async () => !(await isOwed()), "the logout is complete", PATIENCE_MS);
  for (const page of [one, two])
    assert.doesNotMatch((await page.evaluate(storage)).raw, /alice|bob|g:|thought|sealed|copy|quiet/i);
});
