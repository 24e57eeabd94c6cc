import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { forward, resend, send } from "../../src/core/writing.js";
import { checkSendOptions } from "../../src/options.js";
import { BOB, line, message, Talk } from "./talk.js";

const CASES = JSON.parse(readFileSync(new URL("../recipients.json", import.meta.url)));

function talkWith(original) {
  const talk = new Talk();
  talk.up([line(BOB, 1)]);
  talk.store.open(BOB);
  const events = [message(1, "note", original)];
  for (const frame of talk.asked("history")) talk.answer(frame, { type: "history", events, head: 1, as_of_seq: 1 });
  return talk;
}

for (const { name, original, recalled, more, body, sent, refused } of CASES) {
  test(name, (t) => {
    const warn = t.mock.method(console, "warn", () => {});
    const talk = talkWith(original);
    if (recalled) talk.say({ type: "event", conversation: BOB, seq: 2, event: "recalled", target: 1, by: "bob" });
    const content = { kind: "text", text: "reply", ...body };
    const reply = () => send(talk.store, BOB, content, checkSendOptions({ replyTo: 1, more }, content));
    if (refused) return assert.throws(reply, /more\.only_to/);
    reply();
    assert.deepEqual(talk.asked("send")[0].only_to, sent);
    const shown = talk.store.getMessages(BOB).items.map(({ onlyTo }) => onlyTo);
    assert.deepEqual(shown, [original.only_to, sent?.length ? sent : undefined]);
    assert.equal(warn.mock.callCount(), Number((more?.only_to ?? more?.onlyTo)?.length === 0));
  });
}

test("forward rejects a restricted message", () => {
  const talk = talkWith({ only_to: ["alice"] });
  forward(talk.store, { user: "carol" }, { ...talk.store.getMessage(BOB, 1), onlyTo: undefined });
  assert.deepEqual([talk.take("settle")[0].error.name, talk.asked("send")], ["invalid_field", []]);
});

test("a reply leaves out an erased reader", () => {
  const talk = talkWith({ only_to: ["alice", "deleted-user"] });
  send(talk.store, BOB, "reply", { replyTo: 1 });
  assert.deepEqual(talk.asked("send")[0].only_to, ["bob"]);
});

test("after a restore, a reply with unknown readers is not sent again", () => {
  const group = "g:01936f3e-7c00-7000-8000-00000000000a";
  const talk = new Talk();
  talk.up([line(group, 9)]);
  talk.store.down();
  const id = send(talk.store, group, "reply", { replyTo: 1 });
  talk.up([line(group, 9)], { epoch: 2 });
  resend(talk.store, id);
  assert.deepEqual([talk.take("settle").at(-1).error.name, talk.asked("send")], ["event_not_found", []]);
});

test("after a restore, a reply to a recalled message is not sent again", () => {
  const group = "g:01936f3e-7c00-7000-8000-00000000000a";
  const talk = new Talk();
  talk.up([line(group, 1)]);
  talk.store.open(group);
  const events = [message(1, "", { conversation: group, body: undefined, recalled: { by: "bob" } })];
  for (const frame of talk.asked("history")) talk.answer(frame, { type: "history", events, head: 1, as_of_seq: 1 });
  assert.equal(talk.store.getMessage(group, 1).recalledBy, "bob");
  talk.store.down();
  const id = send(talk.store, group, "reply", { replyTo: 1 });
  talk.up([line(group, 1)], { epoch: 2 });
  resend(talk.store, id);
  assert.deepEqual([talk.take("settle").at(-1).error?.name, talk.asked("send")], ["event_not_found", []]);
});
