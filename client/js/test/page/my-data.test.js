// What a user of an office does with her account, step by step, on a real node and in real browsers.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { launch } from "../chromium.js";
import { startNode } from "../node.js";
import { newPage } from "./browser.js";

const IPHONE =
  "Mozilla/5.0 (iPhone; CPU iPhone OS 19_1 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/19.1 Mobile/15E148 Safari/604.1";

/** @type {any} */
let dev;
/** @type {import("playwright-core").Browser} */
let browser;

before(async () => {
  dev = await startNode();
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await dev?.stop();
});

test("a forgotten password, a lost phone, a copy, a new name, and the end", async () => {
  /** @type {string[]} */
  const problems = [];
  const open = async (/** @type {any} */ options) => {
    const page = await newPage(browser, { locale: "en", ...options });
    page.on("pageerror", (error) => problems.push(String(error)));
    return page;
  };
  const own = "bells ring at noon";

  // The office gives her a new password, by a link.
  const headers = { authorization: `Bearer ${dev.api_key}`, "content-type": "application/json" };
  const answer = await fetch(`${dev.api}/users/alice/password/reset`, { method: "POST", headers, body: "{}" });
  const { link } = await answer.json();
  assert.equal(answer.status, 200);
  const page = await open();
  await page.goto(link);
  await page.getByLabel("New password").fill(own);
  await page.getByRole("button", { name: "Save and continue" }).click();
  await page.locator("#chat").waitFor();
  await page.reload();
  await page.locator("#chat").waitFor();

  const phone = await open({
    userAgent: IPHONE,
    viewport: { width: 390, height: 844 },
    hasTouch: true,
    isMobile: true,
  });
  await phone.goto(dev.page);
  const enter = async (/** @type {string} */ user, /** @type {string} */ password) => {
    await phone.getByLabel("Username").fill(user);
    await phone.getByLabel("Password").fill(password);
    await phone.getByRole("button", { name: "Log in" }).click();
  };
  await enter(" Alice ", own);
  await phone.locator("#chat").waitFor();

  // A new tab knows her, too. There she logs out the phone.
  await page.locator("#me").click();
  const [data] = await Promise.all([page.waitForEvent("popup"), page.getByRole("link", { name: "My data" }).click()]);
  await data.getByRole("button", { name: "Log out: Safari on iPhone" }).click();
  await data.getByText("It can't log in until you allow it again.").waitFor();
  await phone.getByText("This device was logged out.").waitFor();
  await enter("alice", own);
  await phone.getByText("This device was logged out.").waitFor();

  // That was no reason to take her other rights away.
  await data.getByRole("button", { name: "Request export" }).click();
  await data.getByRole("dialog").getByLabel("Password").fill(own);
  await data.getByRole("button", { name: "Continue" }).click();
  const [copy] = await Promise.all([
    data.waitForEvent("download"),
    data.getByRole("link", { name: "Download export" }).click(),
  ]);
  assert.match((await readFile(await copy.path())).toString("latin1"), /manifest\.json/);

  await data.getByLabel("Display name").fill("Alice Okafor");
  await data.getByRole("button", { name: "Save", exact: true }).first().click();
  await data.getByText("Your name was updated.").waitFor();
  await page.getByRole("button", { name: "Close" }).click();
  await page.locator("#me", { hasText: "Alice Okafor" }).waitFor();

  await data.getByLabel("Type your username to confirm").fill("alice");
  await data.getByRole("button", { name: "Delete my account" }).click();
  await data.getByText("You can change your mind until").waitFor();
  await page.getByText("This account is scheduled for deletion.").waitFor();
  await page.getByText("Log in to chat.").waitFor();
  await data.getByRole("button", { name: "Keep my account" }).click();
  await data.getByRole("heading", { name: "Your devices" }).waitFor();
  assert.deepEqual(problems, []);
});

test("a mail address logs in, and whatever else is typed gets one plain sentence", async () => {
  const headers = { authorization: `Bearer ${dev.api_key}`, "content-type": "application/json" };
  const password = "bells ring at noon";
  const users = [{ user: "u-7", name: "Jürgen Müller", mail_address: "j.mueller@example.org", password }];
  const added = await fetch(`${dev.api}/users/import`, { method: "POST", headers, body: JSON.stringify({ users }) });
  assert.equal(added.status, 200);
  for (const [path, inside] of [
    ["/", "#me"],
    ["/my-data", "#all"],
  ]) {
    const page = await newPage(browser, { locale: "en" });
    const enter = async (/** @type {string} */ user) => {
      await page.goto(new URL(path, dev.page).href);
      await page.getByLabel("Username or email").fill(user);
      await page.getByLabel("Password", { exact: true }).fill(password);
      await page.keyboard.press("Enter");
    };
    for (const typed of ["Jürgen Müller", "nobody@example.org"]) {
      await enter(typed);
      await page.getByText("Incorrect username or password.", { exact: true }).waitFor();
      assert.equal(await page.getByText("Connecting…").count(), 0);
    }
    await enter("J.Mueller@example.org");
    await page.locator(inside).waitFor();
    if (path !== "/") continue;
    await page.reload();
    await page.locator("#me", { hasText: "Jürgen Müller" }).waitFor();
  }
});

test("only pages that an app names may frame it", async () => {
  const policy = async (/** @type {string} */ from) =>
    (await fetch(new URL(`/my-data?from=${from}`, dev.page))).headers.get("content-security-policy");
  assert.match((await policy("https://evil.example")) ?? "", /frame-ancestors 'none'/);
});
