import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { forward, send } from "../../src/core/writing.js";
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
  forward(talk.store, { user: "carol" }, talk.store.getMessage(BOB, 1));
  assert.deepEqual([talk.take("settle")[0].error.name, talk.asked("send")], ["invalid_field", []]);
});
