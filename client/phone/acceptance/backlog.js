// A journey: a full outbox arrives in order, and the service does not take it for spam. It takes ten minutes.
import assert from "node:assert/strict";
import { until } from "../../js/test/node.js";
import { becomes, conversation, eventually, isOnline, openApp, play } from "./checks.js";
import { Phone } from "./phone.js";
import { startService } from "./service.js";

const PATIENCE_MS = 15 * 60_000;
const service = await startService({ nodes: 1, detectsSpam: true });
const phone = await Phone.withApp(service, "alice");
const incidents = () => service.run(["incident", "list", "--all", "--json"]);
const numbered = (count, word) => Array.from({ length: count }, (_, number) => `${word} ${number}`);
const sendAll = (texts) => Promise.all(texts.map((text) => phone.do("send", { conversation, text })));

async function emptyOutbox() {
  const texts = numbered(1_000, "Written offline, number");
  const bob = service.web("bob");
  bob.open(conversation);
  await eventually(() => !bob.getMessages(conversation).loading, "Bob's client");
  const before = incidents();
  service.network("down");
  await openApp(phone);
  await sendAll(texts);
  await phone.do("close");
  service.network("up");
  await openApp(phone);
  const failed = () => phone.items("bob").filter(({ status }) => status === "failed");
  const received = () => bob.getMessages(conversation).items.map(({ text }) => text);
  await until(() => failed().length || received().at(-1) === texts.at(-1), "the last message", PATIENCE_MS);
  assert.deepEqual(failed(), []);
  while (bob.getMessages(conversation).hasEarlier) await bob.loadEarlier(conversation);
  await becomes(received, texts);
  assert.equal(incidents(), before);
}

async function flood() {
  await phone.do("close");
  await phone.install(service, "mallory");
  await phone.open();
  await phone.do("watch", { conversation: "u:bob", view: "bob" });
  await isOnline(phone);
  await Promise.all(numbered(400, "Buy now, offer").map((text) => phone.do("send", { conversation: "u:bob", text })));
  await eventually(() => phone.items("bob").some(({ status }) => status === "failed"), "a refused message");
  await eventually(() => incidents().includes("B01"), "the incident");
  return `${phone.items("bob").filter(({ status }) => status === "sent").length} of 400 passed`;
}

const story = {
  "1,000 waiting messages arrive in order, without an incident": emptyOutbox,
  "a flood is stopped": flood,
};
await play(story, { phone }, PATIENCE_MS);
process.exit();
