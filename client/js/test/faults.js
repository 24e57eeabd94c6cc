// A client chats through `campanile dev --faults`.
import assert from "node:assert/strict";
import { WebSocket } from "ws";
import { createClient } from "../src/index.js";
import { isFullSize, startNode, until } from "./node.js";

const ROUNDS = 10;
const SEEDS_AT_ONCE = 5;

export function connect(node, user, url = node.client) {
  const chat = createClient({ url, user, getToken: () => node.users[user].token, WebSocket, storage: false });
  chat.open({ user: user === "alice" ? "bob" : "alice" });
  chat.connect();
  return chat;
}

async function chatWithSeed(seed, startAlice) {
  const node = await startNode({ options: [`--faults=${seed}`] });
  const bob = connect(node, "bob");
  const alice = await startAlice(node);
  const textsOfBob = () => bob.getMessages({ user: "alice" }).items.map(({ text }) => text);
  const written = [];
  let verdict;
  try {
    for (let round = 0; round < ROUNDS; round++) {
      const texts = ["a", "b", "c"].map((letter) => `${round} ${letter}`);
      await Promise.all(texts.map(alice.send));
      await until(() => textsOfBob().includes(texts.at(-1)), `seed ${seed}, round ${round}`);
      await bob.send({ user: "alice" }, `${round} answer`);
      written.push(...texts, `${round} answer`);
    }
    await until(() => alice.texts().at(-1) === written.at(-1), "the last answer");
    assert.deepEqual([alice.texts(), textsOfBob()], [written, written]);
  } finally {
    await alice.close();
    bob.close();
    verdict = JSON.parse(await node.stop());
  }
  assert.deepEqual([seed, verdict.remarks, Object.keys(verdict.faults).length], [seed, [], 7]);
}

/** `startAlice` connects to `node.faults.client`, and returns `send`, `texts` and `close`. The journeys try 20 seeds. */
export async function assertNoRemarks(startAlice) {
  const seeds = Array.from({ length: isFullSize ? 20 : 1 }, (_, seed) => seed);
  while (seeds.length) await Promise.all(seeds.splice(0, SEEDS_AT_ONCE).map((seed) => chatWithSeed(seed, startAlice)));
}
