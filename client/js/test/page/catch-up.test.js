// Each way to move through a conversation, crossed with an unseen mention before and after its target, at a real node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Server, signToken } from "../../../node/src/index.js";
import { launch } from "../chromium.js";
import { journeyTest, startNode, until } from "../node.js";
import { inspect, PATIENCE_MS, problemsOf, row } from "./browser.js";

const DAY_MS = 86_400_000;
/** Ten days of imported messages, which are read. The unread lines follow. */
const OLD = 200;
const LINES = 260;
const TARGET = 130;
/** It quotes the target. */
const REPLY = 170;
const MENTIONS = { before: 60, after: 220 };

const line = (page, number) =>
  page.locator(".message", { has: page.locator(`.line > .text:text-is("Line ${number}.")`) });
const button = (page, name) => page.getByRole("button", { name });
const untilFocused = (locator) => locator.and(locator.page().locator(":focus")).waitFor();
const address = (number) => `#${new URLSearchParams({ chat: group, at: seqs[number] })}`;
const followLink = (page, number) => page.evaluate((hash) => location.assign(hash), address(number));

async function write(page, text) {
  await page.locator("#compose textarea").fill(text);
  await page.keyboard.press("Enter");
  await page.locator(".own", { hasText: text }).locator("[data-icon=sent]").waitFor({ state: "attached" });
}

async function reply(page, user) {
  await line(page, TARGET).locator(".bubble").click({ button: "right" });
  await page.locator("#menu").getByText("Reply", { exact: true }).click();
  await write(page, `Agreed, says ${user}`);
  await until(async () => (await atService(user)).read >= seqs[TARGET], "the reply has moved the read position");
}

/**
 * `files` call for this way. `from` is the line that the reader is at, if not the first unread one. `to` is a text at the target.
 * `back` is the button that returns.
 */
const WAYS = {
  "a search hit": {
    files: ["list.js"],
    async go(page) {
      await page.locator("#search").fill(`"Line ${TARGET}"`);
      await page.locator("[role=option]:has(mark)").first().click();
      await untilFocused(line(page, TARGET));
      await page.locator("#search").clear();
      await line(page, TARGET).focus();
    },
  },
  "a link": {
    files: ["../page/address.js", "sharing/sharing.js"],
    go: (page) => followLink(page, TARGET),
  },
  "open() with a seq": {
    files: ["element.js", "app.js", "alerts.js", "pending/", "schedule/", "threads/", "reading/mention-list.js"],
    go: (page) =>
      page.locator("campanile-chat").evaluate((chat, [id, seq]) => chat.open(id, seq), [group, seqs[TARGET]]),
  },
  "a pin": {
    files: ["reading/pin-bar.js", "dialogs/details.js", "team/"],
    go: (page) => page.locator("#pins").click(),
  },
  "a quotation": {
    files: ["conversation.js"],
    from: REPLY,
    back: "#newest",
    go: (page) => line(page, REPLY).locator(".quote").click(),
  },
  "a date": {
    files: ["reading/days.js"],
    from: REPLY,
    to: "Old 100.",
    back: "#newest",
    async go(page) {
      await page.locator("#day").click();
      await page.getByLabel("Date", { exact: true }).fill(new Date(timeOfOld(100)).toISOString().slice(0, 10));
      await page.keyboard.press("Enter");
    },
  },
  "the button for new messages": { files: [], to: "", go: (page) => button(page, /new messages/).click() },
  "the End key": {
    files: ["reading/moves.js"],
    to: "",
    go: (page) => page.locator(".message[tabindex='0']").press("End"),
  },
  "a message": {
    files: ["compose.js", "polls/new-poll.js", "team/meeting.js"],
    to: "",
    go: (page, user) => write(page, `Yes, says ${user}`),
  },
  "a reply": { files: [], from: TARGET, to: "", go: reply },
};
/** These make the ways, or go to a mention. */
const OTHER_FILES = ["reading/jumps.js", "reading/next-mention.js", "reading/reading.js", "offers/bar.js"];

const rows = Object.keys(WAYS).flatMap((way) => Object.keys(MENTIONS).map((side) => ({ way, side })));
const readers = [
  ...rows.map(({ side }, place) => `${side}-${place}`),
  "before-reload",
  "before-menu",
  "before-elsewhere",
  "before-closed",
  "before-scheduled",
  "before-reader",
  "wandering",
  "in-thread",
  "both",
  "none",
  "returning",
];

let dev;
let backend;
let browser;
let context;
let group;
/** By the number of a line. */
const seqs = [];
const began = Date.now();
const firstNoon = (Math.floor(began / DAY_MS) - 11.5) * DAY_MS;
const timeOfOld = (number) => firstNoon + Math.floor(number / 20) * DAY_MS + number * 1_000;
const atService = async (user) =>
  (await backend.request("GET /users/{user}/conversations", { user })).conversations.find(
    (one) => one.conversation === group,
  );

function importHistory() {
  const users = ["author", ...readers];
  const old = (number) => ({ id: number, from: "author", time: timeOfOld(number), text: `Old ${number}.` });
  const records = [
    ...users.map((id) => ({ type: "user", id })),
    ...["Tower", "Choir"].flatMap((id) => [
      { type: "group", id, name: id },
      ...users.map((user) => ({ type: "membership", group: id, user, role: user === "author" ? "owner" : "member" })),
    ]),
    ...Array.from({ length: OLD }, (_, number) => ({ type: "message", group: "Tower", ...old(number) })),
  ];
  const folder = join(dev.directory, "history");
  mkdirSync(folder);
  writeFileSync(join(folder, "all.jsonl"), records.map((record) => JSON.stringify(record)).join("\n"));
  writeFileSync(join(folder, "manifest.json"), '{"format":1,"source":"test:bells"}');
  execFileSync(process.env.CAMPANILE_BIN, ["import", "run", folder, "--config", dev.config], { stdio: "pipe" });
}

before(async () => {
  [dev, browser] = await Promise.all([startNode(), launch()]);
  context = await browser.newContext({ timezoneId: "UTC" });
  context.setDefaultTimeout(PATIENCE_MS);
  backend = new Server({ url: new URL(dev.api).origin, apiKey: dev.api_key });
  importHistory();
  const { conversations } = await backend.request("GET /users/{user}/conversations", { user: "author" });
  group = conversations.find(({ name }) => name === "Tower").conversation;
  for (let number = 1; number <= LINES; number++) {
    const side = Object.keys(MENTIONS).find((one) => MENTIONS[one] === number);
    const mentions = side && { users: ["both", ...readers.filter((user) => user.startsWith(side))] };
    const more = { from: "author", mentions, replyTo: number === REPLY ? seqs[TARGET] : undefined };
    seqs[number] = (await backend.send({ group: group.slice(2) }, `Line ${number}.`, more)).seq;
  }
  await backend.pin(group, seqs[TARGET], { by: "author" });
});

after(async () => {
  await browser?.close();
  await dev?.stop();
});

async function logIn(t, user, chat, prepare) {
  const page = await context.newPage();
  await prepare?.(page);
  const problems = problemsOf(page);
  t.after(() => page.close().then(() => assert.deepEqual(problems, [])));
  const token = signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });
  await page.goto(`${dev.page}#${new URLSearchParams({ user, token, chat })}`);
  return page;
}

/** Opens the group at its first unread message. */
async function open(t, user, prepare) {
  const page = await logIn(t, user, group, prepare);
  await page.locator("#pins").waitFor();
  await untilRead(page, 1);
  return page;
}

const inClient = (page) =>
  page.locator("campanile-chat").evaluate(({ client }, id) => client.getConversation(id), group);
const untilRead = (page, number) =>
  until(async () => (await inClient(page)).read >= seqs[number], `line ${number} is read`, PATIENCE_MS);
const badge = (page) => row(page, "Tower").locator(".badge", { hasText: "@" });

/** The last message on the screen and its distance from the lower edge, once the page has drawn what it has. */
const placeOf = (page) =>
  page.locator("#scroller").evaluate(async (scroller) => {
    await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
    const { bottom } = scroller.getBoundingClientRect();
    const last = [...scroller.querySelectorAll(".message")].findLast(
      (one) => one.getBoundingClientRect().top < bottom - 40,
    );
    return { id: last?.dataset.id, above: bottom - last?.getBoundingClientRect().top };
  });

function untilAt(page, origin) {
  const isThere = ({ id, above }) => id === origin.id && Math.abs(above - origin.above) < 2;
  return until(() => placeOf(page).then(isThere), "the reader is at the origin", PATIENCE_MS).catch(async () =>
    assert.deepEqual(await placeOf(page), origin),
  );
}

async function goTo(page, number) {
  await followLink(page, number);
  await untilFocused(line(page, number));
}

async function visitMention(page, number) {
  await button(page, "Next mention").click();
  await untilFocused(line(page, number));
}

test("every caller of a jump has its way in the table", () => {
  const folder = new URL("../../../chat/src/", import.meta.url);
  const names = [...readdirSync(folder, { recursive: true }), "../page/address.js"].filter((one) =>
    one.endsWith(".js"),
  );
  const matching = (pattern) =>
    names.filter((name) => pattern.test(readFileSync(new URL(name, folder), "utf8"))).sort();
  const covered = [...Object.values(WAYS).flatMap(({ files }) => files), ...OTHER_FILES];
  const callers = matching(/\bjumpTo\(|\btoNewest\b|\bwrote\(\)|\bopen\(.*\bseq\)/);
  assert.ok(callers.length > 15);
  assert.deepEqual(
    callers.filter((name) => !covered.some((one) => name.startsWith(one))),
    [],
  );
  // A call is marked only if it is the one unread message.
  const marking = ["calls/controls.js", "conversation.js", "reading/catch-up.js", "reading/mentions.js"];
  assert.deepEqual(matching(/client\.markRead\(/), marking);
});

for (const [place, { way, side }] of rows.entries())
  journeyTest(`${way} keeps a mention ${side} its target unread, with a way back`, async (t) => {
    const { go, from, to = `Line ${TARGET}.`, back = "#way-back" } = WAYS[way];
    const user = readers[place];
    const page = await open(t, user);
    if (from) await goTo(page, from);
    const origin = await placeOf(page);

    await go(page, user);
    if (to) await page.locator(".message.found, .message:focus").filter({ hasText: to }).waitFor();
    else await page.locator("#newest").waitFor({ state: "hidden" });
    await untilRead(page, Math.min(MENTIONS[side] - 1, to ? TARGET : LINES));
    await page.locator(back, { hasText: "Back to where you were" }).click();
    await untilAt(page, origin);

    if (way !== "a reply") assert.ok((await inClient(page)).read < seqs[MENTIONS[side]]);
    await badge(page).waitFor();
    await visitMention(page, MENTIONS[side]);
    await badge(page).waitFor({ state: "detached" });
    await page.locator("#next-mention").waitFor({ state: "hidden" });
    await untilRead(page, to ? Math.max(TARGET, MENTIONS[side]) : LINES);
  });

journeyTest("a mention that a reply has passed stays over a reload, until it is dismissed", async (t) => {
  const page = await open(t, "before-reload");
  await goTo(page, TARGET);
  await reply(page, "before-reload");
  await page.reload();
  await badge(page).waitFor();
  await button(page, "Mentions and replies: 1 unread").waitFor();
  await row(page, "Choir").click();
  await page.locator("#title", { hasText: "Choir" }).waitFor();
  await page.keyboard.press("Alt+Shift+ArrowDown");
  await page.locator("#title", { hasText: "Tower" }).waitFor();
  await button(page, "Dismiss mentions").click();
  await badge(page).waitFor({ state: "detached" });
});

const replyElsewhere = (from) => backend.send({ group: group.slice(2) }, "Agreed", { from, replyTo: seqs[TARGET] });

async function openChoir(page) {
  await row(page, "Choir").click();
  await page.locator("#title", { hasText: "Choir" }).waitFor();
}

journeyTest("a reply from another client keeps a mention unread in the open conversation", async (t) => {
  const page = await open(t, "before-elsewhere");
  await replyElsewhere("before-elsewhere");
  await untilRead(page, TARGET);
  await visitMention(page, MENTIONS.before);
  await badge(page).waitFor({ state: "detached" });
});

test("a reply from another client keeps a mention in an unopened conversation, until the user is removed", async (t) => {
  const user = "before-closed";
  const page = await logIn(t, user, "");
  await button(page, "Mentions and replies: 1 unread").waitFor();
  await replyElsewhere(user);
  await until(async () => !(await inClient(page)).mentions, "the service counts no mention", PATIENCE_MS);
  await badge(page).waitFor();
  await button(page, "Mentions and replies: 1 unread").waitFor();
  await backend.request("DELETE /groups/{group}/members/{user}", { group: group.slice(2), user });
  await page.locator('#mentions[aria-label="Mentions and replies"]').waitFor();
});

journeyTest("a mention that another device has read is read here too", async (t) => {
  const page = await open(t, "before-reader");
  await openChoir(page);
  await badge(page).waitFor();
  await page
    .locator("campanile-chat")
    .evaluate(({ client }, frame) => client.request(frame), { type: "read", conversation: group, seq: seqs[TARGET] });
  await badge(page).waitFor({ state: "detached" });
});

journeyTest("a scheduled reply keeps a mention unread, although the page is closed when it is sent", async (t) => {
  const user = "before-scheduled";
  const page = await open(t, user);
  await goTo(page, TARGET);
  await line(page, TARGET).locator(".bubble").click({ button: "right" });
  await page.locator("#menu").getByText("Reply", { exact: true }).click();
  await page.locator("#compose textarea").fill("Agreed");
  await button(page, "Send later").click();
  await page.getByRole("button", { name: "Schedule", exact: true }).click();
  await page.getByText("1 scheduled message").waitFor();
  await page.goto("about:blank");
  // It moves the read position as the scheduled one will.
  await replyElsewhere(user);
  await page.goBack();
  await untilRead(page, TARGET);
  await visitMention(page, MENTIONS.before);
});

journeyTest("a jump into another conversation has a way back to the place that was left", async (t) => {
  const { conversations } = await backend.request("GET /users/{user}/conversations", { user: "author" });
  const choir = conversations.find(({ name }) => name === "Choir").conversation;
  await backend.send({ group: choir.slice(2) }, "Rehearsal", { from: "author" });
  const page = await open(t, "wandering");
  await goTo(page, TARGET);
  const origin = await placeOf(page);
  await page.locator("#search").fill("Rehearsal");
  await page.locator("[role=option]:has(mark)").first().click();
  await page.locator("#title", { hasText: "Choir" }).waitFor();
  await page.locator("#search").clear();
  await button(page, "Back to “Tower”").click();
  await untilAt(page, origin);
  await openChoir(page);
  assert.equal(await page.locator("#came-from").isVisible(), false);
});

journeyTest("other devices keep the mention until Mark as read", async (t) => {
  const page = await open(t, "before-menu");
  await button(page, /new messages/).click();
  const held = async () => (await atService("before-menu")).read === seqs[MENTIONS.before] - 1;
  await until(held, "the position is before the mention", PATIENCE_MS);
  assert.equal((await backend.request("GET /users/{user}/unread", { user: "before-menu" })).mentions, 1);
  // The screen still follows new messages.
  await backend.send({ group: group.slice(2) }, "One more", { from: "author" });
  await page.locator(".message", { hasText: "One more" }).waitFor();
  const end = await placeOf(page);
  await row(page, "Choir").click();
  await row(page, "Tower").click();
  await untilAt(page, end);

  await row(page, "Tower").click({ button: "right" });
  await page.getByText("Mark as read").click();
  await page.locator("#next-mention").waitFor({ state: "hidden" });
  await until(() => atService("before-menu").then(({ read, head }) => read === head), "all is read", PATIENCE_MS);
});

journeyTest("the list of mentions marks the unread ones, which it leads to", async (t) => {
  const page = await open(t, "both");
  await button(page, "Mentions and replies: 2 unread").click();
  await page.locator(".mentions .unread").nth(1).waitFor();
  assert.equal(await page.locator(".mentions .badge", { hasText: "@" }).count(), 2);
  await inspect(page, "the list of mentions", { ownColours: true });
  await page.locator(".mentions button", { hasText: `Line ${MENTIONS.after}.` }).click();
  await button(page, "Next mention: 1 unread").waitFor();
  await page.locator(".found").waitFor({ state: "detached" });
  await inspect(page, "the buttons above the messages", { ownColours: true });
  await button(page, "Mentions and replies: 1 unread").click();
  await page.locator(".mentions li:not(.unread)", { hasText: `Line ${MENTIONS.after}.` }).waitFor();
  await page.locator(".mentions .unread", { hasText: `Line ${MENTIONS.before}.` }).click();
  await badge(page).waitFor({ state: "detached" });
});

journeyTest("a conversation keeps its place far back in the history", async (t) => {
  const page = await open(t, "none");
  await button(page, /new messages/).click();
  await page.locator("#day", { hasText: /Today|Yesterday/ }).click();
  await button(page, "The beginning").click();
  await page.locator(".message:focus", { hasText: "Old 0." }).waitFor();
  await page.locator("#scroller").evaluate((scroller) => scroller.scrollBy(0, 333));
  const place = await placeOf(page);
  const day = page.locator("#day:not(.scrolled)");
  assert.equal(await day.evaluate((node) => getComputedStyle(node).opacity), "1", "an earlier day stays visible");
  await row(page, "Choir").click();
  await page.locator("#title", { hasText: "Choir" }).waitFor();
  await row(page, "Tower").click();
  await untilAt(page, place);
});

journeyTest("a conversation that reopens at an earlier place leads to its first unread message", async (t) => {
  // The lines stay today's, also if midnight has passed.
  const page = await open(t, "returning", (page) => page.clock.setSystemTime(began));
  await goTo(page, REPLY);
  const day = page.locator("#day");
  const hasOpacity = (wanted) => () => day.evaluate((node, value) => getComputedStyle(node).opacity === value, wanted);
  await until(hasOpacity("0"), "today gives way to the text", PATIENCE_MS);
  await day.hover();
  await until(hasOpacity("1"), "the pointer finds the day", PATIENCE_MS);
  await day.click();
  await button(page, "The beginning").click();
  await page.locator(".message:focus", { hasText: "Old 0." }).waitFor();
  await row(page, "Choir").click();
  await page.locator("#title", { hasText: "Choir" }).waitFor();
  const { read } = await inClient(page);
  await row(page, "Tower").click();
  await button(page, /new messages/).click();
  await untilFocused(
    line(
      page,
      seqs.findIndex((seq) => seq > read),
    ),
  );
});

journeyTest("a mention in a thread stays unread when the reader jumps past it", async (t) => {
  const thread = seqs[1];
  for (let number = 0; number < 80; number++) {
    const mentions = number % 40 ? undefined : { users: ["in-thread"] };
    await backend.send({ group: group.slice(2) }, `Answer ${number}.`, { from: "author", thread, mentions });
  }
  const page = await open(t, "in-thread");
  await page.locator(".to-thread").click();
  await page
    .locator("#thread")
    .getByRole("button", { name: /new messages/ })
    .click();
  await button(page, "Mentions and replies: 1 unread").waitFor();
  await button(page, "Next mention: 1 unread").click();
  await page.locator("#thread .message:focus", { hasText: "Answer 40." }).waitFor();
  await page.locator('#threads[aria-label="Threads"]').waitFor();
});
