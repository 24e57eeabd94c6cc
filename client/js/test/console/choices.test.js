// @ts-check
// Pickers keep their choices on the screen, and invitations name their groups. forms.test.js submits every form twice.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { launch } from "../chromium.js";
import { journeyTest } from "../node.js";
import { inspect } from "../page/browser.js";
import { callApi, startCluster } from "./cluster.js";
import { DESKS, sharePages } from "./officer.js";

/** @typedef {import("playwright-core").Locator} Locator */

const ALL = "New members can read the full message history.";
const FROM_NOW = "New members can read messages from now on.";
/** As many as a search gives at once. Groups are in the order of their ids, so these hide the later ones. */
const FILLERS = 50;

/** @type {Awaited<ReturnType<typeof startCluster>>} */
let cluster;
/** @type {import("playwright-core").Browser} */
let browser;
/** @type {ReturnType<typeof sharePages>} */
let show;
/** @type {Record<string, string>} */
const ids = {};

/** @param {string} method @param {string} path Below the app. @param {object} [data] */
const api = (method, path, data) => callApi(browser, cluster, method, `/apps/main${path}`, data);

before(async () => {
  cluster = await startCluster(process.env.CAMPANILE_BIN ?? "", 1);
  browser = await launch();
  show = sharePages(browser, cluster.console(1));
  await browser.newContext({ ignoreHTTPSErrors: true });
  await api("POST", "/users/import", { users: ["ann", "bo", "cy"].map((user) => ({ user })) });
  const names = [...Array.from({ length: FILLERS }, (_, place) => `Case ${place}`), "Acme", "Birch", "Cedar", "Dune"];
  for (const [place, name] of names.entries()) {
    ids[name] = `01936f3e-7c00-7000-8000-${String(place).padStart(12, "0")}`;
    await api("POST", "/groups", { group: ids[name], name, owner: "ann", kind: name === "Birch" ? "meeting" : "work" });
  }
});

after(async () => {
  await browser?.close();
  await cluster?.stop();
});

/** @param {string} place */
const open = (place, desk = DESKS[0]) => show(place, cluster.token, desk);

/** Searches, and ticks what is found. @param {Locator} form @param {string} name */
async function pick(form, name) {
  await form.getByRole("searchbox").fill(name);
  await form.getByRole("searchbox").press("Enter");
  await form.locator("fieldset .side label.box:not(:has(:checked))").nth(1).waitFor({ state: "detached" });
  await form.getByRole("checkbox", { name }).check();
}

/** The names beside the ticked boxes of a picker. @param {Locator} form */
const ticked = (form) =>
  form
    .locator("fieldset .side :checked + span")
    .evaluateAll((all) => all.map((span) => span.firstChild?.firstChild?.textContent));

/** What a form would send, and the command below it. @param {Locator} part */
const contents = (part) =>
  part.locator("form").evaluate((/** @type {HTMLFormElement} */ form) => ({
    fields: [...form.querySelectorAll("input")].map(({ name, value, checked }) => [name, value, checked]),
    command: form.querySelector(".command code")?.textContent,
  }));

for (const desk of DESKS.slice(0, 2)) {
  // The narrow, Chinese desk also checks the width and the language.
  const register = desk === DESKS[1] ? test : journeyTest;
  register(`the second client is not invited into the group of the first: ${desk.name}`, async () => {
    const { say, openDialog, submit, look, flaws } = desk;
    const page = await open("people", desk);
    const form = await openDialog(page, "Invite people");
    await form.getByRole("checkbox", { name: "Case 0" }).waitFor();
    const empty = await contents(form);
    const notes = [];
    for (const [name, history] of Object.entries({ Acme: ALL, Birch: FROM_NOW })) {
      const note = `${name}-${desk.options.locale}`;
      notes.push(note);
      await form.getByLabel(say("Invite as guests")).check();
      await pick(form, name);
      await submit(form, { Note: note, "Expires after (days)": "3" }, "Invite");
      const row = page.getByRole("row", { name: note });
      await row.waitFor();
      const { invitations } = await api("GET", "/invitations");
      assert.deepEqual(invitations.find((/** @type {any} */ one) => one.name === note).groups, [ids[name]]);
      for (const place of [form.locator(".secret").first(), row])
        assert.deepEqual(await place.getByRole("listitem").allInnerTexts(), [`${name} ${say(history)}`]);
      await form.getByRole("checkbox", { name: "Case 0" }).waitFor();
      assert.deepEqual(await contents(form), empty);
    }
    await look(page, "two invitations");
    await inspect(page, "two invitations");

    await desk.button(form, "Close").click();
    await page.getByRole("row", { name: notes[0] }).getByRole("link", { name: "Acme" }).click();
    const into = desk.part(page, "Invitations for new people");
    const row = into.getByRole("row", { name: notes[0] });
    await row.waitFor();
    assert.equal(await into.getByRole("row", { name: notes[1] }).count(), 0);
    await submit(await openDialog(row, "Revoke"), {}, "Revoke link");
    await row.waitFor({ state: "detached" });
    assert.deepEqual(flaws, []);
  });
}

const { go, openDialog, submit } = DESKS[0];

test("each picker shows its choices beside the results of another search", async () => {
  /** @type {[string, string, string[]][]} */
  const pickers = [
    ["people", "Invite people", ["Acme", "Birch"]],
    ["settings", "Sign-up and default groups", ["Acme", "Birch"]],
    ["groups", "New group", ["bo", "cy"]],
    [`groups/main/${ids.Acme}`, "Add members", ["bo", "cy"]],
  ];
  for (const [place, title, names] of pickers) {
    const form = await openDialog(await open(place), title);
    for (const name of names) await pick(form, name);
    await form.getByRole("searchbox").fill("nothing");
    await form.getByText(/^No \w+ found/).waitFor();
    assert.deepEqual(await ticked(form), names, title);
  }
});

test("the saved groups for newcomers are shown, also those that a search would not find", async () => {
  cluster.run(["app", "set", "main", ...["Acme", "Cedar", "Dune"].flatMap((name) => ["--welcome-group", name])]);
  await api("DELETE", `/groups/${ids.Dune}`);
  const page = await open("settings");
  const form = await openDialog(page, "Sign-up and default groups");
  await form.getByRole("checkbox", { name: "Case 0" }).waitFor();
  assert.deepEqual(await ticked(form), ["Acme", "Cedar"]);
  await form.getByRole("checkbox", { name: "Acme" }).uncheck();
  await submit(form, {}, "Save");
  await page.getByText("Saved").waitFor();
  assert.deepEqual((await api("GET", "")).settings.team.welcome_groups, [ids.Cedar]);

  await go(page, "People");
  const inviting = await openDialog(page, "Invite people");
  await submit(inviting, {}, "Invite");
  assert.equal(await inviting.locator(".secret li").innerText(), `Cedar ${ALL}`);
});

test("a logo is saved once, and the chat's name stays in its field", async () => {
  const page = await open("settings");
  const form = await openDialog(page, "Name and logo");
  const buffer = await page.locator(".home svg").screenshot();
  await form.getByLabel("Logo", { exact: true }).setInputFiles({ name: "bell.png", mimeType: "image/png", buffer });
  await submit(form, { "Team name": "Bells" }, "Save");
  await page.locator(".setting").getByText("Bells", { exact: true }).waitFor();
  assert.equal((await contents(form)).command, "campanile app set main --title Bells");
});
