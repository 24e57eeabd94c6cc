// Fresh Vite apps, made of the lines of docs/build/kit.md and of the packages as `npm pack` makes them.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { launch } from "../chromium.js";
import { isFullSize, startNode } from "../node.js";
import { newPage, problemsOf } from "./browser.js";

const CLIENT = fileURLToPath(new URL("../../../", import.meta.url));
const INSTALLED = join(CLIENT, "node_modules");
const manual = codeBlocks(new URL("../../../../docs/build/kit.md", import.meta.url));
const APPS = [
  { template: "vue", file: "src/App.vue", lines: blockWith(manual, "vue", "<Chat") },
  { template: "react", file: "src/App.jsx", lines: blockWith(manual, "jsx", "<Chat") },
  { template: "vanilla", file: "index.html", lines: blockWith(manual, "html", '"@campanile/chat"') },
];

const folder = mkdtempSync(join(tmpdir(), "campanile-apps-"));
const run = (program, ...words) =>
  execFileSync(program, words, { cwd: folder, stdio: ["ignore", "ignore", "inherit"] });
let dev;
let browser;

before(async () => {
  install();
  dev = await startNode();
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await dev?.stop();
  rmSync(folder, { recursive: true });
});

/** Without a registry: ours are unpacked, and Vite and the frameworks are those that are installed here. */
function install() {
  const pack = (...words) =>
    execFileSync("npm", ["pack", "--silent", "--pack-destination", folder, ...words], { cwd: CLIENT });
  pack("-w", "chat");
  // Its script adds only what `require` needs, and another test may be running it now.
  pack("-w", "js", "--ignore-scripts");
  for (const [file, name] of blockWith(manual, "sh", "npm install").matchAll(/campanile-(\w+)-[\d.]+tgz/g)) {
    mkdirSync(join(folder, "node_modules/@campanile", name), { recursive: true });
    run("tar", "-xzf", file, "--strip-components=1", "-C", `node_modules/@campanile/${name}`);
  }
  for (const name of readdirSync(INSTALLED).filter((one) => !/^(\.|@campanile)/.test(one)))
    symlinkSync(join(INSTALLED, name), join(folder, "node_modules", name));
}

for (const { template, file, lines } of APPS.slice(0, isFullSize ? APPS.length : 1)) {
  test(`a fresh app chats: ${template}`, async (t) => {
    run(
      process.execPath,
      join(INSTALLED, "create-vite/index.js"),
      template,
      "--template",
      template,
      "--no-interactive",
    );
    const root = join(folder, template);
    const own = lines.replace("https://chat.example.org", dev.page).replace("carol", "alice");
    const body = (html) => html.replace(/(?<=<body>)[\s\S]*(?=<\/body>)/, own);
    writeFileSync(join(root, file), file.endsWith(".html") ? body(readFileSync(join(root, file), "utf8")) : own);
    writeFileSync(join(root, "public/chat-token"), dev.users.alice.token);

    const { build, createLogger, preview } = await import("vite");
    const warnings = [];
    const customLogger = Object.assign(createLogger("warn"), { warn: (text) => warnings.push(text) });
    await build({
      root,
      customLogger,
      logLevel: "warn",
      build: { rolldownOptions: { checks: { bundlerTimings: false } } },
    });
    assert.deepEqual(warnings, []);
    const server = await preview({ root, customLogger, preview: { host: "127.0.0.1", port: 0 } });
    t.after(() => server.close());

    const page = await newPage(browser);
    t.after(() => page.context().close());
    const problems = problemsOf(page);
    await page.goto(server.resolvedUrls.local[0]);
    await page.locator("#new").click();
    await page.getByLabel("To", { exact: true }).fill("bob");
    await page.keyboard.press("Enter");
    await page.getByRole("textbox", { name: "Message" }).fill(`Hello from ${template} :tada:`);
    await page.keyboard.press("Enter");
    await page
      .locator(".own", { hasText: `Hello from ${template} 🎉` })
      .getByRole("img", { name: "sent", exact: true })
      .waitFor();
    if (lines.includes("unread")) assert.equal(await page.title(), "0 unread");
    assert.deepEqual(problems, []);
  });
}
