// Installed apps on a real node whose app has a website, too. Each runs the code and the commands of its page in the manual.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { IDBFactory, IDBKeyRange } from "fake-indexeddb";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { startNode, until } from "../node.js";
import { loadClient, requestBy, webView } from "./app.js";
import { asyncStorage, NativeBlob, REACT_NATIVE } from "./react-native.js";

const BOB = { user: "bob" };
let node;

/** @param {string} client */
const register = (client) =>
  promisify(execFile)(process.env.CAMPANILE_BIN, ["app", "client", "add", "--config", node.config, "main", client]);

before(async () => {
  node = await startNode();
  await register("https://shop.example.org");
});
after(() => node?.stop());

const manual = codeBlocks(new URL("../../../../docs/build/cross-platform.md", import.meta.url));

/** The words by which each platform's commands and code are found in the manual. */
const WORDS = {
  "react-native": { sh: "com.example.chat", js: "Platform.OS" },
  capacitor: { sh: "capacitor://localhost", js: "Capacitor.getPlatform" },
  electron: { sh: "app://chat", js: 'platform: "desktop"' },
};

/** @param {keyof typeof WORDS} platform */
async function registerAsIn(platform) {
  const commands = blockWith(manual, "sh", WORDS[platform].sh);
  for (const [, client] of commands.matchAll(/^campanile app client add main (\S+)/gm)) await register(client);
}

/**
 * Starts the app of a platform. Its `chat` is the result.
 * @param {import("node:test").TestContext} t
 * @param {keyof typeof WORDS} platform
 * @param {Record<string, unknown>} globals
 * @param {Record<string, unknown>} [imports]
 */
function start(t, platform, globals, imports = {}) {
  const code = blockWith(manual, "js", WORDS[platform].js)
    .replace(/^import .*|^export /gm, "")
    .replace("wss://chat.example.org/v1/connect", node.client);
  const names = { ...loadClient(globals), user: "alice", getToken: () => node.users.alice.token, ...imports };
  const chat = new Function(...Object.keys(names), `${code}; return chat;`)(...Object.values(names));
  t.after(() => chat.close());
  chat.open(BOB);
  return chat;
}

/** @param {import("../../src/index.js").ChatClient} chat */
async function connect(chat) {
  chat.connect();
  await until(() => chat.getConnection().status !== "connecting", "an answer");
  assert.equal(chat.getConnection().status, "online", chat.getConnection().reason);
}

/** Sends a file, and returns the message and the bytes that others get. */
async function sendFile(chat, file, download = fetch) {
  const { seq, status } = await chat.send(BOB, { file, name: "Größe.jpg" });
  assert.equal(status, "acked");
  const message = await until(() => chat.getMessage(BOB, seq), "its event");
  const answer = await download(await chat.getFileUrl(message));
  return { message, bytes: Buffer.from(await answer.arrayBuffer()) };
}

/** A message that was written without a connection outlives the app. Returns the app's second run. */
async function restart(startApp, text, isStored) {
  const first = startApp();
  first.send(BOB, text);
  await until(isStored, "it is stored");
  const second = startApp();
  await connect(second);
  const isSent = (item) => item.text === text && item.status === "sent";
  await until(() => second.getMessages(BOB).items.some(isSent), "it is sent");
  return second;
}

/** A JPEG of 2 × 1 pixels, with what its camera wrote into it. */
function photo() {
  const segment = (/** @type {number} */ marker, /** @type {string} */ text) =>
    Buffer.concat([Buffer.from([0xff, marker, 0, text.length + 2]), Buffer.from(text, "latin1")]);
  const turned = "Exif\0\0MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0Secretcam";
  const frame = segment(0xc0, "\x08\0\x01\0\x02\x01\x01\x11\0");
  const scan = segment(0xda, "\x01\x01\0\0\x3f\0");
  const [begin, end] = [0xd8, 0xd9].map((marker) => Buffer.from([0xff, marker]));
  return Buffer.concat([begin, segment(0xe1, turned), frame, scan, Buffer.from("pixels"), end]);
}

test("React Native logs in beside a website, keeps unsent texts, and sends photos", async (t) => {
  await registerAsIn("react-native");
  const AsyncStorage = asyncStorage();
  const imports = { AsyncStorage, AppState: { addEventListener() {} }, Platform: { OS: "android" } };
  const isStored = async () => (await AsyncStorage.getAllKeys()).length;
  const chat = await restart(() => start(t, "react-native", REACT_NATIVE, imports), "from the train", isStored);

  const { message, bytes } = await sendFile(chat, NativeBlob.of(photo(), "image/jpeg"));
  assert.deepEqual([message.attachment.kind, message.attachment.width], ["image", 1]);
  assert.deepEqual([bytes.includes("pixels"), bytes.includes("Secretcam")], [true, false]);
  const content = randomBytes(300_000);
  assert.deepEqual((await sendFile(chat, NativeBlob.of(content, "application/pdf"))).bytes, content);

  const getToken = () => node.users.alice.token;
  const nameless = loadClient(REACT_NATIVE).createClient({ url: node.client, user: "alice", getToken });
  nameless.connect();
  assert.equal((await until(() => nameless.getConnection().error, "a refusal")).name, "client_not_registered");
});

test("Capacitor logs in from iOS and Android, and sends files although CapacitorHttp is on", async (t) => {
  await registerAsIn("capacitor");
  // The defaults of iosScheme and androidScheme in its cli/src/declarations.ts.
  for (const [platform, origin] of Object.entries({ ios: "capacitor://localhost", android: "https://localhost" })) {
    const view = webView(origin);
    // Its core/native-bridge.ts always keeps the originals. With the plugin, blobs go to native code as JSON.
    const kept = { CapacitorWebFetch: view.fetch, CapacitorWebXMLHttpRequest: { fullObject: view.XMLHttpRequest } };
    const native = (url, { body, ...more }) => fetch(url, { ...more, body: JSON.stringify(body) });
    const plugin = platform === "ios" && { fetch: native, XMLHttpRequest: requestBy(native) };
    const chat = start(t, "capacitor", { ...view, ...kept, ...plugin }, { Capacitor: { getPlatform: () => platform } });
    await connect(chat);
    const content = randomBytes(1_000);
    assert.deepEqual((await sendFile(chat, new Blob([content]), view.fetch)).bytes, content);
  }
});

test("Electron logs in from its own scheme and from a file, and keeps unsent texts", async (t) => {
  await registerAsIn("electron");
  const indexedDB = new IDBFactory();
  const view = { ...webView("app://chat"), indexedDB, IDBKeyRange };
  const isStored = async () => (await indexedDB.databases()).length;
  const chat = await restart(() => start(t, "electron", view), "from the desk", isStored);
  const content = randomBytes(1_000);
  assert.deepEqual((await sendFile(chat, new Blob([content]), view.fetch)).bytes, content);

  await register("file://");
  await connect(start(t, "electron", webView("file://")));
});
