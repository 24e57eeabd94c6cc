// Invitation links, links to messages, the list's menu, blocking, the status, and the choice of language and theme.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { WebSocket } from "ws";
import { nextUnread } from "../../../chat/src/folders/parts.js";
import { findLinks } from "../../../chat/src/links.js";
import { invitationIn, invitationLink, messageIn, messageLink } from "../../../chat/src/sharing/addresses.js";
import { Server, signToken } from "../../../node/src/index.js";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { Talk } from "../core/talk.js";
import { isFullSize, journeyTest, startNode, until } from "../node.js";
import { enter, inspect, newPage, PATIENCE_MS, PHONE, problemsOf, row } from "./browser.js";
import { serveFiles } from "./server.js";

test("links say everything behind #, and stay whole inside a sentence", () => {
  const base = { page: "https://example.org/chat/", app: "shop" };
  const invitation = { group: crypto.randomUUID(), code: "a1".repeat(16), name: "*R&D* #1 (钟)." };
  const link = invitationLink(base, invitation);
  assert.ok(link.startsWith(`${base.page}#app=shop&`));
  assert.deepEqual(invitationIn(findLinks(`Come (${link}).`)[0].href), invitation);
  assert.deepEqual(invitationIn(` <${link}> `), invitation);
  for (const broken of [link.slice(0, -20), base.page, ""]) assert.equal(invitationIn(broken), undefined);
  const place = { conversation: "p:a+b:c", thread: 3, seq: 7 };
  assert.deepEqual(messageIn(messageLink(base, place)), place);
  for (const broken of ["#chat=p:a:b&at=0", "#chat=x&at=1", "#at=1"]) assert.equal(messageIn(broken), undefined);
});

test("the next unread conversation is neither muted nor hidden, unless a muted one has a mention", () => {
  const items = [{}, { mutedUntil: 9 }, { shelf: "hidden" }, { unread: 0 }, { mutedUntil: 9, mentions: 1 }].map(
    (more, place) => ({ id: "abcde"[place], unread: 1, mutedUntil: 0, ...more }),
  );
  const next = (from, step, now = 5) => nextUnread(items, from, step, now).id;
  assert.equal([next(undefined, 1), next("a", 1), next("e", 1), next("d", -1), next("a", 1, 9)].join(""), "aeaab");
  assert.equal(nextUnread(items.slice(0, 4), "a", 1, 5), undefined);
});

test("a whole sync drops blocks whose removal the service has forgotten", () => {
  const talk = new Talk();
  const blocked = (user) => ({ item: "blocked", user, since_ms: 1 });
  talk.up();
  talk.answer(talk.asked("sync")[0], { type: "synced", items: [] });
  talk.say({ type: "items_changed", items: [blocked("eve"), blocked("bob"), blocked("bob")] });
  assert.deepEqual(talk.store.people.blocked, ["eve", "bob"]);
  talk.say({ type: "items_changed", items: [] });
  talk.answer(talk.asked("sync")[0], { type: "synced", items: [blocked("bob")] });
  assert.deepEqual(talk.store.people.blocked, ["bob"]);
});

const PASSWORD = "bells ring at noon";
const press = (page, name) => page.getByRole("button", { name, exact: true }).first().click();
const pick = (page, name) => page.getByRole("menuitem", { name, exact: true }).click();
const see = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor();
const seeOpen = (page, title) => page.locator("#title", { hasText: title }).waitFor();
const clipboard = (page, part) =>
  until(
    async () => {
      const text = await page.evaluate(() => navigator.clipboard.readText());
      return text.includes(part) && text;
    },
    part,
    PATIENCE_MS,
  );
const look = (page, place) => isFullSize && inspect(page, place);

async function keys(page, ...names) {
  for (const name of names) await page.keyboard.press(name);
}

async function inviteByLink({ hers, his, nina, omar }) {
  const id = await nina.createGroup("Tower & bells", [], { kind: "work" });
  await row(hers, "Tower").click();
  await hers.locator("#details").click();
  await press(hers, "Edit description");
  await hers.getByRole("textbox", { name: "Description" }).fill("We ring on Sundays.\nBring <b>gloves</b>.");
  await press(hers, "Save");
  await see(hers.locator(".description"), "Bring <b>gloves</b>.");
  await look(hers, "a description");
  await press(hers, "Invitation links");
  await see(hers, "New members can also read all earlier messages.");
  await press(hers, "Create link");
  const revoked = await hers.locator(".invitations input").inputValue();
  await hers.getByText("Revoke another link").click();
  await hers.getByLabel("Paste link").fill(revoked);
  await keys(hers, "Enter");
  await hers.locator(".invitations li").waitFor({ state: "detached" });
  await nina.request({
    type: "add_invite",
    group: id.slice(2),
    code: crypto.randomUUID(),
    life_ms: 3_600_000,
    uses: 7,
  });
  await hers.getByLabel("Maximum uses").selectOption("1");
  await press(hers, "Create link");
  await press(hers, "Copy link");
  const link = await clipboard(hers, "invite=");
  await inspect(hers, "invitation links");
  const foreign = hers.locator(".invitations li", { hasText: "Uses left: 7" });
  await press(foreign, "Revoke");
  await press(foreign, "Revoke permanently?");
  await foreign.waitFor({ state: "detached" });

  await his.goto(revoked);
  await see(his, "Log in to see your invitation.");
  await his.getByLabel("Username or email").fill("omar");
  await his.getByLabel("Password").fill(PASSWORD);
  await press(his, "Log in");
  await press(his, "Join");
  await see(his, "This invitation is no longer valid.");
  await press(his, "Not now");
  await his.goto(link);
  await see(his, "The link names it “Tower & bells”.");
  await look(his, "the question");
  assert.doesNotMatch(his.url(), /invite/);
  await assert.rejects(omar.request({ type: "members", group: id.slice(2) }), { name: "not_a_member" });
  await press(his, "Join");
  await seeOpen(his, "Tower");
  await press(hers, "Revoke");
  await press(hers, "Revoke permanently?");
  await hers.locator(".invitations li").waitFor({ state: "detached" });
  await keys(hers, "Escape");
  await omar.send(id, "Who has the rope?");
}

async function linkToMessage({ hers, his }) {
  await hers.locator(".bubble", { hasText: "the rope" }).click({ button: "right" });
  await pick(hers, "Copy link");
  const link = await clipboard(hers, "at=");
  await hers.locator("#new").click();
  await look(hers, "the way to notes");
  await hers.getByText("Message yourself").click();
  await seeOpen(hers, "My notes");
  await hers.locator("#compose textarea").fill(link);
  await keys(hers, "Enter");
  await hers.locator(".message a").click();
  await his.goto("about:blank");
  await his.goto(link.replace(/#.*/, "#chat=p:alice:bob&at=1"));
  await see(his, "You are not a member of this conversation.");
  await his.goto("about:blank");
  await his.goto(link);
  for (const page of [hers, his]) await page.locator(".message:focus", { hasText: "the rope" }).waitFor();
  assert.equal(hers.context().pages().length, 1);
}

async function useRowMenu({ hers, his, omar }) {
  const badge = row(hers, "Tower").locator(".badge");
  await row(hers, "Tower").click({ button: "right" });
  await look(hers, "the menu");
  await pick(hers, "Mark as unread");
  await badge.waitFor();
  await keys(hers, "Alt+Shift+ArrowDown");
  await seeOpen(hers, "Tower");
  await badge.waitFor({ state: "detached" });
  await hers.locator("#conversations").focus();
  await keys(hers, "Shift+F10", "ArrowDown", "Enter");
  await row(hers, "Tower").getByLabel("pinned").waitFor();
  await omar.send({ user: "nina" }, "Hello");
  await row(hers, "omar")
    .filter({ has: hers.locator(".badge") })
    .click({ button: "right" });
  await pick(hers, "Mark as read");
  await row(hers, "omar").locator(".badge").waitFor({ state: "detached" });
  await keys(hers, "Control+/");
  await see(hers, "Next unread conversation");
  await look(hers, "shortcuts");
  await keys(hers, "Escape");

  await his.locator("#back").click();
  await row(his, "nina").waitFor();
  const { x, y } = await row(his, "Tower").boundingBox();
  const finger = await his.context().newCDPSession(his);
  await finger.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: [{ x: x + 250, y: y + 20 }] });
  await his.locator("#row-menu").waitFor();
  await finger.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
  await pick(his, "Mute");
  await pick(his, "1 hour");
  const muted = row(his, "Tower").getByLabel("muted");
  await muted.waitFor();
  const isMutedAnHourLater = await muted.evaluate((icon) => {
    const option = icon.closest("[role=option]");
    const { now } = Date;
    Date.now = () => now() + 3_600_000;
    dispatchEvent(new Event("focus"));
    Date.now = now;
    return option.matches(":has([data-icon=muted])");
  });
  assert.equal(isMutedAnHourLater, false);
}

async function showStatusAndBlock({ hers, his, omar }) {
  await his.locator("#me").click();
  for (const [status, answer] of [
    ["At lunch", "Status updated."],
    ["", "Status cleared."],
  ]) {
    await row(hers, "Tower").click();
    await his.getByRole("textbox", { name: "Status" }).fill(status);
    await keys(his, "Enter");
    await see(his, answer);
    await row(hers, "omar").click();
    await hers.locator("#status-text", { hasText: "At lunch" }).waitFor({ state: status ? "visible" : "detached" });
    if (status) await look(hers, "a status");
  }
  await hers.locator("#details").click();
  await press(hers, "Block");
  await look(hers, "private details");
  await press(hers, "Block this person?");
  await see(hers, "You blocked omar.");
  await look(hers, "a blocked chat");
  assert.equal((await omar.send({ user: "nina" }, "Still there?")).error?.name, "not_accepted");
  await hers.locator("#me").click();
  const [data] = await Promise.all([
    hers.context().waitForEvent("page"),
    hers.getByRole("link", { name: "My data" }).click(),
  ]);
  await press(hers, "Blocked people");
  await see(hers.locator(".blocked"), "omar");
  await look(hers, "blocked people");
  await data.locator(".blocked button").focus();
  await look(data, "my data");
  await press(data, "Unblock: omar");
  await see(hers, "You haven't blocked anyone.");
  await hers.locator("#compose textarea").waitFor();
  await omar.send({ user: "nina" }, "Thank you");
  await see(hers.locator("#messages"), "Thank you");
}

async function chooseAppearance({ his, dev }) {
  await look(his, "settings");
  await his.getByLabel("Theme").selectOption("dark");
  await his.locator("#language").selectOption("ar");
  await his.locator("#chat[dir=rtl] #language:focus").waitFor();
  await look(his, "settings in Arabic");
  // Before any module has come, the page is dark and shows no English.
  const tab = await his.context().newPage();
  const held = new Promise((resolve) => tab.route(/\/main-\w+\.js$/, resolve));
  await tab.goto(dev.page, { waitUntil: "commit" });
  await tab.locator("#welcome h1").waitFor({ state: "attached" });
  assert.equal(await tab.evaluate(() => getComputedStyle(document.body).backgroundColor), "rgb(19, 20, 23)");
  assert.equal(await tab.locator("#welcome h1").isVisible(), false);
  await (await held).continue();
  await tab.locator("nav[lang=ar]").waitFor();
}

async function inviteInKit({ hers, omar, site }) {
  const group = (await omar.createGroup("Choir", [], { kind: "work" })).slice(2);
  const code = crypto.randomUUID();
  await omar.request({ type: "add_invite", group, code, life_ms: 3_600_000, uses: 1 });
  await hers.goto(invitationLink({ page: site.url }, { group, code, name: "" }));
  await press(hers, "Join");
  await seeOpen(hers, "Choir");
  await hers.locator("#details").click();
  await press(hers, "Invitation links");
  await hers.getByLabel("Maximum uses").selectOption("No limit");
  await press(hers, "Create link");
  assert.ok((await hers.locator(".invitations input").inputValue()).startsWith(`${new URL("/team", site.url)}#`));
}

journeyTest("two new users invite, link, mute, block and choose their look", async (t) => {
  const [dev, browser] = await Promise.all([startNode(), launch()]);
  t.after(() => browser.close().then(dev.stop));
  const backend = new Server({ url: new URL(dev.api).origin, apiKey: dev.api_key });
  await backend.importUsers([{ user: "nina" }, { user: "omar" }]);
  await backend.setPassword("omar", PASSWORD);
  const tokenOf = (user) => signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });
  const [nina, omar] = ["nina", "omar"].map((user) => {
    const login = user === "omar" ? { app: "main", password: PASSWORD } : { getToken: () => tokenOf(user) };
    const client = createClient({ url: dev.client, user, ...login, WebSocket });
    client.connect();
    t.after(() => client.close());
    return client;
  });
  const kit = `<!doctype html><html lang="en"><link rel="icon" href="data:,"><script type="module" src="${dev.page}kit.js"></script>
    <campanile-chat user="nina" token="${tokenOf("nina")}" link-url="/team"></campanile-chat>`;
  const site = await serveFiles(new Map([["index.html", kit]]), () => "default-src * data: blob:");
  t.after(site.close);
  const context = { permissions: ["clipboard-read", "clipboard-write"] };
  const { page: hers, problems } = await enter(browser, {
    url: dev.page,
    user: "nina",
    token: tokenOf("nina"),
    context,
  });
  // A service worker would answer the request that the test holds back.
  const his = await newPage(browser, { ...PHONE, serviceWorkers: "block" });
  const hisProblems = problemsOf(his);
  for (const phase of [inviteByLink, linkToMessage, useRowMenu, showStatusAndBlock, chooseAppearance, inviteInKit])
    await phase({ dev, site, hers, his, nina, omar });
  assert.deepEqual([...problems, ...hisProblems], []);
});
