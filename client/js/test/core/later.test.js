import assert from "node:assert/strict";
import { test } from "node:test";
import { localText, usualTimes } from "../../../chat/src/schedule/times.js";
import { wireTime } from "../../src/core/later-items.js";
import { createLater, createSaved } from "../../src/index.js";
import { answering } from "./answering.js";
import { BOB, change, message } from "./talk.js";

const when = { at_ms: 9_000, local: "2027-03-28T03:00", zone: "Europe/Berlin" };
const greeting = { to: { user: "bob" }, body: { kind: "text", text: "hi" }, expires_in_ms: 60_000 };
const scheduled = { later_id: "a", when, state: "waiting", message: greeting };
const about = (seq) => ({ conversation: BOB, seq, event: message(seq, "a secret") });
const reminder = { later_id: "b", when: { at_ms: 5_000 }, state: "due", reminder: { ...about(7), note: "answer" } };

function watching(t, create) {
  const node = answering();
  const list = create(node.client);
  t.after(list.subscribe(() => {}));
  return { node, list };
}

test("the later items are read whole, and again after a change, a recall and a new connection", async (t) => {
  const { node, list } = watching(t, createLater);
  await node.answer("later", { items: [scheduled], more: true });
  assert.equal((await node.answer("later", { items: [reminder], more: false })).after, "a");
  const { items, available } = list.get();
  assert.deepEqual(
    [available, ...items.map(({ kind, conversation, message }) => [kind, conversation, message.text])],
    [true, ["reminder", BOB, "a secret"], ["message", BOB, "hi"]],
  );

  node.talk.say({ type: "later_changed" });
  await node.settle();
  node.talk.say(change(101, "recalled", 7));
  await node.answer("later", { items: [scheduled, reminder] });
  assert.equal(list.get().items[0].message, undefined, "an answer from before the recall is not shown");
  await node.answer("later", { items: [scheduled] });
  assert.equal(list.get().items[0], items[1]);

  await node.setStatus("recovering");
  await node.setStatus("online");
  await node.answer("later", { items: [] });
  assert.deepEqual(list.get(), { items: [], loading: false, available: true, error: undefined });
});

test("a change keeps all other fields, and an item that is over gets a new id before the old one goes", async () => {
  const node = answering();
  const later = createLater(node.client);
  const changed = later.change({ id: "a" }, { text: "hello" });
  await node.answer("later", { items: [scheduled] });
  const request = await node.answer("schedule", { item: scheduled });
  const body = { kind: "text", text: "hello" };
  assert.deepEqual([request.later_id, request.replace, request.when], ["a", true, when]);
  assert.deepEqual(request.message, { ...greeting, body, mentions: undefined });
  await changed;

  const again = later.change({ id: "b" }, { when: 20_000 });
  await node.answer("later", { items: [reminder] });
  assert.deepEqual(await node.asked("withdraw_later"), []);
  const { later_id, replace, note, seq, when: next } = await node.answer("remind", { item: reminder });
  assert.deepEqual([later_id.length, replace, note, seq, next], [36, undefined, "answer", 7, { at_ms: 20_000 }]);
  assert.equal((await node.answer("withdraw_later", { type: "done" })).later_id, "b");
  await again;

  const gone = assert.rejects(later.change({ id: "a" }, { when: 1 }), { name: "too_late" });
  await node.answer("later", { items: [] });
  await gone;
});

test("an answer is scheduled in its thread", async () => {
  const node = answering();
  const scheduling = createLater(node.client).schedule({ conversation: BOB, thread: 41 }, "hi", 9_000);
  const { message } = await node.answer("schedule", { item: { ...scheduled, message: { ...greeting, thread: 41 } } });
  assert.deepEqual([message.to, message.thread, (await scheduling).message.thread], [{ user: "bob" }, 41, 41]);
});

test("saved messages go on behind empty pages, and follow the notes and recalls", async (t) => {
  const { node, list } = watching(t, createSaved);
  const saved = (note_seq) => ({ note_seq, time_ms: 1, ...about(note_seq) });
  const page = Array.from({ length: 50 }, (_, place) => saved(90 - place));
  await node.answer("saved", { items: [], before: 200 });
  await node.answer("saved", { items: page, before: 41 });
  list.loadMore();
  assert.equal((await node.answer("saved", { items: [saved(3)] })).before, 41);
  assert.deepEqual([list.get().items.length, list.get().hasMore], [51, false]);

  node.talk.say(change(101, "recalled", 90));
  await node.settle();
  assert.equal(list.get().items[0].message, undefined);
  assert.equal((await node.answer("saved", { items: [] })).before, undefined);
  node.talk.say(message(1, "🔖", { conversation: "p:alice:alice", from: "alice" }));
  await node.answer("saved", { items: [saved(1)] });
  assert.equal(list.get().items.length, 1);
});

test("a morning stays at nine when the clocks change, and the service gets the zone", () => {
  process.env.TZ = "Europe/Berlin";
  const [hour, tomorrow, monday] = usualTimes(Date.parse("2027-03-27T22:30+01:00"));
  assert.equal(localText(hour.time), "2027-03-27T23:30");
  assert.deepEqual(
    [tomorrow.time, tomorrow.when],
    [Date.parse("2027-03-28T09:00+02:00"), { local: "2027-03-28T09:00" }],
  );
  assert.equal(monday.when.local, "2027-03-29T09:00");
  assert.equal(usualTimes(tomorrow.time).length, 2, "on Sunday, tomorrow is Monday");
  assert.equal(usualTimes(monday.time)[2].when.local, "2027-04-05T09:00");
  assert.deepEqual(wireTime(tomorrow.when, "Europe/Berlin"), { local: "2027-03-28T09:00", zone: "Europe/Berlin" });
  for (const zone of [undefined, "Etc/Unknown", "+02:00"])
    assert.deepEqual(wireTime(tomorrow.when, zone), { at_ms: tomorrow.time });
});
