// The console on real nodes, in a real browser, by what is on the screen.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHmac } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { launch } from "../chromium.js";
import { journeyTest } from "../node.js";
import { logIn, startCluster, tryPassword } from "./cluster.js";
import { DESKS, written } from "./officer.js";

const binary = process.env.CAMPANILE_BIN;
/** Enough for a machine that does much else. */
const PATIENCE_MS = 120_000;
const PASSWORD = "three small bells";

/** @type {import("playwright-core").Browser} */
let browser;
/** @type {Awaited<ReturnType<typeof startCluster>>} */
let cluster;

async function newCluster() {
  cluster = await startCluster(/** @type {string} */ (binary), 3);
  for (const name of ["bob", "carol", "dora"]) cluster.run(["user", "add", name], `${PASSWORD}\n`);
}

before(async () => {
  await newCluster();
  browser = await launch();
});
// A page that is left open goes on asking for news.
afterEach(async () => {
  await Promise.all((browser?.contexts() ?? []).map((context) => context.close()));
});
after(async () => {
  await browser?.close();
  await cluster?.stop();
});

/** @param {string} token @param {import("playwright-core").BrowserContextOptions} [options] */
async function signIn(token, options = {}) {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, locale: "en", ...options });
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  /** @type {string[]} */
  const problems = [];
  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("response", (answer) => answer.status() === 403 && problems.push(`403 ${answer.url()}`));
  /** @type {string[]} */
  const failed = [];
  page.on("requestfailed", (request) => failed.push(`${request.url()}: ${request.failure()?.errorText}`));
  page.on("response", (answer) => answer.status() > 403 && failed.push(`${answer.status()} ${answer.url()}`));
  await page.goto(`${cluster.console(1)}/`);
  await page
    .locator("input[name=token]")
    .fill(token)
    .catch((error) => assert.fail([error, ...failed, ...problems].join("\n")));
  await page.keyboard.press("Enter");
  await page.locator("#bar").waitFor();
  return { page, problems };
}

/** Another page of the console, once it is drawn. @param {import("playwright-core").Page} page @param {string} path */
async function open(page, path) {
  await page.evaluate((hash) => {
    const isNew = decodeURIComponent(location.hash.slice(1)) !== hash;
    const changed = new Promise((done) => addEventListener("hashchange", done, { once: true }));
    location.hash = hash;
    return isNew && changed.then(() => undefined);
  }, `/${path}`);
  await page.locator("main[aria-busy=false]").waitFor();
}

/** An account for one person, made by a command. @param {string} name @param {string[]} roles */
function hire(name, ...roles) {
  const words = roles.flatMap((role) => ["--role", role]);
  const app = roles.includes("app_admin") ? ["--app", "main"] : [];
  return cluster
    .run(["staff", "add", name, ...words, ...app])
    .split("\n")[0]
    .trim();
}

test("a console that did not load completely is loaded again", async () => {
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  let lost = 1;
  await page.route("**/console/words.js", (route) => (lost-- > 0 ? route.abort("connectionreset") : route.fallback()));
  await page.goto(`${cluster.console(1)}/`);
  await page.locator("input[name=token]").waitFor();
  assert.equal(lost, -1);
  await context.close();
});

/** The officer's day, in its order. @type {{ name: string, run: (desk: import("./officer.js").Desk) => Promise<void> }[]} */
const DAY = [];
/** @param {string} name @param {(typeof DAY)[0]["run"]} run */
const task = (name, run) => DAY.push({ name, run });

task("an attack is noticed, decided, told, proven and closed without a terminal", async (desk) => {
  const { options, say, button, go, look, part, openDialog, sidebar, submit } = desk;
  const root = await signIn(cluster.token, options);
  await go(root.page, "Staff");
  await openDialog(root.page, "Add staff member");
  for (const role of ["security", "privacy"])
    await root.page.getByRole("checkbox", { name: new RegExp(`^${say(role)}`) }).check();
  await submit(root.page, { Name: "ann" }, "Create account");
  const token = await root.page.locator(".secret code").textContent();
  await (await sidebar(root.page)).getByRole("button", { name: say("Log out {name}", { name: "root" }) }).click();

  // One of the attacker's stolen passwords is bob's.
  assert.equal(await tryPassword(cluster.clients, "127.0.0.9", "bob", PASSWORD), "hello");
  for (let number = 0; number < 40; number++)
    await tryPassword(cluster.clients, "127.0.0.9", `stranger-${number}`, `guess ${number}`);

  const { page, problems } = await signIn(token ?? "", options);
  const waiting = page.getByRole("link", { name: say("{name} is awaiting approval", { name: "" }).trim() });
  await waiting.waitFor();
  await look(page, "the overview");
  await waiting.click();
  await page.getByRole("heading", { name: say("Credential stuffing from one address") }).waitFor();
  await page.getByText("127.0.0.9").first().waitFor();
  const decision = part(page, "password.force_reset");
  await decision.locator(".effects", { hasText: "bob" }).waitFor();
  await submit(decision, { Reason: "bob's password is known to others" }, "Approve");
  await decision.waitFor({ state: "detached" });

  const notice = await openDialog(page, "Write notice");
  assert.match(await notice.getByLabel(say("Users")).inputValue(), /bob/);
  const text = await notice.locator("textarea[name=body_en]").elementHandle();
  await page.waitForFunction((area) => area && "value" in area && area.value, text);
  for (const way of ["Email", "Push notification"]) await notice.getByRole("checkbox", { name: say(way) }).uncheck();
  await notice.locator("input[name=subject_en]").fill("Your password is known to others");
  await submit(notice, {}, "Send notice");
  await page
    .getByRole("status")
    .getByText(say(desk.options.locale === "en" ? "1 notices were sent" : "{1} notices were sent", { 1: 1 }))
    .waitFor();
  await page.locator("dialog[open]").waitFor({ state: "detached" });

  await submit(page, {}, "Create all drafts");
  const report = await openDialog(page, "gdpr33");
  await report.getByText(say("Replace the placeholders in these lines:")).waitFor();
  assert.match(await report.getByRole("textbox", { name: say("Text") }).inputValue(), /DRAFT|草稿/);

  await button(report, "Close").click();
  const evidence = await openDialog(page, "Download evidence");
  const [download] = await Promise.all([page.waitForEvent("download"), submit(evidence, {}, "Download evidence")]);
  const file = join(cluster.dir, download.suggestedFilename());
  await download.saveAs(file);
  execFileSync(/** @type {string} */ (binary), ["evidence", "verify", file]);

  await page.reload();
  const moveTo = async (/** @type {string} */ stage) => {
    const form = await openDialog(page, "Update stage");
    await form.getByLabel(say("New stage of the incident")).selectOption(stage);
    await submit(form, { Reason: "done" }, "Update stage");
    await page.locator(".title .badge", { hasText: say(stage) }).waitFor();
  };
  for (const stage of ["eradicated", "recovered", "reviewed"]) await moveTo(stage);
  const owed = part(page, "Obligations");
  for (let left = await owed.locator("tbody tr").count(); left > 0; left--) {
    await submit(await openDialog(owed, "Mark as done"), { Reference: "letter of today" }, "Mark as done");
    await page.waitForFunction((count) => document.querySelectorAll('input[name="reference"]').length < count, left);
  }
  await moveTo("closed");
  await button(page, "Update stage").waitFor({ state: "detached" });
  await look(page, "a closed incident");
  assert.deepEqual(problems, []);
});

task("who logged in is found, and a correction is answered", async (desk) => {
  const { options, say, go, look, openDialog, submit } = desk;
  const person = await browser.newPage({ ignoreHTTPSErrors: true, locale: "en" });
  person.setDefaultTimeout(PATIENCE_MS);
  const enter = async () => {
    await person.locator("input[name=user]").first().fill("carol");
    await person.getByLabel("Password").fill(PASSWORD);
    await person.getByRole("button", { name: "Show my data" }).click();
  };
  await person.goto(cluster.clients.replace("wss:", "https:").replace("/v1/connect", "/my-data"));
  await enter();
  await person.getByLabel("What needs to be corrected?").fill("I am called Carola");
  written.add("I am called Carola");
  await person.getByRole("button", { name: "Request correction" }).click();
  await person
    .getByRole("list", { name: "Your requests" })
    .getByText(/correction/i)
    .waitFor();

  const { page, problems } = await signIn(hire("pia", "privacy", "security"), options);
  await go(page, "Audit log");
  await submit(page, { Person: "carol", Reason: "she asked who was here" }, "Search");
  const login = `${say("{who} logged in", { who: "carol (main)" })} ${say("from {place}", { place: "127.0.0.1" })}`;
  await page.getByText(login).first().waitFor();
  await look(page, "records of a person");

  await go(page, "Privacy");
  const request = page.locator("tr", { hasText: "I am called Carola" });
  // The present name comes late, and would overwrite what is typed meanwhile.
  const asked = new Promise((resolve) => page.route("**/person", resolve, { times: 1 }));
  const correction = await openDialog(request, "Correct data");
  const held = await asked;
  assert.ok(await correction.locator("input[name=name]").isDisabled());
  await held.fallback();
  await correction.getByLabel(say("Message to the user")).fill("It is Carola now");
  await submit(correction, { Name: "Carola Ñuñez" }, "Save and respond");
  await request.waitFor({ state: "detached" });
  await person.reload();
  await enter();
  await person.getByText("It is Carola now").waitFor();
  assert.deepEqual(problems, []);
});

task("an officer finds a person by name, holds an address back, answers a court and an auditor", async (desk) => {
  const { options, say, go, look, openDialog, submit } = desk;
  const { page, problems } = await signIn(hire("olga", "security", "privacy"), options);
  await go(page, "People");
  await submit(page, { "Name or email": "nuñez" }, "Search");
  await desk.part(page, "All people").getByRole("link", { name: "bob" }).waitFor({ state: "detached" });
  await page.getByRole("link", { name: /Carola Ñuñez/ }).click();
  await page.getByRole("heading", { name: "Carola Ñuñez" }).waitFor();
  await submit(await openDialog(page, "Reset password"), {}, "Reset password");
  // These roles read no messages, so they get no way into the account.
  await page.getByRole("alert").getByText("app_admin").waitFor();
  await look(page, "a refused reset");
  assert.match(problems.pop(), /^403 .*password\/reset$/);
  assert.equal(await page.locator(".secret code").count(), 0);

  await go(page, "Restrictions");
  const block = { "IP address or range": "203.0.113.7", Reason: "guesses passwords" };
  await submit(await openDialog(page, "Add restriction"), block, "Restrict");
  const row = page.locator("tr", { hasText: "203.0.113.7" });
  await row.getByText("guesses passwords").waitFor();
  await submit(await openDialog(row, "Lift restriction"), {}, "Lift restriction");
  await row.waitFor({ state: "detached" });

  await go(page, "Privacy");
  const copy = await openDialog(page, "Request disclosure");
  await copy.locator("select[name=to]").selectOption("authority");
  await copy.getByRole("textbox", { name: say("Authority"), exact: true }).fill("District Court");
  await copy.getByRole("checkbox", { name: say("messages") }).check();
  await copy.locator("input[name=user]").fill("carola ñuñez");
  const order = {
    "Legal basis": "StPO 100j",

    "Case number": "12 Js 34/26",
    Reason: "a court order",
    "Recipient's public key": "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p",
  };
  await submit(copy, order, "Request disclosure");
  await page.getByRole("cell", { name: /District Court.+StPO 100j/ }).waitFor();
  await look(page, "a court's request");

  await go(page, "Compliance");
  const evidence = await openDialog(page, "Download evidence");
  const [download] = await Promise.all([page.waitForEvent("download"), submit(evidence, {}, "Download evidence")]);
  const file = join(cluster.dir, download.suggestedFilename());
  await download.saveAs(file);
  assert.match(String(execFileSync(/** @type {string} */ (binary), ["evidence", "verify", file])), /records verified/);
  assert.deepEqual(problems, []);
});

task("a vulnerability is reported, a false alarm ends a block, and a group is handed over", async (desk) => {
  const { options, say, go, look, part, openDialog, submit } = desk;
  const dora = await logIn(cluster.clients, "dora", PASSWORD);
  await dora.ask({ type: "create_group", group: crypto.randomUUID(), name: "Night shift", members: ["bob"] });
  dora.close();
  // Old passwords of an office. They are too short to be hashed, which saves time.
  const office = "127.0.0.40";
  for (let number = 0; number < 25; number++) await tryPassword(cluster.clients, office, `clerk-${number}`, "old");

  const { page, problems } = await signIn(hire("vera", "security", "privacy"), options);
  await go(page, "Incidents");
  const report = await openDialog(page, "Report vulnerability");
  await report.getByLabel(say("CVSS score, 0 to 10")).fill("9.8");
  await report.getByText(say("It must be fixed within {days} days.", { days: 7 })).waitFor();
  await submit(report, { "Advisory ID": "CVE-2026-1234" }, "Submit report");
  await page.getByText(say("Reported. It will appear under open incidents shortly.")).waitFor();

  await go(page, "Groups");
  await page.getByRole("link", { name: "Night shift" }).click();
  const handOver = await openDialog(page, "Transfer ownership");
  await handOver.getByLabel(say("New owner")).selectOption("bob");
  await submit(handOver, {}, "Make owner");
  await page
    .locator(".setting", { hasText: say("Owner") })
    .getByRole("link", { name: "bob" })
    .waitFor();

  await go(page, "Incidents");
  await page.getByRole("link", { name: "CVE-2026-1234" }).click();
  await page.getByRole("heading", { name: "CVE-2026-1234" }).waitFor();
  await page.locator(".title").getByText(say("Level III (medium)"), { exact: true }).waitFor();

  await go(page, "Incidents");
  await page.locator("tr", { hasText: office }).getByRole("link").click();
  const held = part(page, "Restrictions").locator("tr", { hasText: office });
  await held.getByRole("cell", { name: say("net_blocked") }).waitFor();
  assert.notEqual(await tryPassword(cluster.clients, office, "dora", PASSWORD, "new-pc"), "hello");
  await submit(await openDialog(page, "False alarm"), { Reason: "old passwords of our office" }, "Mark as false alarm");
  await page.locator(".title .badge", { hasText: say("false_positive") }).waitFor();
  await held.waitFor({ state: "detached" });
  await go(page, "Restrictions");
  await part(page, "Muted alerts").getByText(office).first().waitFor();
  await look(page, "after a false alarm");
  assert.equal(await part(page, "Active").getByText(office).count(), 0);
  assert.equal(await tryPassword(cluster.clients, office, "dora", PASSWORD, "new-pc"), "hello");
  assert.deepEqual(problems, []);
});

task("a leak pauses a copy that waited, and users get the notice that two officers approved", async (desk) => {
  const { options, say, button, go, look, part, openDialog, submit } = desk;
  const dora = await logIn(cluster.clients, "dora", PASSWORD);
  await dora.ask({ type: "ask_right", request: crypto.randomUUID(), right: "access", auth: dora.auth });
  const { page, problems } = await signIn(hire("nina", "security", "privacy"), options);
  await go(page, "Privacy");
  await page.getByText(say("No open requests.")).waitFor();
  await go(page, "People");
  await submit(page, { "Name or email": "dora" }, "Search");
  await desk.part(page, "All people").getByRole("link", { name: "bob" }).waitFor({ state: "detached" });
  await page.getByRole("link", { name: "dora" }).click();
  await page.getByText(say("ready for the user to download")).waitFor();

  await go(page, "Incidents");
  const leak = { "Affected app (optional)": "main", Description: "A laptop with profiles was stolen" };
  await submit(await openDialog(page, "Declare incident"), leak, "Declare incident");
  const notice = part(page, "notify.announce");
  await notice.getByText(say("Complete the text before you approve it.")).waitFor();
  // All users read English, so there is one text.
  const text = {
    Subject: "A laptop was stolen",
    Text: "It held your name.\n\nBe careful with calls about your account.",
  };
  await submit(await openDialog(notice, "Edit"), text, "Save");
  await notice.getByRole("heading", { name: text.Subject }).waitFor();
  await submit(notice, { Reason: "I wrote it" }, "Approve");
  await notice.getByText(say("You have approved. A second approval is needed.")).waitFor();
  assert.equal(await button(notice, "Approve").count(), 0);

  const second = await signIn(hire("sam", "security"), options);
  await second.page.getByRole("link", { name: leak.Description }).click();
  const read = part(second.page, "notify.announce");
  await read.getByRole("paragraph").getByText(text.Text).waitFor();
  await look(second.page, "the text to approve");
  await submit(read, { Reason: "it is true" }, "Approve");
  const { body } = await dora.frame((frame) => frame.event === "message");
  dora.close();
  assert.equal(body.text, `${text.Subject}\n\n${text.Text}`);

  await go(page, "Privacy");
  const paused = page.getByText(say("on hold while data exports are paused"));
  await page.locator("tr", { has: paused }).getByRole("link", { name: "dora" }).click();
  await page.getByRole("heading", { name: "dora" }).waitFor();
  await paused.waitFor();
  await look(page, "a paused copy");
  await go(page, "Audit log");
  await submit(await openDialog(page, "Approve"), { "Staff member": "sam", Reason: "the leak" }, "Approve");
  await page.getByText(say("Your colleague has extended access on this node for an hour.")).waitFor();
  assert.deepEqual([...problems, ...second.problems], []);
});

/** The code that an authenticator app shows now, or so many steps later. @param {string} key In base32. */
function oneTimeCode(key, later = 0) {
  const bits = [...key].map((sign) => "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".indexOf(sign).toString(2).padStart(5, "0"));
  const secret = Buffer.from((bits.join("").match(/.{8}/g) ?? []).map((byte) => Number.parseInt(byte, 2)));
  const step = Buffer.alloc(8);
  step.writeUInt32BE(Math.floor(Date.now() / 30_000) + later, 4);
  const tag = createHmac("sha1", secret).update(step).digest();
  return String((tag.readUInt32BE(tag[19] & 15) & 0x7fffffff) % 1_000_000).padStart(6, "0");
}

task("a role requires a second factor, which is set up, used, lost and reset", async (desk) => {
  const { options, say, button, go, look, part, openDialog, sidebar, submit } = desk;
  const token = hire("uma", "auditor");
  const root = (await signIn(cluster.token, options)).page;
  await go(root, "Staff");
  const roles = await openDialog(root, "Require for roles");
  await roles.getByRole("checkbox", { name: say("auditor") }).check();
  await submit(roles, {}, "Save");
  await root.getByText(say("Required for these roles: {roles}", { roles: say("auditor") })).waitFor();

  // Browsers make no passkeys for an address without a name.
  const context = await browser.newContext({ ignoreHTTPSErrors: true, colorScheme: "dark", ...options });
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  const devTools = await context.newCDPSession(page);
  await devTools.send("WebAuthn.enable");
  await devTools.send("WebAuthn.addVirtualAuthenticator", { options: { protocol: "ctap2", transport: "usb" } });
  await page.goto(cluster.console(2).replace("127.0.0.1", "localhost"));
  const enter = () => submit(page, { Token: token }, "Log in");
  const signOut = async () =>
    (await sidebar(page)).getByRole("button", { name: say("Log out {name}", { name: "uma" }) }).click();
  const confirm = (/** @type {string} */ code) => submit(page, { "Authenticator or recovery code": code }, "Confirm");
  await enter();
  await submit(page, {}, "Set up authenticator app");
  await page.locator("img.qr").waitFor();
  const key = (await part(page, "Authenticator app").locator("code").textContent()) ?? "";
  await submit(page, { "Code from the app": oneTimeCode(key) }, "Enable");
  await page.locator(".codes").waitFor();
  const recovery = await page.locator(".codes code").allTextContents();
  await look(page, "recovery codes");
  await button(page, "I have saved them").click();
  await go(page, "Two-factor authentication");
  await submit(page, { "Device name": "Key" }, "Add passkey");
  await page.getByRole("cell", { name: /Key$/ }).waitFor();
  await look(page, "own factors");

  await signOut();
  await enter();
  await submit(page, {}, "Use a passkey");
  await signOut();
  await enter();
  await confirm(oneTimeCode(key, 9));
  await page.getByText(say("That code is wrong or already used. Try the next one.")).waitFor();
  await confirm(recovery[0]);
  await page.getByText(say("Unused codes: {n}", { n: 9 })).waitFor();

  await root.reload();
  await submit(await openDialog(root, "Reset two-factor authentication"), {}, "Reset two-factor authentication");
  await root.getByText(say("Still to set it up: {names}", { names: "uma" })).waitFor();
  await page.reload();
  await page.getByText(say("Your role requires two-factor authentication. Set it up to continue.")).waitFor();
  cluster.run(["staff", "factor", "require", "--none"]);
});

// The day is repeated on new nodes until each task was done at every desk.
for (let day = 0; day < DESKS.length; day++) {
  // Each task begins where the one before has ended.
  journeyTest(`day ${day + 1} at the console`, async (t) => {
    for (const [place, { name, run }] of DAY.entries()) {
      const desk = DESKS[(day + place) % DESKS.length];
      await t.test(`${name}: ${desk.name}`, { timeout: 600_000 }, async () => {
        if (day > 0 && place === 0) {
          await cluster.stop();
          await newCluster();
        }
        await run(desk);
        assert.deepEqual(desk.flaws.splice(0), []);
      });
    }
  });
}

const OF_PEOPLE = ["Overview", "People", "Groups"];
const OF_SECURITY = ["Incidents", "Restrictions", "Audit log", "Privacy", "Compliance", "Staff", "Access"];
const PAGES = {
  operator: ["Overview", "Settings", "Incidents", "Compliance", "Apps", "Cluster"],
  security: [...OF_PEOPLE, ...OF_SECURITY, "Apps"],
  privacy: [...OF_PEOPLE, "Incidents", "Privacy", "Compliance", "Apps"],
  auditor: [...OF_PEOPLE, ...OF_SECURITY, "Apps", "Cluster"],
  app_admin: [...OF_PEOPLE, "Reports", "Settings", "Incidents", "Privacy", "Access", "Apps"],
};

for (const [role, expected] of Object.entries(PAGES)) {
  test(`the pages of ${role} ask for nothing that it may not have`, async () => {
    const { page, problems } = await signIn(hire(role.replace("_", "-"), role));
    const links = page.locator("#pages a");
    assert.deepEqual(await links.allTextContents(), expected);
    for (const name of expected) {
      await page.getByRole("navigation").getByRole("link", { name, exact: true }).click();
      await page.waitForFunction((title) => document.title.startsWith(title), name);
      await page.locator("main h1").waitFor();
      await page.waitForLoadState("networkidle");
      assert.equal(await page.locator("main [role=alert]:not(:empty)").count(), 0, name);
    }
    assert.deepEqual(problems, []);
  });
}

const axe = createRequire(import.meta.url).resolve("axe-core/axe.min.js");

const SCHEMES = /** @type {const} */ (["dark", "light"]);
const SCREENS = [{ locale: "zh-CN", viewport: { width: 390, height: 844 } }, { locale: "en" }];

// Pages take turns at being dark and light. A second round, on a wide screen, gives each page the other colours.
for (const [round, options] of SCREENS.entries()) {
  journeyTest(`every page and dialog passes axe-core and fits the screen: ${options.locale}`, async () => {
    const { page } = await signIn(
      hire(`ida-${round}`, "operator", "security", "privacy", "auditor"),
      /** @type {any} */ ({ ...options, bypassCSP: true }),
    );
    await inspectPages(page, round, ["factor", "privacy"]);
    const root = (await signIn(cluster.token, /** @type {any} */ ({ ...options, bypassCSP: true }))).page;
    const { groups } = JSON.parse(cluster.run(["group", "list", "--json"]));
    const linked = await root.locator("#pages a").evaluateAll((all) => all.map(({ hash }) => hash.slice(2)));
    const others = ["incidents/1", "people/main/carol", `groups/main/${groups[0].group}`, "setup", "apps/main"];
    await inspectPages(root, round, [...linked, ...others]);
  });
}

/** Runs in the page: checks it, then its drawer if it has one, and one dialog of each title. */
async function findFlaws() {
  const flaws = [];
  async function check(part) {
    if (part.scrollWidth > part.clientWidth) flaws.push(`too wide: ${part.ariaLabel ?? part.tagName}`);
    const { violations } = await window.axe.run(part, { resultTypes: ["violations"] });
    for (const { id, nodes } of violations) flaws.push(`${id}: ${nodes.map(({ html }) => html).join("\n")}`);
  }
  for (const fold of document.querySelectorAll("main details")) fold.open = true;
  await check(document.documentElement);
  if (location.hash === "#/") {
    const drawer = document.getElementById("side");
    drawer.showPopover();
    await check(drawer);
    drawer.hidePopover();
  }
  for (const dialog of new Map([...document.querySelectorAll("dialog")].map((one) => [one.ariaLabel, one])).values()) {
    dialog.previousElementSibling.click();
    await check(dialog);
    dialog.close();
  }
  return flaws;
}

/** @param {import("playwright-core").Page} page @param {number} round @param {string[]} paths */
async function inspectPages(page, round, paths) {
  await page.evaluate(await readFile(axe, "utf8"));
  for (const [place, path] of paths.entries()) {
    await page.emulateMedia({ colorScheme: SCHEMES[(round + place) % 2] });
    await open(page, path);
    // A page is not drawn anew while a control in it has the focus.
    await page.locator("main :is(a, button):visible").evaluateAll((all) => all[0]?.focus());
    assert.deepEqual(await page.evaluate(findFlaws), [], path);
  }
}

test("with a node dead, the others' console says so at once", async (t) => {
  cluster.nodes[2].kill("SIGKILL");
  const { page } = await signIn(cluster.token);
  await page.getByRole("link", { name: "Node 3 is not responding" }).waitFor();
  await page.getByText("Action required").waitFor();
  await page.getByText("The cluster cannot tolerate another node failure.").waitFor();
  await page.reload();
  await page.locator("main h1").waitFor();
  const paint = await page.evaluate(() => performance.getEntriesByName("first-contentful-paint")[0]?.startTime);
  t.diagnostic(`painted after ${Math.round(paint)} ms`);
});
