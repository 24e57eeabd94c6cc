// Logins at the real `oidc-provider`, and tokens that `jose` signs, on real nodes.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { decodeJwt, decodeProtectedHeader, exportJWK, exportSPKI, generateKeyPair, SignJWT, UnsecuredJWT } from "jose";
import { launch } from "../chromium.js";
import { journeyTest, until } from "../node.js";
import { newVerifier, serve, startOffice } from "./office.js";
import { startProvider } from "./provider.js";

const binary = String(process.env.CAMPANILE_BIN);
const SITE = "https://shop.example";
const SECRET = "a secret: with+signs%";

/** @type {Awaited<ReturnType<typeof startOffice>>} */
let office;
/** @type {Awaited<ReturnType<typeof startProvider>>} */
let acme;
/** @typedef {ReturnType<typeof acme.browser>} Browser */

before(async () => {
  office = await startOffice(binary);
  const alice = { preferred_username: "alice", name: "Alice Acme", email: "alice@acme.example", groups: ["sales"] };
  const accounts = { 1: alice, 2: { preferred_username: "ann@acme.example", groups: ["audit"] } };
  acme = await startProvider({ accounts });
  const secretFile = await file("secret", SECRET);
  const added = await add(acme, "acme", "chat", ["--name", "Acme", "--client-secret-file", secretFile], SECRET);
  assert.match(added.problem, /does not know the client chat/);
  await add(acme, "acme", "console", ["--staff", "--name", "Acme", "--role", "audit=auditor"]);
  await office.run("app", "client", "add", "main", SITE);
});
after(async () => {
  await acme?.close();
  await office?.stop();
});

/** @param {string} name @param {string} content */
async function file(name, content) {
  const path = join(office.cluster.dir, name);
  await writeFile(path, content, { mode: 0o600 });
  return path;
}

/**
 * Adds a provider, and registers there what the command prints.
 * @param {typeof acme} provider @param {string} id @param {string} clientId @param {string[]} more @param {string} [clientSecret]
 */
async function add(provider, id, clientId, more, clientSecret) {
  const issuer = `${provider.issuer}/.well-known/openid-configuration`;
  const options = ["--issuer", issuer, "--client-id", clientId, "--address", office.address, ...more];
  const added = await office.run("provider", "add", id, ...options);
  provider.register({
    clientId,
    clientSecret,
    redirectUrls: added.redirect_urls,
    backchannelUrl: added.backchannel_url,
  });
  return added;
}

/** @param {object} [more] */
function begin(more) {
  const { challenge } = newVerifier();
  return office.ask("/v1/providers/begin", { app: "main", provider: "acme", return_to: SITE, challenge, ...more });
}

/** @param {string} url */
const nextAddress = async (url) => String((await fetch(url, { redirect: "manual" })).headers.get("location"));

/** The way of a page to the provider and back. @param {Browser} browser @param {object} [more] */
async function visit(browser, more) {
  const { verifier, challenge } = newVerifier();
  const { url } = await begin({ challenge, return_to: `${SITE}/chat?room=1#old`, ...more });
  const [page, fragment] = (await nextAddress(await browser.logIn(url, "1"))).split("#");
  assert.equal(page, `${SITE}/chat?room=1`);
  const result = Object.fromEntries(new URLSearchParams(fragment));
  const provider = { app: "main", user: result.campanile_user, ticket: result.campanile_ticket, verifier };
  return { auth: { provider }, error: result.campanile_error, message: result.campanile_message };
}

/** @param {Browser} browser @param {string} device @param {object} [more] */
async function logIn(browser, device, more) {
  const { auth, message } = await visit(browser, more);
  assert.equal(message, undefined);
  const session = await office.connect(auth, device);
  assert.equal(session.answer.type, "hello", JSON.stringify(session.answer));
  return { ...session, auth, stay: { stay: { app: "main", user: session.answer.user, secret: session.answer.stay } } };
}

test("a user comes in with name and groups, and another provider's alice is another user", async (t) => {
  const shown = await office.run("provider", "show", "acme");
  assert.deepEqual([shown.problem, shown.has_secret, JSON.stringify(shown).includes(SECRET)], [null, true, false]);
  assert.deepEqual(await office.ask("/v1/providers?app=main"), { providers: [{ id: "acme", name: "Acme" }] });
  const browser = acme.browser();
  const alice = await logIn(browser, "laptop");
  assert.equal(alice.answer.user, "alice");
  assert.match(JSON.stringify(await alice.ask({ type: "profiles", users: ["alice"] })), /Alice Acme/);
  await until(async () => JSON.stringify(await alice.ask({ type: "conversations" })).includes("sales"), "her group");

  // A ticket alone is worth nothing, and it goes to no site that the app does not list.
  for (const wrong of [{ verifier: newVerifier().verifier }, { user: "bob" }]) {
    const stolen = await office.connect({ provider: { ...alice.auth.provider, ...wrong } }, "thief", "127.0.0.2");
    assert.equal(stolen.answer.name, "bad_credentials");
  }
  assert.equal((await begin({ return_to: `${SITE}.evil.example/` })).name, "client_not_registered");

  // A copy of her data needs her credentials again.
  const askForCopy = (/** @type {object} */ auth) =>
    alice.ask({ type: "ask_right", request: crypto.randomUUID(), right: "access", auth });
  assert.equal((await askForCopy(alice.auth)).name, "token_expired");
  assert.equal((await askForCopy((await visit(browser, { fresh: true })).auth)).type, "right");

  const other = await startProvider({ accounts: { 1: { preferred_username: "alice" } }, algorithm: "ES256" });
  t.after(() => other.close());
  await add(other, "other", "chat", []);
  assert.equal((await logIn(other.browser(), "laptop", { provider: "other" })).answer.user, "alice-other");
  // One provider's answer does not count at another's address.
  const answer = await browser.logIn((await begin()).url, "1");
  assert.equal((await fetch(answer.replace("/main/acme", "/main/other"), { redirect: "manual" })).status, 400);
});

test("ID tokens that are wrong in one point are refused", async (t) => {
  t.after(() => {
    acme.alterIdToken = (token) => token;
  });
  const browser = acme.browser();
  const { privateKey } = await generateKeyPair("RS256");
  const publicKey = new TextEncoder().encode(await exportSPKI(acme.publicKey()));
  const changed = (/** @type {object} */ claims) => (/** @type {string} */ token) =>
    acme.sign({ ...decodeJwt(token), ...claims });
  const signed = (/** @type {string} */ alg, /** @type {any} */ key) => (/** @type {string} */ token) =>
    new SignJWT(decodeJwt(token)).setProtectedHeader({ ...decodeProtectedHeader(token), alg }).sign(key);
  acme.alterIdToken = changed({});
  assert.equal((await visit(browser)).error, undefined);
  /** @type {[RegExp, typeof acme.alterIdToken][]} */
  const wrong = [
    [/another issuer/, changed({ iss: "https://other.example" })],
    [/audience/, changed({ aud: "console" })],
    [/nonce/, changed({ nonce: "another" })],
    [/expired/, changed({ exp: Math.floor(Date.now() / 1_000) - 120 })],
    [/signature does not match/, signed("RS256", privateKey)],
    [/no signature/, (token) => new UnsecuredJWT(decodeJwt(token)).encode()],
    [/shared secret/, signed("HS256", publicKey)],
    [/another person/, changed({ sub: "2" })],
  ];
  for (const [reason, alter] of wrong) {
    acme.alterIdToken = alter;
    const { auth, error, message } = await visit(browser);
    assert.deepEqual([error, auth.provider.ticket], ["bad_credentials", undefined], String(reason));
    assert.match(message, reason);
  }
});

test("the provider changes its keys and goes down, and who is in stays in", async () => {
  const browser = acme.browser();
  const alice = await logIn(browser, "desk");
  await acme.rotateKeys("ES256");
  const fetches = () => acme.requests.filter((path) => path === "/jwks").length;
  const earlier = fetches();
  await Promise.all(["a", "b", "c", "d"].map((device) => logIn(acme.browser(), device)));
  assert.ok(fetches() - earlier <= 2);

  await acme.stop();
  try {
    const refusal = await until(async () => (await begin()).message, "a refusal");
    assert.match(refusal, /^Acme \(127\.0\.0\.1:\d+\) is not available/);
    assert.equal((await alice.ask({ type: "devices" })).type, "devices");
    assert.equal((await office.connect(alice.stay, "desk")).answer.type, "hello");
  } finally {
    await acme.resume();
  }
  await until(async () => (await begin()).url, "the provider's return");
});

test("a logout on either side ends that browser's login, and no other", async () => {
  const atWork = acme.browser();
  const atHome = acme.browser();
  const work = await logIn(atWork, "work");
  const home = await logIn(atHome, "home");
  // An ID token is no logout token.
  const claims = { iss: acme.issuer, aud: "chat", sub: "1", exp: Math.floor(Date.now() / 1_000) + 60 };
  const body = new URLSearchParams({ logout_token: await acme.sign(claims) });
  const backchannel = `${office.address}/v1/providers/backchannel/apps/main/acme`;
  assert.equal((await fetch(backchannel, { method: "POST", body })).status, 400);

  await atWork.logOut();
  assert.equal(await work.closed, 4504);
  assert.equal((await office.connect(work.stay, "work")).answer.name, "bad_credentials");
  assert.equal((await office.connect(work.auth, "work")).answer.name, "login_revoked");
  assert.equal((await home.ask({ type: "devices" })).type, "devices");
  await logIn(atWork, "work");

  const { url } = await office.ask("/v1/providers/logout", { app: "main", provider: "acme", return_to: `${SITE}/bye` });
  assert.equal(await nextAddress(String(await atHome.logOut(url))), `${SITE}/bye`);
  assert.equal(await home.closed, 4504);
});

/** `campanile login`, with a person at `browser`. @param {Browser} browser @param {string} account @param {boolean} overSsh */
async function staffLogin(browser, account, overSsh) {
  const tokenFile = join(office.cluster.dir, "staff", "token");
  const node = ["--admin", office.cluster.console(2), "--ca", office.caFile];
  const env = { ...process.env, BROWSER: "true", SSH_CONNECTION: overSsh ? "a connection" : "" };
  const child = spawn(binary, ["login", "--provider", "acme", ...node, "--token-file", tokenFile], { env });
  const ended = once(child, "close");
  const printed = text(child.stdout);
  let said = "";
  child.stderr.on("data", (data) => {
    said += data;
  });
  const url = await until(() => /^(http\S+)\n/m.exec(said)?.[1], "the address to open");
  const page = await (await fetch(await browser.logIn(url, account))).text();
  if (overSsh) child.stdin.end(`${page.trim().split("\n").at(-1)}\n`);
  const [code] = await ended;
  return { code, said: said + (await printed), own: ["--token-file", tokenFile] };
}

test("staff log in on the command line, with the roles of their groups", async () => {
  const refused = await staffLogin(acme.browser(), "1", false);
  assert.equal(refused.code, 5);
  assert.match(refused.said, /none of your groups at Acme/);

  const browser = acme.browser();
  const { own, said } = await staffLogin(browser, "2", false);
  assert.match(said, /logged in as ann/);
  const { account } = await office.run("staff", "whoami", ...own);
  assert.deepEqual([account.name, account.roles, account.by], ["ann", ["auditor"], "provider acme"]);
  await browser.logOut();
  await assert.rejects(office.run("staff", "whoami", ...own), /refused the admin token/);

  await office.run("staff", "factor", "require", "--role", "auditor");
  assert.match((await staffLogin(browser, "2", true)).said, /needs a second factor/);
  await assert.rejects(office.run("staff", "list", ...own), /factor_setup_required/);
  await office.run("staff", "factor", "require", "--none");
  assert.equal((await office.run("staff", "list", ...own)).length, 1);
  assert.deepEqual(await office.run("logout", ...own), { ended: true });
});

journeyTest("staff sign in to the console with a button, and out at the provider", async (t) => {
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage({ ignoreHTTPSErrors: true, locale: "en" });
  page.setDefaultTimeout(120_000);
  /** @param {string} account */
  async function signIn(account) {
    await page.getByRole("button", { name: "Log in with Acme" }).click();
    await page.locator("input[name=login]").fill(account);
    await page.getByRole("button", { name: "Log in", exact: true }).click();
  }
  await page.goto(`${office.cluster.console(1)}/#/staff`);
  await signIn("");
  await page.getByText("has refused the login: access_denied").waitFor();
  await signIn("2");
  const signOut = page.getByRole("button", { name: "Log out ann" });
  await signOut.waitFor();
  assert.equal(new URL(page.url()).hash, "#/staff");
  await signOut.click();
  await page.locator("button[name=logout]").click();
  await page.getByRole("button", { name: "Log in with Acme" }).click();
  await page.locator("input[name=login]").waitFor();
});

test("a backend signs with the keys that it has", async (t) => {
  /** @param {string} alg @param {string} kid */
  async function newKey(alg, kid) {
    const { privateKey, publicKey } = await generateKeyPair(alg);
    return { alg, kid, privateKey, pem: await exportSPKI(publicKey), jwk: { ...(await exportJWK(publicKey)), kid } };
  }
  /** @param {{ alg: string, kid?: string, privateKey: any }} key @param {string} [from] */
  async function answerTo({ alg, kid, privateKey }, from) {
    const claims = new SignJWT({ sub: "bob", aud: "main" }).setIssuedAt().setExpirationTime("1h");
    const token = await claims.setProtectedHeader({ alg, kid }).sign(privateKey);
    return (await office.connect({ token }, "phone", from)).answer;
  }
  const addKey = (/** @type {string[]} */ ...words) => office.run("app", "key", "add", "main", ...words);
  const algorithms = ["RS256", "ES256", "EdDSA"];
  const single = await Promise.all(algorithms.map((alg) => newKey(alg, `pem-${alg}`)));
  for (const key of single) await addKey(key.kid, "--public-key", await file(key.kid, key.pem));
  const inFile = await Promise.all(algorithms.map((alg) => newKey(alg, `a set's ${alg}`)));
  await addKey("file", "--key-set", await file("set", JSON.stringify({ keys: inFile.map(({ jwk }) => jwk) })));
  let published = await newKey("RS256", "first");
  const backend = await serve((_, response) => response.end(JSON.stringify({ keys: [published.jwk] })));
  t.after(backend.close);
  await addKey("backend", "--key-set", backend.url);
  for (const key of [...single, ...inFile, published, { ...published, kid: undefined }])
    assert.equal((await answerTo(key)).type, "hello", key.kid);

  const withdrawn = published;
  published = await newKey("ES256", "second");
  assert.equal((await answerTo(published)).type, "hello");
  assert.equal((await answerTo(withdrawn, "127.0.0.3")).name, "bad_credentials");
  assert.equal((await answerTo({ ...single[1], kid: single[0].kid }, "127.0.0.4")).name, "bad_credentials");
  backend.close();
  assert.match((await answerTo(withdrawn, "127.0.0.5")).message, /key set cannot be fetched/);
  assert.equal((await answerTo(published)).type, "hello");
  const shared = { ...single[0], alg: "HS256", privateKey: new TextEncoder().encode(single[0].pem) };
  assert.match((await answerTo(shared, "127.0.0.6")).message, /sign with RS256, ES256 or EdDSA/);
  // The node may only call 127.0.0.1.
  let calls = 0;
  const forbidden = await serve((_, response) => response.end(String(++calls)), "127.0.0.2");
  t.after(forbidden.close);
  await assert.rejects(addKey("private", "--key-set", forbidden.url), /is not public/);
  assert.equal(calls, 0);
});

test("SCIM and the provider of one office share each account, and who leaves there is out", async () => {
  const options = ["--name", "scim", "--directory", "acme", "--staff"];
  const { key } = await office.run("app", "api-key", "create", "main", ...options);
  /** @param {string} method @param {string} path @param {object} body @returns {Promise<any>} */
  async function scim(method, path, body) {
    const request = { method, headers: { authorization: `Bearer ${key}` }, body: JSON.stringify(body) };
    return (await fetch(`${office.address}/scim/v2${path}`, request)).json();
  }
  const disable = (/** @type {string} */ id) =>
    scim("PATCH", `/Users/${id}`, { Operations: [{ op: "replace", value: { active: false } }] });

  // Alice has logged in before SCIM makes her. From then on, her logins do not rename her.
  const browser = acme.browser();
  const { answer } = await logIn(browser, "desk");
  const made = await scim("POST", "/Users", { userName: "a.acme", externalId: "1", displayName: "Dr Acme" });
  assert.equal(made.id, answer.user);
  const alice = await logIn(browser, "desk");
  assert.match(JSON.stringify(await alice.ask({ type: "profiles", users: [made.id] })), /Dr Acme/);
  await disable(made.id);
  assert.equal(await alice.closed, 4504);
  assert.equal((await visit(browser)).error, "user_deactivated");
  assert.equal((await office.connect(alice.stay, "desk")).answer.type, "error");

  // SCIM makes Ann first. Her login as staff finds her by her name.
  const ann = await scim("POST", "/Users", { userName: "Ann@acme.example" });
  const { own } = await staffLogin(acme.browser(), "2", false);
  await office.run("staff", "whoami", ...own);
  await disable(ann.id);
  await assert.rejects(office.run("staff", "whoami", ...own), /refused the admin token/);
  assert.match((await staffLogin(acme.browser(), "2", false)).said, /disabled/);
});
