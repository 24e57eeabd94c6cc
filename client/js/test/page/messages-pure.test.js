// Formats, pasted links, albums, colours, pins and readers, without a browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { tilesOf } from "../../../chat/src/reading/albums.js";
import { coloured } from "../../../chat/src/reading/colours.js";
import { isLong } from "../../../chat/src/reading/folding.js";
import { watchPins } from "../../../chat/src/reading/pins.js";
import { hasReaders, loadReaders } from "../../../chat/src/reading/readers.js";
import { openFence, toggled } from "../../../chat/src/writing/formats.js";
import { shortcutOf } from "../../../chat/src/writing/keys.js";
import { pasted } from "../../../chat/src/writing/pasted.js";

/** The selection stands between « and ». */
const selected = (text) => ({ text: text.replace(/[«»]/g, ""), start: text.indexOf("«"), end: text.indexOf("»") - 1 });

function press(format, written) {
  const before = selected(written);
  const { start, end, text, select: [from, to] = [text.length, text.length] } = toggled(format, before);
  const middle = `${text.slice(0, from)}«${text.slice(from, to)}»${text.slice(to)}`;
  return before.text.slice(0, start) + middle + before.text.slice(end);
}

test("a format is given, and taken away by a second press", () => {
  for (const [format, before, after, undone = before] of [
    ["strong", "a «bell» rings", "a **«bell»** rings"],
    ["strong", "a« bell »rings", "a **«bell»** rings", "a «bell» rings"],
    ["strong", "Gr«»üße", "**«Grüße»**", "«Grüße»"],
    ["strong", "请看«价格»表", "请看**«价格»**表"],
    ["strong", "a «»", "a **«»**"],
    ["strong", "«- a\n\n- b»", "«- **a**\n\n- **b**»"],
    ["strong", "«a **b** 2**8»", "**«a b 2**8»**", "«a b 2**8»"],
    ["em", "**«a»**", "**_«a»_**"],
    ["em", "«Note»: this", "*«Note»*: this"],
    ["em", "«snake_case_name»", "_«snake_case_name»_"],
    ["em", "好，今天«开会»了。", "好，_«今天开会了»_。", "好，«今天开会了»。"],
    ["code", "«echo `date`»", "```\n«echo `date`»\n```"],
    ["s", "«no»", "~~«no»~~"],
    ["code", "`a` «b» `c`", "`a` `«b»` `c`"],
    ["code", "«a\n b»", "```\n«a\n b»\n```"],
    ["pre", "«»", "```\n«»\n```"],
    ["ol", "x\n«a\nb»", "x\n«1. a\n2. b»"],
    ["ul", "«»", "- «»"],
    ["blockquote", "a«»", "> a«»"],
  ]) {
    assert.equal(press(format, before), after);
    assert.equal(press(format, after), undone);
  }
  assert.equal(press("strong", "**two words «»**"), "**two words** «»");
  assert.equal(press("em", "a_b _two words«»_"), "a_b _two words_«»");
  assert.equal(press("a", "«plan»"), "[plan](«https://»)");
});

test("a code block is open from its fence to the next", () => {
  for (const text of ["```", "see ```js\na", "```a b", "````\n```\n"]) assert.ok(openFence(text), text);
  for (const text of ["```\na\n```", "run ```a b```", "type ``` first", "\\```"]) assert.ok(!openFence(text), text);
});

test("shortcuts work in every layout, and leave AltGr and a Mac's Ctrl alone", () => {
  const bold = { key: "b", code: "KeyN", ctrlKey: true };
  assert.equal(shortcutOf(bold, false), "B");
  assert.equal(shortcutOf({ ...bold, key: "и", code: "KeyB" }, false), "B");
  assert.equal(shortcutOf({ ...bold, key: "(", code: "Digit8", shiftKey: true }, false), "Shift+8");
  assert.equal(shortcutOf({ ...bold, altKey: true }, false), undefined);
  assert.equal(shortcutOf(bold, true), undefined);
});

test("pasted text keeps the addresses of its links, and all else as it is", () => {
  const site = "https://example.org/";
  const a = (name, href = site) => `<a title="a > b"\nhref="${href}">${name}</a>`;
  for (const [plain, html, expected = plain, field = "«»"] of [
    ["here or here.", `<style>here</style><!--x-->here or ${a("<b>here</b>")}.`, `here or [here](${site}).`],
    [
      "1. Q & Ä\n2. [b]",
      `<li>${a("Q&nbsp;&amp;\n&#196;")}<li>${a("[b]")}`,
      `1. [Q & Ä](${site})\n2. [\\[b\\]](${site})`,
    ],
    ["🔔 x", `🔔 ${a("x", `${site}a)?b&amp;c`)}`, `🔔 [x](${site}a%29?b&c)`],
    ["example.org", a("example.org")],
    [site, a("example")],
    ["x y", a("x", "javascript:void(0)") + a("y", "/y")],
    ["x", a("x"), "x", "```\n«»"],
    [site, "", `[plan](${site}) `, "the «plan »is"],
    [site, "", site, "[plan](«https://»)"],
    [site, "", site, "«example.com»"],
  ])
    assert.equal(pasted({ plain, html }, selected(field)), expected);
});

test("pictures that one person sends together fill whole lines", () => {
  const picture = { type: "message", from: "bob", time: 1_000, attachment: { kind: "image" }, body: {} };
  function widths(changes, firstUnread) {
    const items = changes.map((more, id) => ({ ...picture, id, ...more }));
    const tiles = tilesOf(items, firstUnread);
    return items.map(({ id }) => tiles.get(id)?.[3] ?? "-").join("");
  }
  for (const expected of ["-", "22", "333", "2222", "22333", "2222333", "333333333333-"])
    assert.equal(widths([...expected].map(() => ({}))), expected);
  assert.equal(widths([{ replyTo: 1 }, {}, {}, { body: { text: "Look" } }, {}]), "1221-");
  assert.equal(widths([{}, {}, {}], 1), "-22");
  for (const other of [{ from: "eve" }, { time: 200_000 }, { attachment: undefined }, { answers: {} }, { error: {} }])
    assert.equal(widths([{}, {}, other, {}]), "22--");
});

test("a text is long by what is shown of it", () => {
  const texts = [
    "a\n".repeat(30),
    "钟".repeat(1_000),
    "a\n".repeat(20),
    `[a](https://example.org/${"x".repeat(3_000)})`,
  ];
  assert.deepEqual(texts.map(isLong), [true, true, false, false]);
});

test("colours change no letter of the code", () => {
  for (const [language, code, kinds] of [
    ["JS", 'let a1 = "// \\"" + 2; // if', "keyword string number comment"],
    ["rust", "fn a<'b>(c: &'b u8)", "keyword"],
    ["sql", "SELECT 'a' -- b", "keyword string comment"],
    ["sh", "echo $# # a", "comment"],
    ["prose", "if 1", ""],
  ]) {
    const pieces = coloured(code, language);
    assert.equal(pieces.map(({ text }) => text).join(""), code);
    assert.equal(pieces.flatMap(({ kind }) => kind || []).join(" "), kinds);
  }
});

test("pins drop an overtaken answer, expire offline, and are read again with the next connection", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const state = { status: "online", now: 0 };
  const asked = [];
  const listen = (name, listener) => Object.assign(state, { [name]: listener }) && (() => {});
  const client = {
    on: listen,
    subscribe: (listener) => listen("changed", listener),
    request: () => new Promise((resolve) => asked.push(resolve)),
    getConnection: () => state,
    getServiceTime: () => state.now,
    getConversation: () => ({ head: 9 }),
    getMessage: () => ({ pinned: false }),
  };
  const answer = (...events) => turn(asked.shift()({ events }));
  let shown;
  t.after(watchPins(client, "g:1", (pins) => (shown = pins.map(({ seq }) => seq))));
  state.outdated({ conversation: "g:1", first: 1, last: 1, gone: true });
  await answer({ seq: 1, body: {} });
  assert.deepEqual(shown, []);
  await answer({ seq: 2, body: {} }, { seq: 3 }, { seq: 4, body: {}, expires_ms: 500 });
  assert.deepEqual(shown, [4, 2]);
  state.outdated({ conversation: "g:1", first: 8, last: 8, gone: false });
  assert.equal(asked.length, 0, "an edit of another message costs no request");

  Object.assign(state, { status: "recovering", now: 500 }).changed();
  t.mock.timers.tick(500);
  assert.deepEqual(shown, [2]);
  Object.assign(state, { status: "online" }).changed();
  await answer();
  assert.deepEqual(shown, []);
});

test("the readers of a large group come in pages, without those who have only received the message", async () => {
  const members = Array.from({ length: 350 }, (_, place) => ({ user: `u${100 + place}`, read: place < 200 ? 4 : 5 }));
  async function request({ after = "", limit }) {
    const rest = members.filter(({ user }) => user > after);
    return { read: 150, readers: rest.slice(0, limit), more: rest.length > limit };
  }
  const client = { user: "u300", request };
  const message = { conversation: "g:1", seq: 5, from: "u300" };
  const first = await loadReaders(client, message);
  const second = await loadReaders(client, message, first.next);
  assert.deepEqual([first.count, first.users.length, second.users.length, second.next], [149, 99, 50, undefined]);
  for (const other of [{ from: "bob" }, { thread: 2 }, { threadless: true }, { conversation: "p:a:b" }])
    assert.equal(hasReaders(client, { ...message, ...other }), false);
});
