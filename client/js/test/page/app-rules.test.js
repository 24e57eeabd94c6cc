// The page's menus in an app with `--keep-messages`, and its message for an expired login.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { test } from "node:test";
import { Server } from "@campanile/server";
import { launch } from "../chromium.js";
import { startNode } from "../node.js";
import { newPage, PHONE, row } from "./browser.js";

const EXPIRED = "Your login has expired. Please log in again.";

async function start(t, starting = startNode()) {
  const [dev, browser] = await Promise.all([starting, launch()]);
  t.after(async () => {
    await browser.close();
    await dev.stop();
  });
  return { dev, page: await newPage(browser, PHONE), server: new Server({ url: dev.api, apiKey: dev.api_key }) };
}

async function startWithLoginAge(age) {
  const { kill, config, directory } = await startNode();
  await kill();
  await writeFile(config, (await readFile(config, "utf8")).replace("[client]\n", `$&max_login_age = "${age}"\n`));
  return startNode({ directory });
}

test("an app that keeps its messages offers neither to edit nor to delete them", async (t) => {
  const { dev, page, server } = await start(t);
  execFileSync(process.env.CAMPANILE_BIN, ["app", "set", "main", "--keep-messages", "on", "--config", dev.config]);
  const { group } = await server.createGroup({ name: "Ward", owner: "alice", members: ["bob"] });
  for (const from of ["alice", "bob"]) await server.send({ group }, `Dose by ${from}`, { from });
  await page.goto(`${dev.page}#${new URLSearchParams({ user: "alice", token: dev.users.alice.token })}`);
  await row(page, "Ward").click();
  await page.locator("#menu").waitFor({ state: "attached" });
  for (const from of ["alice", "bob"]) {
    await page.locator(".message .bubble", { hasText: `Dose by ${from}` }).click({ button: "right" });
    await page.getByRole("menuitem", { name: "Pin" }).waitFor();
    assert.equal(await page.getByRole("menuitem", { name: /Edit|Delete/ }).count(), 0);
    await page.keyboard.press("Escape");
  }
});

test("a login that has become too old has expired, on an open page and on a later one", async (t) => {
  const { dev, page, server } = await start(t, startWithLoginAge("8s"));
  await server.setPassword("alice", "battery staple");
  async function logIn() {
    await page.getByLabel("Password").fill("battery staple");
    await page.locator("#login button.main:enabled").click();
    await page.locator("campanile-chat").waitFor();
  }
  await page.goto(`${dev.page}#user=alice`);
  await logIn();
  await page.locator("#login").getByText(EXPIRED).waitFor();

  // A new password ends the stored secret as its age does, but at once.
  await logIn();
  await page.goto("about:blank");
  await server.setPassword("alice", "another staple");
  await page.goto(dev.page);
  await page.locator("#login").getByText(EXPIRED).waitFor();
});
