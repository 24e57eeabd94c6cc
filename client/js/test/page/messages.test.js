// Writing with the keyboard, and reading albums, long texts, pins and read receipts, at a real node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { WebSocket } from "ws";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { isFullSize, startNode, until } from "../node.js";
import { enter, inspect, newPage, PATIENCE_MS, row } from "./browser.js";
import { photograph } from "./photograph.js";
import { serveFiles } from "./server.js";
import { visit } from "./visitor.js";

const field = (page) => page.getByRole("textbox", { name: "Message" });
const message = (page, text) => page.locator(".message", { hasText: text });
const isFocused = (locator) => locator.evaluate((node) => node.matches(":focus"));
const CODE = 'const bell = "tenor"; // heavy';

async function keys(page, ...names) {
  for (const name of names) await page.keyboard.press(name);
}

async function choose(message, ...names) {
  // At the edge, because a link has the browser's own menu.
  await message.locator(".bubble").click({ button: "right", position: { x: 6, y: 16 } });
  for (const name of names) await message.page().locator("#menu").getByText(name, { exact: true }).click();
}

async function writes({ page }) {
  await page.locator("#scroller").click({ position: { x: 5, y: 5 } });
  await page.keyboard.type("At six");
  for (const [key, text] of [
    ["Control+b", "At **six**"],
    ["Control+i", "At **_six_**"],
    ["Control+z", "At **six**"],
    ["Control+z", "At six"],
    ["Control+Shift+z", "At **six**"],
  ]) {
    await keys(page, key);
    assert.equal(await field(page).inputValue(), text, key);
  }
  await page.getByRole("button", { name: "Formatting" }).click();
  await page.getByRole("button", { name: "Quote" }).click();
  await keys(page, "Enter");
  await page.locator(".own blockquote strong").waitFor();

  const inputs = await field(page).evaluateHandle((node) => {
    const values = [];
    node.value = "a\nb\nc";
    node.addEventListener("input", () => values.push(node.value));
    return values;
  });
  await keys(page, "Control+a", "Control+e");
  assert.deepEqual(await inputs.jsonValue(), ["```\na\nb\nc\n```"], "many lines are one change");
  await field(page).clear();

  await page.keyboard.type("```js\n");
  await page.keyboard.insertText(CODE);
  await keys(page, "Control+Enter");
  await page.locator("[data-token=string]", { hasText: "tenor" }).waitFor();
  await message(page, "tenor").locator("[data-icon=sent]").waitFor();
  await page.getByRole("button", { name: "Copy code" }).click();
  await page.getByText("Copied.").waitFor();
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), CODE);

  await page.evaluate(() => {
    const html = '<a href="mailto:a@example.org">Ann</a> or <a href="mailto:b@example.org">Ben</a>';
    const forms = Object.entries({ "text/plain": "Ann or Ben", "text/html": html });
    const blobs = forms.map(([type, text]) => [type, new Blob([text], { type })]);
    return navigator.clipboard.write([new ClipboardItem(Object.fromEntries(blobs))]);
  });
  await keys(page, "Control+v");
  assert.equal(await field(page).inputValue(), "[Ann](mailto:a@example.org) or [Ben](mailto:b@example.org)");
  await keys(page, "Enter");
  await message(page, "Ann").locator("[data-icon=sent]").waitFor();
}

async function tabs({ page }) {
  await page.locator("#details").focus();
  for (const [names, target] of [
    [["Tab"], message(page, "Ann")],
    [["Tab"], page.getByRole("button", { name: "Bold" })],
    [["Shift+Tab", "ArrowRight", "Tab"], page.getByRole("link", { name: "Ben" })],
    [["Escape", "ArrowUp"], message(page, "tenor")],
    [["Shift+Tab"], page.locator("#details")],
  ]) {
    await keys(page, ...names);
    assert.ok(await isFocused(target), `${names}`);
  }
}

async function seesReaders({ page, bob, team }) {
  async function reads(text) {
    const find = () => bob.getMessages(team).items.find((item) => item.text?.includes(text));
    const { seq } = await until(find, text, PATIENCE_MS);
    await bob.request({ type: "read", conversation: team, seq });
    await choose(message(page, text), "Read by");
  }
  await reads("six");
  await page.getByRole("list", { name: "Read by" }).getByText("Bob Okafor").waitFor();
  await page.getByText("Read by 1 of 1").waitFor();
  await inspect(page, "readers");
  await keys(page, "Escape");
  await bob.request({ type: "set_privacy", last_seen: "everyone", online: "everyone", read: "nobody" });
  await reads("Ann");
  await page.getByText("No read receipts yet.").waitFor();
  await keys(page, "Escape");
}

async function followsPins({ page, bob, team }) {
  const shows = (text) => page.locator("#pins", { hasText: text }).waitFor();
  async function pin(text, more) {
    const { seq } = await bob.send(team, text, { more });
    await bob.pin(team, seq);
    await shows(text);
    return seq;
  }
  const door = await pin("North door");
  const key = await pin("The key is under the mat");
  await page.locator("#pins").click();
  await page.locator(".message:focus", { hasText: "the mat" }).waitFor();
  await bob.edit(team, door, "South door");
  await shows("2 of 2South door");
  await bob.recall(team, door);
  await shows("Pinned messageThe key");
  await bob.pin(team, key, false);
  await page.locator("#pins").waitFor({ state: "hidden" });
  await pin("Practice is on Friday");
  if (!isFullSize) return;
  await pin("The code is 4711", { expires_in_ms: 15_000 });
  await shows("Pinned messagePractice");
}

async function sendsAlbum({ page }) {
  const buffer = await photograph(page, 320, 240);
  const files = [1, 2, 3, 4].map((number) => ({ name: `${number}.jpg`, mimeType: "image/jpeg", buffer }));
  await page.locator("#compose input[type=file]").setInputFiles(files);
  await field(page).press("Enter");
  const tiles = page.locator("[data-tile]:has([data-icon=sent])");
  await tiles.nth(3).waitFor();
  const lines = () => tiles.evaluateAll((all) => new Set(all.map((tile) => tile.offsetTop)).size);
  assert.equal(await lines(), 2);
  await choose(tiles.nth(1), "👍");
  await tiles.nth(1).locator(".chip").waitFor();
  await choose(tiles.nth(3), "Delete", "Delete for everyone?");
  await page.getByText("You deleted this message").waitFor();
  assert.deepEqual([await tiles.count(), await lines()], [3, 1]);
}

async function unfolds({ page, bob, team }) {
  const lines = Array.from({ length: 300 }, (_, place) => (place === 200 ? "Grandsire" : `Change ${place}`));
  await bob.send(team, lines.join("\n"));
  const long = message(page, "Grandsire");
  assert.ok((await long.boundingBox()).height < 400);
  await inspect(page, "pins, code, an album, a folded text and the formatting bar", { ownColours: true });
  await long.getByRole("button", { name: "Show more" }).click();
  await page.locator("#newest").waitFor();
  assert.ok((await long.boundingBox()).y > 0, "its beginning stays on the screen");
  await long.getByRole("button", { name: "Show less" }).click();
  await page.locator("#search").fill("grandsire");
  await page.locator("[role=option]:has(mark)").click();
  await long.getByRole("button", { name: "Show less" }).waitFor();
  const top = await page.evaluate(() => [...CSS.highlights.get("campanile-found")][0].getBoundingClientRect().top);
  assert.ok(top > 100 && top < 600, `the word is at ${top} px`);
}

async function leavesKeysToSite({ browser, dev }, t) {
  const html = `<!doctype html><script type="module" src="${new URL("kit.js", dev.page)}"></script><p>Shop</p>
    <campanile-chat user="alice" token="${dev.users.alice.token}" conversation="p:alice:bob">
    <button slot="header">Cart</button></campanile-chat>`;
  const site = await serveFiles(new Map([["index.html", html]]), () => "base-uri 'none'");
  t.after(site.close);
  const page = await newPage(browser);
  await page.goto(site.url);
  await page.locator("#menu").waitFor({ state: "attached" });
  for (const text of ["Shop", "Cart"]) {
    await page.getByText(text).click();
    await keys(page, "x", "Control+k");
    assert.equal(await isFocused(page.locator("#search")), false);
  }
  await page.locator("#scroller").click();
  await keys(page, "y");
  assert.equal(await field(page).inputValue(), "y");
}

async function writesInFirefox({ dev, team }, t) {
  const he = await visit("Firefox", false);
  t.after(he.close);
  await he.open(`${dev.page}#${new URLSearchParams({ user: "bob", token: dev.users.bob.token, chat: team })}`);
  await he.see("#pins");
  await he.type("Hello");
  await he.key("Control+b");
  assert.equal(await he.draft(), "**Hello**");
  await he.key("Control+z");
  assert.equal(await he.draft(), "Hello");
  await he.focus("#pins");
  await he.key("Tab");
  await he.see(".message:focus");
  await he.key("Tab");
  await he.see("#attach:focus, #newest:focus, #day:focus");
}

test("a group's messages, written and read", async (t) => {
  const [dev, browser] = await Promise.all([startNode(), launch()]);
  const bob = createClient({ url: dev.client, user: "bob", getToken: () => dev.users.bob.token, WebSocket });
  t.after(async () => {
    bob.close();
    await browser.close();
    await dev.stop();
  });
  bob.connect();
  await bob.setProfile({ name: "Bob Okafor" });
  const team = await bob.createGroup("Ringers", ["alice"]);
  bob.open(team);
  const context = { permissions: ["clipboard-read", "clipboard-write"] };
  const { page, problems } = await enter(browser, { url: dev.page, token: dev.users.alice.token, context });
  await row(page, "Ringers").click();
  const scene = { page, bob, team, browser, dev };

  await t.test("typing reaches the field, with formats, undo, code and pasted links", () => writes(scene));
  await t.test("the messages are one stop of the Tab key", () => tabs(scene));
  await t.test("the author sees who has read, unless they hide it", () => seesReaders(scene));
  await t.test("the bar follows pins, edits and recalls", () => followsPins(scene));
  await t.test("each picture of an album stays a message", () => sendsAlbum(scene));
  await t.test("a long text is folded, and a hit opens it at its word", () => unfolds(scene));
  await t.test("the kit leaves the site its keys", (t) => leavesKeysToSite(scene, t));
  if (isFullSize) await t.test("the keys work in Firefox", (t) => writesInFirefox(scene, t));
  assert.deepEqual(problems, []);
});
