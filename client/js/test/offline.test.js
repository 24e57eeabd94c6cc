// The encrypted storage, and the offline copy outside of browsers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { IDBFactory, IDBKeyRange } from "fake-indexeddb";
import { WebSocket } from "ws";
import { createClient } from "../src/index.js";
import { Kept } from "../src/kept.js";
import { sealedStorage } from "../src/offline/sealed.js";
import { browserStorage, memoryStorage } from "../src/storage.js";
import { readQueue } from "../src/tabs.js";
import { startNode, startWay, until } from "./node.js";
import { loadClient } from "./platforms/app.js";
import { REACT_NATIVE } from "./platforms/react-native.js";

function jsonStorage() {
  const inner = memoryStorage();
  return { ...inner, set: (key, value) => inner.set(key, JSON.parse(JSON.stringify(value))) };
}

test("an unsent message and its file are encrypted, and a client without the option still sends them", async () => {
  globalThis.IDBKeyRange = IDBKeyRange;
  const storage = browserStorage(new IDBFactory());
  const text = "secret".repeat(800_000);
  for (const user of ["alice", "bob"]) {
    const kept = new Kept(storage, user, true);
    kept.save({ id: "1", frame: "secret", upload: {}, file: new Blob([text], { type: "text/plain" }) });
    await kept.allActs();
  }
  assert.deepEqual(await storage.keys("alice"), [
    "alice/sealed/files/1",
    "alice/sealed/key",
    "alice/sealed/outbox/all/1",
  ]);
  assert.equal((await storage.get("alice/sealed/key")).extractable, false);
  assert.ok(!(await (await storage.get("alice/sealed/files/1")).file.text()).includes("secret"));
  assert.ok(!Buffer.from((await storage.get("alice/sealed/outbox/all/1")).data).includes("secret"));

  await new Kept(storage, "bob").forget();
  assert.deepEqual(await storage.keys("bob"), []);
  const kept = new Kept(storage, "alice");
  const [{ frame, file }] = (await kept.queued(() => readQueue(kept))).messages;
  assert.deepEqual([frame, file.type, (await file.text()) === text], ["secret", "text/plain", true]);
});

test("a record that is damaged, newer or moved reads as missing, and a damaged key is replaced", async () => {
  const storage = memoryStorage();
  const sealed = await sealedStorage(storage, "alice");
  const name = "alice/copy/main";
  await sealed.set("alice/copy/shop", "other");
  for (const damage of [
    (value) => storage.set(name, { ...value, data: value.data.toReversed() }),
    (value) => storage.set(name, { ...value, version: 2 }),
    async () => storage.set(name, await storage.get("alice/copy/shop")),
    () => storage.set("alice/sealed/key", "rubbish"),
    () => storage.set(name, "rubbish"),
  ]) {
    await sealed.set(name, "secret");
    assert.equal(await sealed.get(name), "secret");
    await damage(await storage.get(name));
    assert.equal(await sealed.get(name), undefined);
  }
});

test("in a full storage the copy gives way, and one that cannot keep a key gets no copy", async (t) => {
  const inner = memoryStorage();
  const refuse = () => Promise.reject(new Error("refused"));
  const set = async (key, value) => ((await inner.get("alice/copy/main")) ? refuse() : inner.set(key, value));
  const sealed = await sealedStorage({ ...inner, set }, "alice");
  await sealed.set("alice/copy/main", "copy");
  await sealed.set("alice/outbox/one/1", "answer");
  assert.deepEqual(
    [await sealed.get("alice/copy/main"), await sealed.get("alice/outbox/one/1")],
    [undefined, "answer"],
  );

  const warn = t.mock.method(console, "warn", () => {});
  for (const storage of [jsonStorage(), { get: refuse }])
    assert.equal(await sealedStorage(storage, "alice"), undefined);
  assert.match(warn.mock.calls[0].arguments[0], /encrypted: true/);
});

test("a phone reads offline until another device logs it out", async (t) => {
  const node = await startNode();
  const way = await startWay(node.client);
  const login = { user: "alice", getToken: () => node.users.alice.token };
  const desk = createClient({ ...login, url: node.client, WebSocket });
  const storage = { ...jsonStorage(), encrypted: true };
  const app = loadClient(REACT_NATIVE);
  const [first, second] = [1, 2].map(() => app.createClient({ ...login, url: way.url, storage, offline: true }));
  t.after(() => {
    for (const one of [desk, first, second, way]) one.close();
    return node.stop();
  });
  const stored = async () => JSON.stringify(await Promise.all((await storage.keys("")).map(storage.get)));
  desk.connect();
  const { conversation, seq } = await desk.send({ user: "bob" }, "Wrong chat");
  await desk.send(conversation, "At nine");
  first.connect();
  await until(async () => (await stored()).includes("Wrong chat"), "it is stored");
  first.close();

  way.block();
  await desk.recall(conversation, seq);
  second.connect();
  await until(() => second.getMessages(conversation).items.at(-1)?.text === "At nine", "it is shown");
  way.allow();
  await until(async () => !(await stored()).includes("Wrong chat"), "the recall reaches it");
  assert.match(await stored(), /At nine/);

  await desk.request({ type: "revoke_logins", which: { device: await storage.get("campanile/device") } });
  await until(async () => (await storage.keys("")).length === 1, "only the device's id stays");
});

test("a message is stored without waiting for a read, which a page that is left never gets", async () => {
  const storage = { ...memoryStorage(), get: () => new Promise(() => {}) };
  new Kept(storage, "alice").save({ id: "1" });
  await new Promise(setImmediate);
  assert.deepEqual(await storage.keys(""), ["alice/outbox/all/1"]);
});
