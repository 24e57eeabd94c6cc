import assert from "node:assert/strict";
import { test } from "node:test";
import * as writing from "../../src/core/writing.js";
import { BOB, line, Talk } from "./talk.js";

/** @param {string} draft */
const marks = (draft) => ({ type: "items_changed", items: [{ item: "marks", conversation: BOB, marks: { draft } }] });
/** @param {Talk} talk */
const draftOf = (talk) => talk.store.getConversation(BOB).draft;
/** @param {Talk} talk */
const saved = (talk) => talk.asked("mark").map(({ draft }) => draft);

/** Alice has written this, and its request is on its way. @param {string} text */
function written(text) {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  talk.store.setDraft(BOB, text);
  talk.later(2_000);
  return { talk, request: talk.asked("mark")[0] };
}

test("a draft is emptied before its message leaves, and its echo does not bring it back", () => {
  const { talk, request } = written("An offer ");
  writing.send(talk.store, BOB, "An offer");
  assert.deepEqual(
    talk.take("ask", ({ type }) => type === "mark" || type === "send").map(({ type, draft }) => [type, draft]),
    [
      ["mark", ""],
      ["send", undefined],
    ],
  );
  talk.answer(request, { type: "done" });
  talk.say(marks("An offer "));
  assert.equal(draftOf(talk), "");
});

test("another message leaves the draft alone, and a text that was never saved costs no request", () => {
  const { talk } = written("An offer");
  writing.send(talk.store, BOB, "👍");
  assert.deepEqual([draftOf(talk), saved(talk)], ["An offer", []]);

  const quick = new Talk();
  quick.up([line(BOB, 0)]);
  quick.store.setDraft(BOB, "ok");
  writing.send(quick.store, BOB, "ok");
  quick.later(2_000);
  assert.deepEqual([draftOf(quick), saved(quick)], ["", []]);
});

test("a draft that is repeated after a refusal does not outlast its message", () => {
  const { talk, request } = written("An offer");
  talk.refuse(request, "overloaded", { retryable: true });
  writing.send(talk.store, BOB, "An offer");
  talk.answer(talk.asked("mark")[0], { type: "done" });
  talk.later(1_000);
  talk.answer(talk.asked("mark")[0], { type: "done" });
  assert.deepEqual(saved(talk), [""]);
});

test("a text that was sent offline is no draft of the next page; a new draft is", () => {
  const { talk, request } = written("An off");
  talk.answer(request, { type: "done" });
  talk.store.down(undefined, talk.now);
  talk.store.setDraft(BOB, "An offer");
  writing.send(talk.store, BOB, "An offer");
  const outbox = talk.take("save");
  for (const [there, shown, asked] of [
    ["An off", "", [""]],
    ["From the phone", "From the phone", []],
  ]) {
    for (const isOutboxFirst of [true, false]) {
      const next = new Talk({ outbox: isOutboxFirst ? structuredClone(outbox) : [] });
      next.up([line(BOB, 0)]);
      next.say(marks(there));
      next.store.outbox.take(structuredClone(outbox), true);
      assert.deepEqual([draftOf(next), saved(next)], [shown, asked]);
    }
  }
  talk.up([line(BOB, 0)]);
  assert.deepEqual(saved(talk), [""], "the same page says so when it is connected again");
});

test("a draft that the service refuses is not replaced by its older one", () => {
  const { talk, request } = written("A very long offer");
  talk.refuse(request, "invalid_field");
  talk.say(marks("A very"));
  assert.equal(talk.store.getConversation(BOB).draft, "A very long offer");
});

test("in a page, a draft is saved only after a pause", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  talk.store.drafts.pauseMs = 4_000;
  for (const text of ["A", "An", "An offer"]) {
    talk.store.setDraft(BOB, text);
    talk.later(3_000);
  }
  assert.deepEqual(saved(talk), []);
  talk.later(1_000);
  assert.deepEqual(saved(talk), ["An offer"]);
});

test("in a page, typing without a pause is saved every ten seconds", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  talk.store.drafts.pauseMs = 4_000;
  const type = (letters) => {
    for (let length = 1; length <= letters; length++) {
      talk.store.setDraft(BOB, "a".repeat(length));
      talk.later(1_000);
    }
  };
  type(8);
  writing.send(talk.store, BOB, "a".repeat(8));
  type(21);
  assert.deepEqual(saved(talk), ["a".repeat(10), "a".repeat(20)]);
});
