// The layout for teams, with sample data. Reading before joining and restoring a group need a node.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { launch } from "../chromium.js";
import { until } from "../node.js";
import { enter, inspect, newPage, PATIENCE_MS, PHONE, row } from "./browser.js";
import { servePage } from "./server.js";
import { startTeam } from "./team.js";

const TEAM = "g:01936f3e-7c00-7000-8000-00000000000a";
const DESKTOP = { viewport: { width: 1440, height: 900 } };
const FILES = {
  "app.json": '{"layout": "team"}',
  "site.html": `<!doctype html><html lang="en"><title>Shop</title><link rel="icon" href="data:,">
    <script type="module" src="kit.js"></script><campanile-chat user="alice" token="any"></campanile-chat>`,
};

let browser;
let server;
before(async () => {
  server = await servePage(FILES);
  browser = await launch();
});
afterEach(() => Promise.all(browser?.contexts().map((context) => context.close()) ?? []));
after(async () => {
  await browser?.close();
  server?.close();
});

const button = (place, name) => place.getByRole("button", { name, exact: true });
const tab = (page, name) => page.getByRole("tab", { name });
const message = (page, text) => page.locator("#pane .message", { has: page.locator(".text", { hasText: text }) });
const hasFocus = (locator) => locator.and(locator.page().locator(":focus")).waitFor();
const say = (page, lines) =>
  page.evaluate(([id, all]) => all.map((line) => window.service.say(id, ...line)), [TEAM, lines]);

async function enterTeam(query, context = DESKTOP) {
  const entered = await enter(browser, { url: server.url, query: `?team&threads${query}`, context });
  // It comes with the layout's last part.
  await entered.page.locator("#topic").waitFor({ state: "attached" });
  return entered;
}

/** How many of the elements are wholly inside the box that scrolls them. */
const countInSight = (box, selector) =>
  box.evaluate((node, wanted) => {
    // A box scrolls by whole pixels, and rows may have fractions.
    const { top, bottom } = node.getBoundingClientRect();
    const rectangles = [...node.querySelectorAll(wanted)].map((one) => one.getBoundingClientRect());
    return rectangles.filter((one) => one.top > top - 1 && one.bottom < bottom + 1).length;
  }, selector);

test("a screen of 1440 by 900 shows 22 conversations with 16 one-line messages", async (t) => {
  const { page, problems } = await enterTeam("&many=40");
  // The worst case: each message has another author than the one before, below the bar of pins.
  await say(
    page,
    Array.from({ length: 20 }, (_, index) => [["bob", "alice"][index % 2], `Line ${index}`]),
  );
  await row(page, "Bell ringers").click();
  await page.locator("#pins").waitFor();
  await page.locator("#pane #scroller").evaluate((node) => node.scrollTo(0, node.scrollHeight));
  const conversations = await countInSight(page.locator("#conversations"), "[role=option]");
  const messages = await countInSight(page.locator("#pane #scroller"), ".message:not(.grouped)");
  t.diagnostic(`${conversations} conversations, ${messages} messages`);
  assert.ok(conversations >= 22 && messages >= 16, `${conversations} conversations, ${messages} messages`);
  await inspect(page, "the team layout", { ownColours: true });
  assert.deepEqual(problems, []);
});

test("the compact list keeps its order, marks groups, and leads to unread rows out of sight", async () => {
  const { page, problems } = await enterTeam("&many=2000");
  const list = page.locator("#conversations");
  await row(page, "foundry").getByText("Guests").waitFor();
  await row(page, "finance").getByRole("img", { name: "Private" }).waitFor();
  await row(page, "general").getByRole("img", { name: "Public" }).waitFor();
  const fromTop = () =>
    list.locator(".section:visible, .name").evaluateAll((all) =>
      all
        .sort((a, b) => a.getBoundingClientRect().top - b.getBoundingClientRect().top)
        .slice(0, 10)
        .map((one) => one.textContent),
    );
  const groups = ["concerts", "finance", "foundry", "general", "tower-repairs"];
  const order = ["Pinned", "Bell ringers", "Groups", ...groups, "Direct messages", "Bob Okafor"];
  assert.deepEqual(await fromTop(), order);
  await row(page, "Carol").click();
  await page.locator("#pane textarea").fill("Hello");
  await page.keyboard.press("Enter");
  await message(page, "Hello").waitFor();
  assert.deepEqual(await fromTop(), order);

  await button(page, "Unread below").click();
  await button(page, "Unread above").waitFor();
  await list.press("End");
  await list.locator('.active[aria-posinset="2013"]').waitFor();
  assert.equal(await countInSight(list, ".active"), 1);
  assert.ok((await list.getByRole("option").count()) < 50);
  for (const key of ["Home", "ArrowDown", "Enter"]) await list.press(key);
  await page.locator("#title", { hasText: "concerts" }).waitFor();

  await page.locator("#search").fill("ropes");
  await list.locator(".excerpt").first().waitFor();
  assert.equal(await list.locator(".section:visible").count(), 0);
  assert.deepEqual(problems, []);
});

test("the actions at a message work by pointer or keyboard", async () => {
  const { page, problems } = await enterTeam("");
  await say(page, [
    ["bob", "Old news", { imported: true }],
    ["carol", "Older news", { imported: true }],
    ["bob", "Fresh"],
  ]);
  await row(page, "Bell ringers").click();
  await message(page, "Older news").and(page.locator("[data-import-end]")).waitFor();
  assert.deepEqual(
    [await page.locator("[data-import-end]").count(), await page.locator(".imported:visible").count()],
    [1, 0],
  );

  const fresh = message(page, "Fresh");
  await fresh.hover();
  await message(page, "Old news").click();
  await fresh.hover();
  const opacity = (bar) => getComputedStyle(bar).opacity;
  assert.equal(await message(page, "Old news").locator(".quick").evaluate(opacity), "0");
  await button(fresh, "React").click();
  await page.getByRole("menuitemcheckbox", { name: "React with 👍" }).click();
  await button(fresh.locator(".chips"), "React").click();
  await page.getByRole("menuitemcheckbox", { name: "React with 🎉" }).click();
  await fresh.locator(".chip", { hasText: "🎉" }).waitFor();

  const old = message(page, "Old news");
  await old.focus();
  for (const key of ["ArrowRight", "Tab", "Enter"]) await page.keyboard.press(key);
  await page.locator("#pane #about-message", { hasText: "Old news" }).waitFor();
  await hasFocus(page.locator("#pane textarea"));

  await old.click({ button: "right" });
  assert.equal(await page.locator("#menu hr:visible").count(), 3);
  await inspect(page, "the grouped menu", { ownColours: true });
  await page.keyboard.press("Escape");
  await old.hover();
  await button(old, "Reply in thread").click();
  const first = page.locator("#thread .message", { hasText: "Old news" });
  await first.hover();
  await button(first, "Reply").waitFor();
  assert.equal(await button(first, "Reply in thread").count(), 0);
  assert.deepEqual(problems, []);
});

test("the floating buttons stay out of the column of the actions at a message", async () => {
  for (const context of [DESKTOP, PHONE]) {
    const { page } = await enterTeam("", context);
    await say(page, [["bob", "Who has the key?"]]);
    await row(page, "Bell ringers").click();
    const last = message(page, "Who has the key?");
    // A redraw removes the bar, and a key brings it back.
    const covering = await until(
      () =>
        last.evaluate((node) => {
          node.dispatchEvent(new KeyboardEvent("keydown"));
          const bar = node.querySelector(".quick")?.getBoundingClientRect();
          const buttons = bar && [...node.closest(".log").querySelectorAll("#newest, #next-mention, #way-back")];
          for (const one of buttons ?? []) one.hidden = false;
          return buttons?.map((one) => [one.id, one.getBoundingClientRect().right > bar.left]);
        }),
      "the bar of actions",
      PATIENCE_MS,
    );
    assert.deepEqual(Object.fromEntries(covering), { newest: false, "next-mention": false, "way-back": false });
  }
});

test("the side panel shows each part of the details", async () => {
  const { page, problems } = await enterTeam("");
  const panel = page.locator("#panel");
  await row(page, "Bell ringers").click();
  await page.locator("#topic", { hasText: "Practice is on Thursdays" }).waitFor();
  await page.getByText("7 members").click();
  await hasFocus(tab(page, "Members"));
  for (const text of ["Dávid Szabó", "No files yet.", "could you bring the key", "For all members", "Who can join"]) {
    await panel.getByText(text).waitFor();
    await inspect(page, `the panel with “${text}”`);
    await panel.locator("[aria-selected=true]").press("ArrowRight");
  }
  await page.keyboard.press("Escape");
  await hasFocus(page.locator("#about"));

  await page.locator("#details").click();
  await row(page, "ليلى").click();
  await panel.waitFor({ state: "detached" });
  await page.locator("#details").click();
  assert.deepEqual(await panel.getByRole("tab").allTextContents(), ["About", "Files", "Pinned", "Settings"]);
  await tab(page, "Files").click();
  await until(async () => (await panel.locator(".file-list li").count()) === 7, "all files", PATIENCE_MS);
  await inspect(page, "the files", { ownColours: true });
  await panel.locator(".file-list .person", { hasText: ".pdf" }).click();
  await hasFocus(message(page, "Page two is about us."));
  assert.deepEqual(problems, []);
});

test("a phone of 390 px shows one part at a time, without sideways scrolling", async () => {
  const { page, problems } = await enterTeam("&member", PHONE);
  async function look(place, box) {
    assert.ok(await box.evaluate((node) => node.scrollWidth <= node.clientWidth && node.clientWidth > 370), place);
    await inspect(page, place);
  }
  await look("the list", page.locator("#conversations"));
  await row(page, "Bell ringers").tap();
  await message(page, "See you at the door").locator(".text").tap();
  await look("the messages", page.locator("#pane #scroller"));
  await button(message(page, "See you at the door"), "Reply").tap();
  await page.locator("#pane #about-message", { hasText: "See you at the door" }).waitFor();
  await page.locator("#details").tap();
  await tab(page, "Settings").tap();
  await button(page, "Leave group").waitFor();
  assert.equal(await page.getByText("For all members").count(), 0);
  await look("the settings", page.locator("#tab"));
  await tab(page, "Pinned").tap();
  await page.locator("#tab .quote").tap();
  await hasFocus(message(page, "could you bring the key"));
  assert.deepEqual(problems, []);
});

test("Forward without a connection says that the message waits", async () => {
  const { page } = await enterTeam("&state=recovering");
  await row(page, "Bell ringers").click();
  await message(page, "See you at the door").click({ button: "right" });
  await page.getByRole("menuitem", { name: "Forward" }).click();
  await page.locator(".choose .person", { hasText: "Bob Okafor" }).click();
  await button(page, "Forward").click();
  await page.getByText("It will be forwarded when you're back online.").waitFor();
});

test("the first visit follows a link only in the app's layout", async () => {
  const page = await newPage(browser, DESKTOP);
  // The answer comes after all else that the chat needs.
  await page.route("**/app.json*", async (route) => {
    await page.waitForFunction(() => window.service && customElements.get("campanile-chat"));
    await route.continue();
  });
  await page.addInitScript(() => {
    const note = () => {
      window.firstLayout ??= document.querySelector("campanile-chat")?.outerHTML;
    };
    new MutationObserver(note).observe(document, { childList: true, subtree: true });
  });
  await page.goto(`${server.url}/?team#user=alice&token=any&chat=${TEAM}&at=3`);
  await page.locator("#chat.team").waitFor();
  assert.match(await page.evaluate(() => window.firstLayout), /layout="team"/);
});

test("a later visit has the team layout before the service has answered", async () => {
  const { page } = await enterTeam("");
  await page.route("**/app.json*", (route) => route.abort());
  await page.reload();
  await page.locator("#chat").waitFor();
  assert.equal(await page.locator("#chat.team").count(), 1);
  await page.unroute("**/app.json*");
  await page.route("**/app.json*", (route) => route.fulfill({ json: {} }));
  await page.reload();
  await page.locator("#chat:not(.team)").waitFor();
});

test("an embedded chat loads the team layout only when it asks for it", async () => {
  const page = await newPage(browser, DESKTOP);
  const asked = [];
  page.on("request", (request) => asked.push(request.url()));
  await page.goto(`${server.url}/site.html`);
  await page.locator("#menu").waitFor({ state: "attached" });
  await row(page, "Bob Okafor").click();
  await page.locator("textarea").fill("Half a thought");
  assert.deepEqual(
    [await page.locator(".team").count(), asked.filter((url) => /page\/(layout|tools)-/.test(url))],
    [0, []],
  );
  await page.locator("campanile-chat").evaluate((chat) => chat.setAttribute("layout", "team"));
  assert.equal(await page.locator(".team textarea").inputValue(), "Half a thought");

  await page.route("**/page/layout-*.js", (route) => route.abort());
  await page.reload();
  await page.locator("campanile-chat").evaluate((chat) => chat.setAttribute("layout", "team"));
  await page.locator("#chat:not(.team)").waitFor();
});

test("the manual's picture of the team layout is small (GOLDEN=write writes it anew)", async () => {
  const { page } = await enterTeam("", { viewport: { width: 1200, height: 680 } });
  await row(page, "foundry").getByText("Guests").waitFor();
  await row(page, "Bell ringers").click();
  await page.getByText("7 members").click();
  await page.locator("#panel").getByText("Dávid Szabó").waitFor();
  await message(page, "See you at the door").hover();
  const { default: sharp } = await import("sharp");
  const picture = await sharp(await page.screenshot())
    .png({ palette: true })
    .toBuffer();
  assert.ok(picture.length < 100_000);
  if (process.env.GOLDEN === "write") writeFileSync(new URL("../../../../docs/team.png", import.meta.url), picture);
});

test("a public group is read before joining if the app allows it, and is writable after a restore", async (t) => {
  const { clients, pageOf, command } = await startTeam(t, { nina: "Nina Berg", omar: "Omar Haddad" });
  await command("app", "set", "main", "--team-layout", "on");
  const id = await clients.nina.createGroup("marketing", [], { kind: "public" });
  const group = id.slice(2);
  await clients.nina.request({ type: "change_group", group, change: { findable: true } });
  for (let number = 1; number <= 52; number++) await clients.nina.send(id, `Note ${number}.`);
  const { page, problems } = await pageOf("omar", PHONE);
  await page.locator("#topic").waitFor({ state: "attached" });
  const found = page.locator("#around .found-group .person");
  await found.tap();
  await button(page.locator("#dialog"), "Join group").waitFor();
  await page.keyboard.press("Escape");

  await command("app", "set", "main", "--read-before-joining", "on");
  const preview = page.locator("#preview");
  for (const leave of [() => page.goBack(), () => page.keyboard.press("Control+k")]) {
    await found.tap();
    await hasFocus(preview);
    await leave();
    await preview.waitFor({ state: "detached" });
  }
  await clients.nina.send({ user: "omar" }, "See #marketing");
  await row(page, "Nina Berg").tap();
  for (const leave of [() => page.goBack(), () => button(preview, "Close").tap()]) {
    await message(page, "See #marketing").getByRole("link").tap();
    await hasFocus(preview);
    await leave();
  }
  await message(page, "See #marketing").getByRole("link").tap();
  await preview.getByText("Note 52.").waitFor();
  await button(preview, "Show earlier messages").tap();
  await preview.locator(".message", { hasText: /Nina Berg.*Note 1\./ }).waitFor();
  assert.equal(await preview.locator(".message").count(), 52);
  await inspect(page, "a group before joining", { ownColours: true });
  assert.equal((await clients.nina.request({ type: "members", group })).members.length, 1);
  await button(preview, "Join group").tap();
  const field = page.locator("#pane textarea");
  await message(page, "Note 52.").waitFor();
  await preview.waitFor({ state: "detached" });

  await page.locator("#details").tap();
  await page.locator("#tab").getByText("What new members can read").waitFor();
  await clients.nina.request({ type: "change_group", group, change: { announcement: "Campaigns" } });
  await page.locator("#tab").getByText("Campaigns").waitFor();
  await clients.nina.send(id, "Meanwhile");
  await message(page, "Meanwhile").waitFor({ state: "attached" });
  const unread = () =>
    page.locator("campanile-chat").evaluate(({ client }, id) => client.getConversation(id).unread, id);
  assert.equal(await unread(), 1);
  await button(page.locator("#panel"), "Close").tap();
  await until(async () => !(await unread()), "what the panel has covered is read", PATIENCE_MS);

  await clients.nina.request({ type: "dissolve", group });
  await page.getByText("This group is archived and read-only.").waitFor();
  await page.locator("#access", { hasText: "Archived" }).waitFor({ state: "attached" });
  await command("group", "restore", group);
  await page.getByText("Everyone can write again").waitFor();
  await field.fill("Back again");
  await page.locator("#pane .send").tap();
  await page.locator(".own:has(.more)", { hasText: "Back again" }).waitFor();
  assert.deepEqual(problems, []);
});

test("the compact list follows changes that happen outside the open conversation", async (t) => {
  const { clients, pageOf, command } = await startTeam(t, { nina: "Nina Berg", omar: "Omar Haddad" });
  await command("app", "set", "main", "--team-layout", "on");
  const id = await clients.nina.createGroup("design", ["omar"], { kind: "work" });
  const group = id.slice(2);
  const change = (change) => clients.nina.request({ type: "change_group", group, change });
  const { page, problems } = await pageOf("omar", DESKTOP);
  const hasSign = (name) => row(page, "design").getByRole("img", { name }).waitFor();
  await hasSign("Private");
  await change({ join: "open" });
  await change({ findable: true });
  await hasSign("Public");

  const address = page.url();
  await page.goto("about:blank");
  await change({ findable: false });
  await change({ join: "invite" });
  await clients.nina.send(id, "After the change");
  let asked = 0;
  page.on("websocket", (socket) =>
    socket.on("framesent", ({ payload }) => {
      asked += payload.includes('"type":"group"');
    }),
  );
  await page.goto(address);
  await hasSign("Private");
  for (const unread of [2, 3, 4, 5]) {
    const { seq } = await clients.nina.send(id, "Costs no request");
    await clients.nina.react(id, seq, "👍");
    await row(page, "design").getByText(`${unread} unread`).waitFor();
  }
  // The stored row may have caused a request before the service's row did.
  assert.ok(asked === 1 || asked === 2, `${asked} requests`);

  await clients.nina.request({ type: "dissolve", group });
  await hasSign("Archived");
  assert.deepEqual(problems, []);
});
