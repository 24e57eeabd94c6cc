// Files with a real node: what a client brings is what others get.
import assert from "node:assert/strict";
import { openAsBlob } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { WebSocket } from "ws";
import { createClient } from "../src/index.js";
import { startNode, startWay, until } from "./node.js";

const MIB = 1 << 20;
/** A red picture of one pixel. */
const PNG = Buffer.from(
  "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAIAAACQd1PeAAAADElEQVR4nGP4z8AAAAMBAQDJ/pLvAAAAAElFTkSuQmCC",
  "base64",
);

let node, way;
before(async () => {
  node = await startNode();
  way = await startWay(node.client);
});
after(async () => {
  way?.close();
  await node?.stop();
});

/** A client that looks at its conversation with `peer`, and is closed after the test. */
function client(t, user, peer) {
  const getToken = () => node.users[user].token;
  const chat = createClient({ url: way.url, user, getToken, WebSocket, storage: false });
  t.after(() => chat.close());
  chat.open({ user: peer });
  chat.connect();
  return chat;
}

const last = (chat, peer) => chat.getMessages({ user: peer }).items.at(-1);
const download = async (chat, message, which) => {
  const answer = await fetch(await chat.getFileUrl(message, which));
  return { status: answer.status, headers: answer.headers, bytes: Buffer.from(await answer.arrayBuffer()) };
};

test("a picture arrives as it was, can be forwarded, and is gone when its message is recalled", async (t) => {
  const [alice, bob] = [client(t, "alice", "bob"), client(t, "bob", "alice")];
  const file = new File([PNG], "red.png", { type: "image/png" });
  const sent = await alice.send({ user: "bob" }, { file, text: "so red" });
  assert.equal(sent.status, "acked", JSON.stringify(sent));
  assert.ok(alice.getFileLimit() > PNG.length);

  const seen = await until(() => last(bob, "alice")?.text === "so red" && last(bob, "alice"), "bob sees it");
  const { kind, name, type, size, width, height } = seen.attachment;
  assert.deepEqual([kind, name, type, size, width, height], ["image", "red.png", "image/png", PNG.length, 1, 1]);
  const { status, headers, bytes } = await download(bob, seen);
  assert.deepEqual([status, headers.get("content-type"), bytes], [200, "image/png", PNG]);
  const saved = await download(bob, seen, { download: true });
  assert.match(saved.headers.get("content-disposition"), /^attachment.*red\.png/);

  const group = await bob.createGroup("Colours", ["alice"]);
  bob.open(group);
  assert.equal((await bob.forward(group, seen)).status, "acked");
  // Between its ack and its event, the message still has the body that was sent, with the address of the file.
  const hasTheFile = (message) => message.body?.file === seen.body.file;
  const forwarded = await until(() => bob.getMessages(group).items.find(hasTheFile), "the same file is forwarded");
  assert.deepEqual([forwarded.seq, forwarded.forwardedFrom], [2, "alice"]);

  await alice.edit({ user: "bob" }, sent.seq, "very red");
  await until(() => last(bob, "alice").text === "very red", "the new caption");
  assert.deepEqual((await download(bob, last(bob, "alice"))).bytes, PNG);

  const address = await bob.getFileUrl(seen);
  await alice.recall({ user: "bob" }, sent.seq);
  await until(() => last(bob, "alice").recalledBy, "recalled");
  assert.equal((await fetch(address)).status, 404);
  assert.equal(last(bob, "alice").attachment, undefined);
  assert.deepEqual((await download(bob, forwarded)).bytes, PNG, "what was forwarded stays");
});

test("a program sends a picture from its disk", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "campanile-files-"));
  t.after(() => rm(directory, { recursive: true }));
  const path = join(directory, "red.png");
  await writeFile(path, PNG);
  const alice = client(t, "alice", "bob");
  await alice.send({ user: "bob" }, { file: await openAsBlob(path), name: "red.png" });
  const { kind, type, width } = last(alice, "bob").attachment;
  assert.deepEqual([kind, type, width], ["image", "image/png", 1]);
});

test("a film goes on where a cut stopped it", async (t) => {
  const [alice, bob] = [client(t, "alice", "bob"), client(t, "bob", "alice")];
  const content = Buffer.from(Uint32Array.from({ length: (5 * MIB) / 4 }, (_, place) => place * 7).buffer);
  const sent = alice.send({ user: "bob" }, { file: new File([content], "film.bin") });
  for (const part of [0.2, 0.6]) {
    // A quick line may be done before anybody looks.
    const isThere = ({ status, attachment }) => status !== "sending" || attachment.progress >= part;
    await until(() => isThere(last(alice, "bob")), `${part} of it has arrived`);
    way.cut();
  }
  assert.equal((await sent).status, "acked");
  const seen = await until(
    () => last(bob, "alice")?.attachment?.name === "film.bin" && last(bob, "alice"),
    "bob sees it",
  );
  assert.ok((await download(bob, seen)).bytes.equals(content));
  const part = await fetch(await bob.getFileUrl(seen), { headers: { range: "bytes=1000003-1000010" } });
  assert.deepEqual([part.status, Buffer.from(await part.arrayBuffer())], [206, content.subarray(1_000_003, 1_000_011)]);
});
