// What a released client left in Chromium's storage opens after an update. tests/fixtures/README.md describes it.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { IDBFactory, IDBKeyRange } from "fake-indexeddb";
import { WebSocket } from "ws";
import { createClient } from "../src/index.js";
import { startNode, until } from "./node.js";

const PRIVATE = "p:alice:bob";

/** @param {number} level */
function fixture(level) {
  const file = new URL(`../../../tests/fixtures/level-${level}-browser.json`, import.meta.url);
  return JSON.parse(readFileSync(file, "utf8"));
}

/** The names of the records have this address. Nothing connects to it. @param {any} released */
const hostOf = (released) => Object.keys(released.values)[0].split("/")[1];

/** Makes the objects that the fixture has in base64. @param {any} value */
async function revived(value) {
  const bytes = (/** @type {string} */ text) => new Uint8Array(Buffer.from(text, "base64"));
  if (value.CryptoKey)
    return crypto.subtle.importKey("raw", bytes(value.CryptoKey), "AES-GCM", false, ["encrypt", "decrypt"]);
  if (!value.data) return value;
  return { ...value, data: bytes(value.data.Uint8Array), file: value.file && new Blob([bytes(value.file.Blob)]) };
}

/** A `localStorage`, whose own properties are its items. */
class FakeStorage {
  getItem(name) {
    return this[name] ?? null;
  }
  setItem(name, value) {
    this[name] = value;
  }
  removeItem(name) {
    delete this[name];
  }
}

/**
 * Connects today's client, with the release's database.
 * @param {import("node:test").TestContext} t @param {any} released
 * @param {Partial<import("../src/types.js").ClientOptions>} options
 */
async function updatedClient(t, released, options) {
  const localStorage = Object.assign(new FakeStorage(), released.localStorage);
  Object.assign(globalThis, { indexedDB: new IDBFactory(), IDBKeyRange, localStorage });
  const values = await Promise.all(Object.values(released.values).map(revived));
  const opening = indexedDB.open("campanile", 1);
  opening.onupgradeneeded = () => {
    const store = opening.result.createObjectStore("values");
    for (const [place, name] of Object.keys(released.values).entries()) store.put(values[place], name);
  };
  await once(opening, "success");
  opening.result.close();
  const client = createClient({ url: `wss://${hostOf(released)}/v1/connect`, user: "bob", offline: true, ...options });
  t.after(() => client.close());
  client.connect();
  return client;
}

/** Leaves out the fields that the release did not have. @param {any} before @param {any} now @returns {unknown} */
function withFieldsOf(before, now) {
  if (!(before instanceof Object && now instanceof Object)) return now;
  if (Array.isArray(now)) return now.map((item, place) => withFieldsOf(before[place], item));
  return Object.fromEntries(Object.keys(before).map((name) => [name, withFieldsOf(before[name], now[name])]));
}

/** The release of level 7 only listed its waiting reaction. Later ones show it on its message. @param {any} released */
function withWaitingReaction(released) {
  const { changes, private: chat } = released.shown;
  const { seq, reaction } = changes.find(({ request }) => request.type === "react").request;
  chat.items.find((one) => one.seq === seq).reactions.push({ reaction, count: 1, users: ["bob"], mine: true });
  return released;
}

const RELEASES = { 7: withWaitingReaction(fixture(7)), 8: fixture(8), 9: fixture(9), 10: fixture(10) };

for (const [level, released] of Object.entries(RELEASES)) {
  test(`an offline copy of level ${level} shows what its release showed`, (t) => showsTheCopy(t, released));
  test(`the message and the file in an outbox of level ${level} arrive with their ids`, (t) =>
    sendsTheOutbox(t, released));
}

/** @param {import("node:test").TestContext} t @param {any} released */
async function showsTheCopy(t, released) {
  // A copy ends after two weeks.
  t.mock.method(Date, "now", () => released.now + Math.round(performance.now()));
  class SilentSocket extends EventTarget {
    close() {}
  }
  const client = await updatedClient(t, released, { stay: true, WebSocket: SilentSocket });
  const expected = released.shown;
  const group = expected.group.items[0].conversation;
  client.open(PRIVATE);
  client.open(group);
  const shown = () =>
    withFieldsOf(expected, {
      conversations: client.getConversations(),
      unread: client.getUnread(),
      changes: client.getPendingChanges(),
      requests: client.getPendingRequests(),
      profile: client.getProfile("alice"),
      private: client.getMessages(PRIVATE),
      group: client.getMessages(group),
    });
  // The assertion names the difference.
  await until(() => isDeepStrictEqual(shown(), expected), "the copy is shown").catch(() => {});
  assert.deepEqual(shown(), expected);
}

/** @param {import("node:test").TestContext} t @param {any} released */
async function sendsTheOutbox(t, released) {
  const node = await startNode();
  t.after(() => node.stop());
  const { fetch } = globalThis;
  const origin = `http://${new URL(node.client).host}`;
  t.mock.method(globalThis, "fetch", (url, init) =>
    fetch(String(url).replace(`https://${hostOf(released)}`, origin), init),
  );
  class NodeSocket extends WebSocket {
    /** @param {string} _url @param {string | string[]} protocols */
    constructor(_url, protocols) {
      super(node.client, protocols);
    }
  }
  const alice = createClient({ url: node.client, user: "alice", getToken: () => node.users.alice.token, WebSocket });
  t.after(() => alice.close());
  alice.connect();
  alice.open(PRIVATE);
  await updatedClient(t, released, { getToken: () => node.users.bob.token, WebSocket: NodeSocket });

  const arrived = () => alice.getMessages(PRIVATE).items.filter(({ from }) => from === "bob");
  const unsent = released.shown.private.items.filter(({ status }) => status === "sending");
  const waiting = unsent.map(({ id, text, metadata }) => ({ id: `bob/${id}`, text, metadata }));
  await until(() => arrived().length >= waiting.length, "all arrive");
  assert.deepEqual(withFieldsOf(waiting, arrived()), waiting);
  const file = await fetch(await alice.getFileUrl(arrived()[1]));
  assert.equal(await file.text(), "Grandsire Triples");
}
