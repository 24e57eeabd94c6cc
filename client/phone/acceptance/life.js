// A journey: the life of one phone, whose push token stays the same. Bob writes to its users.
import assert from "node:assert/strict";
import { becomes, eventually, isOnline, play, say } from "./checks.js";
import { startServiceWithClock } from "./clock.js";
import { Phone } from "./phone.js";

const TOKEN = "the-phone";
const NOTIFIED_WITHIN_MS = 15_000;
const service = await startServiceWithClock();
const phone = await Phone.withApp(service, "alice");
const bob = service.web("bob");

/** Each text that the phone must be notified of, in order. No other may come. */
const expected = [];
/** All that Bob has written to each user. */
const written = { alice: [], carol: [] };

const pushes = () => service.notifications.filter(({ token, content }) => token === TOKEN && content?.text);
const notified = () => pushes().map(({ content }) => content.text);
const showsAll = () => becomes(() => phone.texts("bob"), written[phone.options.user]);

async function startApp() {
  await phone.open();
  await phone.do("watch", { conversation: "u:bob", view: "bob" });
  await isOnline(phone);
  await phone.do("request", { frame: { type: "set_push", push: { carrier: "backend", token: TOKEN } } });
  await phone.do("request", { frame: { type: "set_call_push", token: "ca11" } });
}

async function write(user, text) {
  written[user].push(text);
  await say(bob, { user }, text);
}

/** Notifications keep their order, so this also shows that none has come of earlier messages. */
async function writeAndNotify(user, text) {
  expected.push(text);
  const began = performance.now();
  await write(user, text);
  await eventually(() => notified().includes(text), "the notification");
  const tookMs = Math.round(performance.now() - began);
  assert.deepEqual(notified(), expected);
  assert.ok(tookMs < NOTIFIED_WITHIN_MS, `it came after ${tookMs} ms`);
  return `notified after ${tookMs} ms`;
}

async function use() {
  await startApp();
  await write("alice", "While she looks");
  await showsAll();
  // Another phone, asleep, marks the time by which a notification would have come.
  const other = await Phone.withApp(service, "dora");
  await other.open();
  await other.do("request", { frame: { type: "set_push", push: { carrier: "backend", token: "other" } } });
  other.setSuspended(true);
  await say(bob, { user: "dora" }, "The marker");
  await eventually(() => service.notifications.some(({ token }) => token === "other"), "the marker");
  await other.kill();
  assert.deepEqual(notified(), []);
}

async function suspend() {
  phone.setSuspended(true);
  return writeAndNotify("alice", "While it sleeps");
}

async function wake() {
  phone.setSuspended(false);
  await showsAll();
  written.alice.push("Awake");
  await phone.do("send", { conversation: pushes().at(-1).content.conversation, text: "Awake" });
  await becomes(() => bob.getConversation({ user: "alice" }).lastMessage?.text, "Awake");
}

async function goOffline() {
  await phone.do("close");
  service.network("down");
  await phone.open();
  await phone.do("watch", { conversation: "u:bob", view: "bob" });
  await showsAll();
  await phone.do("send", { conversation: "u:bob", text: "From the mountains" });
  await phone.kill();
  return writeAndNotify("alice", "While she is away");
}

async function stayAway() {
  service.passDays(7);
  const figure = await writeAndNotify("alice", "A week later");
  phone.start();
  await phone.open();
  await phone.do("watch", { conversation: "u:bob", view: "bob" });
  await becomes(() => phone.texts("bob"), [...written.alice.slice(0, -2), "From the mountains"]);
  written.alice.push("From the mountains", "Still up here");
  await phone.do("send", { conversation: "u:bob", text: "Still up here" });
  await phone.kill();
  return figure;
}

async function moveFolder() {
  phone.options.token = await service.token("alice");
  phone.moveFolder();
  service.network("up");
  phone.start();
  await startApp();
  await showsAll();
  bob.open({ user: "alice" });
  const seen = () => bob.getMessages({ user: "alice" }).items;
  await becomes(() => seen().map(({ text }) => text), written.alice);
  assert.ok(seen().at(-1).time - seen()[0].time > 7 * 86_400_000, "a week has passed on the node");
}

async function installAnew() {
  await phone.do("close");
  await phone.install(service, "alice");
  await startApp();
  await showsAll();
  await phone.do("close");
  await writeAndNotify("alice", "Once, although she has had two stores");
  return writeAndNotify("alice", "And this too");
}

/** Nothing is left that could complete her logout: only the token tells that the phone has changed hands. */
async function handOn() {
  service.network("down");
  await phone.open();
  await phone.do("logout");
  service.network("up");
  await phone.install(service, "carol");
  await startApp();
  await phone.do("close");
  await write("alice", "Only for Alice");
  await writeAndNotify("carol", "Welcome, Carol");
  await writeAndNotify("carol", "How is the new phone?");
  await startApp();
  await showsAll();
  assert.ok(!JSON.stringify(phone.views).includes("alice"));
  assert.deepEqual(notified(), expected);
}

const story = {
  "an app in use shows a message, and is not notified": use,
  "a suspended app is notified": suspend,
  "woken by the notification, it shows the message and answers": wake,
  "offline, it shows what it has, and is notified of the rest": goOffline,
  "a week later by the node's clock, it is still notified, and writes on": stayAway,
  "in a moved folder, it sends once what has waited": moveFolder,
  "installed anew, it is notified once": installAnew,
  "handed on, it gets nothing of its last user": handOn,
};
await play(story, { phone });
process.exit();
