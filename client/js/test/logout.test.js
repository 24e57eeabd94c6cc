import assert from "node:assert/strict";
import { test } from "node:test";
import { send } from "../src/core/writing.js";
import { Engine } from "../src/engine.js";
import { memoryStorage } from "../src/storage.js";

test("what a view hands in after the logout is not stored", async () => {
  const storage = memoryStorage();
  const engine = new Engine({ url: "wss://chat.example", user: "bob", storage });
  function write() {
    engine.act(() => engine.store.setDraft({ user: "alice" }, "A thought"));
    engine.act(() => send(engine.store, { user: "alice" }, "Goodbye"));
    return engine.kept.queued(() => storage.keys("campanile/"));
  }
  assert.equal((await write()).length, 2);
  await engine.logout();
  assert.deepEqual(await write(), []);
});
