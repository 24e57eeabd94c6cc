import assert from "node:assert/strict";
import { test } from "node:test";
import { send } from "../src/core/writing.js";
import { Engine } from "../src/engine.js";
import { memoryStorage } from "../src/storage.js";
import { until } from "./node.js";
import { pretendService } from "./pretended.js";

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

const logouts = ({ heard }) => heard.filter(({ type }) => type === "logout").map(({ login }) => login);
const owed = ({ storage }) => storage.keys("campanile/logouts/");

for (const [way, options] of Object.entries({ token: {}, secret: { password: "a password", stay: true } })) {
  test(`the next user of the device completes a logout that had no connection, with its ${way}`, async (t) => {
    const service = pretendService(t);
    const alice = await service.client(options);
    await service.cut(alice);
    await alice.logout();
    assert.deepEqual(await service.storage.keys("campanile/chat.example/"), []);
    service.isReachable = true;
    await service.client({ user: "carol" });
    await until(async () => !(await owed(service)).length, "nothing is owed");
    const [{ auth, device }] = logouts(service);
    assert.match(auth.token ?? auth.stay.secret, /alice/);
    assert.deepEqual(device, service.heard[0].device);
  });
}

test("an owed logout comes before the same user's next login", async (t) => {
  const service = pretendService(t);
  const alice = await service.client();
  await service.cut(alice);
  await alice.logout();
  Object.assign(service, { isReachable: true, heard: [] });
  await service.client();
  const types = service.heard.map(({ type }) => type).filter((type) => type.startsWith("log"));
  assert.deepEqual([types, await owed(service)], [["login", "logout", "login"], []]);
});

test("a logout between two connections reaches the service at once", async (t) => {
  const service = pretendService(t);
  const alice = await service.client();
  await service.cut(alice);
  service.isReachable = true;
  await alice.logout();
  await until(() => logouts(service).length === 1, "the logout");
});

test("no password is kept for a logout, and no token that has expired", async (t) => {
  const service = pretendService(t);
  const clients = [await service.client({ password: "a password" }), await service.client({ user: "bob" })];
  await service.cut(clients[0]);
  await clients[0].logout();
  assert.deepEqual(await owed(service), []);
  await service.cut(clients[1]);
  Object.assign(service, { isReachable: true, refusal: "token_expired" });
  await clients[1].logout();
  await until(async () => !(await owed(service)).length, "nothing is owed");
});

test("the login that completes a logout says so, and sends nothing else", async (t) => {
  const service = pretendService(t);
  const alice = await service.client();
  await service.cut(alice);
  service.isReachable = true;
  await alice.logout();
  const types = service.heard.filter(({ login }) => login.to_log_out).map(({ type }) => type);
  assert.deepEqual(types, ["login", "logout"]);
});

test("no logout is owed once the service has answered, or after a login elsewhere", async (t) => {
  const service = pretendService(t);
  await (await service.client()).logout();
  const bob = await service.client({ user: "bob" });
  service.end(4505);
  await service.reaches(bob, "closed");
  await bob.logout();
  assert.deepEqual([logouts(service).length, await owed(service)], [1, []]);
});

test("a logout without an answer is kept at once, and forgets the user all the same", async (t) => {
  const service = pretendService(t);
  const alice = await service.client({ password: "a password", stay: true });
  service.ignored = "logout";
  const done = alice.logout();
  await until(async () => (await owed(service)).length, "it is kept");
  assert.equal(alice.getConnection().status, "online");
  service.isReachable = false;
  await done;
  await alice.logout();
  assert.deepEqual([await service.storage.keys("campanile/chat.example/"), (await owed(service)).length], [[], 1]);
});

test("a logout without a token is completed by the same user's next login", async (t) => {
  const service = pretendService(t);
  await service.unconnected({ getToken: () => Promise.reject(new Error("no network")) }).logout();
  await service.client({ user: "carol" });
  assert.deepEqual([logouts(service), (await owed(service)).length], [[], 1]);
  await service.client();
  assert.deepEqual([logouts(service).map(({ auth }) => auth.token), await owed(service)], [["alice.a.token"], []]);
});
