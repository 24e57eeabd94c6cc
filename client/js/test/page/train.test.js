// From an empty cluster to a messenger for every day. device.js says what stands in for a push service.

import assert from "node:assert/strict";
import sharp from "sharp";
import { WebSocket } from "ws";
import { createClient } from "../../src/index.js";
import { startCluster } from "../console/cluster.js";
import { isFullSize, journeyTest, startWay, until } from "../node.js";
import { PATIENCE_MS } from "./browser.js";
import { chromiumDevice, firefoxDevice, notificationsAt, subscriptionsAt } from "./device.js";

const PEOPLE = ["Boris Lind", "Annika Berg", "Cy Tan", "Di Roy", "Eve Park"];
const PASSWORD = "bells ring at noon";
const QUESTION = "Who brings the ropes?";
const ANSWER = "Leave the ropes to me";
const HER_WORDS = /annika|boris|Ringers|the ropes|bells ring|\bg:[\da-f]{8}/i;
const eventually = (check, what) => until(check, what, PATIENCE_MS);

async function fill(tab, fields) {
  for (const [name, text] of Object.entries(fields)) {
    await tab.focus(`input[name=${name}]`);
    await tab.type(text);
  }
  await tab.key("Enter");
}

const tick = (tab, label) => tab.see("label:has([type=checkbox])", label, (node) => node.click());

/** A page that is still being drawn would take the focus before the key is pressed. */
const goTo = (tab, page) => tab.see("#pages a", page, (link) => link.click());

/** Returns the first passwords. */
async function administer(tab) {
  const passwords = {};
  await goTo(tab, "People");
  await tab.press(".header button", "Create account");
  for (const name of PEOPLE) {
    const user = name.split(" ")[0].toLowerCase();
    await tab.see("dialog button:enabled", "Create account");
    await fill(tab, { name, user });
    passwords[user] = await tab.see(".secret", name, (node) => node.querySelector("code").textContent);
  }
  await tab.press("dialog[open] .close");
  await goTo(tab, "Settings");
  await tab.press("button[aria-label='Change: Push notifications']");
  await fill(tab, { contact: "it@bell.example" });
  await tab.see("p", "Push notifications are enabled.");
  await goTo(tab, "Groups");
  await tab.press(".header button", "New group");
  for (const name of PEOPLE) await tick(tab, name);
  await fill(tab, { name: "Ringers" });
  await tab.see("tr", "Boris Lind");
  await tab.close();
  return passwords;
}

/** Firefox on a desktop installs no pages. */
async function install({ page }, url) {
  const devTools = await page.context().newCDPSession(page);
  assert.deepEqual(await devTools.send("Page.getInstallabilityErrors"), { installabilityErrors: [] });
  const app = { manifestId: `${url}?app=main` };
  await devTools.send("PWA.install", app);
  assert.equal((await devTools.send("PWA.getOsAppState", app)).badgeCount, 0);
}

/** Runs in the page: answers the next dialog for files. */
function chooseFile(bytes) {
  HTMLInputElement.prototype.click = function () {
    const chosen = new DataTransfer();
    chosen.items.add(new File([new Uint8Array(bytes)], "me.png", { type: "image/png" }));
    this.files = chosen.files;
    this.dispatchEvent(new Event("change"));
  };
}

/** Runs in the page: all that its origin stores. What is encrypted is opened, if its key is there. */
async function storage() {
  const result = (request) =>
    new Promise((resolve) => request.addEventListener("success", () => resolve(request.result)));
  const records = [];
  for (const { name } of await indexedDB.databases()) {
    const database = await result(indexedDB.open(name));
    for (const table of database.objectStoreNames) {
      const store = database.transaction(table).objectStore(table);
      const [names, values] = await Promise.all([result(store.getAllKeys()), result(store.getAll())]);
      records.push(...names.map((name, place) => ({ name, value: values[place] })));
    }
    database.close();
  }
  const key = records.find(({ name }) => name.endsWith("/sealed/key"))?.value;
  const texts = [document.cookie, JSON.stringify([localStorage, sessionStorage])];
  for (const { name, value } of records) {
    const how = {
      name: "AES-GCM",
      iv: value.data?.slice(0, 12),
      additionalData: new TextEncoder().encode(name.replace("/sealed", "")),
    };
    const opened = key && value.data && (await crypto.subtle.decrypt(how, key, value.data.slice(12)));
    texts.push(name, opened ? new TextDecoder().decode(opened) : JSON.stringify(value));
  }
  const cached = await Promise.all((await caches.keys()).map(async (name) => (await caches.open(name)).keys()));
  return { text: texts.join("\n"), cached: cached.flat().map(({ url }) => new URL(url).pathname) };
}

const stored = (tab) => tab.run(`(${storage})()`);
const stores = (tab, text) => eventually(async () => (await stored(tab)).text.includes(text), `${text} is stored`);

async function journey(t, device) {
  // Her only way to the cluster.
  const way = await startWay("http://127.0.0.1/");
  t.after(() => way.close());
  const cluster = await startCluster(
    process.env.CAMPANILE_BIN,
    isFullSize ? 3 : 1,
    `[outbound]\npush_services = ["${device.push.host}"]`,
    `tls = false\nurl = "ws://${new URL(way.url).host}"`,
  );
  t.after(cluster.stop);
  way.target = cluster.clients.replace("wss:", "ws:");
  const passwords = await administer(await device.tab(`${cluster.console(1)}/#token=${cluster.token}`));
  const boris = createClient({
    url: way.target,
    user: "boris",
    password: passwords.boris,
    newPassword: PASSWORD,
    WebSocket,
  });
  t.after(() => boris.close());
  boris.connect();
  const { id: group } = await eventually(
    () => boris.getConversations().items.find(({ title }) => title === "Ringers"),
    "the group",
  );

  // She installs the page, sets her picture and closes it.
  const screen = await device.tab(`${way.url}icons/badge.png`);
  let tab = await device.tab(way.url);
  await tab.see("#login button:enabled");
  await fill(tab, { user: "annika", password: passwords.annika });
  await tab.see("#choose");
  await fill(tab, { password: PASSWORD });
  await tab.see("[role=option]", "Ringers");
  if (tab.page) await install(tab, way.url);
  await tab.press("#me");
  await tick(tab, "Show notifications");
  await tab.see("small", "Even when this page is closed.");
  const photo = await sharp({ create: { width: 64, height: 64, channels: 3, background: "teal" } })
    .png()
    .toBuffer();
  await tab.run(`(${chooseFile})([${[...photo]}])`);
  await tab.press("button", "Upload photo");
  await tab.see("#dialog .face img");
  assert.ok((await boris.request({ type: "get_picture", of: { user: "annika" } })).picture);
  boris.watchPresence(["annika"]);
  await tab.close();
  way.cut();
  await eventually(() => boris.getPresence("annika")?.state === "offline", "she has left");

  // She is notified, and has a short look.
  await boris.send(group, QUESTION);
  await eventually(async () => (await notificationsAt(screen)).length, "a notification");
  assert.deepEqual(await notificationsAt(screen), ["Boris Lind: New message in a group"]);
  tab = await device.tab(device.click ? await device.click("/worker.js") : `${way.url}#chat=${group}`);
  await tab.see(".message", QUESTION);
  await eventually(async () => !(await notificationsAt(screen)).length, "it is read");
  await stores(tab, QUESTION);
  await tab.close();

  // On the train.
  way.block();
  tab = await device.tab(`${way.url}?app=main`);
  await tab.see("[role=option]", "Ringers", (node) => node.click());
  await tab.see(".message", QUESTION);
  await tab.write(ANSWER);
  await tab.send();
  await stores(tab, `"text":"${ANSWER}"`);
  await tab.reload();
  await tab.see(".message", ANSWER);
  way.allow();
  await tab.run('dispatchEvent(new Event("online"))');
  // Messages keep their order, so a double would be there before this one.
  await tab.write("Back again");
  await tab.send();
  boris.open(group);
  const hers = () =>
    boris
      .getMessages(group)
      .items.filter(({ from, text }) => from === "annika" && text)
      .map(({ text }) => text);
  await eventually(() => hers().includes("Back again"), "her answers");
  assert.deepEqual(hers(), [ANSWER, "Back again"]);
  await tab.see(".message:has([data-icon=sent])", "Back again");

  await tab.press("#me");
  await tab.press("button", "Log out");
  await tab.see("#login button:enabled");
  const { text, cached } = await stored(tab);
  assert.doesNotMatch(text, HER_WORDS);
  assert.deepEqual(
    cached.filter((path) => !path.startsWith("/page/")),
    ["/"],
  );
  assert.equal(await subscriptionsAt(tab), 0);
}

journeyTest("Chromium: from an empty cluster to an answer from the train", async (t) =>
  journey(t, await chromiumDevice(t)),
);

journeyTest("Firefox: from an empty cluster to an answer from the train", async (t) =>
  journey(t, await firefoxDevice(t)),
);
