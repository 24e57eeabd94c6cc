import assert from "node:assert/strict";
import { test } from "node:test";
import { unreadByPart } from "../../../chat/src/folders/parts.js";
import { arrange, loadConversations, setFolder } from "../../src/core/folders.js";
import { BOB, change, line, message, Talk } from "./talk.js";

const CAROL = "p:alice:carol";
const changed = (talk, ...items) => talk.say({ type: "items_changed", items });
const arrangement = (value) => ({ item: "arrangement", conversation: BOB, arrangement: value });

test("a late answer to sync does not undo what was pushed meanwhile", () => {
  const talk = new Talk();
  const marks = (value, version) => ({ item: "marks", conversation: BOB, marks: value, version });
  talk.up([line(BOB, 4)]);
  const [sync] = talk.asked("sync");
  changed(talk, marks({ pinned: true, muted_until_ms: 9 }, 2));
  talk.answer(sync, { type: "synced", items: [marks({ muted_until_ms: 9 }, 1)], version: 1 });
  assert.equal(talk.store.getConversation(BOB).pinned, true);
});

test("a message brings an archived conversation back, unless it is to stay", () => {
  const talk = new Talk();
  const shelf = () => talk.store.getConversation(BOB).shelf;
  talk.up([line(BOB, 4, { shelf: "archive", last_message: message(4, "Bye") })]);
  assert.equal(shelf(), "archive", "before the answer to sync");
  const [sync] = talk.asked("sync");
  assert.equal(sync.list, true);
  talk.answer(sync, { type: "synced", items: [arrangement({ shelf: "archive", returns_after: 4 })] });
  talk.say(change(5, "reacted", 4, { reaction: "👍", on: true }));
  assert.equal(shelf(), "archive");
  talk.say(message(6, "One more thing"));
  assert.equal(shelf(), "main");

  const returnsAfter = (wish) => {
    arrange(talk.store, BOB, wish);
    const [request] = talk.asked("arrange");
    talk.answer(request, { type: "done" });
    return request.returns_after;
  };
  const wishes = [{ shelf: "hidden" }, { shelf: "archive", stay: true }, { shelf: "main" }, { folders: [] }];
  assert.deepEqual(wishes.map(returnsAfter), [6, undefined, undefined, undefined]);
  changed(talk, { item: "marks", conversation: BOB, marks: { muted_until_ms: talk.now + 1 } });
  assert.equal(returnsAfter({ shelf: "archive" }), undefined, "a muted one stays");
  changed(talk, arrangement({ shelf: "archive" }));
  talk.say(message(7, "Hello?"));
  assert.equal(shelf(), "archive");
  changed(talk, arrangement(undefined));
  assert.equal(shelf(), "main");
});

test("folders have their order, and a conversation names only those that exist", () => {
  const talk = new Talk();
  talk.up([line(BOB, 1)]);
  const folder = (id, value) => ({ item: "folder", id, folder: value });
  changed(talk, arrangement({ folders: ["b", "c"] }));
  changed(talk, folder("c", { name: "Work" }), folder("b", { name: "Home", order: 7 }), folder("a", { name: "Club" }));
  assert.equal(talk.store.list.folders.map(({ name }) => name).join(), "Club,Work,Home");
  assert.deepEqual(talk.store.getConversation(BOB).folders, ["b", "c"]);
  changed(talk, folder("c", undefined));
  assert.deepEqual(talk.store.getConversation(BOB).folders, ["b"]);

  setFolder(talk.store, { name: "New" });
  setFolder(talk.store, { id: "b", name: "Family" });
  assert.equal(
    talk
      .asked("set_folder")
      .map(({ folder, order }) => `${folder} ${order}`)
      .join(),
    "id-1 8,b 7",
  );
});

test("old conversations of the archive are loaded, and what is unread in them counts once", () => {
  const talk = new Talk();
  talk.up([line(BOB, 9), { conversation: CAROL, live_after: 2, head: 2 }]);
  loadConversations(talk.store, { shelf: "archive" });
  talk.answer(talk.asked("recent_conversations")[0], { items: [], cursor: "next" });
  const [second] = talk.asked("recent_conversations");
  assert.deepEqual([second.shelf, second.cursor], ["archive", "next"]);
  talk.answer(second, { items: [line(CAROL, 2, { shelf: "archive", read: 0, unread: 2 }).item] });
  const counts = [
    { conversation: CAROL, unread: 2, head: 2 },
    { conversation: "g:other", unread: 3, head: 3 },
  ];
  talk.answer(talk.asked("unread_counts")[0], { counts });
  assert.equal(talk.store.getConversation(CAROL).shelf, "archive");
  assert.equal(talk.store.getUnread().messages, 5);
});

test("the parts of the list count what is unread and not muted", () => {
  const one = (shelf, more) => ({ shelf, folders: ["work"], unread: 3, mentions: 0, mutedUntil: 0, ...more });
  const all = [one("main", { mutedUntil: 9 }), one("archive"), one("hidden")];
  assert.deepEqual(Object.fromEntries(unreadByPart(all, 1)), { main: 0, work: 1, archive: 1, hidden: 1 });
});
