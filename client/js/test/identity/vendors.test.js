// The manual's recipes with stand-ins for the vendors, and a company that moves in from Slack.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import { until } from "../node.js";
import { startOffice } from "./office.js";
import { SITE, startVendor } from "./vendors.js";

const binary = String(process.env.CAMPANILE_BIN);
const recipes = await readFile(new URL("../../../../docs/operate/provider-recipes.md", import.meta.url), "utf8");
let office;

before(async () => {
  office = await startOffice(binary, 1);
  await office.run("app", "client", "add", "main", SITE);
  await file("client.secret", "secret");
});
after(() => office?.stop());

async function file(name, content) {
  const path = join(office.cluster.dir, name);
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, JSON.stringify(content), { mode: 0o600 });
}

/** Runs the manual's command that has these words, with a new stand-in as its issuer. */
async function follow(t, words, ...more) {
  const vendor = await startVendor(office, words.split(" ").at(-1));
  t.after(vendor.close);
  const command = new RegExp(`campanile (${words}[^\`]+)`).exec(recipes)[1].replace(/https:\S+/, vendor.issuer);
  const line = command.replace(" client.secret", ` ${join(office.cluster.dir, "client.secret")}`);
  const add = (client, ...options) =>
    office.run(...line.replace("CLIENT-ID", client).match(/[^\s\\']+/g), "--address", office.address, ...options);
  await add("CLIENT-ID", ...more);
  return { ...vendor, add };
}

const seen = async (session) => JSON.stringify(await session.ask({ type: "conversations" }));
const refusalOf = async (auth, device) => (await office.connect(auth, device)).answer.name;
const identity = (...words) => office.run("identity", ...words);

/** Everybody but the first has a private chat with the first. */
async function importSlack(people) {
  const users = Object.entries(people).map(([name, email], at) => ({ id: `U${at}`, name, profile: { email } }));
  const chats = users.slice(1).map(({ id }) => ({ id: `D${id}`, members: ["U0", id] }));
  await Promise.all([file("slack/users.json", users), file("slack/channels.json", []), file("slack/dms.json", chats)]);
  for (const { id, name } of users.slice(1))
    await file(`slack/D${id}/2024-01-01.json`, [
      { type: "message", user: id, text: `from ${name}`, ts: "1704100000.000100" },
    ]);
  const history = join(office.cluster.dir, "history");
  execFileSync(binary, ["import", "convert", "slack", join(office.cluster.dir, "slack"), "--to", history], {
    stdio: "pipe",
  });
  await office.run("import", "run", history);
}

test("a company moves in from Slack with Entra ID, and everybody finds their own history alone", async (t) => {
  const person = (id, front) => ({ id, mail: `${front}@acme.example` });
  const [anna, dirk, eva, namesake] = ["anna.schmidt", "dirk", "eva.new", "anna"].map((front) =>
    person(`id-${front}`, front),
  );
  await importSlack({ hr: "hr@acme.example", anna: anna.mail, dirk: dirk.mail, eva: "eva@acme.example" });
  const entra = await follow(t, "provider add entra");
  const { key } = await office.run("app", "api-key", "create", "main", "--name", "scim", "--directory", "entra");
  async function scim(method, path, body) {
    const request = { method, headers: { authorization: `Bearer ${key}` }, body: JSON.stringify(body) };
    return JSON.parse((await (await fetch(`${office.address}/scim/v2${path}`, request)).text()) || "{}");
  }
  // As by default, the external id is an alias that can be given again.
  const resource = ({ mail }) => ({ userName: mail, externalId: mail.split("@")[0], emails: [{ value: mail }] });
  const hire = async (one) => (await scim("POST", "/Users", resource(one))).id;
  const patch = (path, operation) => scim("PATCH", path, { Operations: [operation] });
  const reads = async (session, name) =>
    JSON.stringify(await session.ask({ type: "history", conversation: `p:${name}:hr` })).includes(`from ${name}`);

  assert.match((await scim("POST", "/Users", resource(anna))).detail, /not in one of the directory's domains/);
  await identity("domains", "entra", "ACME.example");
  assert.deepEqual([await hire(namesake), await hire(anna), await hire(dirk)], ["anna-entra", "anna", "dirk"]);

  const guest = { id: "id-guest", login: "guest@freemail.example", mail: anna.mail, verified: false };
  assert.match((await entra.visit(guest)).message, /not verified.*Ask an administrator/);
  assert.deepEqual(await identity("check"), [{ user: "anna", concern: { kind: "waiting" } }]);
  assert.match(
    JSON.stringify(await office.run("doctor").catch((failed) => failed.stdout)),
    /anna: a person is waiting/,
  );
  await identity(
    "link",
    "guest",
    "--directory",
    "entra",
    "--subject",
    (await identity("show", "anna")).waiting[0].id,
    "--new",
  );
  for (const other of [guest, namesake]) assert.equal(await reads(await entra.logIn(other), "anna"), false);
  assert.equal((await scim("GET", `/Users?filter=userName eq "${guest.login}"`)).totalResults, 0);

  // Her claim has the id of SCIM's group, and her picture would not open.
  const sales = await scim("POST", "/Groups", {
    displayName: "Sales",
    externalId: "guid-1",
    members: [{ value: "anna" }],
  });
  const annas = await entra.logIn({ ...anna, groups: ["guid-1"] });
  assert.ok(await reads(annas, "anna"));
  assert.equal((await scim("GET", "/Groups")).totalResults, 1);
  assert.doesNotMatch(JSON.stringify(await annas.ask({ type: "profiles", users: ["anna"] })), /graph/);

  // She marries, and the application is registered anew.
  const married = person(anna.id, "anna.weber");
  await scim("PUT", "/Users/anna", resource(married));
  await entra.add("ANOTHER-CLIENT", "--replace");
  assert.equal((await entra.visit({ ...married, groups: Array(201).fill("x") })).user, "anna");

  // Dirk leaves, and a newcomer gets his address.
  const dirks = await entra.logIn(dirk);
  assert.ok(await reads(dirks, "dirk"));
  await scim("DELETE", "/Users/dirk");
  assert.equal(await dirks.closed, 4504);
  assert.equal(await hire(dirk), "dirk-entra");
  assert.equal((await entra.visit(dirk)).error, "user_deactivated");
  const newcomer = await entra.logIn(person("id-newcomer", "dirk"));
  assert.deepEqual([newcomer.user, await reads(newcomer, "dirk")], ["dirk-entra", false]);

  // Eva's address has changed since the export. SCIM goes on using the id of her empty account.
  assert.equal(await hire(eva), "eva.new");
  await patch(`/Groups/${sales.id}`, { op: "add", path: "members", value: [{ value: "eva.new" }] });
  await assert.rejects(identity("join", "anna", "--into", "eva"), /conversations of its own/);
  await identity("join", "eva.new", "--into", "eva");
  await identity("join", "eva.new", "--into", "eva");
  const evas = await entra.logIn(eva);
  assert.ok(await reads(evas, "eva"));
  await until(async () => (await seen(evas)).includes("Sales"), "her group");
  await patch(`/Groups/${sales.id}`, { op: "remove", path: 'members[value eq "eva.new"]' });
  assert.equal((await scim("GET", `/Groups/${sales.id}`)).members.length, 1);
  assert.equal((await patch("/Users/eva.new", { op: "replace", path: "active", value: false })).id, "eva.new");
  assert.equal(await evas.closed, 4504);

  await identity("unlink", "anna");
  assert.equal(await annas.closed, 4504);
  assert.match((await entra.visit(married)).message, /has unlinked/);
  await identity("link", "anna", "--directory", "entra", "--subject", anna.id);
  assert.equal((await entra.visit(married)).user, "anna");

  // Somebody who is not `hr` does not get that account by the other way in.
  const temp = { id: "id-temp", login: "temp", mail: "hr@acme.example", verified: false };
  await entra.visit(temp);
  await identity("link", "temp", "--directory", "entra", "--subject", temp.id, "--new");
  assert.match((await scim("POST", "/Users", resource(temp))).detail, /several accounts/);
  await identity("link", "temp", "--directory", "entra", "--scim-id", "hr");
  assert.equal(await hire(temp), "temp");

  assert.deepEqual(await identity("check"), []);
  await office.run("policy", "verify");
  assert.deepEqual(await office.run("incident", "list"), []);
});

test("Google lets only the company in, whose people can get their data", async (t) => {
  const google = await follow(t, "provider add google", "--take-over");
  office.cluster.run(["user", "add", "support"], "correct horse battery");
  const support = { id: "1", mail: "support@acme.example", hd: "acme.example", name: "System" };
  assert.equal((await google.visit({ ...support, hd: undefined })).error, "forbidden");
  assert.equal((await google.visit(support)).error, "account_exists");
  await identity("domains", "google", "acme.example");
  assert.equal((await google.visit({ ...support, id: "2", mail: "support@freemail.example" })).error, "account_exists");
  const session = await google.logIn(support);
  assert.equal(session.user, "support");
  assert.doesNotMatch(JSON.stringify(await session.ask({ type: "profiles", users: ["support"] })), /System/);
  const { auth } = await google.visit(support, { fresh: true });
  assert.equal(
    (await session.ask({ type: "ask_right", request: crypto.randomUUID(), right: "access", auth })).type,
    "right",
  );
});

test("a logout at Keycloak and its removal end tickets, and another issuer gets no account", async (t) => {
  const keycloak = await follow(t, "provider add keycloak");
  const kim = { id: "1", mail: "kim@acme.example", session: "first", groups: ["/chat/sales", "/Everyone"] };
  // The provider's clock is behind.
  const iat = Math.floor(Date.now() / 1_000) - 40;
  const first = await keycloak.logIn({ ...kim, claims: { iat } });
  await until(async () => (await seen(first)).includes("/chat/sales"), "her group");
  assert.doesNotMatch(await seen(first), /Everyone/);
  assert.equal(await refusalOf(first.auth, "other"), "login_revoked");
  const unused = await keycloak.visit({ ...kim, claims: { iat } });
  assert.equal(await keycloak.logOut({ sid: "first", iat }), 200);
  assert.equal(await first.closed, 4504);
  for (const { auth } of [first, unused]) assert.equal(await refusalOf(auth, "other"), "login_revoked");

  const second = await keycloak.logIn({ ...kim, claims: { iat: iat + 1 } });
  assert.equal(await keycloak.logOut({ sub: "1", iat }), 200);
  assert.equal((await second.ask({ type: "devices" })).type, "devices");
  const last = await keycloak.visit(kim);
  await office.run("provider", "remove", "keycloak");
  assert.equal(await second.closed, 4504);
  assert.deepEqual(
    [await refusalOf(last.auth), await refusalOf(second.stay, "pc-1")],
    ["login_revoked", "bad_credentials"],
  );

  await assert.rejects(follow(t, "provider add keycloak"), /--subjects same/);
  const other = await follow(t, "provider add keycloak", "--subjects", "new");
  await identity("domains", "keycloak", "acme.example");
  assert.equal((await other.visit({ id: "1", mail: "lou@acme.example" })).user, "lou");
  assert.equal((await other.visit({ ...kim, id: "2" })).user, "kim");
});

test("Okta's addresses are verified by UserInfo, and AD FS does without it", async (t) => {
  const okta = await follow(t, "provider add okta");
  assert.equal((await okta.visit({ id: "1", mail: "olga@acme.example" })).user, "olga");
  assert.equal((await identity("show", "olga")).mail_address, "olga@acme.example");
  assert.equal(
    (await office.ask("/v1/providers/logout", { app: "main", provider: "okta", return_to: SITE })).url,
    null,
  );
  await identity("unlink", "olga");
  await identity("domains", "okta", "acme.example");
  assert.equal((await identity("show", "olga")).directory, null);
  assert.equal((await okta.visit({ id: "1", mail: "olga@acme.example" })).error, "account_exists");

  const adfs = await follow(t, "provider add adfs");
  const fred = { id: "1", mail: "fred@acme.example" };
  assert.equal((await adfs.visit(fred)).user, "fred");
  await adfs.add("ANOTHER-CLIENT", "--replace");
  assert.match((await adfs.visit(fred)).message, /another identity/);
});
