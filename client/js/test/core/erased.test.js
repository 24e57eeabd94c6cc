import assert from "node:assert/strict";
import { test } from "node:test";
import { change, line, message, Talk } from "./talk.js";

const CHOIR = "g:choir";
const here = { conversation: CHOIR };

function choir() {
  const talk = new Talk();
  talk.up([line(CHOIR, 0)]);
  talk.store.open(CHOIR);
  talk.say(message(1, "hello", { ...here, from: "cleo", mentions: { users: ["bob"] } }));
  talk.say(change(2, "reacted", 1, { ...here, reaction: "secret", on: true }));
  talk.say(change(3, "nickname_changed", undefined, { ...here, user: "bob", nickname: "secret" }));
  talk.say(message(4, "secret", here));
  const kept = () => JSON.stringify([talk.store.getMessages(CHOIR), talk.store.getConversations()]);
  assert.match(kept(), /secret/);
  return { talk, kept };
}

test("an erased author goes at once, and what the group keeps comes back without a name", () => {
  const { talk, kept } = choir();
  talk.say({ type: "signal", ...here, from: "cleo", body: { erased: "bob" } });
  assert.match(kept(), /secret/);
  talk.say({ type: "signal", ...here, from: "deleted-user", body: { erased: "bob" } });
  assert.doesNotMatch(kept(), /bob|secret/);
  assert.match(kept(), /hello/);

  talk.later(5_000);
  const events = [message(4, "stays", { ...here, from: "deleted-user" })];
  talk.answer(talk.asked("history")[0], { type: "history", events, more: false, head: 4, as_of_seq: 4 });
  assert.equal(talk.store.getMessage(CHOIR, 4).text, "stays");
});

test("a kept timeline loses an author who was erased while the client was away", () => {
  const { talk, kept } = choir();
  talk.store.unopen(CHOIR);
  talk.store.down();
  talk.up([line(CHOIR, 4)]);
  talk.later(20);
  const asked = talk.asked("profiles").find(({ users }) => users.includes("bob"));
  talk.answer(asked, { type: "profiles", profiles: [{ user: "bob", name: "deleted-user" }] });
  assert.doesNotMatch(kept(), /bob|secret/);
  assert.match(kept(), /hello/);
});
