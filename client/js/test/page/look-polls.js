// What look.test.js checks of polls, the parts of the list, and groups that are found by name.

import assert from "node:assert/strict";
import { enter, inspect, row } from "./browser.js";

/** @param {import("playwright-core").Browser} browser @param {string} url */
export async function looksAtPollsAndFolders(browser, url) {
  const { page, problems } = await enter(browser, { url, query: "?requests", context: { bypassCSP: true } });
  const button = (name) => page.getByRole("button", { name, exact: true });
  const keys = async (...names) => {
    for (const name of names) await page.keyboard.press(name);
  };

  // A vote that cannot be changed takes two presses.
  await row(page, "Dávid Szabó").click();
  await button("New poll").click();
  await page.keyboard.type("Which <b>day</b>?\nMonday\nMonday\n\n");
  await page.getByText("at least two different options").waitFor();
  await page.getByLabel("Option 2").fill("Friday");
  await page.getByLabel("Votes can't be changed").check();
  await inspect(page, "a new poll");
  await button("Send poll").press("Enter");
  await page.locator(".poll", { hasText: "Which <b>day</b>?" }).waitFor();
  await page.getByRole("textbox", { name: "Message" }).press("ArrowUp");
  assert.equal(await page.locator(".editing").count(), 0, "a poll is not edited");
  await button("Friday 0 votes").press("Enter");
  await button("Vote").press("Enter");
  await page.getByRole("button", { name: "Friday 1 vote", pressed: true, disabled: true }).waitFor();
  await page.locator(".message:focus").waitFor();

  // The menu at a row, by keyboard.
  await page.locator("#conversations").focus();
  await keys("Home", "ContextMenu", "End", "ArrowUp", "Enter");
  await page.locator('[role=option][data-id^="g:"]').waitFor({ state: "detached" });
  await keys("Home", "ContextMenu", "End", "Enter");
  await page.keyboard.type("Work\n");
  await page.locator("#folders").getByRole("button", { name: "Work" }).waitFor();
  await row(page, "Bob Okafor").click({ button: "right" });
  await inspect(page, "a poll, folders, and the menu at a row", { ownColours: true });
  await keys("Escape");

  await button("Edit folders").click();
  await page.getByLabel("New folder").fill("Club");
  await keys("Enter");
  await button("Move “Club” up").click();
  await page.getByLabel("Folder name").first().fill("Choir");
  await keys("Enter");
  await button("Remove folder “Work”").click();
  await button("Remove “Work”?").click();
  await inspect(page, "folders");
  await button("Hidden conversations").click();
  assert.deepEqual(await page.locator("#folders bdi").allTextContents(), ["All", "Unread", "Choir", "Hidden"]);
  await row(page, "Bell ringers").click();
  await button("Conversation details").click();
  await button("Approve: 佐藤 由紀").click();
  await button("Move to main list").click();
  await page.getByText("No conversations here.").waitFor();

  await page.locator("#new").click();
  await page.getByLabel("To", { exact: true }).fill("bell");
  await button("Request to join: Bell founders").click();
  await button("Request sent: Bell founders").waitFor();
  await inspect(page, "groups that are found");
  await button("Join: Bell choir").click();
  await page.locator("#title", { hasText: "Bell choir" }).waitFor();
  assert.deepEqual(problems, []);
}
