// The console on real nodes, in a real browser, by what is on the screen.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { launch, noBrowser } from "../chromium.js";
import { startCluster, tryPassword } from "./cluster.js";

const binary = process.env.CAMPANILE_BIN;
const skip = binary ? noBrowser : "CAMPANILE_BIN names no campanile";
/** Enough for a machine that does much else. */
const PATIENCE_MS = 120_000;
const PASSWORD = "three small bells";

/** @type {import("playwright-core").Browser} */
let browser;
/** @type {Awaited<ReturnType<typeof startCluster>>} */
let cluster;

before(async () => {
  if (skip || !binary) return;
  [cluster, browser] = await Promise.all([startCluster(binary, 3), launch()]);
  for (const name of ["bob", "carol"]) cluster.run(["user", "add", name], `${PASSWORD}\n`);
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
  await page.locator("#pages a").first().waitFor();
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

test("a console that did not load completely is loaded again", { skip }, async () => {
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  let lost = 1;
  await page.route("**/console/words.js", (route) => (lost-- > 0 ? route.abort("connectionreset") : route.continue()));
  await page.goto(`${cluster.console(1)}/`);
  await page.locator("input[name=token]").waitFor();
  assert.equal(lost, -1);
  await context.close();
});

test("an attack is noticed, decided, told, proven and closed without a terminal", {
  skip,
  timeout: 600_000,
}, async () => {
  const root = await signIn(cluster.token);
  await root.page.getByRole("link", { name: "Staff" }).click();
  await root.page.getByText("Add a staff member").click();
  await root.page.getByLabel("Name").fill("ann");
  for (const role of ["security", "privacy"])
    await root.page.getByRole("checkbox", { name: new RegExp(`^${role}`) }).check();
  await root.page.getByRole("button", { name: "Make the account" }).click();
  const token = await root.page.locator(".secret code").textContent();
  await root.page.getByRole("button", { name: "Sign out root" }).click();

  // One of the attacker's stolen passwords is bob's.
  assert.equal(await tryPassword(cluster.clients, "127.0.0.9", "bob", PASSWORD), "hello");
  for (let number = 0; number < 40; number++)
    await tryPassword(cluster.clients, "127.0.0.9", `somebody-${number}`, `guess ${number}`);

  const { page, problems } = await signIn(token ?? "");
  const waits = page.getByRole("link", { name: /waits for a decision/ });
  await waits.click();
  await page
    .getByRole("heading", { name: /Credential stuffing|login that succeeded/i })
    .first()
    .waitFor();
  await page.getByText("127.0.0.9").first().waitFor();
  await page
    .getByText(/It acts on .*bob/)
    .first()
    .waitFor();
  const decision = page.locator("section section").filter({ hasText: "It acts on" }).first();
  await decision.getByLabel("Reason").first().fill("bob's password is known to others");
  const step = (await decision.locator("h3").textContent()) ?? "";
  await decision.getByRole("button", { name: "Approve" }).click();
  const same = page.locator("section section", { has: page.getByRole("heading", { name: step, exact: true }) });
  await same.waitFor({ state: "detached" });

  await page.getByText("Write to them").click();
  assert.match(await page.getByLabel("Users").inputValue(), /bob/);
  // The text of the notice that waits for approval stands on the page, too.
  const notice = page.locator("form", { has: page.getByRole("button", { name: "Tell them" }) });
  const text = await notice.locator("textarea[name=body_en]").elementHandle();
  await page.waitForFunction((area) => area && "value" in area && area.value, text);
  for (const way of ["Mail", "Notification"]) await notice.getByRole("checkbox", { name: way }).uncheck();
  await notice.locator("input[name=subject_en]").fill("Your password is known to others");
  await page.getByRole("button", { name: "Tell them" }).click();
  await page.getByText("They are told.").waitFor();

  await page.getByRole("button", { name: "Draft all reports" }).click();
  await page.getByText("Report to the authority (GDPR 33) (en)").click();
  await page.waitForFunction(() =>
    [...document.querySelectorAll("textarea")].some((one) => one.value.includes("DRAFT")),
  );

  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Download the evidence" }).click(),
  ]);
  const file = join(cluster.dir, download.suggestedFilename());
  await download.saveAs(file);
  execFileSync(/** @type {string} */ (binary), ["evidence", "verify", file]);

  await page.reload();
  const button = page.getByRole("button", { name: "Go on" });
  for (const stage of ["eradicated", "recovered", "reviewed"]) {
    await page.getByLabel("Next stage").selectOption(stage);
    await page.locator("form", { has: button }).getByLabel("Reason").fill("done");
    await button.click();
    await page.locator(".title .badge", { hasText: stage }).waitFor();
  }
  const owed = page.locator("section", { has: page.getByRole("heading", { name: "Owed", exact: true }) });
  for (let left = await owed.locator("tbody tr").count(); left > 0; left--) {
    await owed.locator("summary").first().click();
    await owed.getByLabel("What proves it").first().fill("letter of today");
    await owed.getByRole("button", { name: "It is done" }).first().click();
    await page.waitForFunction((count) => document.querySelectorAll('input[name="reference"]').length < count, left);
  }
  await page.getByLabel("Next stage").selectOption("closed");
  await page.locator("form", { has: button }).getByLabel("Reason").fill("over");
  await button.click();
  await page.locator(".title .badge", { hasText: "closed" }).waitFor();
  assert.deepEqual(problems, []);
});

test("who logged in is found, and a correction is answered", { skip }, async () => {
  const person = await browser.newPage({ ignoreHTTPSErrors: true, locale: "en" });
  person.setDefaultTimeout(PATIENCE_MS);
  const enter = async () => {
    await person.getByLabel("User", { exact: true }).fill("carol");
    await person.getByLabel("Password").fill(PASSWORD);
    await person.getByRole("button", { name: "Show my data" }).click();
  };
  await person.goto(cluster.clients.replace("wss:", "https:").replace("/v1/connect", "/my-data"));
  await enter();
  await person.getByLabel("What is to be corrected?").fill("I am called Carola");
  await person.getByRole("button", { name: "Ask for a correction" }).click();
  await person
    .getByRole("list", { name: "My requests" })
    .getByText(/correction/i)
    .waitFor();

  const { page, problems } = await signIn(hire("pia", "privacy", "security"));
  await page.getByRole("link", { name: "Logs" }).click();
  await page.getByLabel("Person").fill("carol");
  await page.getByLabel("Reason").fill("she asked who was here");
  await page.getByRole("button", { name: "Search" }).click();
  await page
    .getByText(/carol \(main\) logged in from 127\.0\.0\.1/)
    .first()
    .waitFor();

  await page.getByRole("link", { name: "People" }).click();
  const request = page.locator("tr", { hasText: "I am called Carola" });
  await request.getByText("Correct it", { exact: true }).click();
  const correction = request.locator("form", { has: page.getByRole("button", { name: "Correct it and answer" }) });
  await correction.getByLabel("Name").fill("Carola Ñuñez");
  await correction.getByLabel("What carol reads").fill("It is Carola now");
  await correction.getByRole("button", { name: "Correct it and answer" }).click();
  await request.waitFor({ state: "detached" });
  await person.reload();
  await enter();
  await person.getByText("It is Carola now").waitFor();
  assert.deepEqual(problems, []);
});

test("an officer finds a person by name, holds an address back, answers a court and an auditor", { skip }, async () => {
  const { page, problems } = await signIn(hire("olga", "security", "privacy"));
  await page.getByRole("link", { name: "People" }).click();
  await page.getByLabel("Name, mail address or id").first().fill("nuñez");
  await page.getByRole("button", { name: "Find" }).click();
  await page.getByRole("link", { name: /Carola Ñuñez/ }).click();
  await page.getByRole("heading", { name: "Carola Ñuñez" }).waitFor();
  await page.getByText("Reset the password", { exact: true }).first().click();
  await page.getByRole("button", { name: "Reset the password" }).click();
  const first = await page.locator(".secret code").first().textContent();
  assert.notEqual(await tryPassword(cluster.clients, "127.0.0.1", "carol", PASSWORD), "hello");
  assert.ok(first && first.length >= 8);

  await page.getByRole("link", { name: "Held back" }).click();
  await page.getByText("Hold something back").click();
  await page.getByLabel("Address or net").fill("203.0.113.7");
  await page.getByLabel("Reason").fill("guesses passwords");
  await page.getByRole("button", { name: "Hold back" }).click();
  const row = page.locator("tr", { hasText: "203.0.113.7" });
  await row.getByText("guesses passwords").waitFor();
  await row.getByText("End now").first().click();
  await row.getByRole("button", { name: "End now" }).click();
  await row.waitFor({ state: "detached" });

  await page.getByRole("link", { name: "People" }).click();
  await page.getByText("Ask for a copy").first().click();
  const copy = page.locator("form", { has: page.getByRole("button", { name: "Ask for a copy" }) });
  await copy.locator("select[name=to]").selectOption("authority");
  await page.getByRole("textbox", { name: "Authority", exact: true }).fill("District Court");
  await page.getByLabel("Law that entitles it").fill("StPO 100j");
  await page.getByLabel("Whose data").fill("carola ñuñez");
  await page.getByLabel("Case").fill("12 Js 34/26");
  await page.getByRole("checkbox", { name: "messages" }).check();
  await page.getByLabel("Reason").fill("a court order");
  await page.getByLabel("Who is to open it").fill("age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p");
  await page.getByRole("button", { name: "Ask for a copy" }).click();
  await page.getByText("District Court, by StPO 100j").waitFor();

  await page.getByRole("link", { name: "Promises" }).click();
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Download the evidence" }).click(),
  ]);
  const file = join(cluster.dir, download.suggestedFilename());
  await download.saveAs(file);
  assert.match(String(execFileSync(/** @type {string} */ (binary), ["evidence", "verify", file])), /records hold/);
  assert.deepEqual(problems, []);
});

const PAGES = {
  operator: ["Overview", "Incidents", "Promises", "Apps", "Cluster"],
  security: ["Overview", "Incidents", "Held back", "Logs", "People", "Groups", "Promises", "Apps", "Staff"],
  privacy: ["Overview", "Incidents", "People", "Groups", "Promises", "Apps"],
  auditor: ["Overview", "Incidents", "Held back", "Logs", "People", "Groups", "Promises", "Apps", "Cluster", "Staff"],
  app_admin: ["Incidents", "People", "Groups", "Apps"],
};

for (const [role, expected] of Object.entries(PAGES)) {
  test(`the pages of ${role} ask for nothing that it may not have`, { skip }, async () => {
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

for (const options of [
  { colorScheme: "light", locale: "en" },
  { colorScheme: "dark", locale: "zh-CN", viewport: { width: 390, height: 844 } },
]) {
  test(`everybody can use it: ${options.colorScheme}, ${options.locale}`, { skip }, async () => {
    const script = await readFile(axe, "utf8");
    const { page } = await signIn(cluster.token, /** @type {any} */ ({ ...options, bypassCSP: true }));
    for (const path of [
      "",
      "incidents",
      "incidents/1",
      "blocks",
      "logs",
      "people",
      "people/main/carol",
      "groups",
      "promises",
      "apps",
      "apps/main",
      "cluster",
      "staff",
    ]) {
      await open(page, path);
      for (const part of await page.locator("main details > summary").all())
        if (await part.isVisible()) await part.click();
      if (options.viewport) assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, path);
      await page.evaluate(script);
      // @ts-expect-error: what the script defines
      const { violations } = await page.evaluate(() => axe.run({ resultTypes: ["violations"] }));
      const found = violations.filter((/** @type {any} */ one) => ["serious", "critical"].includes(one.impact));
      assert.deepEqual(
        found.map(
          (/** @type {any} */ one) => `${one.id}: ${one.nodes.map((/** @type {any} */ node) => node.html).join("\n")}`,
        ),
        [],
        path,
      );
    }
  });
}

test("with a node dead, the others' console says so at once", { skip }, async (t) => {
  cluster.nodes[2].kill("SIGKILL");
  const { page } = await signIn(cluster.token);
  await page.getByText("Node 3 does not answer").waitFor();
  await page.getByText("Something is wrong.").waitFor();
  await page.getByText("No further node may fail now.").waitFor();
  await page.reload();
  await page.locator("main h1").waitFor();
  const paint = await page.evaluate(() => performance.getEntriesByName("first-contentful-paint")[0]?.startTime);
  t.diagnostic(`painted after ${Math.round(paint)} ms`);
});
