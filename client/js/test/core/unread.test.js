import assert from "node:assert/strict";
import { test } from "node:test";
import { edit } from "../../src/core/writing.js";
import { BOB, change, line, Talk } from "./talk.js";

const unread = (id, head) => line(id, head, { read: head - 1, unread: 1 });

test("an edit passes its mentions, and the count follows an edit of an unread message", () => {
  const talk = new Talk();
  talk.up([unread(BOB, 5)]);
  edit(talk.store, BOB, 3, "@bob", { users: ["bob"] });
  assert.deepEqual(talk.asked("edit")[0].mentions, { users: ["bob"] });
  talk.say(change(6, "edited", 5, { body: { kind: "text", text: "@alice" } }));
  const { item } = line(BOB, 6, { read: 4, unread: 1, mentions: 1 });
  talk.answer(talk.asked("recent_conversations")[0], { items: [item] });
  assert.equal(talk.store.getUnread().mentions, 1);
});

test("the list keeps 2,200 conversations, and an unread one leaves last", () => {
  const talk = new Talk();
  talk.up([]);
  for (let n = 1; n <= 2_211; n++) talk.say({ type: "conversation_added", ...(n === 1 ? unread : line)(`g:${n}`, n) });
  const { items, full } = talk.store.getConversations();
  assert.deepEqual([items.length, items.at(-2).id, items.at(-1).id, full], [2_200, "g:13", "g:1", true]);
});

test("a conversation that is not loaded is asked for when another device marks it unread", () => {
  const talk = new Talk();
  talk.up([line(BOB, 3), { conversation: "g:old", live_after: 1, head: 1 }]);
  const items = [{ version: 1, item: "marks", conversation: "g:old", marks: { unread: true } }];
  talk.say({ type: "items_changed", items, version: 1 });
  const [asked] = talk.asked("recent_conversations");
  assert.deepEqual(asked.only, ["g:old"]);
  talk.answer(asked, { items: [line("g:old", 1).item] });
  assert.equal(talk.store.getConversations().items.find(({ id }) => id === "g:old").unread, 1);
});
