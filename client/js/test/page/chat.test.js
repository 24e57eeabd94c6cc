// Two people chat on a real node, each in a browser of their own.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { launch, noBrowser } from "../chromium.js";
import { enter, newPage, row } from "./browser.js";
import { photograph } from "./photograph.js";
import { servePage } from "./server.js";

const binary = process.env.CAMPANILE_BIN;
const skip = binary ? noBrowser : "CAMPANILE_BIN names no campanile";

/** @type {import("node:child_process").ChildProcess} */
let node;
/** @type {string} */
let dir;
/** @type {{page: string, api: string, api_key: string, users: Record<string, {password: string}>}} */
let dev;
/** @type {import("playwright-core").Browser} */
let browser;
/** @type {Awaited<ReturnType<typeof servePage>>} */
let server;

before(async () => {
  if (skip || !binary) return;
  dir = await mkdtemp(join(tmpdir(), "campanile-page-"));
  node = spawn(binary, ["dev", "--json", "--port", "0", "--dir", dir, "--exit-with-stdin"], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = createInterface({ input: /** @type {import("node:stream").Readable} */ (node.stdout) });
  const [started] = await Promise.all([once(lines, "line"), launch().then((one) => (browser = one))]);
  dev = JSON.parse(started[0]);
  server = await servePage({ node: dev.page });
});

after(async () => {
  await browser?.close();
  server?.close();
  if (!node) return;
  node.stdin?.end();
  if (node.exitCode === null) await once(node, "exit");
  await rm(dir, { recursive: true });
});

test("two people chat, edit, react and come back", { skip }, async () => {
  const join = (/** @type {string} */ user) =>
    enter(browser, { url: server.url, user, password: dev.users[user].password });
  const [alice, bob] = await Promise.all([join("alice"), join("bob")]);
  const field = alice.page.getByRole("textbox", { name: "Message" });

  await alice.page.getByRole("main").getByRole("button", { name: "New conversation" }).click();
  await alice.page.getByLabel("With whom?").fill("bob");
  await alice.page.keyboard.press("Enter");
  await field.fill("Hello Bob");
  await alice.page.keyboard.press("Enter");

  await bob.page.waitForFunction(() => document.title === "(1) Campanile");
  await row(bob.page, "alice").click();
  await bob.page.locator(".message", { hasText: "Hello Bob" }).waitFor();
  await bob.page.waitForFunction(() => document.title === "Campanile");
  await alice.page.getByRole("img", { name: "read" }).waitFor();

  await bob.page.keyboard.type("Good morning");
  await alice.page.locator("#typing", { hasText: "bob is typing" }).waitFor();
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
  await alice.page.getByRole("button", { name: /^🎉 1: bob/ }).waitFor();

  await field.press("ArrowUp");
  await field.press("Escape");
  assert.equal(await field.inputValue(), "");
  await field.fill("not sent yet");
  await alice.page.reload();
  await alice.page.locator(".message", { hasText: "Good morning" }).waitFor();
  assert.equal(await field.inputValue(), "not sent yet");
  assert.deepEqual([...alice.problems, ...bob.problems], []);
});

test("a bot's buttons are pressed, and its commands offered", { skip }, async (t) => {
  const ask = async (/** @type {string} */ method, /** @type {string} */ path, /** @type {unknown} */ body) => {
    const headers = { authorization: `Bearer ${dev.api_key}`, "content-type": "application/json" };
    const answer = await fetch(`${dev.api}${path}`, { method, headers, body: JSON.stringify(body) });
    assert.equal(answer.status, 200, await answer.text());
  };
  const buttons = [
    { id: "home", text: "Home" },
    { id: "work", text: "Work" },
  ];
  await ask("PUT", "/users/alice/profile", { fields: { "/order": "Track an order" } });
  const body = { kind: "buttons", text: "Where shall it go?", buttons };
  const client_msg_id = crypto.randomUUID();
  await ask("POST", "/messages", { from: "alice", to: { user: "bob" }, client_msg_id, body });

  const bob = await enter(browser, { url: server.url, user: "bob", password: dev.users.bob.password });
  t.after(() => bob.page.context().close());
  await row(bob.page, "alice").click();
  await bob.page.getByRole("button", { name: "Home", exact: true }).click();
  await bob.page.locator(".own", { hasText: "Home" }).waitFor();
  await bob.page.getByRole("textbox", { name: "Message" }).pressSequentially("/o");
  await bob.page.getByRole("option", { name: /Track an order/ }).waitFor();
  if (process.env.SHOTS) await bob.page.screenshot({ path: `${process.env.SHOTS}/buttons.png` });
  await bob.page.keyboard.press("Enter");
  assert.equal(await bob.page.getByRole("textbox", { name: "Message" }).inputValue(), "/order ");
  assert.deepEqual(bob.problems, []);
});

test("a photo and a file arrive whole, and can be taken back", { skip }, async () => {
  const join = (/** @type {string} */ user) =>
    enter(browser, { url: server.url, user, password: dev.users[user].password });
  const [alice, bob] = await Promise.all([join("alice"), join("bob")]);
  const text = { name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from("First the tenor, then the treble.") };
  const photo = { name: "tower.jpg", mimeType: "image/jpeg", buffer: await photograph(alice.page, 1600, 900) };

  await alice.page.getByRole("button", { name: "New conversation", exact: true }).first().click();
  await alice.page.getByLabel("With whom?").fill("bob");
  await alice.page.keyboard.press("Enter");
  await alice.page.getByRole("textbox", { name: "Message" }).waitFor();
  await alice.page.locator("input[type=file]").setInputFiles([photo, text]);
  await alice.page.keyboard.type("The tower and the plan");
  await alice.page.keyboard.press("Enter");

  await row(bob.page, "alice").getByText("The tower and the plan").waitFor();
  await row(bob.page, "alice").click();
  const picture = bob.page.getByRole("button", { name: "Open the photo" });
  await bob.page.locator(".picture .loaded").waitFor();
  assert.equal(await picture.evaluate((node) => node.clientWidth / node.clientHeight), 320 / 180);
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

  await alice.page.getByRole("button", { name: "Open the photo" }).click({ button: "right" });
  await alice.page.getByRole("menuitem", { name: "Delete" }).click();
  await alice.page.getByRole("menuitem", { name: "Delete for everybody?" }).click();
  await picture.waitFor({ state: "detached" });
  await bob.page.getByText("This message was deleted").waitFor();
  assert.deepEqual([...alice.problems, ...bob.problems], []);
});

test("a wrong password and a wrong name are sentences", { skip }, async () => {
  const page = await newPage(browser);
  await page.goto(`${server.url}/#alice`);
  await page.getByLabel("Password").fill("not the password");
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByText("The user or the password is wrong.").waitFor();
  await page.getByLabel("Password").fill(dev.users.alice.password);
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("button", { name: "New conversation", exact: true }).first().click();
  await page.getByLabel("With whom?").fill("nobody");
  await page.getByText("No user has this name.").waitFor();
  await page.getByLabel("As a group").check();
  await page.getByLabel("With whom?").fill("Bob");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Leave out bob" }).waitFor();
  await page.getByLabel("Name of the group").fill("Ringers");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: /Ringers/ }).waitFor();
  await page.getByText("You created the group").waitFor();
});
