// One device, one service and one user id in several apps.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Kept } from "../src/kept.js";
import { memoryStorage } from "../src/storage.js";
import { until } from "./node.js";
import { appOf, pretendService, tokenFor } from "./pretended.js";

const BOB = { user: "bob" };
const SHORT = "campanile/chat.example/alice";
const noToken = () => Promise.reject(new Error("no network"));
const LOGINS = {
  token: (app) => ({ getToken: () => tokenFor(app) }),
  "token with a list": (app) => ({ getToken: () => tokenFor([app]) }),
  "token with app": (app) => ({ app, getToken: () => tokenFor(app) }),
  "token with a label": (app) => ({ app: "label", getToken: () => tokenFor(app) }),
  password: (app) => ({ app, password: "a password", stay: true }),
};
const sent = ({ heard }) =>
  heard.filter(({ type }) => type === "send").map(({ login, body }) => `${body.text} in ${appOf(login.auth)}`);
const shown = (chat) => chat.getMessages(BOB).items.filter(({ from }) => from === "alice");

/** Leaves a message in the storage. */
async function leave(service, options, text) {
  service.isReachable = false;
  const chat = service.unconnected(options);
  chat.send(BOB, text);
  chat.connect();
  await service.reaches(chat, "recovering");
  chat.close();
  service.isReachable = true;
}

for (const [way, login] of Object.entries(LOGINS)) {
  for (const [first, second] of [
    ["north", "south"],
    ["main", "south"],
    ["north", "main"],
  ]) {
    test(`${way}: the outbox of ${first} outlives a session of ${second}`, async (t) => {
      const service = pretendService(t);
      await leave(service, login(first), "note");
      const other = await service.client(login(second));
      assert.deepEqual([shown(other), other.getAccount().app], [[], second]);
      await other.logout();
      await service.client(login(first));
      assert.deepEqual(sent(service), [`note in ${first}`]);
    });
  }
}

for (const [copies, app, outcome] of [
  [["north"], "north", "sent"],
  [["north"], "south", undefined],
  [["north"], "main", undefined],
  [["main"], "main", "sent"],
  [["main"], "north", undefined],
  [["north", "south"], "south", "failed"],
  [["north", "main"], "main", "failed"],
  [[], "main", "sent"],
  [[], "north", "failed"],
]) {
  test(`a released outbox beside copies of [${copies}] is ${outcome ?? "hidden"} in ${app}`, async (t) => {
    const service = pretendService(t);
    const frame = { to: BOB, body: { kind: "text", text: "note" } };
    await service.storage.set(`${SHORT}/outbox/all/1`, {
      id: "1",
      user: "alice",
      conversation: "p:alice:bob",
      time: 1,
      frame,
    });
    for (const one of copies) await service.storage.set(`${SHORT}/copy/${one}`, { source: { app: one } });
    const chat = await service.client(LOGINS.token(app));
    await until(() => shown(chat)[0]?.status !== "sending", "an outcome");
    assert.equal(shown(chat)[0]?.status, outcome);
    assert.equal(sent(service).length, Number(outcome === "sent"));
    if (outcome === "failed") await chat.resend("1");
    if (!outcome) await service.client(LOGINS.token(copies[0]));
    assert.deepEqual(sent(service), [`note in ${outcome ? app : copies[0]}`]);
  });
}

for (const [known, options, expected] of [
  [["north"], { offline: true }, ["north"]],
  [["north"], {}, []],
  [["north"], { offline: true, app: "south" }, []],
  [["north", "south"], { offline: true }, []],
  [["north", "south"], { app: "south" }, ["south"]],
]) {
  test(`without a token, ${JSON.stringify(options)} opens [${expected}] of [${known}]`, async (t) => {
    const service = pretendService(t);
    for (const app of known) await leave(service, LOGINS.token(app), app);
    const chat = service.unconnected({ ...options, getToken: noToken });
    chat.connect();
    await service.reaches(chat, "recovering");
    assert.deepEqual(
      shown(chat).map(({ text }) => text),
      expected,
    );
  });
}

test("a message from before the first token leaves after a restart", async (t) => {
  const service = pretendService(t);
  await leave(service, { getToken: noToken }, "note");
  await service.client(LOGINS.token("north"));
  assert.deepEqual(sent(service), ["note in north"]);
  assert.deepEqual(await service.storage.keys(`${SHORT}:?`), []);
});

test("a client that waits for its token keeps its messages", async (t) => {
  const service = pretendService(t);
  const south = service.unconnected(LOGINS.token("south"));
  const result = south.send(BOB, "note");
  await service.client(LOGINS.token("north"));
  south.connect();
  await result;
  assert.deepEqual(sent(service), ["note in south"]);
});

for (const [when, first, expected] of [
  ["a token", () => tokenFor("north"), ["note in north"]],
  ["an assumption", noToken, []],
]) {
  test(`another app's token after ${when} ends the login`, async (t) => {
    t.mock.method(console, "error", () => {});
    const service = pretendService(t);
    (await service.client(LOGINS.token("north"))).close();
    let getToken = first;
    const chat = service.unconnected({ offline: true, getToken: () => getToken() });
    chat.connect();
    await until(() => chat.getConnection().status !== "connecting", "the first attempt");
    getToken = () => tokenFor("south");
    service.end(4003);
    await new Promise(setImmediate);
    chat.send(BOB, "note");
    await service.reaches(chat, "closed");
    assert.deepEqual([chat.getConnection().error.name, shown(chat)], ["wrong_app", []]);
    chat.connect();
    await service.reaches(chat, "online");
    assert.equal(shown(await service.client(LOGINS.token("north"))).length, 1);
    assert.deepEqual(sent(service), expected);
  });
}

test("an encrypted copy under the short name opens before any token, with its outbox", async (t) => {
  const service = pretendService(t);
  const first = await service.client({ ...LOGINS.token("north"), offline: true });
  const copy = await until(() => service.storage.get(`${SHORT}:north/copy/main`), "a copy");
  first.close();
  const storage = memoryStorage();
  const released = new Kept(storage, SHORT, true);
  released.save({ id: "1", user: "alice", conversation: "p:alice:bob", time: 1, frame: { body: { text: "note" } } });
  await released.queued(() => released.sealed.set(`${SHORT}/copy/main`, copy));
  const chat = service.unconnected({ storage, offline: true, getToken: noToken });
  chat.connect();
  await until(() => chat.getConversations().stored && shown(chat)[0]?.status === "sending", "both are shown");
  assert.deepEqual([chat.getAccount().app, await storage.keys(`${SHORT}/`)], ["north", []]);
});

test("a slow token opens no other app's messages", async (t) => {
  const service = pretendService(t);
  await leave(service, LOGINS.token("north"), "note");
  const getToken = () => new Promise((resolve) => setTimeout(resolve, 1_200, tokenFor("south")));
  const chat = await service.client({ offline: true, getToken });
  assert.deepEqual([chat.getAccount().app, shown(chat)], ["south", []]);
});

const under = (path) => ({ url: `wss://chat.example${path}/v1/connect` });

for (const [first, second] of [
  ["/a", "/b"],
  ["", "/a"],
  ["/a", ""],
]) {
  test(`services at "${first}" and "${second}" of one host share nothing`, async (t) => {
    const service = pretendService(t);
    await leave(service, { ...under(first), ...LOGINS.token("main") }, "note");
    const other = await service.client({ ...under(second), ...LOGINS.token("main") });
    assert.deepEqual([shown(other), other.getAccount().service], [[], `chat.example${second}`]);
    await other.logout();
    await service.client({ ...under(first), ...LOGINS.token("main") });
    assert.deepEqual(sent(service), ["note in main"]);
  });
}

for (const [app, place] of [
  ["main", SHORT],
  ["north", `${SHORT}:north`],
]) {
  test(`a service under a path takes the released login and outbox of ${app}`, async (t) => {
    const service = pretendService(t);
    const frame = { to: BOB, body: { kind: "text", text: "note" } };
    const entry = { id: "1", user: "alice", conversation: "p:alice:bob", time: 1, frame };
    await service.storage.set(`${place}/outbox/all/1`, entry);
    await service.storage.set(`${place}/stay/${app}`, "secret");
    const chat = await service.client({ ...under("/a"), app, stay: true });
    assert.deepEqual([shown(chat)[0].error.name, await service.storage.keys(SHORT)], ["app_unknown", []]);
  });
}

test("a service under a path opens the released copy before any token", async (t) => {
  const service = pretendService(t);
  const first = await service.client({ ...LOGINS.token("main"), offline: true });
  await until(() => service.storage.get(`${SHORT}/copy/main`), "a copy");
  first.close();
  await service.storage.delete(`${SHORT}/app`);
  const chat = service.unconnected({ ...under("/a"), offline: true, getToken: noToken });
  chat.connect();
  await until(() => chat.getConversations().stored, "the copy");
});
