// Python reads the same cases.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Chains } from "../src/chains.js";
import { Handling } from "../src/handling.js";
import { derivedId, newId } from "../src/ids.js";

const CASES = JSON.parse(readFileSync(new URL("chain-cases.json", import.meta.url)));
const SENT_MS = 1_000_000;

function answer(seq, reply_to, more) {
  return { conversation: "g:1", seq, reply_to, time_ms: SENT_MS, client_msg_id: derivedId(seq), ...more };
}

/** Its answers have the seqs from 2 on. */
function chainOf(length) {
  const chains = new Chains();
  for (let seq = 2; seq <= length + 1; seq += 1) chains.add(answer(seq, seq - 1));
  return chains;
}

for (const { name, chainMax, answersEach, answers } of CASES.ends) {
  test(name, () => {
    const chains = new Chains(chainMax);
    const sent = [answer(2, 1)];
    for (const message of sent) {
      if (!chains.add(message) || sent.length > answers) continue;
      for (let count = 0; count < answersEach; count += 1) sent.push(answer(sent.length + 2, message.seq));
    }
    assert.equal(sent.length, answers);
  });
}

test("a pause grows with the chain, and begins when its message was sent", () => {
  for (const { length, ageMs, pauseMs } of CASES.pauses) {
    const paused = chainOf(length).pauseMs(answer(length + 1, length), SENT_MS + ageMs);
    assert.equal(paused, pauseMs, `answer ${length} after ${ageMs} ms`);
  }
});

test("a person's reply and another conversation are no part of a chain", () => {
  for (const more of [{ client_msg_id: newId() }, { conversation: "g:2" }]) {
    const chains = chainOf(100);
    const message = answer(102, 101, more);
    assert.deepEqual([chains.add(message), chains.pauseMs(message, SENT_MS)], [true, 0]);
  }
});

test("a message that pauses holds up no other conversation, and is left to the next run", async () => {
  const handled = [];
  let handling;
  await new Promise((onDone) => {
    handling = new Handling({
      handle: ({ conversation }) => handled.push(conversation),
      pauseMs: ({ conversation }) => (conversation === "g:slow" ? 3_600_000 : 0),
      onDone,
      attempts: 1,
      concurrency: 1,
    });
    for (const conversation of ["g:slow", "g:other"]) handling.take(answer(1, 0, { conversation }));
  });
  await handling.stop(3_600_000);
  assert.deepEqual(handled, ["g:other"]);
  assert.deepEqual(handling.positions({ "g:slow": 1, "g:other": 1 }), { "g:slow": 0, "g:other": 1 });
});
