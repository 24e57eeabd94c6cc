// What staff learn of a visitor, and how they reach one: a support box with a real node and a mail server.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { Server, signToken } from "../../../node/src/index.js";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { launch } from "../chromium.js";
import { startNode, until } from "../node.js";
import { enter, inspect, newPage, PATIENCE_MS, PHONE, problemsOf, row } from "./browser.js";
import { startMailbox } from "./mailbox.js";
import { listen } from "./server.js";

const manual = codeBlocks(new URL("../../../../docs/build/support-box.md", import.meta.url));
/** A header above all else, and styles for the shop's own popovers. */
const STYLE = `:root { color-scheme: light dark; background: Canvas }
  header { position: fixed; inset: 0 0 auto; z-index: 2147483647; height: 5rem; background: Canvas }
  [popover] { padding: 2rem; background: red } ::backdrop { background: red }`;
let mailbox;
let dev;
let backend;
let browser;
let shop;
/** The page that the shop shows. */
let html;

const campanile = (line) =>
  execFileSync(process.env.CAMPANILE_BIN, [...line.split(" ").slice(1), "--config", dev.config], { stdio: "pipe" });
const tokenOf = (user) => signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });
const soon = (check, what) => until(check, what, PATIENCE_MS);
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

before(async () => {
  mailbox = await startMailbox();
  const mail = `server = "${mailbox.address}"\ntls = false\nfrom = "shop@example.org"\naway_after = "1s"`;
  dev = await startNode({ settings: `[calls]\nrelay_only = "never"\n[notify.mail]\n${mail}` });
  backend = new Server({ url: dev.api, apiKey: dev.api_key });
  await backend.importUsers([{ user: "support", name: "Support" }]);
  await backend.setKind("support", "staff");
  shop = await listen(({ url }, response) => {
    if (url.startsWith("/token/")) response.end(tokenOf(url.slice("/token/".length)));
    else response.setHeader("content-type", "text/html; charset=utf-8").end(html);
  });
  for (const origin of [shop.url, new URL(dev.page).origin, "https://shop.example.org"])
    campanile(`campanile app client add main ${origin}`);
  browser = await launch(["--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream"]);
});
afterEach(() => Promise.all(browser?.contexts().map((context) => context.close()) ?? []));
after(async () => {
  await browser?.close();
  shop?.close();
  await dev?.stop();
  mailbox?.close();
});

/** A new customer opens the box. */
async function openBox(user, attributes, context) {
  await backend.importUsers([{ user, name: user, kind: "limited" }]);
  html = `<!doctype html><html lang="en"><title>Shop</title><meta name="viewport" content="width=device-width">
    <link rel="icon" href="data:,"><style>${STYLE}</style><script type="module" src="${new URL("kit.js", dev.page)}"></script>
    <header>Bell Shop</header><main><h1>Bells</h1>
    <campanile-chat launcher peer="support" token-url="/token/${user}" ${attributes}></campanile-chat></main>`;
  const page = await newPage(browser, context);
  const problems = problemsOf(page);
  await page.goto(`${shop.url}/bells/7?session=private`);
  await page.locator("#launcher").click();
  await page.locator("#menu").waitFor({ state: "attached" });
  async function ask(text) {
    await page.getByRole("textbox", { name: "Message" }).fill(text);
    await page.locator(".field .send").click();
    await page.locator(".own", { hasText: text }).locator("[data-icon=sent], [data-icon=read]").waitFor();
  }
  return { page, problems, ask };
}

async function openDesk(user) {
  const context = { permissions: ["microphone"] };
  const { page } = await enter(browser, { url: dev.page, user: "support", token: tokenOf("support"), context });
  await row(page, user).click();
  return page;
}

test("the open box is above the site's layers", async () => {
  const { page, problems } = await openBox("ada", "visitor", PHONE);
  const chat = page.locator("campanile-chat");
  assert.deepEqual(await page.locator("#box").boundingBox(), { x: 0, y: 0, ...PHONE.viewport });
  assert.equal(await chat.evaluate((node) => getComputedStyle(node, "::backdrop").display), "none");
  await press(page, "Close chat");
  await page.getByRole("button", { name: "Open chat" }).waitFor();
  assert.deepEqual([await chat.getAttribute("popover"), problems], [null, []]);
});

test("staff see from which page a visitor asks, if the site tells it", async () => {
  const { page, problems, ask } = await openBox("ben", "visitor");
  const setPage = (address) =>
    page.locator("campanile-chat").evaluate((chat, pageUrl) => void Object.assign(chat, { pageUrl }), address);
  await ask("Hello");
  await setPage("auto");
  await ask("Is this one in stock?");
  await ask("In red?");
  await setPage("/ropes?id=<b>");
  await ask("And this one?");
  await inspect(page, "the box with a page's address", { ownColours: true });

  const desk = await openDesk("ben");
  await desk.locator(".text", { hasText: "And this one?" }).waitFor();
  const marked = `Sent from this page, according to the sender's browser:${shop.url}`;
  assert.deepEqual(await desk.locator(".text").allTextContents(), [
    "Hello",
    `${marked}/bells/7`,
    "Is this one in stock?",
    "In red?",
    `${marked}/ropes?id=%3Cb%3E`,
    "And this one?",
  ]);
  const data = { campanile: "page", text: "javascript:alert(1)" };
  await backend.send({ user: "support" }, { kind: "custom", data }, { from: "ben" });
  await desk.locator(".asked-from", { hasText: data.text }).waitFor();
  const links = await desk.locator(".text a").evaluateAll((all) => all.map(({ href }) => href));
  assert.deepEqual([links, problems], [[`${shop.url}/bells/7`, `${shop.url}/ropes?id=%3Cb%3E`], []]);
});

test("a caller is told at once that the box has calls off", async () => {
  // A customer with an account may have another device that rings.
  for (const [user, attributes, state] of [
    ["cleo", "visitor", "Declined"],
    ["dora", 'user="dora"', "Ringing…"],
  ]) {
    await (await openBox(user, attributes)).ask("Hello");
    const desk = await openDesk(user);
    await press(desk, "Voice call");
    await desk.getByText(`${user} is using a chat that can't receive calls.`).waitFor();
    await desk.locator(".call-card", { hasText: state }).waitFor();
  }
});

test("a visitor leaves an address, and is told of the answer by mail", async () => {
  const { page, problems, ask } = await openBox("emil", "visitor ask-mail", PHONE);
  await ask("Anybody there?");
  assert.equal(await page.getByRole("button", { name: "Leave your email" }).count(), 0, "the app does not allow it");

  blockWith(manual, "sh", "push mail").replace("1h", "1s").trim().split("\n").forEach(campanile);
  await page.reload();
  await page.locator("#launcher").click();
  await page.locator("#mail").waitFor();
  await ask("Where is my bell?");
  await inspect(page, "the offer of a mail", { ownColours: true });
  await press(page.locator("#offer"), "Leave your email");
  const field = page.getByLabel("Email", { exact: true });
  await field.fill("emil@example.org");
  await press(page, "Save");
  await page.getByText("open the link we just emailed you.").waitFor();
  await inspect(page, "the question for an address");
  const mailWith = (pattern) => soon(() => mailbox.mails.findLast(({ text }) => pattern.test(text)), `${pattern}`);
  const link = /http\S+\/mail\/address\/\S+/;
  const confirmation = await mailWith(link);
  assert.deepEqual([confirmation.to, problems], ["emil@example.org", []]);
  await page.goto(link.exec(confirmation.text)[0]);
  await Promise.all([page.waitForResponse(link), page.getByRole("button").click()]);

  await backend.send({ user: "emil" }, "It ships today.", { from: "support" });
  const told = await mailWith(/https:\/\/shop\.example\.org/);
  assert.deepEqual([told.to, /emil: (\d)/.exec(told.text)[1]], ["emil@example.org", "1"]);

  await page.goto(shop.url);
  await page.locator("#launcher").click();
  await page.locator("#mail").click();
  assert.equal(await field.inputValue(), "emil@example.org");
  await field.fill("");
  await press(page, "Save");
  await page.getByText("You won't get any more emails.").waitFor();
});
