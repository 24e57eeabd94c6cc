// Notifications of the page and the kit, open and closed.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { WebSocket } from "ws";
import { inUtc, isQuiet } from "../../../chat/src/notifications/quiet.js";
import { notificationOf } from "../../../chat/src/notifications/wording.js";
import { createClient } from "../../src/index.js";
import { journeyTest, startNode, until } from "../node.js";
import { inspect, PATIENCE_MS } from "./browser.js";
import { chromiumDevice, notificationsAt, subscriptionsAt } from "./device.js";
import { serveFiles, underPath } from "./server.js";

process.env.TZ = "Europe/Berlin";
const hours = (from, to) => ({ from: from * 60, to: to * 60 });
const PASSWORD = "bells ring at noon";

test("quiet hours follow the device's clock, and a change of the clocks costs no notification", () => {
  const night = hours(22, 7);
  const quietAt = (time) => isQuiet(night, new Date(`2026-07-01T${time}`));
  assert.deepEqual(["21:59", "22:00", "06:59", "07:00"].map(quietAt), [false, true, true, false]);
  assert.deepEqual(inUtc(night, new Date("2026-01-10")), hours(21, 6));
  assert.deepEqual(inUtc(hours(0, 7), new Date("2026-07-10")), hours(22, 5));
  for (const day of ["2026-03-27", "2026-10-23"]) {
    assert.deepEqual(inUtc(night, new Date(day)), hours(21, 5));
    assert.equal(inUtc(hours(12, 13), new Date(day)), undefined);
  }
});

test("a push has the user's words, and sounds once and not at night", () => {
  const words = { message: "Neu", recalled: "Gelöscht", reminder: "Erinnerung", authorInGroup: "{name} bei {title}" };
  const message = { type: "message", conversation: "p:a:b", seq: 3, from: "a" };
  const of = (more, time = "12:00", shown = []) =>
    notificationOf(
      { ...message, ...more },
      { words, sound: true, quiet: hours(22, 7) },
      new Date(`2026-07-01T${time}`),
      shown,
    );
  assert.deepEqual([of().body, of({ type: "recalled", text: "Recalled" }).body], ["Neu", "Gelöscht"]);
  const { title, body } = of({ later_id: "1", text: "⏰ Reminder: at 9:30" });
  assert.deepEqual([title, body], ["Erinnerung", "at 9:30"]);
  assert.deepEqual([of().silent, of({}, "23:00").silent, of({}, "12:00", [message]).silent], [false, true, true]);
  const inGroup = of({ conversation: "g:1", name: "Ann $&", group: "{name}s", text: "Hello" });
  assert.deepEqual(
    [inGroup.title, inGroup.body, inGroup.tag, inGroup.renotify],
    ["Ann $& bei {name}s", "Hello", "g:1", true],
  );
});

async function begin(t, options, settings) {
  const device = await chromiumDevice(t, options);
  const dev = await startNode({ settings });
  const [alice, bob] = ["alice", "bob"].map((user) => {
    const client = createClient({ url: dev.client, user, getToken: () => dev.users[user].token, WebSocket });
    client.connect();
    t.after(() => client.close());
    return client;
  });
  t.after(() => dev.stop());
  const run = (line) =>
    execFileSync(process.env.CAMPANILE_BIN, [...line.split(" "), "--config", dev.config], { input: PASSWORD });
  return { device, dev, alice, bob, run };
}

async function shows(tab, ...wanted) {
  await until(async () => `${await notificationsAt(tab)}` === `${wanted}`, "", PATIENCE_MS).catch(() => {});
  assert.deepEqual(await notificationsAt(tab), wanted);
}

/** Only a device without a connection gets a push. */
async function bobLeaves(tab, { alice, bob }) {
  bob.close();
  await tab.close();
  const end = alice.watchPresence(["bob"]);
  await until(() => alice.getPresence("bob")?.state === "offline", "he has left", PATIENCE_MS);
  end();
}

async function logIn(device, url, user, password) {
  const tab = await device.tab(url);
  await tab.see("#login button:enabled");
  await tab.page.locator("[name=user]").fill(user);
  await tab.page.locator("[name=password]").fill(password);
  await tab.key("Enter");
  await tab.page.locator("#me").click();
  return tab;
}

journeyTest("accounts of two apps are notified in their language, under a path", async (t) => {
  const { device, dev, alice, bob, run } = await begin(t, { locale: "de", timezoneId: "Europe/Berlin" });
  const way = await underPath(dev.page);
  t.after(() => way.close());
  const url = `${way.url}/chat/`;
  const screen = await device.tab(`${url}v1/nodes`);
  let tab = await logIn(device, url, "bob", dev.users.bob.password);
  await tab.page.getByLabel("Benachrichtigungen anzeigen").check();
  await tab.see("small", "Auch wenn diese Seite geschlossen ist.");

  // The page is open in the background.
  await tab.run("void (document.hasFocus = () => false)");
  const first = await alice.send({ user: "bob" }, "Eins");
  await shows(screen, "alice: Eins");
  await until(() => screen.run("localStorage.badge === '1'"), "the badge");
  await bob.request({ type: "read", conversation: first.conversation, seq: first.seq });
  await shows(screen);
  await until(() => screen.run("localStorage.badge === '0'"), "no badge");
  await alice.send({ user: "bob" }, "Zwei");
  await shows(screen, "alice: Zwei");
  assert.equal(await device.click("/worker.js", true), undefined);
  await tab.see(".message", "Zwei");
  assert.equal(device.push.calls.length, 0);
  await bobLeaves(tab, { alice, bob });

  // Another app, whose operator switches push on late.
  run("app create shop");
  run("user add bob --app shop");
  const shop = await logIn(device, `${url}?app=shop`, "bob", PASSWORD);
  await shop.see("small", "haben Push-Benachrichtigungen nicht eingeschaltet");
  const devTools = await device.context.newCDPSession(shop.page);
  assert.deepEqual(await devTools.send("Page.getInstallabilityErrors"), { installabilityErrors: [] });
  assert.equal((await devTools.send("Page.getAppId")).appId, `${url}?app=shop`);
  run("push web shop --contact mailto:ops@example.org");
  await shop.reload();
  await until(async () => (await subscriptionsAt(screen)) === 2, "a subscription for each");
  await shop.press("#me");
  await shop.press("button", "Abmelden");
  await shop.see("#login");
  assert.equal(await subscriptionsAt(screen), 1);
  await shop.close();

  await alice.send({ user: "bob" }, "Drei");
  await shows(screen, "alice: Neue Nachricht");
  tab = await device.tab(await device.click("/worker.js"));
  await tab.see(".message", "Drei");

  // Quiet hours, from an hour ago.
  await tab.press("#me");
  await tab.page.getByLabel("Ruhezeit").check();
  const time = (ahead) => new Date(Date.now() + ahead * 3_600_000).toTimeString().slice(0, 5);
  await tab.page.getByLabel("Ruhe ab").fill(time(-1));
  await tab.page.getByLabel("Ruhe bis").fill(time(2));
  await inspect(tab.page, "quiet hours");
  await tab.run("void (document.hasFocus = () => false)");
  await alice.send({ user: "bob" }, "Vier");
  await tab.see(".message", "Vier");
  await alice.send(await alice.createGroup("Turm", ["bob"]), "Fünf", { mentions: { users: ["bob"] } });
  await shows(screen, "alice in Turm: Fünf (silent)");

  await tab.press("button", "Abmelden");
  await tab.see("#login");
  assert.deepEqual(await notificationsAt(screen), []);
  assert.equal(await subscriptionsAt(screen), 0);
  assert.equal(await screen.run("localStorage.badge"), "0");
});

journeyTest("a site with the kit notifies by a worker of one line", async (t) => {
  const { device, dev, alice, bob } = await begin(t);
  const html = `<script type="module" src="${new URL("kit.js", dev.page)}"></script>
    <campanile-chat user="bob" token="${dev.users.bob.token}" worker="/chat-worker.js"></campanile-chat>`;
  const worker = `importScripts("${new URL("push-worker.js", dev.page)}");`;
  const files = { "inbox.html": html, "index.html": "Shop", "chat-worker.js": worker };
  const site = await serveFiles(new Map(Object.entries(files)), () => "worker-src 'self'");
  t.after(() => site.close());
  const screen = await device.tab(site.url);
  let tab = await device.tab(`${site.url}/inbox`);
  await tab.run('document.querySelector("campanile-chat").setAttribute("peer", "alice")');
  await tab.press("#alerts");
  await tab.page.getByRole("checkbox", { name: "Show notifications" }).check();
  await tab.see("small", "Even when this page is closed.");
  await bobLeaves(tab, { alice, bob });

  await alice.send({ user: "bob" }, "Your parcel is here");
  await shows(screen, "alice: New message");
  tab = await device.tab(await device.click("/chat-worker.js"));
  await tab.see(".message", "Your parcel is here");
  assert.equal(tab.page.url(), `${site.url}/inbox`);
  await tab.run('document.querySelector("campanile-chat").client.logout()');
  await until(() => screen.run("navigator.serviceWorker.getRegistrations().then((all) => !all.length)"), "no worker");
});

journeyTest("a call's notification ends with its ringing, and a missed call leaves one", async (t) => {
  const { device, dev, alice, bob } = await begin(t, { locale: "de" }, '[calls]\nrelay_only = "never"');
  const screen = await device.tab(new URL("v1/nodes", dev.page).href);
  const tab = await logIn(device, dev.page, "bob", dev.users.bob.password);
  await tab.page.getByLabel("Benachrichtigungen anzeigen").check();
  await tab.see("small", "Auch wenn diese Seite geschlossen ist.");
  await tab.run("void (document.hasFocus = () => false)");
  async function ring() {
    const { seq } = await alice.request({ type: "start_call", user: "bob", client_msg_id: crypto.randomUUID() });
    await shows(screen, "alice: Eingehender Sprachanruf");
    return { conversation: "p:alice:bob", seq };
  }

  await bob.request({ type: "decline_call", ...(await ring()) });
  await shows(screen);
  const missed = await ring();
  await alice.request({ type: "end_call", ...missed });
  await shows(screen, "alice: Verpasster Anruf");
  await bob.request({ type: "read", ...missed });
  await shows(screen);

  // A push leads to the page, where it still rings.
  await bobLeaves(tab, { alice, bob });
  await ring();
  const opened = await device.tab(await device.click("/worker.js"));
  await opened.page.locator("#call").getByText("Ablehnen").click();
  await opened.page.locator(".call-card").nth(2).getByText("Abgelehnt").waitFor();
  await bobLeaves(opened, { alice, bob });
  await alice.request({ type: "end_call", ...(await ring()) });
  await shows(screen, "alice: Verpasster Anruf");
});
