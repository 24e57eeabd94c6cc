// What the chat page draws, with sample data instead of a service.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { launch } from "../chromium.js";
import { until } from "../node.js";
import { enter, inspect, newPage, PHONE, problemsOf, row } from "./browser.js";
import { managesWhatIsPutOff } from "./later-stories.js";
import { looksAtPollsAndFolders } from "./look-polls.js";
import { searchesWithFilters } from "./search-stories.js";
import { listen, servePage } from "./server.js";
import { looksOfThreads } from "./threads-look.js";

const TEAM = "g:01936f3e-7c00-7000-8000-00000000000a";
/** A site with two chats, and styles that would spoil them if they got in. */
const SITE = {
  "site.html": `<!doctype html><html lang="de"><title>Laden</title><link rel="icon" href="data:,"><link rel="stylesheet" href="site.css">
    <script type="module" src="kit.js"></script>
    <campanile-chat id="all" user="alice" token="any"><p slot="empty">Willkommen</p><h2 slot="header">Unser Kopf</h2></campanile-chat>
    <campanile-list chat="all"></campanile-list>
    <campanile-chat id="one" user="alice" token="any" peer="bob">
      <div slot="layout"><campanile-composer></campanile-composer><campanile-conversation></campanile-conversation></div>
    </campanile-chat>`,
  "site.css": `html { font-size: 62.5%; text-transform: uppercase; --accent: red } campanile-list { height: 200px }
    #one { --campanile-own-bubble: rgb(1, 2, 3) } [slot=layout] { display: flex; flex-direction: column } h2 { color: var(--accent) }`,
};

/** @type {import("playwright-core").Browser} */
let browser;
/** @type {Awaited<ReturnType<typeof servePage>>} */
let server;
before(async () => {
  server = await servePage(SITE);
  browser = await launch();
});
afterEach(() => Promise.all(browser?.contexts().map((context) => context.close()) ?? []));
after(async () => {
  await browser?.close();
  server?.close();
});

test("the list can show only what is unread, and keeps the conversation that is being read", async () => {
  const { page, problems } = await enter(browser, { url: server.url, query: "?many=30&full" });
  await page.locator("#folders").getByRole("button", { name: "Unread", exact: true }).click();
  await page.getByText("Your list is full").waitFor();
  assert.equal(await page.locator("#conversations [role=option]:not(.unread)").count(), 0);
  await inspect(page, "unread conversations in a full list");
  await row(page, "Bell ringers").click();
  await page.locator(`[data-id="${TEAM}"]:not(.unread)`).waitFor();
  assert.deepEqual(problems, []);
});

test("a member beyond the first page is found on the service, and mentioned", async () => {
  const { page, problems } = await enter(browser, { url: server.url, query: "?crowd" });
  await row(page, "Bell ringers").click();
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("@Zoe");
  await page.locator("#suggestions").getByText("Zoe Zimmer").waitFor();
  await field.fill("@Zoe Zimmer please look");
  await field.press("Enter");
  await page.locator(".mention", { hasText: "@Zoe Zimmer" }).waitFor();
  assert.deepEqual(problems, []);
});

test("a pasted text mentions a member beyond the first page", async () => {
  const { page, problems } = await enter(browser, { url: server.url, query: "?crowd" });
  await row(page, "Bell ringers").click();
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("@");
  await page.locator("#suggestions").getByText("Everyone").waitFor();
  await field.fill("hi @zoe, please look");
  await field.press("Enter");
  await page.locator(".mention", { hasText: /@zoe/i }).waitFor();
  assert.equal(await field.inputValue(), "");
  assert.deepEqual(problems, []);
});

test("a text with a mention waits for the code that finds the member", async () => {
  const page = await newPage(browser);
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await page.route("**/page/extras-*.js", (route) => released.then(() => route.continue()));
  await page.goto(`${server.url}/#user=alice&token=any`, { waitUntil: "commit" });
  await row(page, "Bell ringers").click();
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("hi @zoe, please look");
  await field.press("Enter");
  release();
  await page.locator(".own", { hasText: "please look" }).waitFor();
  assert.deepEqual(await page.evaluate((id) => window.service.last(id).mentions?.users, TEAM), ["zoe"]);
});

test("nothing typed to one person stands in front of another", async () => {
  const { page, problems } = await enter(browser, { url: server.url });
  const field = page.getByRole("textbox", { name: "Message" });
  // Every value that the field ever has, with the conversation that is open at that moment.
  const watched = await Promise.all(["textarea", "#title"].map((selector) => page.locator(selector).elementHandle()));
  await page.evaluate(([text, title]) => {
    window.seen = new Set();
    const look = () => window.seen.add(`${title.textContent}: ${text.value}`);
    new MutationObserver(look).observe(title, { subtree: true, childList: true, characterData: true });
    const frame = () => requestAnimationFrame(frame) && look();
    frame();
  }, watched);
  await row(page, "Dávid Szabó").click();
  await field.fill("for David alone");
  await row(page, "Bob Okafor").click();
  assert.equal(await field.inputValue(), "");
  await field.fill("for Bob alone");
  await row(page, "Dávid Szabó").click();
  assert.equal(await field.inputValue(), "for David alone");
  const seen = await page.evaluate(() => [.../** @type {any} */ (window).seen]);
  assert.ok(seen.includes("Dávid Szabó: for David alone") && seen.includes("Bob Okafor: for Bob alone"));
  assert.deepEqual(
    seen.filter((one) => /^Bob.*David|^Dávid.*Bob/.test(one)),
    [],
  );
  // Each conversation has an address, which a reload comes back to.
  assert.equal(new URL(page.url()).hash, "#chat=p:alice:dave");
  await page.reload();
  await page.locator("#title", { hasText: "Dávid Szabó" }).waitFor();
  await page.evaluate(() => location.assign("#chat=p:alice:bob"));
  await page.locator("#title", { hasText: "Bob Okafor" }).waitFor();
  assert.equal(await field.inputValue(), "for Bob alone");
  assert.deepEqual(problems, []);
});

test("the privacy policy's address may arrive after the chat has opened", async () => {
  const page = await newPage(browser);
  const problems = problemsOf(page);
  const policy = "https://example.org/privacy";
  await page.route("**/my-data/app?*", async (route) => {
    await page.locator("#menu").waitFor({ state: "attached" });
    await route.fulfill({ json: { policy } });
  });
  await page.addInitScript(() => {
    addEventListener("DOMContentLoaded", () => Object.assign(window, { link: document.getElementById("policy") }));
  });
  await page.goto(`${server.url.replace(/\/$/, "")}/#user=alice&token=any`);
  await page.waitForFunction((address) => /** @type {any} */ (window).link?.href === address, policy);
  assert.deepEqual(problems, []);
});

test("an input method's Enter sends nothing, and a line break is one", async () => {
  const { page } = await enter(browser, { url: server.url });
  await row(page, "Bob Okafor").click();
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("かね");
  // Safari: the composition is over already, and only the key code tells.
  await field.evaluate((node) => {
    const safari = new KeyboardEvent("keydown", { key: "Enter", bubbles: true, cancelable: true });
    Object.defineProperty(safari, "keyCode", { value: 229 });
    node.dispatchEvent(safari);
    node.dispatchEvent(
      new KeyboardEvent("keydown", { key: "Enter", isComposing: true, bubbles: true, cancelable: true }),
    );
  });
  assert.equal(await field.inputValue(), "かね");
  await field.press("Shift+Enter");
  await page.keyboard.type("two");
  assert.equal(await field.inputValue(), "かね\ntwo");
  await field.press("Enter");
  await page.locator(".message.own", { hasText: "two" }).waitFor();
  assert.equal(await field.inputValue(), "");
});

test("a page that did not load completely is loaded again", async () => {
  const page = await newPage(browser);
  let lost = 1;
  await page.route("**/page/main-*.js", (route) => (lost-- > 0 ? route.abort("connectionreset") : route.continue()));
  await page.goto(server.url);
  await page.getByRole("button", { name: "Log in", disabled: false }).waitFor();
  lost = 2;
  // A script that is not the page's own may fail.
  await page.evaluate(() => {
    window.navigation.onnavigate = () => Object.assign(window, { hasLeft: true });
    const script = Object.assign(document.createElement("script"), { src: "data:text/javascript,1" });
    document.head.append(script);
    return new Promise((done) => script.addEventListener("error", () => done(undefined)));
  });
  assert.equal(await page.evaluate(() => window.hasLeft), undefined);
  await page.goto(`${server.url}/?again`);
  await page.getByText("This page did not load completely.").waitFor();
  await page.getByRole("button", { name: "Log in", disabled: false }).waitFor();
});

test("a page from the cache goes over to a newer version, and takes a new token without a reload", async (t) => {
  let isUpgraded = false;
  const node = await listen(async (request, response) => {
    const answer = await fetch(server.url + request.url);
    const text = await answer.text();
    response.writeHead(answer.status, {
      "content-type": answer.headers.get("content-type"),
      "cache-control": "max-age=600",
    });
    response.end(isUpgraded && request.url === "/" ? text.replace("page/main", "page/./main") : text);
  });
  t.after(node.close);
  const { page } = await enter(browser, { url: node.url });
  isUpgraded = true;
  await page.goto("about:blank");
  await page.goto(`${node.url}/#user=alice&token=first&chat=p:alice:bob`, { waitUntil: "commit" });
  await page.locator('script[src^="page/./main"]').waitFor({ state: "attached" });
  await page.locator("#title", { hasText: "Bob Okafor" }).waitFor();

  const chat = await page.locator("campanile-chat").elementHandle();
  await page.evaluate(() => location.assign("#user=alice&token=second"));
  await page.waitForFunction(() => location.hash === "#chat=p:alice:bob");
  assert.equal(await chat.evaluate(({ account }) => account.getToken()), "second");
});

test("texts are never markup", async () => {
  const { page, problems } = await enter(browser, { url: server.url });
  await row(page, "Bob Okafor").click();
  const text = '<img src=x onerror="document.title=1"> <b>bold</b> javascript:alert(1) `<i>`';
  await page.getByRole("textbox", { name: "Message" }).fill(text);
  await page.keyboard.press("Enter");
  const message = page.locator(".message .text", { hasText: "bold" });
  assert.equal(await message.textContent(), text.replaceAll("`", ""));
  assert.equal(await message.locator("img, b, a, i").count(), 0);
  await page.getByRole("textbox", { name: "Message" }).fill("| Item |\n|-|\n| [Rope](https://example.org/a_) 2**8 |");
  await page.keyboard.press("Enter");
  const cell = page.getByRole("cell", { name: "Rope (example.org) 2**8" });
  assert.equal(await cell.getByRole("link").getAttribute("href"), "https://example.org/a_");
  assert.deepEqual(problems, []);
});

test("on a phone there is the list or a conversation, and a way back", async () => {
  const { page } = await enter(browser, { url: server.url, context: PHONE });
  await row(page, "Bell ringers").tap();
  await page.getByText("See you at the door").waitFor();
  assert.equal(await page.getByRole("navigation").isVisible(), false);
  const wide = await page.evaluate(() => document.documentElement.scrollWidth);
  assert.equal(wide, 390);
  // Its keyboard has no other key for a new line.
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("Dear all,");
  await field.press("Enter");
  assert.equal(await field.inputValue(), "Dear all,\n");
  await page.getByRole("button", { name: "Back to conversations" }).tap();
  await row(page, "Bob Okafor").waitFor();
  assert.equal(await field.isVisible(), false);
});

test("a press on a row opens it, although the row is drawn anew before the release", async () => {
  const { page } = await enter(browser, { url: server.url, query: "?threads" });
  async function pressAcross(target, redraw) {
    await target.hover();
    await page.mouse.down();
    await redraw();
    await page.mouse.up();
  }
  const bob = row(page, "Bob Okafor");
  // The first row keeps its place when a message comes.
  const say = (text) => page.evaluate((said) => void window.service.say("p:alice:bob", "bob", said), text);
  await say("One");
  await bob.getByText("One").waitFor();
  await pressAcross(bob, () => say("Two").then(() => bob.getByText("Two").waitFor()));
  await page.locator("#title", { hasText: "Bob Okafor" }).waitFor();

  await page.locator("#threads").click();
  const thread = page.locator(".threads button").first();
  await pressAcross(thread, () => thread.evaluate((node) => node.replaceChildren(...node.cloneNode(true).children)));
  await page.locator("#thread .message").first().waitFor();
});

test("at the end of a conversation, Next mention stands below the menu button of the last message", async () => {
  const { page } = await enter(browser, { url: server.url, context: PHONE });
  await row(page, "Bob Okafor").tap();
  await page.locator("#next-mention").waitFor({ state: "attached" });
  await page.evaluate(() => ["Ready?", "Now"].map((text) => window.service.say("p:alice:bob", "bob", text)));
  await page.locator(".message.grouped", { hasText: "Now" }).waitFor();
  const isBelow = await page.locator(".log").evaluate((log) => {
    const [scroller, newest, next] = ["#scroller", "#newest", "#next-mention"].map((one) => log.querySelector(one));
    scroller.scrollTop = scroller.scrollHeight;
    newest.hidden = true;
    next.hidden = false;
    const { top, height } = scroller.querySelector(".message:last-child .more").getBoundingClientRect();
    return next.getBoundingClientRect().top > top + height / 2;
  });
  assert.ok(isBelow);
});

test("a message's menu works by keyboard alone", async () => {
  const { page } = await enter(browser, { url: server.url });
  await page.keyboard.press("Control+k");
  await page.keyboard.type("okafor");
  await page.keyboard.press("Enter");
  const message = page.locator(".message", { hasText: "Shall we go up" });
  await message.focus();
  await page.keyboard.press("Enter");
  await page.getByRole("menuitemcheckbox", { name: "React with 👍" }).press("Enter");
  await message.getByRole("button", { name: /^👍 1/ }).waitFor();
  assert.equal(await message.evaluate((node) => node.matches(":focus")), true, "the focus is back at the message");
  await page.keyboard.press("Enter");
  await page.getByRole("menu").waitFor();
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await page.getByText("Replying to yourself").waitFor();
  await page.keyboard.type("Yes, at six");
  await page.keyboard.press("Enter");
  await page.locator(".message", { hasText: "Yes, at six" }).locator(".quote", { hasText: "Shall we go up" }).waitFor();
});

test("polls, folders and groups that are found", () => looksAtPollsAndFolders(browser, server.url));

test("one field finds people, groups and messages, with filters", () => searchesWithFilters(browser, server.url));

test("one place has what is scheduled, due and saved", () => managesWhatIsPutOff(browser, server.url));

test("a long conversation has rows only where one looks, and nothing jumps", async () => {
  const { page } = await enter(browser, { url: server.url, query: "?messages=300" });
  await row(page, "Bell ringers").click();
  await page.getByText("Line 300.").waitFor();
  const { moved, most } = await page.locator("#scroller").evaluate(async (scroller) => {
    const result = { moved: 0, most: 0 };
    while (scroller.scrollTop > 0 || scroller.querySelector(".earlier")) {
      scroller.scrollTop -= 1_000;
      const read = [...scroller.querySelectorAll(".message")].find((node) => node.offsetTop > scroller.scrollTop + 100);
      const before = read.getBoundingClientRect().top;
      for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
      result.moved = Math.max(result.moved, Math.abs(read.getBoundingClientRect().top - before));
      result.most = Math.max(result.most, scroller.querySelectorAll(".message").length);
    }
    return result;
  });
  assert.ok(moved < 2, `the text one reads moved by ${moved} px`);
  assert.ok(most <= 140, `${most} rows exist`);
  await page.getByText("Line 1.", { exact: true }).waitFor();
  await page.getByRole("button", { name: "Jump to latest" }).click();
  await page.locator(".message:focus", { hasText: "Line 300." }).waitFor();
});

test("ten thousand conversations are as quick as ten", async (t) => {
  const page = await newPage(browser);
  // The processor's time, not the clock's: other programs on this machine do not count.
  const inspector = await page.context().newCDPSession(page);
  await inspector.send("Performance.enable", { timeDomain: "threadTicks" });
  const usedMs = async () => {
    const { metrics } = await inspector.send("Performance.getMetrics");
    return 1_000 * (metrics.find((one) => one.name === "TaskDuration")?.value ?? 0);
  };
  await page.goto(`${server.url}/?many=10000#alice`);
  await page.getByLabel("Password").fill("any");
  const before = await usedMs();
  await page.getByRole("button", { name: "Log in" }).click();
  await row(page, "Bell ringers").waitFor();
  const opened = await usedMs();
  const steps = 15;
  const most = await page.locator("#conversations").evaluate(async (box, count) => {
    let rows = 0;
    for (let step = 0; step < count; step++) {
      box.scrollTop += 3_000;
      await new Promise(requestAnimationFrame);
      rows = Math.max(rows, box.querySelectorAll("[role=option]").length);
    }
    box.scrollTop = box.scrollHeight;
    return rows;
  }, steps);
  await row(page, "user-9999").waitFor();
  const stepMs = ((await usedMs()) - opened) / steps;
  t.diagnostic(`listed in ${Math.round(opened - before)} ms, a screenful further in ${Math.round(stepMs)} ms`);
  assert.ok(most < 60, `${most} rows exist`);
});

test("names, marks, emoji, previews and growing text", async () => {
  const { page, problems } = await enter(browser, { url: server.url });
  await row(page, "Bell ringers").click();
  await page.locator(".mention", { hasText: "@Alice Moreau" }).first().waitFor();
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("Thanks, @szabo");
  await page.getByRole("option", { name: "Dávid Szabó", exact: true }).waitFor();
  await page.keyboard.press("Enter");
  // Of two with one name it is the one that is picked.
  await page.keyboard.type("and @jurgen");
  await page.getByRole("option", { name: "Jurgen Muller u-8b2c04" }).click();
  await page.keyboard.type("**well done** :tad");
  await page.getByRole("option", { name: ":tada:" }).waitFor();
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Emoji" }).press("Enter");
  await page.getByRole("searchbox", { name: "Search emoji" }).fill("bell");
  await page.keyboard.press("Enter");
  await page.keyboard.type(" :+1:");
  await page.keyboard.press("Enter");
  await page.locator(".own strong", { hasText: "well done" }).waitFor();
  const { text, mentions } = await page.evaluate((id) => window.service.last(id), TEAM);
  assert.equal(text, "Thanks, @Dávid Szabó and @Jurgen Muller **well done** 🎉 🔔 👍");
  assert.deepEqual(mentions.users, ["dave", "u-8b2c04"]);

  const stream = (offset, text) =>
    page.evaluate((part) => void window.service.stream(part), {
      conversation: TEAM,
      from: "bob",
      id: "bob/1",
      offset,
      text,
    });
  await stream(0, "A false start");
  await stream(0, "Grüße ");
  await stream(99, "after a hole");
  await stream(8, "*grow*");
  await page.locator(".growing").getByText("Grüße grow", { exact: true }).waitFor();
  await page.evaluate((id) => window.service.say(id, "bob", "Grüße grown: example.org/tower/2", { id: "bob/1" }), TEAM);
  await page
    .locator(".message", { hasText: "grown" })
    .getByRole("link", { name: /The tower of St Mary/ })
    .waitFor();
  assert.equal(await page.locator(".growing").count(), 0);
  assert.deepEqual(problems, []);
});

test("texts need only the first paint's code, and the rest stays when the network goes", async () => {
  const page = await newPage(browser);
  await page.route("**/page/extras-*.js", (route) => route.abort("connectionreset"));
  await page.goto(`${server.url}/#user=alice&token=any&chat=p:alice:layla`);
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill("Lovely :)");
  await field.press("Enter");
  await page.locator(".own", { hasText: "Lovely 🙂" }).waitFor();
  const photo = page.locator("#messages").getByRole("button", { name: "Photo", exact: true }).first();
  const { width, height } = await photo.boundingBox();
  assert.deepEqual([width, height], [320, 240]);
  await photo.click();
  await page.getByText("Couldn't load this.").waitFor();

  await page.unrouteAll();
  await photo.click();
  await page.getByRole("button", { name: "Open photo" }).first().waitFor();
  await page.context().setOffline(true);
  await page
    .locator("input[type=file]")
    .setInputFiles({ name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from(".") });
  await field.press("Enter");
  await page.getByRole("progressbar", { name: "Sending" }).waitFor();
  await page.locator(".own", { hasText: "Lovely" }).click({ button: "right" });
  await page.getByRole("menuitem", { name: "Edit" }).waitFor();
});

test("large text enlarges messages and rows, and Arabic runs from right to left", async () => {
  const { page } = await enter(browser, { url: server.url, context: { locale: "ar-EG" } });
  await row(page, "Bell ringers").click();
  await page.getByText("٧ أعضاء").waitFor();
  const box = (selector) => page.locator(selector).last().boundingBox();
  assert.ok((await box("nav")).x > (await box("#scroller")).x);
  await page.evaluate(() => document.documentElement.style.setProperty("font-size", "24px"));
  assert.equal(
    await page
      .locator(".text:not(.big)")
      .last()
      .evaluate((node) => getComputedStyle(node).fontSize),
    "22.5px",
  );
  await page.locator('[aria-posinset="2"][style*="translateY(101.25px)"]').waitFor();
});

test("a site arranges two chats as it likes, and takes them out again", async () => {
  const page = await newPage(browser);
  const problems = problemsOf(page);
  await page.goto(`${server.url}/site`);
  await page.getByText("Willkommen").waitFor();
  const style = (locator, name) => locator.evaluate((node, property) => getComputedStyle(node)[property], name);
  const bubble = page.locator("#one .own .bubble").first();
  // A bubble that was drawn anew meanwhile has no style.
  const looks = await until(async () => {
    const all = await Promise.all(["backgroundColor", "fontSize", "textTransform"].map((name) => style(bubble, name)));
    return all.every(Boolean) && all;
  }, "the bubble stays");
  assert.deepEqual(looks, ["rgb(1, 2, 3)", "15px", "none"]);

  await page.evaluate(() =>
    addEventListener("campanile-open", ({ detail }) => Object.assign(document, { title: detail.conversation })),
  );
  await page
    .locator("body > campanile-list")
    .getByRole("option", { name: /^Bell ringers/ })
    .click();
  assert.equal(await page.title(), TEAM);
  assert.equal(await style(page.getByText("Unser Kopf"), "color"), "rgb(255, 0, 0)");
  await page.locator("#one").getByRole("textbox", { name: "Nachricht" }).fill("Nur für Bob");
  assert.equal(await page.locator("#all").getByRole("textbox").inputValue(), "");

  // Another language, another place in the page, and a reload: the draft and the open conversation stay.
  await page.locator("#one").evaluate((chat) => {
    chat.lang = "fr";
    document.body.prepend(chat);
  });
  assert.equal(await page.locator("#one").getByRole("textbox", { name: "Message" }).inputValue(), "Nur für Bob");
  await page.reload();
  await page.locator("#all").getByText("See you at the door").waitFor();
  await page.locator("#all").evaluate((chat) => chat.remove());
  assert.equal(await page.locator("body > campanile-list nav").count(), 0);
  assert.deepEqual(problems, []);
});

test("a thread beside its conversation, and in its place on a phone", () => looksOfThreads(browser, server.url));

test("the picture of the README is small (GOLDEN=write writes it anew)", async () => {
  const { page } = await enter(browser, { url: server.url, context: { viewport: { width: 1000, height: 620 } } });
  await row(page, "Bell ringers").click();
  await row(page, "Bell ringers").locator(".badge").first().waitFor({ state: "detached" });
  await page.mouse.move(800, 545);
  const path = fileURLToPath(new URL("../../../../docs/chat.png", import.meta.url));
  const { default: sharp } = await import("sharp");
  const picture = await sharp(await page.screenshot())
    .png({ palette: true })
    .toBuffer();
  assert.ok(picture.length < 80_000);
  if (process.env.GOLDEN === "write") writeFileSync(path, picture);
});

test("everybody can use it", async () => {
  // The page's policy lets no script in but its own, so the inspector comes by the browser's back door.
  const { page } = await enter(browser, { url: server.url, context: { bypassCSP: true } });
  await row(page, "Bell ringers").click();
  await page.getByText("See you at the door").waitFor();
  await page.getByRole("textbox", { name: "Message" }).fill("@");
  await inspect(page, "a group, and whom to mention", { ownColours: true });
  await page.getByRole("button", { name: "Emoji" }).click();
  await page.getByRole("heading", { name: "Smileys" }).waitFor();
  await page.getByRole("searchbox").fill("bell");
  await inspect(page, "emoji");
  await page.getByRole("dialog").getByTitle(":bell:").click();
  await page.getByRole("button", { name: "Conversation details" }).click();
  await page.getByRole("list", { name: "Members" }).getByRole("button", { name: "Manage Carol" }).click();
  await inspect(page, "its details", { ownColours: true });
  await page.getByRole("button", { name: "Close" }).click();
  await row(page, "Bob Okafor").click();
  await page.locator(".message", { hasText: "Shall we go up" }).click({ button: "right" });
  await page.getByRole("menu").waitFor();
  await inspect(page, "a message's menu");
  await page.getByRole("menuitem", { name: "Forward" }).click();
  await inspect(page, "to whom a message is forwarded");
  await page.keyboard.press("Escape");
  const text = { name: "plan.txt", mimeType: "text/plain", buffer: Buffer.from("The plan") };
  await page.locator("input[type=file]").setInputFiles([text, { ...text, name: "song.mp3", mimeType: "audio/mpeg" }]);
  await page.getByRole("button", { name: "Send", exact: true }).click();
  await page.getByRole("progressbar", { name: "Sending" }).first().waitFor();
  await page.locator("input[type=file]").setInputFiles(text);
  await inspect(page, "files on their way, and one to send", { ownColours: true });
  await row(page, "ليلى حداد").click();
  // What is out of sight has no colours that can be compared.
  await page.locator("#scroller").evaluate((node) => node.scrollTo(0, 0));
  await page.locator(".picture .loaded").first().waitFor();
  await inspect(page, "pictures, sound and files", { ownColours: true });
  await page.getByRole("button", { name: "Open photo" }).first().click();
  await page.getByRole("dialog").getByRole("img").first().waitFor();
  await inspect(page, "a picture on the whole screen");
});
