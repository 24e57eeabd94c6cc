// The packages as `npm pack` makes them, in Next.js and in jsdom. The app is made of the lines of docs/build/nextjs.md.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { startNode, until } from "../../js/test/node.js";
import { Server } from "../../node/src/index.js";
import { installPacked } from "../../node/test/packed.js";
import { blockWith, codeBlocks } from "../../react/test/guide/page.js";

const TOOLS = realpathSync(fileURLToPath(new URL("../../../target/tools/frameworks/node_modules", import.meta.url)));
const NEXT = join(TOOLS, "next/dist/bin/next");
const manual = codeBlocks(new URL("../../../docs/build/nextjs.md", import.meta.url));

const FILES = {
  "package.json": '{ "type": "module" }',
  // Turbopack follows no link out of its root, and Next.js is linked here.
  // With `agentUpgrade`, a build may ask the internet for advisories.
  // Minifying, source maps and the cache for a second build only take time.
  "next.config.js": `export default {
    turbopack: { root: "/" },
    enablePrerenderSourceMaps: false,
    experimental: {
      agentUpgrade: false,
      turbopackMinify: false,
      turbopackSourceMaps: false,
      turbopackInputSourceMaps: false,
      turbopackFileSystemCacheForBuild: false,
    },
  };`,
  "app/layout.js": 'export default ({ children }) => <html lang="en"><body>{children}</body></html>;',
  "app/session.js": 'export const currentUser = async () => "alice";',
  "app/page.js": blockWith(manual, "jsx", "@campanile/chat/react"),
  "app/inbox/page.js": blockWith(manual, "jsx", "useUnread"),
  "app/chat-token/route.js": blockWith(manual, "js", "signToken"),
  "app/order/route.js": `
    import { Server } from "@campanile/server";

    export async function POST() {
      const server = new Server({ url: process.env.CHAT_URL, apiKey: process.env.CHAT_API_KEY });
      return Response.json(await server.send({ user: "bob" }, "Your order is on its way"));
    }`,
};

const directory = installPacked({ after }, { chat: "chat", react: "react" });
// Optional packages, such as `ws` and `sharp`, are left out.
for (const name of ["next", "react", "react-dom"])
  symlinkSync(join(TOOLS, name), join(directory, "node_modules", name));

let dev;
before(async () => {
  dev = await startNode();
});
after(() => dev?.stop());

/** Returns the address of the built app. */
async function startNext(t, options) {
  const child = spawn(process.execPath, [NEXT, "start", "--hostname", "127.0.0.1", "--port", "0"], options);
  const ended = once(child, "exit");
  t.after(() => child.kill() && ended);
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (printed += text));
  await until(() => /Ready/.test(printed) || child.exitCode !== null, "Next.js has started");
  return printed.match(/http:\/\/127\.0\.0\.1:\d+/)?.[0] ?? assert.fail(printed);
}

test("Next.js builds and serves an app without the optional packages", async (t) => {
  for (const [name, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  const chat = { CHAT_KEY: readFileSync(dev.token_key_file, "utf8"), CHAT_URL: dev.api, CHAT_API_KEY: dev.api_key };
  const env = { ...process.env, ...chat, NEXT_TELEMETRY_DISABLED: "1" };
  const options = { cwd: directory, env, encoding: "utf8" };
  const { status, stdout, stderr } = spawnSync(process.execPath, [NEXT, "build"], options);
  assert.equal(status, 0, stdout + stderr);
  assert.doesNotMatch(stdout + stderr, /warning|Can't resolve/i);

  const prerendered = (page) => readFileSync(join(directory, `.next/server/app/${page}.html`), "utf8");
  assert.match(prerendered("index"), /<campanile-chat [^>]*token-url="\/chat-token"/);
  assert.match(prerendered("inbox"), /<p>0 unread<\/p>/);

  const app = await startNext(t, options);
  const token = await (await fetch(`${app}/chat-token`)).text();
  assert.equal(JSON.parse(Buffer.from(token.split(".")[1], "base64url")).sub, "alice");
  const { seq } = await (await fetch(`${app}/order`, { method: "POST" })).json();
  assert.ok(seq > 0);
});

const KIT_IN_REACT = `
  import { Chat } from "@campanile/chat/react";
  import { createElement } from "react";
  import { createRoot } from "react-dom/client";

  window.showChat = (props) => {
    const root = createRoot(document.body.appendChild(document.createElement("div")));
    root.render(createElement(Chat, props));
    return root;
  };`;

/** All matches below `root`, also in shadow roots. */
const findAll = (root, selector) =>
  [...root.querySelectorAll("*")].flatMap((element) => [
    ...(element.matches(selector) ? [element] : []),
    ...(element.shadowRoot ? findAll(element.shadowRoot, selector) : []),
  ]);

let bundling;

/** The kit runs inside the window, so that it sees none of Node's globals. */
async function openInJsdom(t, props) {
  const { JSDOM, VirtualConsole } = createRequire(TOOLS)(join(TOOLS, "jsdom"));
  const problems = [];
  const report = (problem) => problems.push(problem.cause ?? problem);
  const virtualConsole = new VirtualConsole().on("jsdomError", report).on("error", report);
  const options = { url: "http://localhost/", runScripts: "outside-only", pretendToBeVisual: true, virtualConsole };
  const { window } = new JSDOM('<!doctype html><html lang="en">', options);
  t.after(() => window.close());
  bundling ??= build({ stdin: { contents: KIT_IN_REACT, resolveDir: directory }, bundle: true, write: false });
  window.eval((await bundling).outputFiles[0].text);
  const root = window.showChat({ service: dev.page, user: "alice", token: dev.users.alice.token, ...props });
  const find = (selector) =>
    until(
      () => {
        assert.deepEqual(problems, []);
        return findAll(window.document, selector).at(-1);
      },
      selector,
      30_000,
    );
  return { window, root, find, problems };
}

test("the kit sends a message in jsdom, and opens its menus and dialogs", async (t) => {
  const { window, root, find, problems } = await openInJsdom(t, { peer: "bob" });
  const field = await find("textarea[name=text]");
  field.value = "Hello";
  field.dispatchEvent(new window.InputEvent("input", { bubbles: true }));
  field.dispatchEvent(new window.KeyboardEvent("keydown", { key: "Enter", bubbles: true }));
  const sent = await find(".own [data-icon=sent]");
  sent.dispatchEvent(new window.MouseEvent("contextmenu", { bubbles: true }));
  (await find('#menu [aria-label="More emoji"]')).click();
  (await find("dialog[open]")).close();
  root.unmount();
  await until(() => field.isConnected === false, "the chat has gone");
  assert.deepEqual(problems, []);
  assert.equal(window.matchMedia, undefined, "the page's globals stay as they are");
  assert.equal(window.HTMLElement.prototype.showPopover, undefined);
});

test("the launcher opens in jsdom, and counts a message that arrives", async (t) => {
  const { root, find, problems } = await openInJsdom(t, { launcher: true });
  (await find("#launcher")).click();
  (await find("#new")).click();
  await find("dialog[open]");
  (await find("#launcher")).click();
  await new Server({ url: dev.api, apiKey: dev.api_key }).send({ user: "alice" }, "Your order has arrived");
  await find("#launcher .badge:not([hidden])");
  root.unmount();
  assert.deepEqual(problems, []);
});
