// Follows docs/build/packages.md and docs/build/web.md word for word, with a service on a free port and without a registry.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { launch } from "../../js/test/chromium.js";
import { userOfToken } from "./guide/login.js";
import { blockWith, codeBlocks } from "./guide/page.js";
import { startService } from "./guide/service.js";

const PAGE = new URL("../../../docs/build/web.md", import.meta.url);
const PACKAGES = new URL("../../../docs/build/packages.md", import.meta.url);
const CLIENT = fileURLToPath(new URL("../../", import.meta.url));
const NPM = fileURLToPath(new URL("guide/npm.js", import.meta.url));
const PYTHON_PACKAGE = fileURLToPath(new URL("../../python/src", import.meta.url));
/** Where the guide's service listens. */
const USUAL_ADDRESS = "ws://127.0.0.1:7400/v1/connect";

const binary = process.env.CAMPANILE_BIN;

const blocks = codeBlocks(PAGE);
const folder = mkdtempSync(join(tmpdir(), "campanile-guide-"));
const app = join(folder, "my-chat");
/** Stands for the source directory, so that the packed files do not land in the real one. */
const source = join(folder, "campanile");
const env = { ...process.env, XDG_DATA_HOME: folder, CAMPANILE: source };
/** @type {Awaited<ReturnType<typeof startService>>} */
let service;
before(async () => {
  mkdirSync(join(source, "client"), { recursive: true });
  const pack = blockWith(codeBlocks(PACKAGES), "sh", "npm pack").replace('cd "$CAMPANILE/client"', `cd '${CLIENT}'`);
  execFileSync("sh", ["-ec", pack], { env, stdio: "pipe" });
  service = await startService(/** @type {string} */ (binary), env);
});
after(async () => {
  await service?.stop();
  rmSync(folder, { recursive: true });
});

/** @param {string} commands */
function shell(commands) {
  const names = `campanile() { '${binary}' "$@"; }; npm() { '${process.execPath}' '${NPM}' "$@"; }`;
  execFileSync("sh", ["-ec", `${names}\n${commands}`], { cwd: folder, env, stdio: ["ignore", "ignore", "inherit"] });
}

test("the guide's app chats", async (t) => {
  shell(blockWith(blocks, "sh", "npm create"));
  const code = blockWith(blocks, "jsx", "import { createClient }");
  assert.ok(code.includes(USUAL_ADDRESS));
  writeFileSync(join(app, "src/App.jsx"), code.replace(USUAL_ADDRESS, service.client));
  writeFileSync(join(app, "src/App.css"), blockWith(blocks, "css", "form"));

  const { build, createLogger, createServer } = await import("vite");
  const logger = createLogger("warn");
  /** @type {string[]} */
  const warnings = [];
  logger.warn = (text) => warnings.push(text);
  // How long its parts took says something of the machine alone.
  const rolldownOptions = { checks: { bundlerTimings: false } };
  await build({ root: app, customLogger: logger, logLevel: "warn", build: { rolldownOptions } });
  assert.deepEqual(warnings, []);

  // StrictMode runs effects twice only while one develops.
  const server = await createServer({ root: app, server: { port: 0 }, customLogger: logger });
  t.after(() => server.close());
  await server.listen();
  const browser = await launch();
  t.after(() => browser.close());
  const context = await browser.newContext();
  context.setDefaultTimeout(60_000);
  const port = new URL(/** @type {any} */ (server.resolvedUrls).local[0]).port;
  const addresses = readFileSync(PAGE, "utf8").match(/(?<=<)http:\/\/localhost:5173[^>]*/g) ?? [];
  assert.equal(addresses.length, 2);
  let connections = 0;
  const [alice, bob] = await Promise.all(
    addresses.map(async (address) => {
      const page = await context.newPage();
      page.on("pageerror", (error) => t.diagnostic(`${address}: ${error}`));
      page.on("websocket", (socket) => {
        if (socket.url() === service.client) connections += 1;
      });
      await page.goto(address.replace("5173", port));
      return page;
    }),
  );

  await write(alice, "Shall we ring at six?");
  await bob.getByText("Shall we ring at six?").waitFor();
  await write(bob, "At six!");
  await alice.getByText("At six!").waitFor();
  assert.equal(connections, 2);

  await service.stop();
  await write(alice, "Are you there?");
  service = await startService(/** @type {string} */ (binary), env, new URL(service.client).port);
  await bob.getByText("Are you there?").waitFor();
  for (const page of [alice, bob]) {
    const texts = ["Shall we ring at six?", "At six!", "Are you there?"];
    assert.deepEqual(await page.locator("p").allTextContents(), texts);
  }
});

/** @param {import("playwright-core").Page} page @param {string} text */
async function write(page, text) {
  await page.getByRole("textbox", { name: "Message" }).fill(text);
  await page.keyboard.press("Enter");
}

/** How each language runs a file that says the token of carol. */
const LANGUAGES = {
  js: { command: process.execPath, file: "chat.mjs", say: 'console.log(chatToken("carol"));' },
  python: { command: process.env.PYTHON ?? "python3", file: "chat.py", say: 'print(chat_token("carol"))' },
};

test("the service takes the tokens of the guide's backends", async (t) => {
  shell(`mkdir backend; cd backend; ${blockWith(codeBlocks(PACKAGES), "sh", "npm install")}`);
  for (const [language, { command, file, say }] of Object.entries(LANGUAGES)) {
    for (const [index, { text }] of blocks.filter((block) => block.language === language).entries()) {
      await t.test(`${language}, block ${index + 1}`, async () => {
        writeFileSync(join(folder, "backend", file), `${text}\n${say}\n`);
        const places = {
          CAMPANILE_TOKEN_KEY: service.token_key_file,
          PYTHONPATH: [PYTHON_PACKAGE, process.env.PYTHONPATH].join(delimiter),
        };
        const options = {
          cwd: join(folder, "backend"),
          env: { ...env, ...places },
          encoding: /** @type {const} */ ("utf8"),
        };
        const { error, stdout, stderr } = spawnSync(command, [file], options);
        assert.ifError(error);
        assert.equal(stderr, "");
        assert.equal(await userOfToken(service.client, stdout.trim()), "carol");
      });
    }
  }
});
