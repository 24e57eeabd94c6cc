// An office logs in with its own accounts: a real node, a real OpenID Connect provider, and a browser.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHmac } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { Server } from "../../../node/src/index.js";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { launch } from "../chromium.js";
import { startProvider } from "../identity/provider.js";
import { isFullSize, startNode, until } from "../node.js";
import { inspect, newPage, PHONE, row } from "./browser.js";
import { serveFiles } from "./server.js";

const manual = (page) => codeBlocks(new URL(`../../../../docs/${page}`, import.meta.url));

const GIVEN_NAMES = ["Maria", "Lena", "Omar", "Yuki", "Jonas", "Amara", "Piotr", "Chloe", "Ravi", "Sofia"];
const FAMILY_NAMES = ["Keller", "Haddad", "Nakamura", "Søgaard", "Okoye"];
/** 50 people. The first are Maria Keller and Lena Keller. */
const PEOPLE = FAMILY_NAMES.flatMap((family, place) =>
  GIVEN_NAMES.map((given) => ({ login: `${given.toLowerCase()}${place || ""}`, name: `${given} ${family}` })),
);
const SECRET = "the office's client secret";
const OUT_WITHIN_MS = 60_000;
const CODE_STEP_MS = 30_000;

let dev;
let backend;
let provider;
/** @type {import("playwright-core").Browser} */
let browser;
/** The office's own site, with the kit. */
let intranet;
/** The node's page by a name, which passkeys need. */
let chatPage;
const problems = [];

before(async () => {
  const claims = ({ login, name }) => ({ preferred_username: login, name, groups: ["Bell ringers"] });
  const accounts = Object.fromEntries(PEOPLE.map((person) => [`id-${person.login}`, claims(person)]));
  [dev, provider, browser] = await Promise.all([startNode(), startProvider({ accounts }), launch()]);
  await connectProvider();
  backend = new Server({ url: new URL(dev.api).origin, apiKey: dev.api_key });
  chatPage = dev.page.replace("127.0.0.1", "localhost");
  const service = new URL(dev.page).origin;
  const kit = blockWith(manual("build/provider-login.md"), "html", "provider=");
  const page = `<!doctype html><html lang="en"><meta name="viewport" content="width=device-width"><title>Intranet</title>
    <main><h1>Intranet</h1>${kit.replace("https://chat.example.org", service)}</main>`;
  const policy = blockWith(manual("build/kit.md"), "text", "script-src")
    .trim()
    .replaceAll(/(http|ws)s:\/\/chat.example.org/g, `$1://${new URL(service).host}`);
  intranet = await serveFiles(new Map([["team.html", page]]), () => `default-src 'none'; ${policy}`);
});

after(async () => {
  await browser?.close();
  intranet?.close();
  await provider?.close();
  await dev?.stop();
});

/** Runs the manual's command for this office, and returns its JSON. */
async function follow(page, words) {
  const block = blockWith(manual(page), "sh", words).replaceAll("\\\n", " ");
  const [, command] = /campanile (.+?)(?: --json|$)/m.exec(block);
  const script = `"$CAMPANILE_BIN" ${command.replace("https://login.acme.example", provider.issuer)} --json`;
  const env = { ...process.env, CAMPANILE_CONFIG: dev.config };
  return JSON.parse((await promisify(execFile)("sh", ["-c", script], { cwd: dev.directory, env })).stdout);
}

async function connectProvider() {
  await writeFile(join(dev.directory, "acme.secret"), SECRET, { mode: 0o600 });
  const added = await follow("operate/providers.md", "provider add");
  provider.register({
    clientId: added.client_id,
    clientSecret: SECRET,
    redirectUrls: added.redirect_urls,
    backchannelUrl: added.backchannel_url,
  });
}

/** For a moment a node goes by its last look at the provider. */
function nodeFindsProvider(isUp) {
  const body = JSON.stringify({ app: "main", provider: "acme", return_to: dev.page });
  const ask = () =>
    fetch(`${dev.api}/providers/logout`, { method: "POST", headers: { "content-type": "application/json" }, body });
  return until(async () => (await ask()).ok === isUp, "the node has looked again");
}

async function open(address, options) {
  const page = await newPage(browser, { locale: "en", ...options });
  page.on("pageerror", (error) => problems.push(String(error)));
  await page.goto(address);
  return page;
}

const button = (page, name) => page.getByRole("button", { name, exact: true });
const see = (page, text) => page.getByText(text).first().waitFor();

/** The provider's own form. */
async function identify(page, login) {
  await page.locator("input[name=login]").fill(`id-${login}`);
  await page.keyboard.press("Enter");
}

async function logOut(page) {
  await page.locator("#me").click();
  await button(page, "Log out").click();
}

/** What the office's directory does: it tells the node its people and departments. Returns how it tells more. */
async function connectDirectory() {
  const { key } = await follow("operate/scim.md", "api-key create");
  const headers = { authorization: `Bearer ${key}`, "content-type": "application/scim+json" };
  async function scim(method, path, schema, body) {
    const text = JSON.stringify({ schemas: [`urn:ietf:params:scim:${schema}`], ...body });
    const answer = await fetch(new URL(`/scim/v2/${path}`, dev.api), { method, headers, body: text });
    assert.ok(answer.ok, await answer.text());
  }
  const add = ({ login, name }) =>
    scim("POST", "Users", "schemas:core:2.0:User", {
      userName: `${login}@acme.example`,
      externalId: `id-${login}`,
      displayName: name,
    });
  for (let from = 0; from < PEOPLE.length; from += 10) await Promise.all(PEOPLE.slice(from, from + 10).map(add));
  for (const [displayName, people] of Object.entries({ Everyone: PEOPLE, Sales: PEOPLE.slice(0, 12) })) {
    const members = people.map(({ login }) => ({ value: login }));
    await scim("POST", "Groups", "schemas:core:2.0:Group", { displayName, members });
  }
  return scim;
}

test("an office has connected its provider, and connects its directory", async (t) => {
  const scim = await connectDirectory();
  const maria = await open(dev.page);
  const lena = await open(`${intranet.url}/team?floor=2#news`, PHONE);
  const inAgain = async () => {
    await button(maria, "Log in with Acme").click();
    await identify(maria, "maria");
    await row(maria, "Sales").waitFor();
  };

  await t.test("Maria logs in by keyboard, and finds 50 people with names and groups", async () => {
    await maria.locator(".provider:focus").waitFor();
    await maria.keyboard.press("Enter");
    await identify(maria, "maria");
    await maria.locator("#me", { hasText: "Maria Keller" }).waitFor();
    assert.equal(maria.url(), dev.page, "no ticket stays in the address");
    await row(maria, "Bell ringers").waitFor();
    await row(maria, "Everyone").click();
    await maria.locator("#details").click();
    await see(maria, "Your organization manages this group's name and members.");
    for (const { name } of PEOPLE) await maria.locator(".members bdi", { hasText: name }).waitFor();
    const names = await maria.locator(".members bdi").allTextContents();
    assert.deepEqual(names.sort(), PEOPLE.map(({ name }) => name).sort());
    assert.equal(await button(maria, "Leave group").count(), 0);
    await maria.reload();
    await maria.locator("#me").click();
    await see(maria, "Your organization manages this.");
    assert.equal(await maria.getByRole("textbox", { name: "Your name" }).count(), 0);
    await maria.keyboard.press("Escape");
  });

  await t.test("at noon the provider changes its keys, and Lena logs in on the intranet", async () => {
    await provider.rotateKeys("ES256");
    await button(lena, "Log in with Acme").tap();
    await identify(lena, "lena");
    await row(lena, "Sales").waitFor();
    assert.equal(lena.url(), `${intranet.url}/team?floor=2#news`);
    await lena.locator("campanile-chat").evaluate(({ client }) => client.createGroup("Launch", ["maria"]));
    await row(maria, "Launch").waitFor();
  });

  await t.test("while the provider is down, who is in stays in, and others learn why", async () => {
    await provider.stop();
    await nodeFindsProvider(false);
    await lena.reload();
    await row(lena, "Launch").waitFor();
    await logOut(maria);
    await see(maria, "You are logged out here. We couldn't reach Acme");
    await button(maria, "Log in with Acme").click();
    await see(maria, "Can't reach Acme. Try again in a moment.");
    await provider.resume();
    await nodeFindsProvider(true);
    // The provider still knows her.
    await button(maria, "Log in with Acme").click();
    await row(maria, "Sales").waitFor();
  });

  await t.test("a logout on either side ends both", async () => {
    await logOut(maria);
    await maria.locator("button[name=logout]").click();
    await inAgain();
    const other = await maria.context().newPage();
    await other.goto(`${provider.issuer}/session/end`);
    await other.locator("button[name=logout]").click();
    await see(maria, "You were logged out");
    await other.close();
    await inAgain();
  });

  await t.test("for a copy of her data, the provider asks Maria once more", async () => {
    await maria.goto(`${dev.page}my-data`);
    await button(maria, "Request export").click();
    await maria.getByRole("dialog").getByRole("button", { name: "Log in with Acme" }).click();
    await identify(maria, "maria");
    await see(maria, "Select the button again to continue.");
    assert.equal(await maria.getByText("Your password").count(), 0);
    await maria.keyboard.press("Enter");
    await see(maria, /Your export is (ready|being prepared)/);
  });

  await t.test("Lena leaves the company: she is out, and Maria owns her group", async () => {
    const leftAt = Date.now();
    const Operations = [{ op: "replace", path: "active", value: false }];
    await scim("PATCH", "Users/lena", "api:messages:2.0:PatchOp", { Operations });
    await button(lena, "Log in with Acme").waitFor();
    const { groups } = await backend.listUserGroups("maria");
    assert.equal(groups.find(({ name }) => name === "Launch").role, "owner");
    if (isFullSize) assert.ok(Date.now() - leftAt < OUT_WITHIN_MS);
    await Promise.all([lena.waitForEvent("load"), button(lena, "Log in with Acme").tap()]);
    await see(lena, "This account is deactivated.");
    await inspect(lena, "the kit's first screen");
  });
  await Promise.all([maria, lena].map((page) => page.context().close()));
  assert.deepEqual(problems, []);
});

/** What an authenticator app shows (RFC 6238), `steps` later. A code works once, and the node takes the next one, too. */
function codeOf(key, steps = 0) {
  const bits = [...key.replaceAll(" ", "")].map((letter) => "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".indexOf(letter));
  const bytes = bits
    .map((value) => value.toString(2).padStart(5, "0"))
    .join("")
    .match(/.{8}/g);
  const counter = Buffer.alloc(8);
  counter.writeBigUInt64BE(BigInt(Math.floor(Date.now() / CODE_STEP_MS) + steps));
  const hash = createHmac("sha1", Buffer.from(bytes.map((byte) => Number.parseInt(byte, 2))))
    .update(counter)
    .digest();
  return String((hash.readUInt32BE(hash.at(-1) & 15) & 0x7fff_ffff) % 1_000_000).padStart(6, "0");
}

test("Nora has a password and a second factor, loses her phone, and comes in", async () => {
  const password = "bells ring at noon";
  await backend.importUsers([{ user: "nora", password }]);
  const nora = await open(chatPage);
  const code = nora.getByLabel("Code", { exact: true });
  async function logIn(user) {
    await nora.locator(".provider").waitFor();
    await nora.getByLabel("Username").fill(user);
    await nora.getByLabel("Password").fill(password);
    await nora.keyboard.press("Enter");
  }
  async function scan() {
    const key = await nora.locator(".scan code").textContent();
    await code.fill(codeOf(key));
    await nora.getByLabel("Current password").fill(password);
    await nora.keyboard.press("Enter");
    return key;
  }

  await logIn("nora");
  await nora.locator("#me").click();
  await nora.getByRole("button", { name: "Two-factor authentication" }).click();
  await button(nora, "Set up: Authenticator app").click();
  const oldPhone = await scan();
  const [download] = await Promise.all([nora.waitForEvent("download"), button(nora, "Download").click()]);
  const recoveryCodes = (await readFile(await download.path(), "utf8")).match(/^\w{4}(-\w{4}){3}$/gm);
  assert.equal(recoveryCodes.length, 10);
  await button(nora, "I've saved them").click();
  await nora.keyboard.press("Escape");
  await logOut(nora);

  // A capital in her name costs no second code.
  await logIn("Nora");
  await button(nora, "Use a recovery code instead").click();
  await nora.keyboard.type(`${recoveryCodes[0]}\n`);
  await button(nora, "Set up a new phone").click();
  const newPhone = await scan();
  await see(nora, "Unused: 9");

  const devtools = await nora.context().newCDPSession(nora);
  await devtools.send("WebAuthn.enable");
  await devtools.send("WebAuthn.addVirtualAuthenticator", { options: { protocol: "ctap2", transport: "internal" } });
  await button(nora, "Add: Passkey").click();
  await nora.getByLabel("Passkey name").fill("Laptop");
  await nora.keyboard.press("Enter");
  await see(nora, "Passkey added.");
  await nora.reload();
  await logOut(nora);

  await logIn("nora");
  await code.fill(codeOf(oldPhone, 1));
  await see(nora, "This code is incorrect");
  await button(nora, "Use a passkey instead").click();
  await logOut(nora);

  // The page for her data asks, too.
  await nora.locator(".provider").waitFor();
  await nora.goto(`${chatPage}my-data`);
  await logIn("nora");
  await code.fill(codeOf(newPhone, 1));
  await button(nora, "Remove: Laptop").waitFor();
  assert.deepEqual(problems, []);
});

test("the office requires a second factor, and the page leads Paul through it", async () => {
  const password = "bells ring at dusk";
  await backend.importUsers([{ user: "paul", password }]);
  await follow("build/second-factor.md", "--require-factor");
  await follow("build/forgotten-password.md", "--password-reset");
  const paul = await open(`${chatPage}#user=paul&reset=of-last-week`);
  await paul.getByLabel("New password").fill("bells ring at dawn");
  assert.doesNotMatch(paul.url(), /reset/);
  await paul.keyboard.press("Enter");
  await see(paul, "This link was already used");

  await paul.getByLabel("Password").fill(password);
  await paul.keyboard.press("Enter");
  await button(paul, "Set up: Authenticator app").click();
  await paul.getByLabel("Code", { exact: true }).fill(codeOf(await paul.locator(".scan code").textContent()));
  await paul.keyboard.press("Enter");
  await button(paul, "I've saved them").click();
  await paul.locator("#me").waitFor();
  // His device stays logged in.
  await paul.reload();
  await paul.locator("#me").waitFor();
  assert.deepEqual(problems, []);
});
