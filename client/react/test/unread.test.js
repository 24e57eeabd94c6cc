// Back to 300 unread messages, with the README's example as it stands there and a small service of the tests.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { servePages } from "../../js/test/browser.js";
import { launch } from "../../js/test/chromium.js";
import { startFiles } from "../../js/test/files-service.js";
import { until } from "../../js/test/node.js";
import { blockWith, codeBlocks } from "./guide/page.js";

const EXAMPLE = blockWith(codeBlocks(new URL("../README.md", import.meta.url)), "tsx", "function History");
const BOB = "p:alice:bob";
/** @param {string} path */
const here = (path) => fileURLToPath(new URL(path, import.meta.url));

test("the example has no errors in a strict project", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "campanile-typed-"));
  t.after(() => rmSync(folder, { recursive: true }));
  symlinkSync(here("../../node_modules"), join(folder, "node_modules"));
  writeFileSync(join(folder, "app.tsx"), EXAMPLE);
  // The hooks' declarations are made of their source only when the package is packed.
  const paths = { "@campanile/react": [here("../src/index.js")] };
  const compilerOptions = { module: "esnext", moduleResolution: "bundler", lib: ["es2022", "dom"], types: [], paths };
  const config = { extends: here("../../tsconfig.json"), compilerOptions, include: ["app.tsx"] };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  execFileSync(here("../../node_modules/.bin/tsc"), ["-p", folder], { stdio: "inherit" });
});

test("only what was on the screen is read; an app without `at` gets all that counts as read", async (t) => {
  const cluster = await startFiles();
  t.after(() => cluster.close());
  for (let seq = 1; seq <= 400; seq++) {
    const said = { from: "bob", client_msg_id: `${seq}`, body: { kind: "text", text: `message ${seq}` } };
    cluster.service.happen(BOB, { event: "message", ...said, reply_to: seq === 102 ? 7 : undefined });
  }
  const conversation = cluster.service.conversation(BOB);
  conversation.read = 100;
  const code = `
    import { createClient } from "@campanile/client";
    import { ChatProvider } from "@campanile/react";
    import { StrictMode } from "react";
    import { createRoot } from "react-dom/client";
    ${EXAMPLE}
    const Plain = ({ target }) => useMessages(target).items.map((item) => <p key={item.id}>{item.text}</p>);
    const App = location.search ? Plain : History;
    const client = createClient({ url: ${JSON.stringify(cluster.clients[0])}, user: "alice", getToken: () => "any.token.here" });
    const app = <ChatProvider client={client}><App target={{ user: "bob" }} /></ChatProvider>;
    createRoot(document.body.appendChild(document.createElement("main"))).render(<StrictMode>{app}</StrictMode>);`;
  const { outputFiles } = await build({
    stdin: { contents: code, loader: "tsx", resolveDir: here(".") },
    bundle: true,
    write: false,
    format: "esm",
    jsx: "automatic",
    define: { "process.env.NODE_ENV": '"development"' },
  });
  const pages = await servePages();
  t.after(() => pages.close());
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 400, height: 490 } });
  const visit = async (/** @type {string} */ query) => {
    await page.goto(pages.url + query);
    await page.addStyleTag({ content: "p { margin: 0; height: 50px; }" });
    await page.addScriptTag({ type: "module", content: outputFiles[0].text });
  };

  await visit("");
  await page.locator("q", { hasText: "message 7" }).waitFor();
  await until(() => conversation.read > 100, "something is read");
  assert.equal(conversation.read, 110);
  await page.getByRole("button", { name: "Later messages" }).click();
  await page.locator('[data-seq="140"]').evaluate((row) => row.scrollIntoView());
  await until(() => conversation.read === 149, "the next screen is read");

  await visit("?plain");
  await until(() => conversation.read === 400, "all is read");
  await page.getByText("message 150", { exact: true }).waitFor();
});
