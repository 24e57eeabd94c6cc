// The app's name and logo, and how a newcomer makes an account: with sample answers instead of a service.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { launch } from "../chromium.js";
import { enter, inspect, newPage, PHONE, problemsOf } from "./browser.js";
import { servePage } from "./server.js";

const LOGO = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 8 8"><circle cx="4" cy="4" r="4" fill="#2b69ac"/></svg>`;
const NAME = "Lind & <b>Partners</b>";
const PASSWORD = "bells ring at noon";
const WITH_ADDRESS = { needs_address: true, asks_name: true, limited: false };

let browser;
let server;
before(async () => {
  server = await servePage();
  browser = await launch();
});
afterEach(() => Promise.all(browser?.contexts().map((context) => context.close()) ?? []));
after(async () => {
  await browser?.close();
  server?.close();
});

/** Answers the page's requests by their paths: a text is the name of a refusal. Returns the requests so far. */
async function answerWith(page, answers) {
  const asked = [];
  await page.route("**/v1/account/*", (route) => {
    const path = route.request().url().split("/").at(-1);
    const body = route.request().postDataJSON();
    asked.push({ path, ...body });
    const answer = answers[path](body);
    const json = typeof answer === "string" ? { name: answer } : answer;
    return route.fulfill({ status: json.name ? 400 : 200, json });
  });
  return asked;
}

const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const see = (page, text) => page.getByText(text).waitFor();

test("the app's name and logo come after the first paint, and at once the next time", async () => {
  const page = await newPage(browser);
  const problems = problemsOf(page);
  await page.route("**/logo.svg", (route) => route.fulfill({ contentType: "image/svg+xml", body: LOGO }));
  const asking = new Promise((resolve) => page.route("**/app.json?app=main", resolve));
  await page.goto(server.url);
  await page.locator("#login button.main:enabled").waitFor();
  assert.equal(await page.title(), "Campanile");
  await (await asking).fulfill({ json: { name: NAME, logo: "logo.svg" } });
  await page.getByRole("heading", { name: NAME }).locator("img").waitFor();
  assert.equal(await page.locator("link[rel=icon]").getAttribute("href"), "logo.svg");
  assert.equal(await page.getByRole("button", { name: "Create an account" }).isVisible(), false);
  await inspect(page, "the login with a logo");

  // From here on the service does not answer for this app.
  await page.reload();
  await page.getByRole("heading", { name: NAME }).waitFor();
  await page.getByLabel("Username").fill("alice");
  await page.getByLabel("Password").fill("any");
  await press(page, "Log in");
  await page.locator("#brand", { hasText: NAME }).locator("img").waitFor();
  await page.waitForFunction((name) => document.title === `(17) ${name}`, NAME);
  await inspect(page, "the chat with a logo");

  await page.goto(`${server.url}/?app=shop#bob`);
  await page.locator("#login button.main:enabled").waitFor();
  assert.deepEqual([await page.title(), problems], ["Campanile", []]);
});

test("an invited person signs up on a phone that reloads the page", async () => {
  const page = await newPage(browser, PHONE);
  const asked = await answerWith(page, {
    invitation: () => WITH_ADDRESS,
    "sign-up-code"({ address, proof }) {
      if (address !== "anna@example.org") return "forbidden";
      return proof ? { accepted: true } : { name: "challenge_required", challenge: { nonce: "n", bits: 2 } };
    },
    "sign-up"({ code, password }) {
      if (code !== "abcd-2345") return "bad_credentials";
      return password === PASSWORD ? { user: "alice" } : "weak_password";
    },
  });
  await page.goto(`${server.url}/#invitation=secret&address=anna%40example.org&app=firm`);
  const address = page.getByLabel("Email", { exact: true });
  assert.equal(await address.inputValue(), "anna@example.org");
  assert.deepEqual(
    [new URL(page.url()).hash, asked],
    ["", [{ path: "invitation", app: "firm", invitation: "secret" }]],
  );
  await address.fill("anna@elsewhere.example");
  await press(page, "Send code");
  await see(page, "You can't sign up with this email.");
  await inspect(page, "the question for the address");
  await address.fill(" anna@example.org ");
  await press(page, "Send code");

  await page.getByLabel("Your name").fill("Anna Lind");
  await page.getByLabel("Code").fill("wrong");
  await page.getByLabel("New password").fill(PASSWORD);
  await page.getByLabel("Stay logged in").uncheck();
  await press(page, "Create account");
  await see(page, "This code is incorrect or has expired.");
  await press(page, "Resend code");
  await see(page, "A new code is on its way.");
  await inspect(page, "the question for the code", { ownColours: true });
  const kept = () => page.evaluate(() => JSON.stringify([sessionStorage, localStorage]));
  assert.ok(!(await kept()).includes(PASSWORD));

  await page.reload();
  await see(page, "We sent a code to anna@example.org.");
  assert.equal(await page.getByLabel("Stay logged in").isChecked(), false);
  await page.getByLabel("Code").fill("abcd-２３４５ ");
  await page.getByLabel("New password").fill("short");
  await press(page, "Create account");
  await see(page, "This password is too short");
  await page.getByLabel("New password").fill(PASSWORD);
  await press(page, "Create account");
  await page.locator("#me", { hasText: "Alice Moreau" }).waitFor();
  const tries = asked.filter(({ path }) => path === "sign-up");
  assert.match(tries[0].attempt, /^[\da-f-]{36}$/);
  assert.deepEqual(tries.at(-1), { ...tries[0], code: "abcd-2345", name: "Anna Lind", address: "anna@example.org" });
  assert.doesNotMatch(await kept(), /secret|anna/);
});

test("a guest without an address is shown the name to log in with", async () => {
  const page = await newPage(browser);
  const invitations = ["unavailable", { needs_address: false, asks_name: false, limited: true }];
  const asked = await answerWith(page, {
    invitation: () => invitations.shift(),
    "sign-up": () => ({ user: "u-7f3a91" }),
  });
  await page.goto(`${server.url}/#invitation=secret`);
  await press(page, "Try again");
  await see(page, "As a guest, you only see");
  await page.getByLabel("New password").fill(PASSWORD);
  await page.keyboard.press("Enter");
  await see(page, "Save this username");
  const { attempt, ...sent } = asked.at(-1);
  assert.deepEqual(sent, { path: "sign-up", app: "main", invitation: "secret", name: "", password: PASSWORD });
  await inspect(page, "the new id");

  await page.reload();
  await see(page, "Save this username");
  assert.equal(await page.getByLabel("Username", { exact: true }).inputValue(), "u-7f3a91");
  await press(page, "I've saved it");
  await page.getByLabel("Password").fill(PASSWORD);
  await press(page, "Log in");
  await page.locator("#me", { hasText: "Jürgen Müller" }).waitFor();
});

test("who is logged in chooses, and an invitation that has ended says so", async () => {
  const { page } = await enter(browser, { url: server.url, password: "any" });
  await answerWith(page, { invitation: () => "invite_invalid" });
  await page.goto(`${server.url}/#invitation=secret`);
  await see(page, "alice is logged in here.");
  await inspect(page, "the choice of an account");
  await press(page, "Continue as alice");
  await page.locator("#chat").waitFor();

  await page.goto(`${server.url}/#invitation=secret`);
  await press(page, "Create another account");
  await page.locator("#login", { hasText: "This invitation is no longer valid." }).waitFor();
  await page.reload();
  await page.locator("#chat").waitFor();
});

test("the login leads to the sign-up, and an address that has an account leads back", async () => {
  const page = await newPage(browser);
  await page.route("**/app.json?*", (route) => route.fulfill({ json: { sign_up: true } }));
  await answerWith(page, {
    invitation: () => WITH_ADDRESS,
    "sign-up-code": () => ({ accepted: true }),
    "sign-up": () => "account_exists",
  });
  await page.goto(server.url);
  await press(page, "Create an account");
  await press(page, "Cancel");
  await page.reload();
  async function signUp(password) {
    await press(page, "Create an account");
    await page.getByLabel("Email", { exact: true }).fill("anna@example.org");
    await press(page, "Send code");
    await page.getByLabel("Code").fill("ABCD2345");
    await page.getByLabel("Your name").fill("Anna");
    await page.getByLabel("New password").fill(password);
    await press(page, "Create account");
  }
  await signUp("wrong");
  await see(page, "An account with this email already exists.");
  assert.equal(await page.getByLabel("Username").inputValue(), "anna@example.org");
  await inspect(page, "the login with a way to sign up");
  await signUp(PASSWORD);
  await page.locator("#chat").waitFor();
});
