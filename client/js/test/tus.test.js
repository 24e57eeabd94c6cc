// Uploads by tus-js-client, which knows nothing of this service.
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { after, before, test } from "node:test";
import { Upload } from "tus-js-client";
import { WebSocket } from "ws";
import { startNode } from "./node.js";

let node;
before(async () => {
  node = await startNode();
});
after(async () => node?.stop());

/** Resolves to the upload's address, or to undefined if it is given up after `until` bytes. */
const uploaded = (content, options, until = Number.POSITIVE_INFINITY) =>
  new Promise((resolve, reject) => {
    const upload = new Upload(content, {
      chunkSize: 300_000,
      retryDelays: [0, 100, 500],
      onError: reject,
      onSuccess: () => resolve(upload.url),
      onChunkComplete(_size, accepted) {
        if (accepted >= until) upload.abort().then(() => resolve(upload.url), reject);
      },
      ...options,
    });
    upload.start();
  });

/** Asks one thing after the other on a connection of alice. */
async function connection(t) {
  const socket = new WebSocket(node.client, "campanile.v1.json");
  t.after(() => socket.terminate());
  await new Promise((resolve) => socket.once("open", resolve));
  const ask = (id, frame) =>
    new Promise((resolve) => {
      const hear = (data) => {
        const answer = JSON.parse(data);
        if (answer.re === id) socket.off("message", hear) && resolve(answer);
      };
      socket.on("message", hear).send(JSON.stringify({ id, ...frame }));
    });
  const device = { id: "tus", platform: "test", name: "tus" };
  assert.equal((await ask(1, { type: "login", auth: { token: node.users.alice.token }, device })).type, "hello");
  return ask;
}

test("tus-js-client makes an upload, stops, goes on, and a message has the file", async (t) => {
  const content = randomBytes(1_000_000);
  const host = new URL(node.client.replace(/^ws/, "http")).origin;
  const headers = { Authorization: `Bearer ${node.users.alice.token}` };
  const begun = await uploaded(content, { endpoint: `${host}/v1/files`, headers }, 600_000);
  const url = await uploaded(content, { uploadUrl: begun });
  assert.equal(url, begun);

  const ask = await connection(t);
  const body = { kind: "file", file: new URL(url).pathname, name: "tus.bin", type: "application/zip" };
  const sent = await ask(2, { type: "send", to: { user: "alice" }, client_msg_id: randomUUID(), body });
  assert.equal(sent.type, "ack", JSON.stringify(sent));
  const page = await ask(3, { type: "history", conversation: "p:alice:alice", after: sent.seq - 1, limit: 1 });
  const { file } = page.events[0].body;
  const place = await ask(4, { type: "download", conversation: "p:alice:alice", seq: sent.seq, file });
  const got = Buffer.from(await (await fetch(new URL(place.url, host))).arrayBuffer());
  assert.ok(got.equals(content));
});

test("tus-js-client says why an upload is refused, and ends one for good", async () => {
  const endpoint = `${new URL(node.client.replace(/^ws/, "http")).origin}/v1/files`;
  const headers = { Authorization: `Bearer ${node.users.alice.token}` };
  await assert.rejects(uploaded(Buffer.alloc(9), { endpoint }), /response code: 401/);
  const tooLarge = { endpoint, headers, uploadSize: 1e12, uploadLengthDeferred: false };
  await assert.rejects(uploaded(Buffer.alloc(9), tooLarge), /response code: 413.*file_too_large/s);
  const url = await uploaded(Buffer.alloc(9), { endpoint, headers });
  await Upload.terminate(url, {});
  assert.equal((await fetch(url, { method: "HEAD" })).status, 404);
});
