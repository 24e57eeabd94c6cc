import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createServer } from "node:http";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createClient } from "@campanile/client";
import { build } from "esbuild";
import { WebSocket } from "ws";
import { launchFirefox } from "./firefox.js";
import { startNode, until } from "./node.js";
import { startPushService } from "./push-service.js";

const source = fileURLToPath(new URL("../src/", import.meta.url));

/** An app as its developers make one: bundled, with a service worker. */
async function serveApp() {
  const contents = {
    "app.js": 'export * from "./index.js";',
    "worker.js": 'import { showNotifications } from "./worker.js"; showNotifications({ url: (id) => "/chat/" + id });',
  };
  const files = new Map();
  for (const [name, text] of Object.entries(contents)) {
    const stdin = { contents: text, resolveDir: source };
    const { outputFiles } = await build({ stdin, bundle: true, format: "esm", target: "es2022", write: false });
    files.set(`/${name}`, outputFiles[0].text);
  }
  const server = createServer(({ url = "" }, response) => {
    const type = files.has(url) ? "text/javascript" : "text/html";
    response.setHeader("content-type", type).end(files.get(url) ?? "<!doctype html><title>Chat</title>");
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(undefined)));
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  return { url: `http://127.0.0.1:${port}/`, close: () => server.close() };
}

test("Firefox shows a message while the app is closed, until the next one or the page opens", async (t) => {
  const [node, push, app] = await Promise.all([startNode(), startPushService(), serveApp()]);
  const firefox = await launchFirefox(push.preferences);
  t.after(async () => {
    await firefox.close();
    app.close();
    push.close();
    await node.stop();
  });
  const texts = ["push", "texts", "--config", node.config, node.app, "on"];
  await promisify(execFile)(process.env.CAMPANILE_BIN ?? "", texts);

  await firefox.open(app.url);
  const connect = () =>
    firefox.evaluate(
      async ({ url, token }) => {
        await navigator.serviceWorker.register("/worker.js");
        const { createClient } = await import("/app.js");
        const chat = createClient({ url, user: "bob", getToken: () => token });
        chat.connect();
        while (chat.getConnection().status !== "online")
          await new Promise((resolve) => chat.subscribe(() => resolve(0)));
        const agreed = await chat.enablePush();
        chat.close();
        return agreed;
      },
      { url: node.client, token: node.users.bob.token },
    );
  assert.equal(await connect(), true);

  const client = (user) => createClient({ url: node.client, user, getToken: () => node.users[user].token, WebSocket });
  const [alice, bob] = [client("alice"), client("bob")];
  t.after(() => [alice, bob].forEach((chat) => void chat.close()));
  const shown = () =>
    firefox.evaluate(async () => {
      const all = await (await navigator.serviceWorker.ready).getNotifications();
      return all.map(({ title, body, tag }) => ({ title, body, tag }));
    });
  alice.connect();
  await alice.send({ user: "bob" }, "dinner at eight? \u{1f35d}");
  await until(async () => (await shown()).length === 1, "the notification is shown");
  assert.deepEqual(await shown(), [{ title: "alice", body: "dinner at eight? \u{1f35d}", tag: "p:alice:bob" }]);

  bob.open({ user: "alice" });
  bob.connect();
  await until(() => bob.getMessages({ user: "alice" }).items.length === 1, "it is there");
  bob.markRead({ user: "alice" });
  await until(() => bob.getUnread().messages === 0, "it is read");
  // Each push has to show something, so there is none for what was read.
  const group = await alice.createGroup("Team", ["bob"]);
  await alice.send(group, "hello");
  // The service worker shows the new notification before it closes the old one.
  await until(async () => (await shown()).map(({ body }) => body).join() === "hello", "the next one closes it");
  assert.equal(push.calls.length, 2);

  await connect();
  await until(async () => (await shown()).length === 0, "the page is open");
});
