import assert from "node:assert/strict";
import { test } from "node:test";
import { betweenDays } from "../../../chat/src/search/filters.js";
import { excerpt, nameParts } from "../../../chat/src/search/marks.js";
import { hitOf, searchFrame } from "../../src/core/hits.js";
import { shown } from "../../src/core/message.js";
import { createSearch } from "../../src/index.js";
import { answering } from "./answering.js";
import { BOB, change, message } from "./talk.js";

const hit = (seq, more) => ({ message: message(seq, "The price list", more), marks: { text: [[4, 9]] } });
const written = (parts) => parts.map(({ text, marked }) => (marked ? `[${text}]` : text)).join("");

function searching(t) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const node = answering();
  const search = createSearch(node.client);
  t.after(search.subscribe(() => {}));
  const rest = () => t.mock.timers.tick(250);
  return {
    node,
    search,
    rest,
    seqs: () => search.get().hits.map((one) => one.message.seq),
    find(text) {
      search.find({ text });
      rest();
    },
  };
}

test("only a missing cursor ends a search, and more hits come when they are asked for", async (t) => {
  const { node, search, find, seqs } = searching(t);
  find("price");
  await node.answer("search", { hits: [], cursor: "a" });
  await node.answer("search", { hits: [hit(99)], cursor: "a" });
  assert.deepEqual([seqs(), search.get().loading], [[99], true]);
  const full = Array.from({ length: 19 }, (_, place) => hit(98 - place));
  assert.equal((await node.answer("search", { hits: full, cursor: "b" })).limit, 19);
  assert.deepEqual([seqs().length, search.get().hasMore, await node.asked("search")], [20, true, []]);

  search.loadMore();
  await node.answer("search", "internal");
  assert.deepEqual([seqs().length, search.get().error.name], [20, "internal"]);
  search.loadMore();
  const { text, cursor } = await node.answer("search", { hits: [] });
  assert.deepEqual([text, cursor], ["price", "b"]);
  const { loading, hasMore, error } = search.get();
  assert.deepEqual([seqs().length, loading, hasMore, error], [20, false, false, undefined]);
});

test("one request is on its way at a time, and only the newest text is searched", async (t) => {
  const { node, search, find, seqs } = searching(t);
  search.find({ text: "p" });
  find("pr");
  const [first] = await node.asked("search");
  find("pri");
  find("price");
  assert.deepEqual([first.text, await node.asked("search")], ["pr", []]);
  node.talk.answer(first, { hits: [hit(1)], cursor: "a" });
  const { text, cursor } = await node.answer("search", { hits: [hit(2)] });
  assert.deepEqual([text, cursor, seqs()], ["price", undefined, [2]]);
  search.refresh();
  find("price");
  await node.answer("search", { hits: [] });
  assert.deepEqual(seqs(), []);
});

test("a hit goes when it is recalled, also before its answer, and when it expires, is deleted, edited or left", async (t) => {
  const { node, find, rest, seqs } = searching(t);
  const say = (frame) => {
    node.talk.say(frame);
    return node.settle();
  };
  find("price");
  await say(change(101, "recalled", 6));
  await node.answer("search", { hits: [hit(6), hit(5), hit(4, { expires_ms: 1_000 }), hit(3), hit(2), hit(1)] });
  await say(change(102, "recalled", 5));
  assert.deepEqual(seqs(), [4, 3, 2, 1]);
  t.mock.timers.tick(750);
  await say({ type: "deleted_for_me", conversation: BOB, first: 3, last: 3 });
  assert.deepEqual(seqs(), [2, 1]);
  await say(change(103, "edited", 2, { body: { kind: "text", text: "Other words" } }));
  rest();
  await node.answer("search", { hits: [], cursor: "a" });
  assert.deepEqual(seqs(), [2, 1], "the user keeps the place");
  await node.answer("search", { hits: [hit(1)] });
  assert.deepEqual(seqs(), [1]);
  await say({ type: "conversation_removed", conversation: BOB });
  assert.deepEqual(seqs(), []);
});

test("offline the loaded messages are searched; a new connection searches again", async (t) => {
  const { node, search, find, rest, seqs } = searching(t);
  node.client.search = () => [shown(message(7, "Price (net)"), "alice")];
  await node.setStatus("recovering");
  find("price (");
  assert.deepEqual([written(search.get().hits[0].parts), search.get().onlyLoaded], ["[Price (]net)", true]);
  await node.setStatus("online");
  rest();
  await node.answer("search", { hits: [hit(1)] });
  assert.deepEqual([seqs(), search.get().onlyLoaded], [[1], false]);
  find("not begun");
  await node.answer("search", "not_a_member");
  assert.deepEqual([seqs(), search.get().error], [[], undefined]);
});

test("a query is one that the service takes, and marks are found in any field", () => {
  const { client } = answering();
  assert.equal(searchFrame(client, { text: "  ", files: false, from: "" }), undefined);
  assert.equal(searchFrame(client, { text: "鐘".repeat(100) }).text, "鐘".repeat(85));
  assert.equal(searchFrame(client, { text: "a\ud83d" }).text, "a");
  assert.equal(searchFrame(client, { target: { user: "bob" } }).conversation, BOB);
  const body = { kind: "merged", title: "Chat", items: [{ body: { kind: "file", name: "🔔 plan.pdf" } }] };
  const found = { message: message(1, "", { body }), marks: { "items.0.body.name": [[3, 7]] } };
  assert.equal(written(hitOf(found, "alice").parts), "🔔 [plan].pdf");
});

test("a row shows the text around the first mark, and names are marked as people type them", () => {
  const around = (before, after) =>
    written(excerpt([before, "88412", after].map((text, place) => ({ text, marked: place === 1 }))));
  assert.equal(around("Good morning! The chair of my\norder **", "** broke"), "…of my order [88412] broke");
  assert.equal(around("🔔".repeat(30), ""), `…${"🔔".repeat(15)}[88412]`);
  assert.equal(around("", " x".repeat(9_000)).length, 162);
  assert.equal(written(nameParts("Jürgen Mu\u0308ller", "mull jur")), "[Jür]gen [Mu\u0308ll]er");
  assert.equal(written(nameParts("Anna Nash", "@na")), "Anna [Na]sh");
});

test("a filter of days has both of them, in the user's zone", () => {
  const march = { since: new Date(2026, 2, 1).getTime(), before: new Date(2026, 3, 1).getTime() };
  assert.deepEqual(betweenDays("2026-03-01", "2026-03-31").query, march);
  assert.deepEqual(betweenDays("2026-03-31", "2026-03-01").query, march);
  assert.deepEqual(betweenDays("", "2026-03-31").query, { since: undefined, before: march.before });
});
