// @ts-check
// The phone core and the node's notifications run the same cases.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { BOB, line, message, Talk } from "./talk.js";

test("a message and its row have the short text of each kind of body", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  const cases = JSON.parse(readFileSync(new URL("../short-texts.json", import.meta.url), "utf8"));
  for (const [place, { body, text }] of cases.entries()) {
    talk.say(message(place + 1, "", { body }));
    const texts = [talk.heard("message")[0].text, talk.store.getConversation(BOB).lastMessage?.text];
    assert.deepEqual(texts, [text, text], JSON.stringify(body));
  }
});
