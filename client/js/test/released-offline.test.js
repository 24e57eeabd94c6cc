// What a released client left in Chromium's IndexedDB opens after an update. tests/fixtures/README.md describes it.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { IDBFactory, IDBKeyRange } from "fake-indexeddb";
import { WebSocket } from "ws";
import { createClient } from "../src/index.js";
import { startNode, until } from "./node.js";

const FIXTURE = new URL("../../../tests/fixtures/level-7-browser.json", import.meta.url);
const released = JSON.parse(readFileSync(FIXTURE, "utf8"));
/** The names of the records have this address. Nothing connects to it. */
const HOST = "127.0.0.1:21411";
const PRIVATE = "p:alice:bob";
const GROUP = "g:01936f3e-7c00-7000-8000-0000000000d1";

/** Makes the objects that the fixture has in base64. @param {any} value */
async function revived(value) {
  const bytes = (/** @type {string} */ text) => new Uint8Array(Buffer.from(text, "base64"));
  if (value.CryptoKey)
    return crypto.subtle.importKey("raw", bytes(value.CryptoKey), "AES-GCM", false, ["encrypt", "decrypt"]);
  if (!value.data) return value;
  return { ...value, data: bytes(value.data.Uint8Array), file: value.file && new Blob([bytes(value.file.Blob)]) };
}

/**
 * Connects today's client, with the release's database.
 * @param {import("node:test").TestContext} t @param {Partial<import("../src/types.js").ClientOptions>} options
 */
async function updatedClient(t, options) {
  Object.assign(globalThis, { indexedDB: new IDBFactory(), IDBKeyRange });
  const values = await Promise.all(Object.values(released.values).map(revived));
  const opening = indexedDB.open("campanile", 1);
  opening.onupgradeneeded = () => {
    const store = opening.result.createObjectStore("values");
    for (const [place, name] of Object.keys(released.values).entries()) store.put(values[place], name);
  };
  await once(opening, "success");
  opening.result.close();
  const client = createClient({ url: `wss://${HOST}/v1/connect`, user: "bob", offline: true, ...options });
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

test("a released offline copy shows what the release showed", async (t) => {
  // A copy ends after two weeks.
  t.mock.method(Date, "now", () => released.now + Math.round(performance.now()));
  class SilentSocket extends EventTarget {
    close() {}
  }
  const client = await updatedClient(t, { stay: true, WebSocket: SilentSocket });
  client.open(PRIVATE);
  client.open(GROUP);
  // The release only listed its waiting reaction.
  const expected = structuredClone(released.shown);
  const { conversation, seq, reaction } = expected.changes.find(({ request }) => request.type === "react").request;
  const messages = [...expected.private.items, ...expected.group.items];
  const { reactions } = messages.find((one) => one.conversation === conversation && one.seq === seq);
  reactions.push({ reaction, count: 1, users: [client.user], mine: true });
  const shown = () =>
    withFieldsOf(expected, {
      conversations: client.getConversations(),
      unread: client.getUnread(),
      changes: client.getPendingChanges(),
      profile: client.getProfile("alice"),
      private: client.getMessages(PRIVATE),
      group: client.getMessages(GROUP),
    });
  // The assertion names the difference.
  await until(() => isDeepStrictEqual(shown(), expected), "the copy is shown").catch(() => {});
  assert.deepEqual(shown(), expected);
});

test("the message and the file in a released outbox arrive with their ids", async (t) => {
  const node = await startNode();
  t.after(() => node.stop());
  const { fetch } = globalThis;
  const origin = `http://${new URL(node.client).host}`;
  t.mock.method(globalThis, "fetch", (url, init) => fetch(String(url).replace(`https://${HOST}`, origin), init));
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
  await updatedClient(t, { getToken: () => node.users.bob.token, WebSocket: NodeSocket });

  const arrived = () => alice.getMessages(PRIVATE).items.filter(({ from }) => from === "bob");
  await until(() => arrived().length >= 2, "both arrive");
  const waiting = released.shown.private.items.slice(-2).map(({ id, text }) => ({ id: `bob/${id}`, text }));
  assert.deepEqual(withFieldsOf(waiting, arrived()), waiting);
  const file = await fetch(await alice.getFileUrl(arrived()[1]));
  assert.equal(await file.text(), "Grandsire Triples");
});
