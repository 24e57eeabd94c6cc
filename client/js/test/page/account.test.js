// How somebody gets in, stays in and finds others, and what the page for one's own data does: with sample data instead of a service.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { launch } from "../chromium.js";
import { enter, inspect, newPage, PHONE, problemsOf } from "./browser.js";
import { servePage } from "./server.js";

/** @type {import("playwright-core").Browser} */
let browser;
/** @type {Awaited<ReturnType<typeof servePage>>} */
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

test("a link from the office leads to an own password, and straight into the chat", async () => {
  const page = await newPage(browser, PHONE);
  // She pastes the link into the tab in which she could not log in.
  await page.goto(server.url);
  await page.locator("#login button.main:enabled").waitFor();
  await page.goto(`${server.url}/#user=alice&password=first`);
  const field = page.getByLabel("New password");
  await field.fill("short");
  assert.equal(new URL(page.url()).hash, "", "nobody finds the password in the address");
  await page.getByRole("button", { name: "Save and continue" }).click();
  await page.getByText("This password is too short").waitFor();
  await field.fill("bells ring at noon");
  await page.keyboard.press("Enter");
  await page.locator("#chat").waitFor();

  // Neither a reload nor a new tab asks again, until she logs out.
  await page.reload();
  await page.locator("#chat").waitFor();
  const other = await page.context().newPage();
  await other.goto(server.url);
  await other.locator("#chat").waitFor();
  await other.locator("#me").click();
  await other.getByRole("button", { name: "Log out" }).click();
  await other.getByRole("button", { name: "Log out anyway" }).click();
  await other.getByRole("button", { name: "Log in" }).waitFor();
  await page.goto(server.url);
  await page.getByRole("button", { name: "Log in" }).waitFor();
});

test("capitals and blanks in a name are no obstacle, and a refusal says what to do", async () => {
  const page = await newPage(browser);
  await page.goto(server.url);
  const login = async (/** @type {string} */ password) => {
    await page.getByLabel("Password").fill(password);
    await page.getByRole("button", { name: "Log in" }).click();
  };
  await page.getByLabel("Username").fill(" Alice ");
  await page.getByLabel("Stay logged in").uncheck();
  await login("out");
  await page.getByText("Allow it again under “My data” on another device").waitFor();
  await login("any");
  await page.locator("#me", { hasText: "Alice Moreau" }).waitFor();
  await page.reload();
  await page.getByText("Welcome back").waitFor();
});

test("people are found by name, and nobody is offered who does not exist", async () => {
  const { page, problems } = await enter(browser, { url: server.url });
  await page.getByRole("button", { name: "New conversation", exact: true }).first().click();
  const field = page.getByLabel("To", { exact: true });
  await field.fill("Nobody");
  await page.getByText("try their full email address or username.").waitFor();
  await page.keyboard.press("Enter");
  // Two of one name: the id says which one.
  await field.fill("jurgen");
  await page.getByRole("button", { name: "Jürgen Müller u-7f3a91" }).click();
  await page.getByRole("textbox", { name: "Message" }).waitFor();
  assert.equal(await page.locator("#title").textContent(), "Jürgen Müller");

  await page.keyboard.press("Control+k");
  await page.keyboard.type("muller");
  await page.getByRole("option", { name: /u-8b2c04/ }).waitFor();
  await page.locator("#search").fill("Nobody");
  await page.getByText("No results.").waitFor();
  // Enter waits for the service's answer.
  await page.locator("#search").fill("u-8b2c04");
  await page.keyboard.press("Enter");
  await page.locator("#title", { hasText: "Jurgen Muller" }).waitFor();
  assert.deepEqual(problems, []);
});

test("the page asks once what may be collected", async () => {
  const { page } = await enter(browser, { url: server.url, query: "?policy" });
  await page.getByRole("button", { name: "Customize" }).click();
  assert.equal(await page.locator("dialog input:checked").count(), 0);
  await page.getByRole("button", { name: "Close" }).click();
  await page.getByRole("button", { name: "No, thanks" }).click();
  await page.locator("#asks").waitFor({ state: "hidden" });
});

test("somebody else was in the account: a no leads to a new password", async () => {
  const { page, problems } = await enter(browser, {
    url: server.url,
    password: "any",
    query: "?questions",
    context: PHONE,
  });
  const ask = page.getByRole("region", { name: "A question for you" });
  assert.equal(
    await ask.getByRole("link", { name: "Review activity" }).getAttribute("href"),
    `${server.url}/my-data#user=alice`,
  );
  await page.goto(`${server.url}/my-data?questions`);
  await page.getByText("A device logged in with your account.").waitFor();
  await page.getByRole("button", { name: "No, it wasn't me" }).click();
  await page.getByText("Now set a new password").waitFor();
  await page.keyboard.type("any");
  await page.getByLabel("New password").fill("bells ring at noon");
  await page.getByRole("button", { name: "Change password" }).click();
  await page.getByText("Your other devices need to log in again.").waitFor();

  await page.getByRole("button", { name: "Log out: Safari on iPhone" }).click();
  await page.getByText("It can't log in until you allow it again.").waitFor();
  await page.getByRole("button", { name: "Allow again: Safari on iPhone" }).click();
  await page.getByText("“Safari on iPhone” can log in again.").waitFor();
  assert.deepEqual(problems, []);
});

test("a copy needs the password once more, and appears by itself", async () => {
  const { page } = await enter(browser, { url: server.url, password: "any", context: PHONE });
  await page.goto(`${server.url}/my-data`);
  await page.getByRole("button", { name: "Request export" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Password").fill("wrong");
  await page.keyboard.press("Enter");
  await dialog.getByText("Incorrect username or password.").waitFor();
  await dialog.getByLabel("Password").fill("any");
  await page.keyboard.press("Enter");
  await page.getByText("It will appear here.").waitFor();
  await page.getByRole("link", { name: "Download export" }).waitFor();

  await page.getByText("You can change your mind for 7 days.").waitFor();
  await page.getByLabel("Type your username to confirm").fill("Alice");
  await page.getByRole("button", { name: "Delete my account" }).click();
  await page.getByText("You can change your mind until").waitFor();
});

test("a second factor can be set up and used by everybody", async () => {
  const page = await newPage(browser, { ...PHONE, bypassCSP: true });
  const problems = problemsOf(page);
  await page.goto(`${server.url}/?factors#user=alice`);
  await page.locator("#login button:enabled").waitFor();
  await page.getByLabel("Password").fill("guarded");
  await page.keyboard.press("Enter");
  // Six digits are sent at once, also those of an Arabic keyboard.
  await page.getByLabel("Code", { exact: true }).fill("٠٠٠ ٠٠٠");
  await page.getByText("Too many incorrect codes. Use a recovery code").waitFor();
  await inspect(page, "the question for the code");
  await page.getByRole("button", { name: "Use a recovery code instead" }).click();
  await page.keyboard.type("abcd-efgh-jkmn-pqr0\n");

  await page.getByRole("button", { name: "Set up a new phone" }).click();
  await page.getByLabel("Code", { exact: true }).fill("123456");
  await page.getByLabel("Current password").fill("wrong");
  await page.keyboard.press("Enter");
  await page.getByText("Incorrect username or password.").waitFor();
  await inspect(page, "the QR code");
  await page.keyboard.type("guarded\n");
  await page.getByText("abcd-efgh-jkmn-pqr9").waitFor();
  await page.getByRole("button", { name: "I've saved them" }).click();
  await page.getByText("The authenticator app is set up.").waitFor();
  await inspect(page, "the list of factors");

  // The password still counts, but the service wants the factor.
  await page.getByRole("button", { name: "Remove: Authenticator app" }).click();
  await page.getByText("Your password alone will be enough").waitFor();
  await page.getByRole("button", { name: "Remove" }).click();
  await page.getByLabel("Code", { exact: true }).fill("123456");
  await page.getByText("“Authenticator app” was removed.").waitFor();
  assert.deepEqual(problems, []);
});

test("everybody can manage their account", async () => {
  const page = await newPage(browser, { bypassCSP: true });
  await page.goto(`${server.url}/?policy#user=alice`);
  await page.getByRole("button", { name: "Log in" }).waitFor();
  await inspect(page, "the first screen", { ownColours: true });
  await page.getByLabel("Password").fill("first");
  await page.keyboard.press("Enter");
  await page.getByLabel("New password").waitFor();
  await inspect(page, "a new password");
  await page.keyboard.type("bells ring at noon");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "No, thanks" }).waitFor();
  await inspect(page, "the question about what may be collected");
  await page.locator("#me").click();
  await page.getByRole("button", { name: "Log out" }).waitFor();
  await inspect(page, "what concerns the user alone");
  assert.equal(
    await page.getByRole("button", { name: "Two-factor authentication" }).count(),
    0,
    "this service has none",
  );
  await page.getByRole("button", { name: "Close" }).click();
  await page.getByRole("button", { name: "New conversation", exact: true }).first().click();
  await page.getByRole("button", { name: "New group" }).click();
  await page.getByRole("button", { name: "Bob Okafor" }).click();
  await inspect(page, "a new group");
  await page.goto(`${server.url}/my-data?policy&questions`);
  await page.getByRole("button", { name: "Log out: Safari on iPhone" }).waitFor();
  await page.getByRole("button", { name: "Yes, it was me" }).waitFor();
  await inspect(page, "my data", { ownColours: true });
});
