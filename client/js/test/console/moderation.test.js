// @ts-check
// What an app's admin does about reports, old messages, groups that have ended, and people who have not arrived.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { request } from "node:https";
import { after, before, test } from "node:test";
import sharp from "sharp";
import { launch } from "../chromium.js";
import { inspect, newPage } from "../page/browser.js";
import { callApi, logIn, startCluster } from "./cluster.js";
import { DESKS, sharePages } from "./officer.js";

const ROOT = new URL("../../../../", import.meta.url);
const PASSWORD = "seven bells at noon";
const DAY_MS = 86_400_000;
const { go, openDialog, submit } = DESKS[0];

/** @type {Awaited<ReturnType<typeof startCluster>>} */
let cluster;
/** @type {import("playwright-core").Browser} */
let browser;
/** @type {Awaited<ReturnType<typeof logIn>>} */
let ann;
/** @type {Awaited<ReturnType<typeof logIn>>} */
let bo;
/** @type {ReturnType<typeof sharePages>} */
let show;
let adminToken = "";

/** @param {string} method @param {string} path @param {object} [data] */
const api = (method, path, data) => callApi(browser, cluster, method, path, data);

before(async () => {
  cluster = await startCluster(process.env.CAMPANILE_BIN ?? "", 1);
  browser = await launch();
  show = sharePages(browser, cluster.console(1));
  await browser.newContext({ ignoreHTTPSErrors: true });
  const users = ["Ann", "Bo", "Cy", "Di"].map((name) => ({ user: name.toLowerCase(), name, password: PASSWORD }));
  await api("POST", "/apps/main/users/import", { users });
  ann = await logIn(cluster.clients, "ann", PASSWORD);
  bo = await logIn(cluster.clients, "bo", PASSWORD);
  adminToken = cluster.run(["staff", "add", "ada", "--role", "app_admin", "--app", "main"]).split("\n")[0].trim();
});

after(async () => {
  for (const user of [ann, bo]) user?.close();
  await browser?.close();
  await cluster?.stop();
});

const enter = ({ desk = DESKS[0], token = adminToken } = {}) => show("", token, desk);

/** @param {string} name @returns {Promise<string>} */
const createGroup = async (name) =>
  (await api("POST", "/apps/main/groups", { name, kind: "public", findable: true, owner: "ann", members: ["bo"] }))
    .group;

/** Ann sends it. @param {string} group @param {object} body */
const send = (group, body) => ann.ask({ type: "send", to: { group }, client_msg_id: crypto.randomUUID(), body });

/** @param {Buffer} content @returns {Promise<string>} */
async function upload(content) {
  const { url } = await ann.ask({ type: "upload", size: content.length });
  const headers = { "upload-offset": 0, "content-type": "application/offset+octet-stream" };
  const address = new URL(url, cluster.clients.replace("wss", "https"));
  const sent = request(address, { method: "PATCH", headers, rejectUnauthorized: false });
  assert.equal((await once(sent.end(content), "response"))[0].resume().statusCode, 204);
  return url;
}

/** With GOLDEN=write, the manual gets new pictures. */
async function photograph() {
  const page = await enter({ token: cluster.token });
  await page.setViewportSize({ width: 1200, height: 760 });
  // A machine without Chinese fonts would draw boxes.
  await page.locator("#account [lang=zh]").evaluate((button) => button.remove());
  for (const [title, name, awaited] of [
    ["Overview", "console", "Active users"],
    ["Reports", "console-reports", "tower.jpg"],
  ]) {
    await go(page, title);
    await page.getByRole("img", { name: awaited }).waitFor();
    await page.mouse.move(0, 0);
    const picture = await sharp(await page.screenshot())
      .png({ palette: true })
      .toBuffer();
    await writeFile(new URL(`docs/operate/${name}.png`, ROOT), picture);
  }
}

test("a moderator on a phone sees what was reported, then deletes or dismisses it", async () => {
  const desk = DESKS[2];
  const group = await createGroup("Finance");
  const conversation = `g:${group}`;
  const picture = await readFile(new URL("node/cli/src/demo/tower.jpg", ROOT));
  const quoted = { from: "cy", time_ms: Date.now(), body: { kind: "text", text: "<b>A secret</b>" } };
  const image = { kind: "image", file: await upload(picture), name: "tower.jpg", type: "image/jpeg" };
  const bodies = [
    image,
    { kind: "file", file: await upload(Buffer.from("wages")), name: "wages.txt", type: "text/plain" },
    {
      kind: "merged",
      title: "From a private chat",
      items: [quoted, { ...quoted, body: { ...image, file: await upload(picture), name: "inner.jpg" } }],
    },
  ];
  const seqs = [];
  for (const body of bodies) {
    const { seq } = await send(group, body);
    await bo.ask({ type: "report", conversation, seq, text: `Not for us: ${body.kind}` });
    seqs.push(seq);
  }

  if (process.env.GOLDEN === "write") await photograph();

  const page = await enter({ desk });
  await page.locator("#pages .count", { hasText: "3" }).waitFor({ state: "attached" });
  await page.getByRole("link", { name: "3 reported messages need review" }).click();
  const card = (/** @type {string} */ kind) => page.getByRole("article").filter({ hasText: `Not for us: ${kind}` });
  await card("image").getByRole("link", { name: "Finance" }).waitFor();
  await card("image").evaluate((element) => element.scrollIntoView());
  assert.equal(
    await page.getByRole("img", { name: "tower.jpg" }).evaluate((image) => Object(image).naturalWidth),
    (await sharp(picture).metadata()).width,
  );
  await card("merged").getByText("<b>A secret</b>").waitFor();
  await card("merged").evaluate((element) => element.scrollIntoView());
  await page.getByRole("img", { name: "inner.jpg" }).waitFor();
  const [download] = await Promise.all([page.waitForEvent("download"), desk.submit(card("file"), {}, "Download")]);
  assert.equal(await readFile(await download.path(), "utf8"), "wages");
  await inspect(page, "reports", { ownColours: true });

  await desk.submit(await desk.openDialog(card("image"), "Delete message"), {}, "Delete message");
  await card("image").waitFor({ state: "detached" });
  await desk.submit(card("file"), {}, "Dismiss");
  await page.locator("#pages .count", { hasText: "1" }).waitFor({ state: "attached" });
  await desk.submit(card("merged"), {}, "Dismiss");
  await page.getByText("No messages to review.").waitFor();
  const { events } = await bo.ask({ type: "history", conversation });
  assert.deepEqual(
    seqs.map((seq) => events.find((/** @type {any} */ event) => event.seq === seq).body?.kind),
    [undefined, "file", "merged"],
  );
  assert.deepEqual(desk.flaws, []);
});

/** Ann sends it, and the reporters report it. @param {string} group @param {object} body */
async function report(group, body, reporters = [bo]) {
  const { seq } = await send(group, body);
  for (const user of reporters) await user.ask({ type: "report", conversation: `g:${group}`, seq, text: "Rude" });
}

/** @returns {Promise<any[]>} */
const openReviews = async () => (await api("GET", "/apps/main/reviews")).reviews;

/** Opens Reports. The reviews end with the test. @param {import("node:test").TestContext} t */
async function enterReports(t) {
  t.after(async () => {
    for (const { id } of await openReviews()) await api("DELETE", `/apps/main/reviews/${id}`);
  });
  const page = await enter();
  return { page, card: (/** @type {string} */ hasText) => page.getByRole("article").filter({ hasText }) };
}

test("a report shows the thumbnail, a mislabelled picture and the texts of buttons", async (t) => {
  const group = await createGroup("Pictures");
  const draw = async (/** @type {number} */ width) =>
    sharp({ create: { width, height: 8, channels: 3, background: "red" } })
      .jpeg()
      .toBuffer();
  const small = await draw(10);
  const files = { file: await upload(await draw(20)), thumbnail: await upload(small) };
  await report(group, { kind: "image", ...files, name: "odd.bin", type: "image/jpg" });
  await report(group, { kind: "buttons", text: "Choose", buttons: [{ id: "a", text: "An insult" }] });
  const { page, card } = await enterReports(t);
  const { thumbnail } = (await openReviews()).find(({ body }) => body.thumbnail).body;
  await page.route(`**/file?file=${thumbnail}`, (route) => route.fulfill({ body: small }));
  await go(page, "Reports");
  const widthOf = (/** @type {string} */ name) =>
    page.getByRole("img", { name }).evaluate((image) => Object(image).naturalWidth);
  assert.deepEqual([await widthOf("odd.bin"), await widthOf("Thumbnail")], [20, 10]);
  await card("Choose").getByText("An insult").waitFor();
});

test("one decision closes all reports of a message, but no other report", async (t) => {
  const group = await createGroup("Quarrel");
  await api("POST", `/apps/main/groups/${group}/members`, { users: ["di"] });
  const di = await logIn(cluster.clients, "di", PASSWORD);
  t.after(di.close);
  await report(group, { kind: "text", text: "Insult" }, [bo, di]);
  for (const text of ["Threat", "Rumour"]) await report(group, { kind: "text", text });
  const { page, card } = await enterReports(t);
  await go(page, "Reports");
  await card("Insult").getByRole("link", { name: "Di" }).waitFor();
  await submit(await openDialog(card("Insult"), "Delete message"), {}, "Delete message");
  await card("Threat").and(page.locator(":focus")).waitFor();

  // The second click of a double click lands on the card that has moved up.
  await card("Threat").getByRole("button", { name: "Dismiss" }).click();
  await page.locator("#pages .count", { hasText: "1" }).waitFor();
  const isSent = await card("Rumour")
    .getByRole("button", { name: "Dismiss" })
    .evaluate((button) => button.dispatchEvent(new MouseEvent("click", { detail: 2, cancelable: true })));
  assert.equal(isSent, false);
  assert.deepEqual(
    (await openReviews()).map(({ body }) => body.text),
    ["Rumour"],
  );
});

test("a decision after a colleague's decision says that it changed nothing", async (t) => {
  await report(await createGroup("Late"), { kind: "text", text: "Decided" });
  const { page, card } = await enterReports(t);
  await go(page, "Reports");
  await api("DELETE", `/apps/main/reviews/${(await openReviews())[0].id}`);
  await submit(card("Decided"), {}, "Dismiss");
  await card("Decided").getByText("This was already decided").waitFor();
  const form = await openDialog(card("Decided"), "Delete message");
  await submit(form, {}, "Delete message");
  await form.getByText("This was already decided").waitFor();
});

test("a held message is delivered only if it is approved", async () => {
  cluster.run(["filter", "links", "main", "links", "--allow", "bell.example", "--action", "hold"]);
  const group = await createGroup("Links");
  const file = { kind: "file", file: await upload(Buffer.from("wages")), name: "wages.txt", type: "text/plain" };
  for (const body of [
    { kind: "text", text: "https://good.example/" },
    { ...file, text: "https://bad.example/" },
  ])
    await assert.rejects(send(group, body), /held_for_review/);
  const page = await enter();
  await page.getByRole("link", { name: "2 held messages need review" }).click();
  const card = (/** @type {string} */ hasText) => page.getByRole("article").filter({ hasText });
  await card("wages.txt").getByText("Only the files of reported messages can be opened here.").waitFor();
  await submit(await openDialog(card("bad.example"), "Reject"), {}, "Reject");
  await card("bad.example").waitFor({ state: "detached" });
  await submit(card("good.example"), {}, "Approve");
  await page.getByText("No messages to review.").waitFor();
  const { events } = await bo.ask({ type: "history", conversation: `g:${group}` });
  assert.deepEqual(
    events.flatMap((/** @type {any} */ { body }) => body?.text ?? []),
    ["https://good.example/"],
  );
});

test("a limit on retention is set only after a confirmation", async () => {
  const page = await enter();
  const policy = async () => (await api("GET", "/retention?app=main")).app_policy.max_age_ms;
  await go(page, "Settings");
  await page.getByLabel("Use the team layout").check();
  const form = await openDialog(page, "Message retention");
  await form.getByRole("radio", { name: "Delete old messages" }).check();
  await form.getByLabel("Type “main” to confirm").fill("mine");
  await submit(form, { "Delete after (days)": "90" }, "Save");
  await form.getByText("What you typed does not match.").waitFor();
  assert.equal(await policy(), null);
  await form.getByLabel("Type “main” to confirm").fill("main");
  await submit(form, {}, "Save");
  await page.getByText("Deleted after 90 days").waitFor();
  assert.equal(await policy(), 90 * DAY_MS);
  assert.ok(await page.getByLabel("Use the team layout").isChecked(), "what is not saved yet stays");

  await (await openDialog(page, "Message retention")).getByRole("radio", { name: "Keep messages forever" }).check();
  await submit(form, {}, "Save");
  await page.getByText("Kept forever").waitFor();
  assert.equal(await policy(), null);
});

test("a restored group takes new messages, also after it was deleted", async () => {
  const group = await createGroup("Launch");
  const text = { kind: "text", text: "Hello" };
  const ownPolicy = async () => (await api("GET", `/retention?app=main&conversation=g:${group}`)).own_policy;
  const page = await enter();
  await go(page, "Groups");
  await page.getByRole("link", { name: "Launch" }).click();
  const status = (/** @type {string} */ hasText) => page.locator(".title .badge", { hasText }).waitFor();
  async function restore() {
    const form = await openDialog(page, "Restore group");
    await form.getByText("If it was a live room, that stays off.").waitFor();
    const listing = form.getByRole("checkbox", { name: "Tick this if the group was public before" });
    assert.equal(await listing.isChecked(), false);
    await listing.check();
    await submit(form, {}, "Restore group");
    await status("Public");
    await send(group, text);
  }

  await submit(await openDialog(page, "Archive group"), {}, "Archive group");
  await status("archived");
  await assert.rejects(send(group, text));
  await restore();
  await (await openDialog(page, "Archive group")).getByText("This public group leaves the search.").waitFor();

  const form = await openDialog(page, "Delete group");
  await form.getByRole("textbox").fill("Launch");
  await submit(form, {}, "Delete group");
  await page.locator(".title .badge", { hasText: /Deleted|Deletion pending/ }).waitFor();
  assert.equal((await ownPolicy()).max_age_ms, 1_000);
  await restore();
  assert.equal(await ownPolicy(), undefined);
});

test("a group on legal hold is not called deleted, and can keep its messages when restored", async (t) => {
  const group = await createGroup("Contracts");
  const conversation = `g:${group}`;
  await api("PUT", "/retention", { app: "main", conversation, policy: {} });
  await api("PUT", "/retention", { app: "main", policy: { max_age_ms: 90 * DAY_MS } });
  t.after(() => api("PUT", "/retention", { app: "main", policy: {} }));
  cluster.run(["security", "block", "--group", group, "--how", "kept", "--reason", "case-17"]);
  const page = await enter();
  await page.goto(`${cluster.console(1)}/#/groups/main/${group}`);
  const deletion = await openDialog(page, "Delete group");
  await deletion.getByText("This replaces the group's own retention: Kept forever").waitFor();
  await deletion.getByRole("textbox").fill("Contracts");
  await submit(deletion, {}, "Delete group");
  await page.locator(".title .badge", { hasText: "Deletion pending" }).waitFor();

  const form = await openDialog(page, "Restore group");
  await form.getByText("Messages that are not deleted yet stay").waitFor();
  await form.getByRole("checkbox", { name: "Keep messages forever" }).check();
  await submit(form, {}, "Restore group");
  await page.locator(".setting > span", { hasText: "Kept forever" }).waitFor();
  const { own_policy } = await api("GET", `/retention?app=main&conversation=${conversation}`);
  assert.deepEqual(own_policy, { max_age_ms: null, max_count: null });
});

test("a directory's group offers no change that the node would refuse", async () => {
  const group = await createGroup("Synced");
  const json = { ...(await api("GET", `/apps/main/groups/${group}`)), directory: "hr" };
  const page = await enter();
  await page.route(`**/v1/apps/main/groups/${group}`, (route) => route.fulfill({ json }));
  await page.goto(`${cluster.console(1)}/#/groups/main/${group}`);
  await page.getByRole("button", { name: "Change history access" }).waitFor();
  assert.equal(await page.getByRole("button", { name: /Archive group|Delete group|Change visibility/ }).count(), 0);
});

test("a page that refreshes itself ends the session 30 minutes after the last input", async (t) => {
  const page = await newPage(browser, { ignoreHTTPSErrors: true });
  t.after(() => page.context().close());
  await page.clock.install();
  await page.goto(`${cluster.console(1)}/#token=${adminToken}`);
  const heading = page.getByRole("heading", { level: 1, name: "Overview" });
  for (const _ of ["first", "second"]) {
    const shown = await heading.elementHandle();
    await page.keyboard.press("Shift");
    await page.clock.fastForward("29:00");
    await shown?.waitForElementState("hidden");
    await heading.waitFor();
  }
  await page.clock.fastForward("02:00");
  await page.getByLabel("Token").waitFor();
  await page.reload();
  await page.getByLabel("Token").waitFor();
});

test("a link to a page of another role says why it does not open", async () => {
  const page = await enter();
  await page.goto(`${cluster.console(1)}/#/cluster`);
  await page.getByText("Your role cannot open the page “Cluster”.").waitFor();
});

test("a group becomes one for announcements, with a hidden history", async () => {
  const group = await createGroup("News");
  const page = await enter();
  await page.goto(`${cluster.console(1)}/#/groups/main/${group}`);
  for (const [title, choice] of [
    ["Change who can post", "Only group admins"],
    ["Change history access", "New members can read messages from now on."],
  ]) {
    const form = await openDialog(page, title);
    await form.getByRole("combobox").selectOption(choice);
    await submit(form, {}, "Save");
    await page.locator(".setting > span", { hasText: choice }).waitFor();
  }
  const { rights, history } = await api("GET", `/apps/main/groups/${group}`);
  assert.deepEqual([rights.send, history], ["admin", "since_join"]);
});

test("push notifications can be disabled again", async () => {
  await api("PUT", "/apps/main/push", { carrier: "web", contact: "mailto:it@bell.example" });
  const page = await enter();
  await go(page, "Settings");
  await submit(await openDialog(page, "Push notifications"), {}, "Disable push notifications");
  await page.getByText("Off", { exact: true }).waitFor();
  assert.deepEqual((await api("GET", "/apps/main/push")).carriers, []);
});

test("a link to a restriction opens its form", async () => {
  const page = await enter({ token: cluster.token });
  await page.goto(`${cluster.console(1)}/#/blocks/account_locked/main/bo`);
  assert.equal(await page.getByRole("dialog").getByRole("textbox", { name: "user ID" }).inputValue(), "bo");
});

test("People tells those who are online from those who never logged in", async () => {
  const page = await enter();
  await go(page, "People");
  await page.getByRole("link", { name: "Set up your team" }).waitFor();
  await page.getByRole("row", { name: "Ann" }).getByText("online").waitFor();
  await page.getByRole("combobox", { name: "Show" }).selectOption("Never logged in");
  await page.getByRole("link", { name: "Ann" }).waitFor({ state: "detached" });
  await page.getByRole("row", { name: "Never logged in" }).getByRole("link", { name: "Cy" }).click();

  const form = await openDialog(page, "Change role");
  await form.getByRole("radio", { name: "Guest" }).check();
  await submit(form, {}, "Save");
  await page.getByRole("heading", { name: "Cy Guest" }).waitFor();
});

test("Settings saves only what was changed, with an empty field for no limit", async () => {
  const page = await enter({ token: cluster.token });
  const read = async () => (await api("GET", "/apps/main")).settings;
  const before = await read();
  await go(page, "Settings");
  const form = page.locator("form.page");
  assert.equal(await form.getByLabel("Max users").inputValue(), "");
  for (const [isOn, typed, users_max] of /** @type {const} */ ([
    [true, "50", 50],
    [false, "", before.users_max],
  ])) {
    await form.getByLabel("Use the team layout").setChecked(isOn);
    const shown = await form.elementHandle();
    await submit(form, { "Max users": typed }, "Save");
    await shown?.waitForElementState("hidden");
    assert.deepEqual(await read(), { ...before, team_layout: isOn, users_max });
  }
});

test("a staff name becomes an account name, or gets advice", async () => {
  const page = await enter({ token: cluster.token });
  await go(page, "Staff");
  const form = await openDialog(page, "Add staff member");
  await form.getByRole("checkbox", { name: "auditor" }).check();
  await submit(form, { Name: "李明" }, "Create account");
  await form.getByRole("alert").getByText("letters a to z").waitFor();
  await submit(form, { Name: "Inés Novak" }, "Create account");
  await page.getByRole("cell", { name: "ines.novak" }).waitFor();
});
