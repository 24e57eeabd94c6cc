// The README's album, as it stands there, with a small service of the tests.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { servePages } from "../../js/test/browser.js";
import { launch } from "../../js/test/chromium.js";
import { startFiles } from "../../js/test/files-service.js";
import { blockWith, codeBlocks } from "./guide/page.js";

const README = new URL("../README.md", import.meta.url);
const PICTURE = "iVBORw0KGgoAAAANSUhEUgAAAAMAAAACCAIAAAASFvFNAAAAEElEQVR42mP4sCAAghjgLAB0VAtBuvLh8wAAAABJRU5ErkJggg==";

test("the README's album sends pictures and files, and shows them", async (t) => {
  const service = await startFiles();
  t.after(() => service.close());
  const pages = await servePages();
  t.after(() => pages.close());
  const code = `
    import { createClient } from "@campanile/client";
    import { ChatProvider } from "@campanile/react";
    import { createRoot } from "react-dom/client";
    ${blockWith(codeBlocks(README), "jsx", "function Album")}
    const client = createClient({ url: ${JSON.stringify(service.clients[0])}, user: "alice", getToken: () => "any.token.here" });
    const album = <ChatProvider client={client}><Album target={{ user: "bob" }} /></ChatProvider>;
    createRoot(document.body).render(album);`;
  const { outputFiles } = await build({
    stdin: { contents: code, loader: "jsx", resolveDir: fileURLToPath(new URL(".", import.meta.url)) },
    bundle: true,
    write: false,
    format: "esm",
    jsx: "automatic",
    define: { "process.env.NODE_ENV": '"production"' },
  });
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(pages.url);
  await page.addScriptTag({ type: "module", content: outputFiles[0].text });

  const cat = { name: "cat.png", mimeType: "image/png", buffer: Buffer.from(PICTURE, "base64") };
  await page.locator("input").setInputFiles([cat, { ...cat, name: "letter.pdf", mimeType: "application/pdf" }]);
  await page.getByRole("link", { name: "letter.pdf" }).waitFor();
  await page.waitForFunction((url) => document.querySelector("img")?.src.startsWith(url), service.urls[0]);
  const picture = page.getByRole("img", { name: "cat.png" });
  assert.equal(await picture.getAttribute("width"), "3", "the picture's own width");
  await page.locator("progress").waitFor({ state: "detached" });
  assert.equal(service.files.size, 2);
});
