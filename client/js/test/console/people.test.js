// @ts-check
// Setting up a team, inviting people, and how the console shows them.

import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { readAddresses } from "../../../../node/server/src/operators/admin/console/people/addresses.js";
import { launch } from "../chromium.js";
import { journeyTest } from "../node.js";
import { inspect, newPage } from "../page/browser.js";
import { startMailbox } from "../page/mailbox.js";
import { logIn, startCluster } from "./cluster.js";
import { DESKS } from "./officer.js";

/** @typedef {import("node:test").TestContext} TestContext */

const ADMIN = { "Team name": "Bells", "Your name": "Ada Lind", "Your email": "admin@bell.example" };
const { go, part, openDialog, submit } = DESKS[0];

/** @type {import("playwright-core").Browser} */
let browser;
before(async () => {
  browser = await launch();
});
after(() => browser?.close());

/** An empty cluster, and a tab that has not opened its console yet. @param {TestContext} t */
async function start(t, { settings = "", desk = DESKS[0] } = {}) {
  const cluster = await startCluster(process.env.CAMPANILE_BIN ?? "", 1, settings);
  t.after(cluster.stop);
  const page = await newPage(browser, { ignoreHTTPSErrors: true, ...desk.options });
  t.after(() => page.context().close());
  /** @param {string} method @param {string} path Below the app. @param {object} [data] */
  async function api(method, path, data) {
    const headers = { authorization: `Bearer ${cluster.token}` };
    const response = await page.request.fetch(`${cluster.console(1)}/v1/apps/main${path}`, { method, headers, data });
    assert.ok(response.ok(), await response.text());
    return response.json();
  }
  const enter = (token = cluster.token) => page.goto(`${cluster.console(1)}/#token=${token}`);
  return { cluster, page, api, enter };
}

/** @param {TestContext} t */
async function startWithMail(t) {
  const { mails, address, close } = await startMailbox();
  t.after(close);
  const settings = `[notify.mail]\nserver = "${address}"\nfrom = "chat@bell.example"\ntls = false`;
  return { ...(await start(t, { settings })), recipients: () => mails.map(({ to }) => to), closeMailbox: close };
}

test("a pasted list is read in all its forms, and a slip is kept", () => {
  const both = ["a@x.org", "b@x.org"];
  /** @type {[string, string[]][]} */
  const rows = [
    ...[",", ";", "\n", "\r\n", " ", "\t", " , ", "，"].map(
      (sign) => /** @type {[string, string[]]} */ ([both.join(sign), both]),
    ),
    ['"Berg, Ann" <a@x.org>; Lind, Bo <b@x.org>', both],
    ["a@x.org, Bo Lind <b@x.org>,", both],
    ['"a@x.org","b@x.org"', both],
    ['"Ann @ home" <mailto:a@x.org> b@x.org A@X.org', both],
    ["a.x.org, Bo <b@x.org>", ["a.x.org", "b@x.org"]],
    ["Ann Berg\neve@ b@x.org", ["Ann Berg", "eve@", "b@x.org"]],
    ["Ann Berg\ta@x.org\r\nLind, Bo b@x.org", both],
    ["Bob Typo, Eve Lund <a@x.org>", ["Bob Typo", "a@x.org"]],
    ["bob, a@x.org c.x.org b@x.org", ["bob", "a@x.org", "c.x.org", "b@x.org"]],
    ["ann lee@x.org", ["ann", "lee@x.org"]],
    [" \n,", []],
  ];
  for (const [text, entries] of rows) assert.deepEqual(readAddresses(text), entries, text);
});

test("the setup is repeated after each lost answer, and doubles nothing", async (t) => {
  const { cluster, page, api, enter, recipients } = await startWithMail(t);
  const token = cluster.run(["staff", "add", "ada", "--role", "app_admin", "--app", "main"]).split("\n")[0];
  await enter(token.trim());
  // The node does each change, but its first answer to each does not arrive.
  const lost = new Set();
  await page.route("**/v1/apps/**", async (route) => {
    const change = `${route.request().method()} ${route.request().url()}`;
    if (/^GET|preview|invitations/.test(change) || lost.has(change)) return route.fallback();
    lost.add(change);
    await route.fetch({ headers: await route.request().allHeaders() });
    return route.abort();
  });
  const list = "Bo <bo@bell.example>; eve@\ncy@bell.example admin@bell.example";
  await submit(page, { ...ADMIN, "Email addresses to invite": list }, "Set up team");
  const problem = page.locator("form:has(button.main:enabled) .problem:not(:empty)");
  while ((await problem.innerText()) === "Failed to fetch") await submit(page, {}, "Set up team");
  assert.equal(lost.size, 6);
  assert.equal(await problem.innerText(), "These were not invited:\neve@: Not an email address.");
  assert.equal(await page.getByLabel("Email addresses to invite").inputValue(), "eve@");
  await inspect(page, "a setup with a wrong address", { ownColours: true });
  await submit(page, { "Email addresses to invite": "eve@bell.example" }, "Set up team");
  await page.getByRole("heading", { name: "Your team is ready" }).waitFor();
  const password = await page.locator(".secret code").first().innerText();
  await page.reload();
  await submit(page, ADMIN, "Set up team");
  await page.getByText("Ada Lind (admin@bell.example) already has an account.").waitFor();
  await page.getByRole("heading", { name: "Your team is ready" }).waitFor();

  assert.deepEqual(recipients(), ["bo@bell.example", "cy@bell.example", "eve@bell.example"]);
  const [{ users }, { groups }, { settings }, push] = await Promise.all(
    ["/users", "/groups", "", "/push"].map((path) => api("GET", path)),
  );
  assert.deepEqual([users.length, groups.length, push.carriers], [1, 1, ["web"]]);
  const [{ group, name, owner, findable, rights, attributes }] = groups;
  assert.deepEqual(
    [name, owner, findable, rights.invite, attributes],
    ["general", users[0].user, true, "member", { "@pins": "member" }],
  );
  const { title, welcome_groups, direct_calls, show_emails } = settings.team;
  assert.deepEqual([title, welcome_groups], ["Bells", [group]]);
  assert.deepEqual([direct_calls, show_emails, settings.directory, settings.password_reset], [true, true, true, true]);
  assert.deepEqual([settings.team_layout, settings.read_before_joining], [true, true]);
  (await logIn(cluster.clients, ADMIN["Your email"], "seven bells at noon", password)).close();
});

test("without a mail server the setup gives one link, and a private group named general stays private", async (t) => {
  const desk = DESKS[1];
  const { page, api, enter } = await start(t, { desk });
  await api("POST", "/groups", { name: "General", kind: "work" });
  await enter();
  await desk.submit(page, { ...ADMIN, "Email addresses to invite": "bo@bell.example, cy@bell.example" }, "Set up team");
  await page.getByRole("heading", { name: desk.say("Your team is ready") }).waitFor();
  await page.getByText(desk.say("A private group named “general” exists, so new people will not join it.")).waitFor();
  assert.match(await page.locator(".secret code").last().innerText(), /#invitation=/);
  const { invitations } = await api("GET", "/invitations");
  assert.deepEqual(
    invitations.map((/** @type {any} */ one) => [one.uses, one.leads_into]),
    [[2, []]],
  );
  await desk.look(page, "a team is ready");
  await inspect(page, "a team is ready");
  assert.deepEqual(desk.flaws, []);
});

test("an invitation of several addresses names those that failed, and keeps its choices for them", async (t) => {
  const { cluster, page, api, enter, recipients } = await startWithMail(t);
  await api("POST", "/users/import", {
    users: [{ user: "bo", name: "Bo Lind", mail_address: "bo@bell.example", password: "seven bells at noon" }],
  });
  (await logIn(cluster.clients, "bo", "seven bells at noon")).close();
  await enter();
  await go(page, "People");
  await page.getByRole("button", { name: "Invite people" }).click();
  const guests = page.getByLabel("Invite as guests");
  await guests.check();
  await submit(page, { "Email addresses to invite": "ann@bell.example, bo@bell.example, cy@bell.example" }, "Invite");
  await page
    .getByRole("alert")
    .getByText("These were not invited: bo@bell.example: Bo Lind already has an account.")
    .waitFor();
  assert.deepEqual(recipients(), ["ann@bell.example", "cy@bell.example"]);
  assert.deepEqual(
    [await page.getByLabel("Email addresses to invite").inputValue(), await guests.isChecked()],
    ["bo@bell.example", true],
  );
  assert.equal(await part(page, "Invitations").locator("tbody tr", { hasText: "Guest" }).count(), 2);
});

const IMPORTED = ["Bo Lind", "Cy Tan", "Di Roy"].map((name) => {
  const user = name.slice(0, 2).toLowerCase();
  return { user, name, mail_address: `${user}@bell.example` };
});

test("a password reset says whether its email was sent", async (t) => {
  const { cluster, page, api, enter, closeMailbox } = await startWithMail(t);
  await api("POST", "/users/import", { users: IMPORTED });
  await enter();
  await go(page, "People");
  /** @param {string} user @param {string} outcome */
  async function reset(user, outcome) {
    await page.goto(`${cluster.console(1)}/#/people/main/${user}`);
    await page.getByText(`User ID: ${user}`).waitFor();
    const form = await openDialog(page, "Reset password");
    await form.getByLabel("Also email the person").check();
    await submit(form, {}, "Reset password");
    await form.getByText(outcome).waitFor();
    await form.getByText("This temporary password").waitFor();
  }
  await reset("bo", "The link was sent by email.");
  closeMailbox();
  await reset("cy", "The email was not sent");
});

for (const desk of DESKS.slice(0, 2)) {
  // The narrow, Chinese desk also checks the width and the language.
  const register = desk === DESKS[1] ? test : journeyTest;
  register(
    `without a mail server imported people get temporary passwords instead of a link: ${desk.name}`,
    async (t) => {
      const { say, look } = desk;
      const { cluster, page, api, enter } = await start(t, { desk });
      await api("POST", "/users/import", { users: IMPORTED });
      await api("POST", "/users/di/deactivate", {});
      const uses = async () => (await api("GET", "/invitations")).invitations.map((/** @type {any} */ one) => one.uses);
      await enter();
      await desk.go(page, "People");
      const form = await desk.openDialog(page, "Invite people");
      const invite = (/** @type {string} */ list) => desk.submit(form, { "Email addresses to invite": list }, "Invite");

      await form.getByLabel(say("Invite as guests")).check();
      await invite("bo@bell.example di@bell.example");
      await form
        .getByRole("alert")
        .getByText(/Bo Lind.*Di Roy/s)
        .waitFor();
      assert.deepEqual([await uses(), await desk.button(form, "Create temporary password").count()], [[], 0]);

      await form.getByLabel(say("Invite as guests")).uncheck();
      await invite("BO@bell.example, o@bell.example");
      await form.locator(".notice").getByText("Bo Lind").waitFor();
      assert.deepEqual(await uses(), [1]);
      await look(page, "an imported person is not invited");
      await inspect(page, "an imported person is not invited");
      await desk.submit(form, {}, "Create temporary password");
      const password = await form.locator(".notice .secret code").first().innerText();
      (await logIn(cluster.clients, "bo@bell.example", "seven bells at noon", password)).close();

      await page.goto(`${cluster.console(1)}/#/people/main/cy`);
      await page.getByRole("heading", { name: "Cy Tan" }).waitFor();
      const login = await desk.openDialog(page, "Set up login");
      assert.equal(await desk.button(login, "Send invitation").count(), 0);
      // Cy arrives while the dialog is open, and must keep her password.
      await api("PUT", "/users/cy/password", { password: "seven bells at noon" });
      (await logIn(cluster.clients, "cy", "seven bells at noon")).close();
      await desk.submit(login, {}, "Create temporary password");
      await login
        .getByText(say("{name} no longer needs a temporary password. Reload the page.", IMPORTED[1]))
        .waitFor();
      assert.deepEqual(desk.flaws, []);
    },
  );
}

test("the finished setup leads to the chat, then to invitations for imported people", async (t) => {
  const { cluster, page, api, enter, recipients } = await startWithMail(t);
  const admin = { user: "ada", mail_address: ADMIN["Your email"], password: "seven bells at noon" };
  const [bo, cy, di] = IMPORTED;
  // Only an import of history vouches for an address, so no invitation opens Di's account.
  await api("POST", "/users/import", { users: [di, admin] });
  const folder = `${cluster.dir}/history`;
  const lines = [bo, cy].map(({ user, name, mail_address }) => ({ type: "user", id: user, name, email: mail_address }));
  await mkdir(folder);
  await writeFile(`${folder}/users.jsonl`, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  await writeFile(`${folder}/manifest.json`, JSON.stringify({ format: 1, source: "test:bells" }));
  cluster.run(["import", "run", folder]);
  await enter();
  await page.getByRole("link", { name: "Set up your team" }).click();
  await submit(page, ADMIN, "Set up team");
  const chat = await page.getByRole("link", { name: "Open the chat" }).getAttribute("href");
  assert.equal(new URL(chat ?? "").origin, new URL(cluster.clients.replace("wss", "https")).origin);
  await DESKS[0].look(page, "the next steps");
  await page.getByRole("link", { name: "See who has never logged in" }).click();
  const login = await openDialog(page.getByRole("row", { name: "Cy Tan" }), "Set up login");
  await submit(login, {}, "Send invitation");
  await login.getByText("Invitation sent to cy@bell.example.").waitFor();
  await part(page, "Invitations").getByText("Email invitation").waitFor();

  const form = await openDialog(page, "Invite people");
  await submit(form, { "Email addresses to invite": "bo@bell.example di@bell.example" }, "Invite");
  await form.locator(".notice").getByText("Di Roy").waitFor();
  assert.deepEqual(recipients(), ["cy@bell.example", "bo@bell.example"]);
});

test("groups are listed by name with their true state, and invitations offer no direct message", async (t) => {
  const { cluster, page, api, enter } = await start(t);
  await api("POST", "/users/import", { users: IMPORTED });
  for (const name of ["Zoo", "Group of 3 since 2026-10-01", "art", "Mall"])
    await api("POST", "/groups", { name, owner: "bo", kind: "work" });
  const { groups } = await api("GET", "/groups?search=Mall");
  cluster.run([
    "security",
    "block",
    "--group",
    groups[0].group,
    "--how",
    "quarantined",
    "--for",
    "1h",
    "--reason",
    "spam",
  ]);
  await api("POST", "/invitations", { limited: true });
  await enter();
  await go(page, "Groups");
  await page.getByRole("link", { name: "Zoo" }).waitFor();
  const column = (/** @type {string} */ name) => page.locator(`td[data-label=${name}]`).allTextContents();
  assert.deepEqual(await column("Group"), ["art", "Mall", "Zoo", "Group of 3 since 2026-10-01"]);
  assert.deepEqual(await column("Visibility"), ["Private", "Private", "Private", "Direct message"]);
  assert.deepEqual(await column("Status"), ["active", "quarantined", "active", "active"]);

  await go(page, "People");
  const form = await openDialog(page, "Invite people");
  await form.getByRole("checkbox", { name: "Zoo" }).waitFor();
  assert.equal(await form.getByRole("checkbox", { name: "Group of" }).count(), 0);
  const revoking = await openDialog(page, "Revoke");
  assert.equal(await revoking.locator(".subject").innerText(), "Invitation link (Guest)");

  await page.goto(`${cluster.console(1)}/#/people/main/bo`);
  await (await openDialog(page, "Deactivate")).getByText(/until you transfer them: \w+, \w+, \w+$/).waitFor();
  await page.goto(`${cluster.console(1)}/#/groups/main//100%`);
  await page.getByRole("heading", { name: "All groups" }).waitFor();
});

test("people appear with names, addresses and marks, and their ids do not", async (t) => {
  const { page, api, enter } = await start(t);
  const people = [
    { user: "u-1", name: "Zoe Park", mail_address: "zoe@bell.example" },
    { user: "u-2", name: "Gil Acme", mail_address: "gil@acme.example" },
    { user: "u-3", name: "Ann Berg", mail_address: "ann@bell.example" },
    { user: "u-4", name: "Dan Left", mail_address: "dan@bell.example" },
  ];
  await api("POST", "/users/import", { users: people });
  await api("PUT", "/users/u-2/kind", { kind: "limited" });
  const { group } = await api("POST", "/groups", { name: "Case", owner: "u-4", members: ["u-1", "u-2"] });
  await api("POST", "/incoming-hooks", { group, name: "Alerts" });
  await api("POST", "/users/u-4/deactivate", {});
  const report = {
    id: "1",
    kind: "reported",
    conversation: "p:u-1:u-2",
    time_ms: 0,
    author: "u-2",
    by: "u-1",
    text: "rude",
  };
  const body = (/** @type {string} */ text) => ({ kind: "text", text });
  const reviews = [
    { ...report, edited: true, reported_body: body("You fool"), body: body("Hello") },
    { ...report, recalled: true, reported_body: body("Go away") },
  ];
  await page.route("**/reviews", (route) => route.fulfill({ json: { reviews } }));
  /** The rows of the first table, once all people are known. @param {string} [caption] */
  async function rows(caption) {
    const table = page.getByRole("table", { name: caption, exact: true });
    await table.waitFor();
    await page.getByText("…", { exact: true }).first().waitFor({ state: "detached" });
    assert.doesNotMatch((await page.locator("main").textContent()) ?? "", /\bu-\d/);
    await inspect(page, `the table ${caption}`, { ownColours: true });
    return (await table.locator("tbody tr").allInnerTexts()).map((text) =>
      text.replace(/\s+/g, " ").replace(" Manage", "").trim(),
    );
  }
  await enter();
  await go(page, "People");
  assert.deepEqual(await rows("People"), [
    "Ann Berg ann@bell.example Member Active Never logged in",
    "Gil Acme gil@acme.example Guest Active Never logged in",
    "Zoe Park zoe@bell.example Member Active Never logged in",
    "Dan Left dan@bell.example Member Deactivated Never logged in",
    "Alerts Webhook Active –",
  ]);

  await go(page, "Groups");
  await page.getByRole("cell", { name: "Deactivated" }).waitFor();
  assert.deepEqual(await rows("Groups"), ["Case Private Dan Left Deactivated 3 Active"]);
  await page.getByRole("link", { name: "Case" }).click();
  await page.getByText("3 members, 1 app").waitFor();
  assert.deepEqual(await rows("Members"), [
    "Dan Left Deactivated dan@bell.example Owner",
    "Gil Acme Guest gil@acme.example Member",
    "Zoe Park zoe@bell.example Member",
    "Alerts App Member",
  ]);

  await go(page, "Groups");
  const form = await openDialog(page, "New group");
  await form.getByRole("radio", { name: "Public" }).check();
  for (const name of ["Gil Acme Guest", "Zoe Park"]) await form.getByRole("checkbox", { name }).check();
  const command = "campanile group create --app main NAME gil@acme.example --owner zoe@bell.example --listed";
  assert.equal(await form.locator(".command code").textContent(), command);
  await submit(form, { "Group name": "Lunch" }, "Create group");
  await page.locator(".title", { hasText: "Lunch" }).getByText("Public").waitFor();

  await go(page, "Reports");
  await page.getByText("…", { exact: true }).first().waitFor({ state: "detached" });
  const [edited, recalled] = (await page.getByRole("article").allInnerTexts()).map((text) => text.replace(/\s+/g, " "));
  assert.match(edited, /Direct message: Zoe Park · Gil Acme/);
  assert.match(
    edited,
    /Gil Acme Guest gil@acme.example You fool Edited after the report Hello Reported by Zoe Park: rude/,
  );
  assert.match(recalled, /Go away Deleted after the report/);

  await page.getByRole("link", { name: "Gil Acme" }).first().click();
  await page.getByRole("heading", { name: "Gil Acme Guest" }).waitFor();
  await page.getByText("User ID: u-2").waitFor();
  const erasure = await openDialog(page, "Erase account");
  await erasure.getByLabel("Type “gil@acme.example” to confirm").fill("zoe@bell.example");
  await submit(erasure, {}, "Erase account");
  await erasure.getByText("What you typed does not match.").waitFor();
});
