import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { appendFile, mkdtemp, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { previewPixels } from "@campanile/client";
import { Bot, Server } from "@campanile/server";
import sharp from "sharp";
import { startNode, until } from "../../js/test/node.js";

const MIB = 1 << 20;
const run = promisify(execFile);
const bob = { user: "bob" };
let node;
let server;
let directory;

before(async () => {
  node = await startNode({ options: ["--tls"] });
  server = serverAt(node.api);
  directory = await mkdtemp(join(tmpdir(), "files-"));
});
after(async () => {
  await node?.stop();
  if (directory) await rm(directory, { recursive: true });
});

const serverAt = (url) => new Server({ url, apiKey: node.api_key, caFile: node.ca });
const hash = (bytes) => createHash("sha256").update(bytes).digest("hex");

/** What is in the message that was just sent. */
async function sent({ conversation, seq }) {
  const { events } = await server.history(conversation, { after: seq - 1, limit: 1 });
  return events[0];
}

/** A way to the node whose connections break after so many bytes in either direction. */
async function startBreakingWay(t, url, bytesMax) {
  const { hostname, port } = new URL(url);
  const way = { cuts: 0, url: "" };
  const listener = createServer((client) => {
    const service = connect(Number(port), hostname);
    const end = () => {
      client.destroy();
      service.destroy();
    };
    for (const [from, to] of [
      [client, service],
      [service, client],
    ]) {
      let passed = 0;
      from.on("error", end).on("close", end);
      from.on("data", (bytes) => {
        passed += bytes.length;
        if (passed > bytesMax) {
          way.cuts += 1;
          end();
        } else if (!to.write(bytes)) {
          from.pause();
          to.once("drain", () => from.resume());
        }
      });
    }
  });
  await new Promise((resolve) => listener.listen(0, "127.0.0.1", resolve));
  t.after(() => listener.close());
  way.url = url.replace(port, listener.address().port);
  return way;
}

test("a file arrives as it was, from a path, bytes, a Blob or a stream", async () => {
  const bytes = randomBytes(MIB + 7);
  const path = join(directory, "cat.JPG");
  await writeFile(path, bytes);
  const sources = [
    [path, undefined, "image"],
    [createReadStream(path), undefined, "image"],
    [bytes, "a.mp3", "audio"],
    [new File([bytes], '猫 "it\'s".pdf'), undefined, "file"],
  ];
  for (const [file, name, kind] of sources) {
    const message = await sent(await server.send(bob, "Look", { file, name }));
    const { body } = message;
    const named = name ?? file.name ?? "cat.JPG";
    assert.deepEqual([body.kind, body.name, body.size, body.text], [kind, named, bytes.length, "Look"]);
    assert.equal(hash(await server.download(message)), hash(bytes));
  }
  const empty = await sent(await server.send(bob, { text: "Nothing" }, { file: new Uint8Array(), name: "empty.png" }));
  assert.deepEqual([empty.body.text, (await server.download(empty)).length], ["Nothing", 0]);
  const gif = Buffer.from("GIF89a\x02\0\x01\0");
  const { body } = await sent(await server.send(bob, "", { file: gif, name: "a.gif" }));
  assert.deepEqual([body.width, body.height], [2, 1]);
});

test("one upload is for many messages, and such a message can be sent again", async () => {
  const body = await server.upload(Buffer.from("news"), { name: "news.txt" });
  const clientMsgId = "01936f3e-7c00-7000-8000-00000000000b";
  const first = await server.send(bob, { ...body, text: "Hi" }, { clientMsgId });
  const again = await server.send(bob, { ...body, text: "Hi" }, { clientMsgId });
  assert.deepEqual([first.duplicate, again], [false, { ...first, duplicate: true }]);
  const other = await sent(await server.send({ user: "alice" }, body, { from: "bob" }));
  assert.equal(String(await server.download(other)), "news");
});

test("a picture gets a thumbnail and a preview, and a repeated send is still one message", async () => {
  const noise = () => sharp(randomBytes(3 * 1200 * 600), { raw: { width: 1200, height: 600, channels: 3 } });
  const camera = noise().withMetadata({ orientation: 6 });
  const photo = await camera
    .withExifMerge({ IFD0: { Make: "Secretcam" } })
    .toFormat("jpeg")
    .toBuffer();
  const thumbnailOf = ({ conversation, seq, body }) =>
    // A body has no size of its thumbnail: the first answer brings all of it.
    server.download({ conversation, seq, body: { file: body.thumbnail, size: 1 } });
  const send = (more) => server.send(bob, "", { file: photo, name: "chair.jpg", ...more });

  const clientMsgId = "01936f3e-7c00-7000-8000-00000000000c";
  const first = await send({ clientMsgId });
  const message = await sent(first);
  const { width, height, preview } = message.body;
  assert.deepEqual([width, height, hash(await server.download(message))], [600, 1200, hash(photo)]);
  assert.ok(previewPixels(preview).height > previewPixels(preview).width);
  const small = await thumbnailOf(message);
  const upright = await sharp(small).metadata();
  assert.deepEqual([upright.width, upright.height, small.includes("Secretcam")], [240, 480, false]);
  for (const thumbnail of [undefined, false]) {
    assert.deepEqual(await send({ clientMsgId, thumbnail }), { ...first, duplicate: true });
  }

  const own = await sent(await send({ thumbnail: small }));
  assert.equal(hash(await thumbnailOf(own)), hash(small));
  await assert.rejects(send({ thumbnail: join(directory, "nowhere") }), { code: "ENOENT" });
  const frames = sharp(randomBytes(3 * 300 * 600), { raw: { width: 300, height: 600, channels: 3, pageHeight: 300 } });
  for (const [more, hasPreview] of [
    [{ thumbnail: false }, false],
    [{ file: photo.subarray(0, photo.length / 2) }, false],
    [{ file: await noise().resize(40).png().toBuffer() }, true],
    [{ file: await frames.webp({ lossless: true, effort: 0 }).toBuffer() }, true],
  ]) {
    const { body } = await sent(await send(more));
    assert.deepEqual([body.kind, body.thumbnail, Boolean(body.preview)], ["image", undefined, hasPreview]);
  }
});

test("files are saved at a path, in a directory under their name, or to a stream", async () => {
  const inbox = join(directory, "new", "inbox");
  const message = await sent(await server.send(bob, "", { file: Buffer.from("new"), name: "../../a:b.txt" }));
  assert.equal(await server.download(message, `${inbox}/`), join(inbox, "a_b.txt"));
  assert.equal(await server.download(message, join(inbox, "mine")), join(inbox, "mine"));
  assert.equal(await server.download(message, inbox), join(inbox, "a_b (2).txt"));
  await server.download(message, createWriteStream(join(inbox, "stream")));
  assert.deepEqual((await readdir(inbox)).sort(), ["a_b (2).txt", "a_b.txt", "mine", "stream"]);
  assert.equal(await readFile(join(inbox, "stream"), "utf8"), "new");
  await server.recall(message.conversation, message.seq);
  await assert.rejects(server.download(message, join(inbox, "gone")), { name: "file_not_found" });
  assert.equal((await readdir(inbox)).length, 4);
});

test("a broken line goes on where it stopped", async (t) => {
  const bytes = randomBytes(9 * MIB);
  const way = await startBreakingWay(t, node.api, 2.5 * MIB);
  const progress = [];
  const onProgress = (done, size) => progress.push(done / size);
  const message = await sent(await serverAt(way.url).send(bob, "", { file: bytes, name: "film.mp4", onProgress }));
  assert.ok(way.cuts >= 3);
  assert.deepEqual([progress.at(-1), progress], [1, progress.toSorted((a, b) => a - b)]);
  way.cuts = 0;
  const received = await serverAt(way.url).download(message, undefined, { onProgress });
  assert.deepEqual([hash(received), way.cuts >= 3, progress.at(-1)], [hash(bytes), true, 1]);
});

test("a large file takes little memory", async () => {
  const path = join(directory, "large.bin");
  await writeFile(path, "");
  await truncate(path, 96 * MIB);
  const program = `
    import { Server } from "@campanile/server";
    const [url, apiKey, caFile, path] = process.argv.slice(1);
    const server = new Server({ url, apiKey, caFile });
    const before = process.resourceUsage().maxRSS;
    const { conversation, seq } = await server.send({ user: "bob" }, "", { file: path });
    const { events } = await server.history(conversation, { after: seq - 1 });
    await server.download(events[0], path + ".back");
    console.log(process.resourceUsage().maxRSS - before);`;
  const options = ["--input-type=module", "-e", program, "--", node.api, node.api_key, node.ca, path];
  const { stdout } = await run(process.execPath, options, { cwd: import.meta.dirname });
  assert.equal(hash(await readFile(`${path}.back`)), hash(await readFile(path)));
  assert.ok(Number(stdout) < 64 * 1024, `${stdout.trim()} KiB more than before`);
});

test("what cannot be sent is told", async () => {
  const path = join(directory, "growing.log");
  await writeFile(path, randomBytes(5 * MIB));
  const onProgress = () => appendFile(path, "more");
  await assert.rejects(server.send(bob, "", { file: path, onProgress }), { name: "file_changed", message: /growing/ });
  await truncate(path, 101 * MIB);
  await assert.rejects(server.send(bob, "", { file: path }), { name: "file_too_large", status: 413 });
  const limit = ["app", "set", "--config", node.config, "main", "--files-of-app", "1 MiB"];
  await run(process.env.CAMPANILE_BIN, limit);
  const tooMuch = server.upload(new Uint8Array(MIB + 1), { name: "a.bin" });
  await assert.rejects(tooMuch, { name: "files_full" });
  await run(process.env.CAMPANILE_BIN, [...limit.slice(0, -1), "0 B"]);
  await assert.rejects(server.send(bob, "", { file: join(directory, "nowhere") }), { code: "ENOENT" });
  await assert.rejects(server.send(bob, "", { file: createReadStream("nowhere") }), { code: "ENOENT" });
  await assert.rejects(server.send(bob, "", { file: directory }), /is no file/);
  await assert.rejects(server.send(bob, "", { file: Buffer.from("a") }), /name: /);
  await assert.rejects(server.send(bob, "", { file: 7 }), /file: expected/);
  // Whoever passes on what a user wrote does not send the backend's own files with it.
  await assert.rejects(server.send(bob, { file: path }), /belongs to the options/);
  await assert.rejects(server.send(bob, { kind: "file", file: path, name: "a", type: "a/b" }), {
    name: "file_not_found",
  });
  await assert.rejects(async () => server.download(await sent(await server.send(bob, "hi"))), /has no file/);
});

test("a bot gets files, and answers with some", async () => {
  const key = await readFile(node.token_key_file);
  const store = { load: async () => undefined, save: async () => {} };
  const bot = new Bot({ url: node.client, user: "helper", key, store, caFile: node.ca });
  bot.onMessage(async (message) => {
    const bytes = await message.download();
    await message.reply("Backwards", { file: bytes.reverse(), name: `re-${message.file.name}` });
    await bot.send({ user: "alice" }, "Done", { file: await message.download(directory) });
  });
  const running = bot.run();
  try {
    await until(() => bot.isOnline, "the bot is online");
    await server.send({ user: "helper" }, "", { from: "bob", file: Buffer.from("abc"), name: "a.txt" });
    const last = async (conversation) => (await server.history(conversation).catch(() => undefined))?.events.at(-1);
    const told = await until(() => last("p:alice:helper"), "the second message");
    assert.equal(String(await server.download(told)), "abc");
    const answer = await last("p:bob:helper");
    assert.deepEqual([answer.body.name, answer.body.text, answer.reply_to], ["re-a.txt", "Backwards", 1]);
    assert.equal(String(await server.download(answer)), "cba");
  } finally {
    bot.stop();
    await running;
  }
});
