// What happens to pages, with a small service of the tests.
import assert from "node:assert/strict";
import { test } from "node:test";
import { startFiles } from "../files-service.js";
import { until } from "../node.js";
import { loadClient, requestBy, webView } from "./app.js";

const BOB = { user: "bob" };
const SHOP = "https://shop.example.org";
const NOTE = { file: new Blob(["a note"]), name: "note.txt" };

/**
 * @param {import("node:test").TestContext} t
 * @param {Record<string, unknown>} globals
 * @param {{ path?: string, missing?: string[] }} [options]
 */
async function start(t, globals, { path = "/v1/connect", missing } = {}) {
  const cluster = await startFiles();
  t.after(() => cluster.close());
  const url = cluster.clients[0].replace("/v1/connect", path);
  const chat = loadClient(globals, missing).createClient({ url, user: "alice", getToken: () => "a.b.c" });
  t.after(() => chat.close());
  chat.open(BOB);
  chat.connect();
  await until(() => chat.getConnection().status === "online", "online");
  return { cluster, chat };
}

test("files of a service under a path are under that path", async (t) => {
  for (const [path, prefix] of [
    ["/shop/chat/v1/connect?from=shop", "/shop/chat"],
    ["/socket", ""],
  ]) {
    const asked = [];
    const proxy = (url, options) => {
      asked.push(new URL(url).pathname);
      return fetch(url.replace(prefix, ""), options);
    };
    const { cluster, chat } = await start(t, { ...webView(SHOP), XMLHttpRequest: requestBy(proxy) }, { path });
    const { seq } = await chat.send(BOB, NOTE);
    assert.deepEqual(asked, [`${prefix}/v1/files/upload-1`]);
    const message = await until(() => chat.getMessage(BOB, seq), "its event");
    assert.equal(await chat.getFileUrl(message), `${cluster.urls[0]}${prefix}/v1/get/upload-1`);
  }
});

test("a file whose code is gone after a deployment says so, and goes on waiting", async (t) => {
  // The client tries for as long as the page lives.
  const hurried = (action, ms) => setTimeout(action, ms === 5_000 ? 20 : ms).unref();
  for (const missing of ["./files.js", "./upload/upload.js"]) {
    const { chat } = await start(t, { ...webView(SHOP), setTimeout: hurried }, { missing: [missing] });
    chat.send(BOB, NOTE);
    const waiting = await until(() => chat.getMessages(BOB).items.find(({ error }) => error), "an error");
    assert.deepEqual([waiting.status, waiting.error.name], ["sending", "reload_needed"]);
    assert.equal((await chat.send(BOB, "a text goes past it")).status, "acked");
  }
});

test("when the browser goes offline, the connection is checked at once", async (t) => {
  const view = webView(SHOP);
  const { cluster } = await start(t, view);
  view.dispatchEvent(new Event("offline"));
  await until(() => cluster.asked.some(({ type }) => type === "ping"), "a ping before the heartbeat");
});

test("a frame that is refused locks has a connection of its own", async (t) => {
  const locks = { request: () => Promise.reject(new DOMException("denied", "SecurityError")) };
  const { chat } = await start(t, { ...webView("null"), navigator: { locks } });
  assert.equal((await chat.send(BOB, "hello")).status, "acked");
});

test("a preview is asked for once, and a page without one gives null", async (t) => {
  const { cluster, chat } = await start(t, webView(SHOP));
  const preview = { url: `${SHOP}/chair`, title: "A chair" };
  const refusal = { type: "error", name: "invalid_field", retryable: false };
  const replies = { [preview.url]: { type: "link_preview", preview }, nonsense: refusal };
  const usual = cluster.service.answer.bind(cluster.service);
  cluster.service.answer = (frame) => (frame.url ? (replies[frame.url] ?? { type: "link_preview" }) : usual(frame));
  const urls = [preview.url, `${SHOP}/empty`, "nonsense", preview.url];
  const previews = await Promise.all(urls.map((url) => chat.linkPreview(url)));
  assert.equal(JSON.stringify(previews), JSON.stringify([preview, null, null, preview]));
  assert.equal(cluster.asked.filter(({ type }) => type === "link_preview").length, 3);
});
