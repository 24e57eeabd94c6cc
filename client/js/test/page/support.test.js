// A shop that is made of the lines of docs/build/support-box.md and docs/build/visitors.md, with a real node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { build } from "esbuild";
import { HERE } from "../../../chat/scripts/bundle.js";
import { Server, signToken } from "../../../node/src/index.js";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { launch } from "../chromium.js";
import { isFullSize, startNode, until } from "../node.js";
import { enter, inspect, newPage, PATIENCE_MS, problemsOf, row } from "./browser.js";
import { listen } from "./server.js";
import { visit } from "./visitor.js";

const manual = ["support-box.md", "visitors.md"].flatMap((name) =>
  codeBlocks(new URL(`../../../../docs/build/${name}`, import.meta.url)),
);
const BOX = `${blockWith(manual, "html", "launcher")}<script>${blockWith(manual, "js", "renderCustom")}</script>`;
const PASSWORD = "bells ring at eight";
const DAY_MS = 86_400_000;
/** The shop's answers by path: a status and a text. */
const answers = new Map();
/** The methods of the requests for a visitor's token. */
const asked = [];
let dev;
let browser;
let backend;
let recipe;
let shop;
let service;

const campanile = (line) =>
  execFileSync(process.env.CAMPANILE_BIN, [...line.split(" ").slice(1), "--config", dev.config], {
    input: `${PASSWORD}\n`,
    stdio: "pipe",
  }).toString();
const tokenOf = (user, app = "main") => signToken({ key: process.env.CHAT_KEY, app, user });
const soon = (check, what) => until(check, what, PATIENCE_MS);
const visitors = async () =>
  (await backend.listUsers()).users
    .filter(({ user, active }) => active && user.startsWith("visitor-"))
    .map(({ user }) => user);
const answer = (user, content, more) => backend.send({ user }, content, { from: "support", ...more });

before(async () => {
  dev = await startNode();
  service = new URL(dev.page).origin;
  backend = new Server({ url: dev.api, apiKey: dev.api_key });
  blockWith(manual, "sh", "user add").trim().split("\n").forEach(campanile);
  const scopes = "--scope users:read --scope users:write --scope privacy:write";
  const [apiKey] = campanile(`campanile app api-key create main --name shop ${scopes}`).match(/cak_\S+/);
  Object.assign(process.env, {
    CHAT_URL: dev.api,
    CHAT_API_KEY: apiKey,
    CHAT_KEY: readFileSync(dev.token_key_file, "utf8"),
  });
  const source = blockWith(manual, "js", "eraseOldVisitors").replace(
    "@campanile/server",
    new URL("../../../node/src/index.js", import.meta.url),
  );
  recipe = await import(`data:text/javascript,${encodeURIComponent(source)}`);
  shop = await listen((request, response) => {
    if (request.url === "/chat-token") {
      asked.push(request.method);
      return recipe.chatToken(request, response);
    }
    const [status, text] = answers.get(request.url) ?? [404];
    response.writeHead(status, { "content-type": "text/html; charset=utf-8" }).end(text);
  });
  browser = await launch();
});
after(async () => {
  await browser?.close();
  shop?.close();
  await dev?.stop();
});

/** A page of the shop, in a new browser profile. */
async function openShop(t, body = '<script type="module" src="https://chat.example.org/kit.js"></script>') {
  const head = '<!doctype html><html lang="en"><title>Shop</title><link rel="icon" href="data:,">';
  const style = "<style>:root { color-scheme: light dark; background: Canvas } .order { font-weight: 700 }</style>";
  answers.set("/", [
    200,
    `${head}${style}<main><h1>Bell Shop</h1></main>${body.replace("https://chat.example.org", service)}`,
  ]);
  const page = await newPage(browser);
  t.after(() => page.context().close());
  const problems = problemsOf(page);
  const warnings = [];
  page.on("console", (line) => line.text().startsWith("<campanile-chat>") && warnings.push(line.text()));
  await page.goto(shop.url);
  return { page, problems, warnings };
}

/** The backend sends what a shop has to say. */
async function showsAllKinds(page, user) {
  await answer(user, { kind: "custom", data: { order: 4711, text: "Your order" } });
  await answer(user, { kind: "custom", data: { text: "A voucher for you" } });
  await answer(user, { kind: "custom", data: [1] });
  await answer(user, { kind: "location", latitude: 52.5163, longitude: 13.3777, label: "Our shop" });
  const items = [{ from: "bob", time_ms: 1, body: { kind: "contact", user: "alice", name: "Alice" } }];
  await answer(user, { kind: "merged", title: "Who delivers", items });
  await answer(user, "Track it [here](https://example.org/4711)", { thread: 1 });
  const link = (name) => page.getByRole("link", { name });
  assert.equal(await link("here").getAttribute("href"), "https://example.org/4711");
  assert.match(await link("Our shop").getAttribute("href"), /mlat=52.5163&mlon=13.3777/);
  assert.equal(await link("Order 4711").evaluate((node) => getComputedStyle(node).fontWeight), "700");
  for (const hasText of ["A voucher for you", "cannot be shown here", "Alice (alice)"])
    await page.locator(".text", { hasText }).waitFor();
  assert.equal(await page.locator(".text", { hasText: "Your order" }).isVisible(), false);
}

test("a visitor asks, is answered, comes back, and is erased", async (t) => {
  const { page, problems, warnings } = await openShop(t, BOX);
  const launcher = page.locator("#launcher");
  await launcher.waitFor();
  assert.deepEqual(
    [asked, await visitors(), await page.context().storageState()],
    [[], [], { cookies: [], origins: [] }],
  );

  await launcher.click();
  await page.getByText("Hello! How can we help?").waitFor();
  await page.locator("#menu").waitFor({ state: "attached" });
  const controls = await page.locator("#box button.icon:visible").evaluateAll((all) => all.map((one) => one.ariaLabel));
  assert.deepEqual(controls, ["Attach files", "Emoji"]);
  await page.locator('[placeholder="Your question"]:focus').fill("Where is my bell?");
  await page.keyboard.press("Enter");
  await page.getByRole("img", { name: "sent", exact: true }).waitFor();
  await page.keyboard.press("Escape");
  await page.locator("#launcher[aria-expanded=false]:focus").waitFor();
  const [user] = await visitors();

  // Only the answer counts, and it stays unread over a reload.
  await backend.send({ user }, "Of another conversation", { from: "bob" });
  const { page: desk } = await enter(browser, { url: dev.page, user: "support", password: PASSWORD });
  await row(desk, "Visitor").click();
  await desk.getByRole("textbox", { name: "Message" }).fill("It ships today.");
  await desk.keyboard.press("Enter");
  const withBadge = page.getByRole("button", { name: "Open chat: 1 new message" });
  await withBadge.waitFor();
  await desk.context().close();
  await page.reload();
  await withBadge.waitFor();
  await page.locator(".text", { hasText: "It ships today." }).waitFor({ state: "attached" });
  await inspect(page, "the closed box", { ownColours: true });
  const isRead = async () =>
    (await backend.listUserConversations(user)).conversations.some(
      ({ conversation, read, head }) => conversation.includes("support") && read === head,
    );
  assert.equal(await isRead(), false);
  await launcher.click();
  await soon(isRead, "the open box reads");
  await page.locator(".message", { has: page.locator(".staff") }).click({ button: "right" });
  assert.deepEqual(await page.locator("#menu > button").allTextContents(), ["Reply", "Copy text"]);
  await page.keyboard.press("Escape");
  await showsAllKinds(page, user);
  await inspect(page, "the open box", { ownColours: true });
  assert.deepEqual([problems, warnings, await visitors()], [[], [], [user]]);

  // Neither a visitor's id nor a form of another site gives a token.
  const status = async (how) => (await fetch(`${shop.url}/chat-token`, how)).status;
  assert.equal(await status({ headers: { cookie: `__Host-visitor=${user.slice(8)}` } }), 401);
  assert.equal(await status({ method: "POST", headers: { "sec-fetch-site": "cross-site" } }), 401);

  await recipe.eraseOldVisitors(Date.now() + 31 * DAY_MS);
  await launcher.click();
  await page.goto("about:blank");
  await soon(
    async () => !(await backend.listDevices(user)).devices.some(({ online }) => online),
    "the visitor has left",
  );
  await recipe.eraseOldVisitors(Date.now() + 29 * DAY_MS);
  assert.deepEqual(await visitors(), [user]);
  await recipe.eraseOldVisitors(Date.now() + 31 * DAY_MS);
  await Promise.all([page.waitForResponse(/chat-token/), page.goto(shop.url)]);
  assert.deepEqual(await visitors(), []);
  await launcher.click();
  await page.getByText("Hello! How can we help?").waitFor();
  assert.deepEqual([(await visitors()).length, await page.locator(".message").count(), warnings], [1, 0, []]);

  // A visitor who is erased while the box is open cannot write what would never be sent.
  const field = page.getByPlaceholder("Your question");
  await field.waitFor();
  campanile(`campanile user erase --yes ${(await visitors())[0]}`);
  await field.waitFor({ state: "hidden" });
  await page.getByRole("button", { name: "Try again" }).click();
  await field.fill("Hello again");
  await field.press("Enter");
  await page.getByRole("img", { name: "sent", exact: true }).waitFor();
});

if (isFullSize) {
  test("a visitor asks on a phone, in Firefox", async (t) => {
    answers.set("/phone", [200, `<!doctype html>${BOX.replace("https://chat.example.org", service)}`]);
    const she = await visit("Firefox", true);
    t.after(she.close);
    await she.open(`${shop.url}/phone`);
    await she.press("#launcher");
    await she.write("Hello");
    await she.send();
    await she.see(".own [data-icon=sent]");
    await she.press("#launcher");
    await answer(await she.run('document.querySelector("campanile-chat").client.user'), {
      kind: "custom",
      data: { order: 1 },
    });
    await she.press("#launcher .badge", "1");
    await she.see(".order", "Order 1");
    assert.deepEqual(await she.problems(), []);
  });
}

/** Puts a new chat in place of the last one, and keeps its events. */
const showChat = (page, attributes) =>
  page.evaluate((given) => {
    const chat = document.createElement("campanile-chat");
    for (const [name, value] of Object.entries(given)) if (value !== null) chat.setAttribute(name, value);
    const events = [];
    window.events = events;
    chat.addEventListener("campanile-problem", ({ detail }) => events.push(detail.name));
    chat.addEventListener("campanile-closed", () => events.push("closed"));
    document.querySelector("main").replaceChildren(chat);
  }, attributes);

test("a name gives no mark, and an allowed origin's picture is shown", async (t) => {
  await backend.importUsers([{ user: "eve" }]);
  await backend.setProfile("eve", { name: "support", avatar: `${service}/eve.png`, fields: { kind: "staff" } });
  const group = crypto.randomUUID();
  await backend.createGroup({ group, owner: "support", name: "Help", members: ["alice", "eve"] });
  for (const from of ["eve", "support"]) await backend.send({ group }, `I am ${from}`, { from });
  const { page, warnings } = await openShop(t);
  const words = '{"Send": "Ask", "staff": "Shop"}';
  await showChat(page, {
    user: "alice",
    token: tokenOf("alice"),
    group,
    staff: "support",
    words,
    "picture-origins": service,
  });
  await page.locator('img[src$="/eve.png"]').waitFor({ state: "attached" });
  assert.deepEqual(await page.locator(".message:has(.staff) :is(.staff, .text)").allTextContents(), [
    "Shop",
    "I am support",
  ]);
  assert.equal(await page.locator(".field .send").getAttribute("aria-label"), "Ask");
  assert.deepEqual(warnings, []);
});

const REACT = `import { createElement as h } from "react"; import { createRoot } from "react-dom/client"; import { Chat } from "./src/react.js";
  const root = createRoot(document.querySelector("main")); const show = (props) => root.render(h(Chat, props));`;
const VUE = `import { h, render } from "vue"; import { Chat } from "./src/vue.js";
  const show = (props) => render(h(Chat, props), document.querySelector("main"));`;
const WRAPPERS = [
  { name: "react", lines: REACT },
  { name: "vue", lines: VUE },
  ...(isFullSize
    ? [{ name: "react-18", lines: REACT, alias: { react: "react-18", "react-dom": "react-dom-18" } }]
    : []),
];

for (const { name, lines, alias } of WRAPPERS) {
  test(`the box and the site's own messages in ${name}`, async (t) => {
    await backend.importUsers([{ user: name }]);
    const { conversation, seq } = await answer(name, { kind: "custom", data: { order: 7 } });
    const contents = `${lines}
      const draw = (state) => show({
        user: "${name}", token: "${tokenOf(name)}", peer: "support", launcher: true, visitor: false, featuresOff: "files",
        words: { launcher: "Help" }, onToggle: ({ expanded }) => (document.title = expanded),
        renderCustom: ({ body }) => h("button", { onClick: () => draw("Paid") }, state + " " + body.data.order),
      });
      draw("Pay");`;
    // The elements come from the node. apps.test.js tries the packed ones.
    const setup = (esbuild) => esbuild.onLoad({ filter: /chat.src.index\.js$/ }, () => ({ contents: "" }));
    const { outputFiles } = await build({
      stdin: { contents, resolveDir: HERE },
      absWorkingDir: HERE,
      bundle: true,
      write: false,
      alias,
      plugins: [{ name: "kit", setup }],
    });
    const { page, problems, warnings } = await openShop(t);
    await page.addScriptTag({ content: outputFiles[0].text });
    await page.getByRole("button", { name: "Help: 1 new message" }).click();
    await page.getByRole("button", { name: "Pay 7" }).click();
    await page.getByRole("button", { name: "Paid 7" }).waitFor();
    await backend.recall(conversation, seq);
    await page.getByText("Paid 7").waitFor({ state: "detached" });
    assert.deepEqual(
      [await page.title(), await page.locator("#attach").isVisible(), problems, warnings],
      ["true", false, [], []],
    );
  });
}

test("each mistake gives one warning with its fix, and its events", async (t) => {
  await backend.setProfile("bob", { name: "Bob", avatar: `${service}/bob.png` });
  answers.set("/401", [401]).set("/503", [503]);
  const { page, warnings } = await openShop(t);
  let count = 0;
  async function mistake(attributes, fix, ...events) {
    const user = `customer-${++count}`;
    await showChat(page, { user, token: tokenOf(user), peer: "support", ...attributes });
    await soon(async () => warnings.length && (await page.evaluate("events.length")) >= events.length, fix);
    assert.deepEqual((await page.evaluate("events")).sort(), events.sort(), fix);
    assert.equal(warnings.length, 1, `${warnings}`);
    assert.ok(warnings[0].includes(fix), warnings[0]);
    return warnings.pop();
  }
  await mistake({ token: null, tokenurl: "/token" }, 'Write "token-url"', "unknown_attribute");
  await mistake({ user: null }, 'Add user="ID"', "missing_attribute");
  await mistake({ "features-off": "poll" }, 'Write "polls"', "unknown_feature");
  await mistake({ words: '{"titel": "Help"}' }, 'Write "title"', "unknown_word");
  await mistake({ "token-url": "/401" }, "logged in to your site", "not_logged_in", "closed");
  await page.getByText("Please log in again.").waitFor();
  await mistake({ "token-url": "/404" }, "Check the address", "no_token", "closed");
  await mistake({ "token-url": "/404", user: null, visitor: "" }, "GET and POST", "no_token", "closed");
  await mistake({ "token-url": "/" }, "gave HTML", "no_token", "closed");
  await mistake({ "token-url": "/503" }, "backend's log", "no_token");
  await mistake({ token: tokenOf("alice") }, 'is for "alice"', "token_refused", "closed");
  await mistake({ token: tokenOf("alice", "other") }, "the app's key", "token_refused", "closed");
  await page.getByText("The chat is not available now.").waitFor();
  await mistake({ service: shop.url }, "Check the attribute service", "service_unreachable");
  await mistake({ peer: "Support" }, 'Write "support"', "peer_not_found");
  await mistake({ peer: "desk" }, "campanile user add desk", "peer_not_found");
  await mistake({ peer: "bob" }, `picture-origins="${service}"`, "picture_origin");

  // Browsers take this name for their own machine, but `campanile dev` does not allow it by itself.
  const origin = shop.url.replace("127.0.0.1", "shop.localhost");
  await page.goto(origin);
  const warning = await mistake({}, `app client add main ${origin}`, "origin_not_allowed", "closed");
  campanile(warning.split("Run: ")[1]);
  await page.getByRole("button", { name: "Try again" }).click();
  await page.waitForFunction(() => document.querySelector("campanile-chat").client.getConnection().status === "online");
  await page.goto(shop.url);
  await mistake({}, `app client add main ${shop.url}`, "origin_not_allowed", "closed");
});
