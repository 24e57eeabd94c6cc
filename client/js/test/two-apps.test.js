import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../src/engine.js";
import { memoryStorage } from "../src/storage.js";
import { readQueue } from "../src/tabs.js";

const unsent = async (kept) => (await kept.queued(() => readQueue(kept))).messages;

/** What an older client has left for "bob". Returns each app's view of it. */
async function left(values) {
  const storage = memoryStorage();
  for (const [key, value] of Object.entries(values)) await storage.set(`campanile/chat.example/bob/${key}`, value);
  return (app) => new Engine({ url: "wss://chat.example", user: "bob", app, stay: true, storage }).kept;
}

test("the login and the unsent messages of an older client go on", async () => {
  const shop = (await left({ "stay/shop": "secret", "outbox/tab/1": { id: "1" } }))("shop");
  assert.equal(await shop.secret("shop"), "secret");
  assert.deepEqual(await unsent(shop), [{ id: "1" }]);
});

test("a user of another app with the same id keeps login and messages", async () => {
  const keptOf = await left({ "stay/shop": "one", "stay/main": "other", "outbox/tab/1": { id: "1" } });
  const [shop, main] = ["shop", "main"].map(keptOf);
  assert.deepEqual([await shop.secret("shop"), await unsent(shop)], ["one", []]);
  await shop.forget();
  assert.deepEqual([await main.secret("main"), await unsent(main)], ["other", [{ id: "1" }]]);
});
