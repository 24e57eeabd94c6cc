// What only a browser can do with files: look at pictures and films, and keep files over a reload.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { drawNoise, openTab, servePages, startChat } from "../browser.js";
import { launch } from "../chromium.js";
import { startFiles } from "../files-service.js";
import { until } from "../node.js";

const MIB = 1 << 20;
let pages, browser;

before(async () => {
  [pages, browser] = await Promise.all([servePages(), launch()]);
});
after(async () => {
  await browser?.close();
  pages?.close();
});

async function start(t) {
  const [context, cluster] = await Promise.all([browser.newContext(), startFiles()]);
  t.after(() => Promise.all([context.close(), cluster.close()]));
  const options = { url: cluster.clients, user: "alice", token: "a.b.c", peer: "bob" };
  return { context, cluster, options, tab: await openTab(context, pages, options) };
}

const bodies = (cluster) => cluster.asked.filter(({ type }) => type === "send").map(({ body }) => body);

test("a picture has its size, a preview and a thumbnail", async (t) => {
  const { cluster, tab } = await start(t);
  await drawNoise(tab);
  await tab.evaluate(async () => {
    const sent = window.chat.send(window.peer, { file: window.noise, name: "noise.png" });
    const message = () => window.chat.getMessages(window.peer).items.at(-1);
    while (!message().attachment.hasThumbnail) await new Promise((resolve) => setTimeout(resolve, 1));
    const image = Object.assign(new Image(), { src: await window.chat.getFileUrl(message(), { thumbnail: true }) });
    await image.decode();
    if (image.naturalWidth !== 480) throw new Error(`${image.naturalWidth} pixels while it is sent`);
    await sent;
    await window.chat.send(window.peer, { file: new File(["no picture"], "broken.png", { type: "image/png" }) });
  });
  const [picture, broken] = bodies(cluster);
  const { preview, thumbnail, file, ...said } = picture;
  assert.deepEqual(said, { kind: "image", name: "noise.png", type: "image/png", width: 1200, height: 600 });
  assert.match(preview, /^\S{20,40}$/);
  const [small, large] = [thumbnail, file].map((path) => cluster.bytes(path));
  assert.equal(small.toString("latin1", 8, 12), "WEBP");
  assert.ok(small.length < large.length / 2, `${small.length} of ${large.length}`);
  assert.deepEqual(broken, { kind: "file", name: "broken.png", type: "image/png", file: broken.file });
});

test("a film and a recording have their length", async (t) => {
  const { cluster, tab } = await start(t);
  await tab.evaluate(async () => {
    const record = async (stream, mimeType) => {
      const recorder = new MediaRecorder(stream, { mimeType });
      const pieces = [];
      recorder.ondataavailable = ({ data }) => pieces.push(data);
      recorder.start();
      await new Promise((resolve) => setTimeout(resolve, 500));
      recorder.stop();
      await new Promise((resolve) => recorder.addEventListener("stop", resolve));
      return new Blob(pieces, { type: mimeType });
    };
    const canvas = Object.assign(document.createElement("canvas"), { width: 320, height: 200 });
    const context = canvas.getContext("2d");
    const timer = setInterval(() => {
      context.fillStyle = `hsl(${performance.now()} 90% 50%)`;
      context.fillRect(0, 0, 320, 200);
    }, 20);
    const film = await record(canvas.captureStream(), "video/webm");
    clearInterval(timer);
    const audio = new AudioContext();
    const tone = audio.createOscillator();
    const out = audio.createMediaStreamDestination();
    tone.connect(out);
    tone.start();
    const voice = await record(out.stream, "audio/webm;codecs=opus");
    for (const file of [film, voice]) await window.chat.send(window.peer, { file });
    await window.chat.send(window.peer, { file: voice, duration: 1234 });
  });
  const [film, voice, timed] = bodies(cluster);
  assert.deepEqual([film.kind, film.type, film.width, film.height], ["video", "video/webm", 320, 200]);
  assert.match(film.preview, /^\S{20,40}$/);
  assert.equal(cluster.bytes(film.thumbnail).toString("latin1", 8, 12), "WEBP");
  assert.deepEqual([voice.kind, voice.type, timed.duration_ms], ["audio", "audio/webm", 1234]);
  for (const { duration_ms } of [film, voice]) assert.ok(duration_ms > 0 && duration_ms < 60_000, `${duration_ms}`);
});

/** Begins with a file whose second half does not get through. */
async function sendHalf({ cluster, tab }) {
  cluster.fault = ({ method, offset }) => (method === "PATCH" ? (offset ? 503 : { cutAfter: MIB }) : undefined);
  await tab.evaluate((size) => {
    const bytes = new Uint8Array(new Uint32Array(size / 4).map((_, place) => place).buffer);
    window.chat.send(window.peer, { file: new File([bytes], "plan.pdf", { type: "application/pdf" }) });
  }, 2 * MIB);
  await until(() => cluster.log.filter(({ method }) => method === "PATCH").length > 1, "half of it has arrived");
  await until(() => tab.evaluate(hasFile), "the file is in the storage");
}

const hasFile = async () => {
  const database = await new Promise((resolve) => {
    const request = indexedDB.open("campanile");
    request.onsuccess = () => resolve(request.result);
  });
  const keys = database.transaction("values").objectStore("values").getAllKeys();
  await new Promise((resolve) => {
    keys.onsuccess = resolve;
  });
  database.close();
  return keys.result.some((key) => key.includes("/files/"));
};

async function arrived({ cluster }) {
  cluster.fault = () => undefined;
  const [body] = await until(() => bodies(cluster).length && bodies(cluster), "the message");
  const expected = Buffer.from(Uint32Array.from({ length: MIB / 2 }, (_, place) => place).buffer);
  assert.ok(cluster.bytes(body.file).equals(expected));
  assert.equal(cluster.sent(), 2 * MIB, "no byte was taken twice");
}

test("a file on its way survives a reload and goes on where it was", async (t) => {
  const all = await start(t);
  await sendHalf(all);
  await all.tab.reload();
  await startChat(all.tab, all.options);
  await arrived(all);
  await until(async () => !(await all.tab.evaluate(hasFile)), "nothing is left in the storage");
});

test("another tab goes on with the file of one that was closed", async (t) => {
  const all = await start(t);
  const other = await openTab(all.context, pages, all.options);
  await sendHalf(all);
  await all.tab.close();
  await arrived(all);
  await until(async () => !(await other.evaluate(hasFile)), "nothing is left in the storage");
});
