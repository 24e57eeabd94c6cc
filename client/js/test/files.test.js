import assert from "node:assert/strict";
import { openAsBlob, writeFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { WebSocket } from "ws";
import { createClient } from "../src/index.js";
import { startFiles } from "./files-service.js";
import { until } from "./node.js";

const BOB = { user: "bob" };
const MIB = 1 << 20;
/** Bytes that show if a piece is missing, doubled or misplaced. */
const bytes = (length) => Buffer.from(Uint32Array.from({ length: length / 4 }, (_, place) => place).buffer);
const document = (content = bytes(1_000)) => new File([content], "plan.pdf", { type: "application/pdf" });

async function start(t, options = {}) {
  const cluster = await startFiles(options);
  t.after(() => cluster.close());
  return { cluster, chat: open(t, cluster, false) };
}

function open(t, { clients: url }, storage) {
  const chat = createClient({ url, user: "alice", getToken: () => "a.b.c", WebSocket, storage });
  t.after(() => chat.close());
  chat.open(BOB);
  chat.connect();
  return chat;
}

const last = (chat) => chat.getMessages(BOB).items.at(-1);
const asked = (cluster, wanted) => cluster.asked.filter(({ type }) => type === wanted);

test("a file is shown at once, arrives whole, and its message has its address", async (t) => {
  const { cluster, chat } = await start(t);
  const content = bytes(3 * MIB);
  const sent = chat.send(BOB, { file: document(content), text: "the tower" });
  const { status, text, attachment } = last(chat);
  assert.deepEqual([status, text, attachment.progress, attachment.size], ["sending", "the tower", 0, 3 * MIB]);
  assert.equal((await sent).status, "acked");
  const [{ body }] = asked(cluster, "send");
  const said = { kind: "file", name: "plan.pdf", type: "application/pdf", text: "the tower" };
  assert.deepEqual(body, { ...said, file: "/v1/files/upload-1" });
  assert.deepEqual(cluster.bytes(body.file), content);
  await assert.rejects(chat.send(BOB, { file: { size: 3 } }), { name: "TypeError" });
});

test("an upload that is held and cut goes on where it was, on any node", async (t) => {
  const { cluster, chat } = await start(t, { nodes: 2 });
  const content = bytes(4 * MIB);
  const cut = new Set();
  // The rest may arrive within one pause of `until`.
  const restIsOnItsWay = new Promise((resolve) => {
    cluster.fault = ({ method, offset }) => {
      if (method !== "PATCH" || cut.has(offset)) return undefined;
      if (cut.size > 1) return resolve();
      cut.add(offset);
      return { cutAfter: MIB / 2 };
    };
  });
  const sent = chat.send(BOB, { file: document(content) });
  await restIsOnItsWay;
  const { id } = last(chat);
  chat.pauseUpload(id);
  assert.equal(last(chat).attachment.paused, true);
  await chat.send(BOB, "a text goes past it");
  chat.continueUpload(id);
  assert.equal((await sent).status, "acked");
  assert.deepEqual(cluster.bytes("/v1/files/upload-1"), content);
  assert.equal(asked(cluster, "upload").length, 1);
});

test("addresses are asked for anew after a change of the password, which ends them", async (t) => {
  const { cluster, chat } = await start(t);
  await chat.send(BOB, "a picture, please");
  cluster.service.happen("p:alice:bob", {
    event: "message",
    from: "bob",
    client_msg_id: "b-1",
    body: { kind: "image", name: "cat.jpg", type: "image/jpeg", size: 5, file: "cat" },
  });
  chat.request({ type: "ping" });
  const cat = await until(() => last(chat).from === "bob" && last(chat), "bob's picture");
  await chat.getFileUrl(cat);
  await chat.getFileUrl(cat);
  assert.equal(asked(cluster, "download").length, 1);
  await chat.request({ type: "change_password", password: "correct horse", new: "battery staple" });
  await chat.getFileUrl(cat);
  assert.equal(asked(cluster, "download").length, 2);
});

test("an address is asked for once while it is good, and is that of the file here while it is on its way", async (t) => {
  const { cluster, chat } = await start(t);
  const content = bytes(1_000);
  const sent = chat.send(BOB, { file: document(content) });
  const local = await chat.getFileUrl(last(chat));
  assert.match(local, /^blob:/);
  assert.deepEqual(Buffer.from(await (await fetch(local)).arrayBuffer()), content);
  const before = last(chat);
  await sent;
  // Its event has the file's id.
  cluster.service.happen("p:alice:bob", {
    event: "message",
    from: "bob",
    client_msg_id: "b-1",
    body: { kind: "image", name: "cat.jpg", type: "image/jpeg", size: 5, file: "cat", thumbnail: "small-cat" },
  });
  chat.request({ type: "ping" });
  const cat = await until(() => last(chat).from === "bob" && last(chat), "bob's picture");
  const which = [{}, {}, { download: true }, { thumbnail: true }];
  const urls = await Promise.all(which.map((one) => chat.getFileUrl(cat, one)));
  const [node] = cluster.urls;
  assert.deepEqual(urls, [
    `${node}/v1/get/cat`,
    `${node}/v1/get/cat`,
    `${node}/v1/get/cat?download`,
    `${node}/v1/get/small-cat`,
  ]);
  assert.deepEqual(
    asked(cluster, "download").map(({ file, seq }) => [file, seq]),
    [
      ["cat", 2],
      ["small-cat", 2],
    ],
  );
  assert.equal(before.id, chat.getMessages(BOB).items[0].id);
  await assert.rejects(chat.getFileUrl({ ...cat, body: { kind: "text", text: "" }, id: "" }), {
    name: "file_not_found",
  });

  await chat.edit(BOB, 2, "my cat");
  const { size, ...body } = cat.body;
  const addresses = { file: "/v1/get/cat", thumbnail: "/v1/get/small-cat" };
  assert.deepEqual(asked(cluster, "edit")[0].body, { ...body, ...addresses, text: "my cat" });
  await chat.forward({ user: "carol" }, cat);
  assert.deepEqual(asked(cluster, "send").at(-1).body, { ...body, ...addresses });
  assert.equal(asked(cluster, "upload").length, 1);
});

test("a file that changes while it is sent has to be chosen again", async (t) => {
  const { cluster, chat } = await start(t);
  const directory = await mkdtemp(join(tmpdir(), "campanile-files-"));
  t.after(() => rm(directory, { recursive: true }));
  const path = join(directory, "notes.txt");
  await writeFile(path, bytes(2 * MIB));
  cluster.fault = ({ offset }) => {
    if (!(offset >= MIB)) return undefined;
    writeFileSync(path, "new notes");
    return 503;
  };
  const { status, error } = await chat.send(BOB, { file: await openAsBlob(path), name: "notes.txt" });
  assert.deepEqual([status, error.name], ["refused", "file_unreadable"]);
  assert.match(last(chat).error.message, /choose it again/);
});

/** A storage that keeps what `keep` makes of values. */
function storageOf(keep) {
  const values = new Map();
  return {
    values,
    get: async (key) => values.get(key),
    set: async (key, value) => void values.set(key, keep(value)),
    delete: async (key) => void values.delete(key),
    keys: async (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)),
  };
}

for (const [name, keep, status] of [
  ["goes on after a restart where it was", (value) => value, "sent"],
  ["has to be chosen again if the storage keeps JSON alone", (value) => JSON.parse(JSON.stringify(value)), "failed"],
])
  test(`a file on its way ${name}`, async (t) => {
    const cluster = await startFiles();
    t.after(() => cluster.close());
    const storage = storageOf(keep);
    const before = open(t, cluster, storage);
    const content = bytes(2 * MIB);
    cluster.fault = ({ offset }) => (offset === MIB ? 503 : undefined);
    const sent = before.send(BOB, { file: document(content) });
    await until(() => cluster.sent() === MIB, "half of it has arrived");
    before.close();
    assert.equal((await sent).status, "unknown");

    cluster.fault = () => undefined;
    const after = open(t, cluster, storage);
    await until(() => last(after)?.status === status, status);
    if (status === "failed") {
      assert.equal(last(after).error.name, "file_unreadable");
      after.discard(last(after).id);
    } else {
      assert.equal(cluster.sent(), content.length);
      assert.deepEqual(cluster.bytes("/v1/files/upload-1"), content);
    }
    const left = () => [...storage.values.keys()].filter((key) => !/\/(device|app)$/.test(key));
    await until(() => left().length === 0, "nothing is left in the storage");
  });

test("files behind a slow one do not use up the uploads that the service keeps unsent", async (t) => {
  const { cluster, chat } = await start(t);
  let isSlow = true;
  cluster.fault = ({ method, length }) => (isSlow && method === "PATCH" && length === 2_000 ? 503 : undefined);
  const sent = [chat.send(BOB, { file: document(bytes(2_000)) })];
  for (let count = 0; count < 60; count += 1) sent.push(chat.send(BOB, { file: document() }));
  const arrived = () => chat.getMessages(BOB).items.filter(({ attachment }) => attachment.progress === 1).length;
  await until(() => arrived() >= 40 && arrived() === asked(cluster, "upload").length - 1, "only the slow one is left");
  assert.ok(arrived() < 45, `${arrived()} files wait`);
  isSlow = false;
  for (const { status } of await Promise.all(sent)) assert.equal(status, "acked");
});
