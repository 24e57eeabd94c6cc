// A team moves in from Slack, with two customers, two colleagues of one name and two tabs: a real node and a mail server.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { launch } from "../chromium.js";
import { journeyTest, startNode, startWay, until } from "../node.js";
import { inspect, newPage, PATIENCE_MS, PHONE, row } from "./browser.js";
import { startMailbox } from "./mailbox.js";
import { photograph } from "./photograph.js";

const user = (id, name, real_name, email, more) => ({ id, name, real_name, profile: { real_name, email }, ...more });
const channel = (id, name, members) => ({ id, name, members, creator: "U1", created: 1_700_000_000 });
const day = (from, text) => [{ type: "message", user: from, ts: "1700000100.000100", text }];
const EXPORT = {
  "users.json": [
    user("U1", "ann", "Ann Berg", "ann@firm.example"),
    user("U2", "slee", "Sam Lee", "sam.lee@firm.example"),
    user("U3", "slee2", "Sam Lee", "s.lee@firm.example"),
    user("U4", "dkiss", "Dora Kiss", "dora@firm.example"),
    user("U5", "gus", "Gus Acme", "gus@acme.example", { is_restricted: true, is_ultra_restricted: true }),
  ],
  "channels.json": [channel("C1", "general", ["U1", "U2", "U3", "U4"])],
  "groups.json": [channel("G1", "acme", ["U1", "U2", "U5"]), channel("G2", "birch", ["U1", "U3"])],
  "general/2023-11-14.json": day("U2", "Our margin is 40 percent"),
  "acme/2023-11-14.json": day("U5", "Acme needs twelve bells"),
  "birch/2023-11-14.json": day("U3", "Birch gets a discount"),
};

const press = (place, name) => place.getByRole("button", { name, exact: true }).first().click();
const see = (place, text) => place.getByText(text).filter({ visible: true }).first().waitFor();
const field = (page) => page.locator("#pane textarea");
const ask = (page, frame) =>
  page
    .locator("campanile-chat")
    .evaluate(({ client }, frame) => client.request(frame).catch(({ name }) => name), frame);

async function write(page, text) {
  await field(page).fill(text);
  await page.locator("#pane .field .send").click();
  await page
    .locator(".own", { hasText: text.split(" ").at(-1) })
    .last()
    .waitFor();
}

async function open(page, name) {
  if (await page.locator("#back").isVisible()) await page.locator("#back").click();
  await row(page, name).click();
  await page.locator("#title", { hasText: name }).waitFor();
}

async function moveIn(t) {
  const mailbox = await startMailbox();
  const mail = `server = "${mailbox.address}"\ntls = false\nfrom = "chat@firm.example"`;
  const [dev, browser] = await Promise.all([
    startNode({ settings: `[calls]\nrelay_only = "never"\n[notify.mail]\n${mail}` }),
    launch(),
  ]);
  const way = await startWay(dev.page);
  t.after(async () => {
    way.close();
    await browser.close().then(dev.stop).then(mailbox.close);
  });
  const run = async (...words) => (await promisify(execFile)(process.env.CAMPANILE_BIN, words)).stdout;
  const command = (line, ...more) => run(...line.split(" "), ...more, "--config", dev.config);
  const [source, history] = ["export", "history"].map((name) => join(dev.directory, name));
  for (const [name, records] of Object.entries(EXPORT)) {
    await mkdir(dirname(join(source, name)), { recursive: true });
    await writeFile(join(source, name), JSON.stringify(records));
  }
  await run("import", "convert", "slack", source, "--to", history);
  await command("import run", history);
  await command("app set main --welcome-group general --directory on --show-emails on");
  const invite = async (options) => /#\S+/.exec(await command(`invitation add ${options}`))[0];

  async function signUp(link, address, { name = "Typed Name", url = dev.page, context } = {}) {
    const page = await newPage(browser, context);
    // Otherwise the page would learn the node's own address, and go around a way that is blocked.
    await page.context().addInitScript(() => {
      const { fetch } = window;
      window.fetch = async (what, ...rest) =>
        what === "v1/nodes" ? Response.json({ nodes: [] }) : fetch(what, ...rest);
    });
    await page.goto(url + link);
    await page.getByLabel("Email", { exact: true }).fill(address);
    await press(page, "Send code");
    await page.getByLabel("Your name").fill(name);
    const { text } = await until(() => mailbox.mails.findLast(({ to }) => to === address), "the code", PATIENCE_MS);
    await page.getByLabel("Code").fill(/^\w{4}-\w{4}$/m.exec(text)[0]);
    await page.getByLabel("New password").fill("seven bells at noon");
    await press(page, "Create account");
    await page.locator("#menu").waitFor({ state: "attached" });
    return page;
  }
  const link = await invite("--uses 5");
  return {
    way,
    ann: await signUp(link, "ann@firm.example", { url: way.url }),
    sam: await signUp(link, "sam.lee@firm.example"),
    // The team's link makes no colleague of Slack's guest.
    gus: await signUp(link, "gus@acme.example", { context: PHONE }),
    bea: await signUp(await invite("--limited --group birch"), "bea@birch.example", { name: "Bea Birch" }),
  };
}

async function guestsAreMarked({ ann }) {
  await see(ann.locator("#me"), "Ann Berg");
  await open(ann, "birch");
  await see(ann, "Bea Birch Guest joined");
  await open(ann, "acme");
  await see(ann.locator(".from"), "Gus Acme Guest");
  await see(ann, "This group includes guests.");
  await see(ann.locator("#access"), "Private");
  await inspect(ann, "a group with a guest", { ownColours: true });
}

async function namesakesHaveAddresses({ ann, sam }) {
  await open(ann, "general");
  await see(ann, "Our margin is 40 percent");
  await write(ann, "@sam which one?");
  await see(ann, "No one was notified for @sam.");
  await field(ann).fill("@sa");
  await ann.getByRole("option", { name: "Sam Lee s.lee@firm.example" }).waitFor();
  await ann.getByRole("option", { name: "Sam Lee sam.lee@firm.example" }).click();
  await ann.keyboard.type("this one\n");
  await open(sam, "general");
  await see(sam, "this one");
  assert.match(await sam.locator(".named").textContent(), /this one/);
  assert.equal(await ann.locator(".guests-bar").count(), 0);
}

async function makesPublicGroup({ ann, sam }) {
  await ann.locator("#new").click();
  await press(ann, "New group");
  await ann.getByLabel("Group name").fill("lunch");
  await ann.getByRole("radio", { name: /^Public/ }).check();
  await press(ann, "Create group");
  await ann.locator("#about", { hasText: /lunch.*Public/ }).waitFor();
  for (const text of ["Pizza today", "Soup tomorrow"]) await write(ann, text);

  await sam.locator("#new").click();
  await press(sam.locator("#dialog"), "Join: lunch");
  await sam.locator("#about", { hasText: /lunch.*Public/ }).waitFor();
  async function choose(text, name) {
    await sam.locator(".message", { hasText: text }).locator(".more").click();
    await sam.getByRole("menuitem", { name, exact: true }).click();
  }
  await choose("Pizza today", "Pin");
  await see(ann.locator("#pins"), "Pizza today");
  await sam.locator("#details").click();
  await sam.getByLabel("Add members").fill("gus");
  await press(sam.locator("#dialog"), "Gus Acme Guest");
  await see(sam, "Only admins can add guests.");
  await sam.getByLabel("Add members").fill("dora");
  await press(sam.locator("#dialog"), "Dora Kiss");
  await see(ann, "Sam Lee added Dora Kiss");
  await sam.keyboard.press("Escape");

  await choose("Soup tomorrow", "Mark as unread");
  await row(sam, "lunch").locator(".badge").waitFor();
  await open(sam, "lunch");
  await see(sam.locator(".note.new + .message"), "Soup tomorrow");
  await row(sam, "lunch").locator(".badge").waitFor({ state: "detached" });
}

async function twoTabsWriteOffline({ ann, gus, way }) {
  await ann.evaluate(() => navigator.serviceWorker.ready);
  const second = await ann.context().newPage();
  await second.goto(way.url);
  await open(second, "general");
  // This tab has not opened the group, so the name comes from what it has read ahead.
  await until(
    () => second.locator("campanile-chat").evaluate(({ client }) => client.getProfile("gus")),
    "the members",
    PATIENCE_MS,
  );
  await open(ann, "acme");
  await see(ann, "Acme needs twelve bells");
  const buffer = await photograph(ann, 320, 240);
  way.block();
  for (const tab of [ann, second]) await see(tab, "No connection.");

  await ann.locator("input[type=file]").setInputFiles({ name: "bell.jpg", mimeType: "image/jpeg", buffer });
  await ann.locator(".tray li").waitFor();
  await write(ann, "@gus one");
  await write(ann, "two");
  await open(second, "acme");
  await see(second.locator(".own"), "two");
  await write(second, "@Gus acme three");
  await see(ann.locator(".own"), "three");
  const devTools = await ann.context().newCDPSession(second);
  await devTools.send("Page.setWebLifecycleState", { state: "frozen" });
  await ann.reload();
  await see(ann.locator(".own"), "three");
  await see(ann, "This group includes guests.");
  await write(ann, "four");
  const status = await ann.locator("campanile-chat").evaluate(({ client }) => client.getConnection().status);
  assert.notEqual(status, "online");
  way.allow();

  await open(gus, "acme");
  await see(gus.locator("#messages"), "four");
  await devTools.send("Page.setWebLifecycleState", { state: "active" });
  await write(second, "five");
  for (const page of [gus, ann, second]) {
    await see(page.locator("#messages"), "five");
    const texts = await page.locator("#messages .text").allTextContents();
    assert.deepEqual(texts.slice(1), ["@Gus Acme one", "two", "@Gus Acme three", "four", "five"]);
  }
  assert.equal(await gus.locator(".named").count(), 2);
  await inspect(gus, "a guest's phone");
}

async function customersReadOnlyTheirOwn({ ann, gus, bea }) {
  const groups = await ann.locator("campanile-chat").evaluate(({ client }) => client.getConversations().items);
  assert.deepEqual(groups.map(({ title }) => title).sort(), ["acme", "birch", "general", "lunch"]);
  for (const [page, own, other] of [
    [gus, "acme", "Bea"],
    [bea, "birch", "Gus"],
  ]) {
    const read = [];
    for (const { id, title } of groups) {
      await ask(page, { type: "join", group: id.slice(2) });
      if ((await ask(page, { type: "history", conversation: id })).events) read.push(title);
    }
    assert.deepEqual(read, [own]);
    if (await page.locator("#back").isVisible()) await page.locator("#back").click();
    assert.deepEqual(await page.locator("#conversations .name").allTextContents(), [own]);
    await page.locator("#new").click();
    await see(page.locator("#dialog"), "Ann Berg");
    assert.doesNotMatch(await page.locator("#dialog").textContent(), new RegExp(`${other}|Dora|lunch|@|New group`));
  }
}

async function aCallerIsMarked({ ann, gus }) {
  await ask(gus, { type: "start_call", user: "ann", client_msg_id: crypto.randomUUID() });
  await see(ann.locator("#call .called"), "Gus Acme Guest");
  await see(ann.locator("#caller-id"), "gus@acme.example");
}

journeyTest("a team from Slack works with two customers, and each reads only their own group", async (t) => {
  const team = await moveIn(t);
  for (const step of [
    guestsAreMarked,
    namesakesHaveAddresses,
    makesPublicGroup,
    twoTabsWriteOffline,
    customersReadOnlyTheirOwn,
    aCallerIsMarked,
  ])
    await t.test(step.name, () => step(team));
});
