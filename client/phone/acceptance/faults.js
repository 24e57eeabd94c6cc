// A killed app, a killed node, and stores that cannot be used.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { isFullSize } from "../../js/test/node.js";
import {
  assertUnreadable,
  becomes,
  conversation,
  equalsWeb,
  eventually,
  exact,
  filesOf,
  isOnline,
  openApp,
  reopenOffline,
  say,
  WORD,
} from "./checks.js";

const numbered = (what, count) => Array.from({ length: count }, (_, number) => `${WORD} ${what} ${number}`);
const unsent = (phone) => phone.items("bob").flatMap(({ status, text }) => (status === "sent" ? [] : [text]));

/** Writes messages without waiting for their results: the app may end first. */
function write(phone, texts) {
  for (const text of texts) phone.do("send", { conversation, text }).catch(() => {});
}

/** The service has each of the texts once, in their order. */
async function assertArrived({ phone, service }, texts) {
  await isOnline(phone);
  await becomes(() => unsent(phone), []);
  await equalsWeb({ phone, service });
  assert.deepEqual(
    phone.texts("bob").filter((text) => texts.includes(text)),
    texts,
  );
}

export async function startOffline({ phone, service, size }) {
  const { list } = phone.views;
  await phone.kill();
  service.network("down");
  phone.start();
  // The clock starts when the runtime is up. It includes loading the library.
  await phone.do("close").catch(() => {});
  const shown = new Promise((resolve) => {
    phone.onView = () => phone.views.list?.length === size.conversations && resolve(performance.now());
  });
  const began = performance.now();
  await openApp(phone);
  const ms = Math.round((await shown) - began);
  const rows = (items) => items.map(({ id, title, unread, last }) => ({ id, title, unread: exact(unread), last }));
  assert.deepEqual(rows(phone.views.list), rows(list));
  await eventually(() => phone.items("bob").length, "the stored messages");
  service.network("up");
  await isOnline(phone);
  // The story goes on, so that a slow machine hides no other failure.
  const isSlow = isFullSize && ms > 300;
  if (isSlow) process.exitCode = 1;
  return `${size.conversations} conversations in ${ms} ms${isSlow ? ". FAILED: the limit is 300 ms" : ""}`;
}

export async function killApp({ phone, bob, service, size }) {
  const regret = `${WORD} that Bob regrets`;
  const seq = await say(bob, conversation, regret);
  await becomes(() => phone.texts("bob").at(-1), regret);
  const texts = numbered("before the kill", 3);
  // The first message arrives, but the phone does not learn that. The others never leave it.
  service.network("deaf");
  write(phone, texts.slice(0, 1));
  await becomes(() => bob.getConversation(conversation).lastMessage.text, texts[0]);
  service.network("down");
  write(phone, texts.slice(1));
  await becomes(() => unsent(phone), texts);
  await phone.kill();
  assertUnreadable(phone);

  let last = performance.now();
  function lap() {
    const began = last;
    last = performance.now();
    return `${((last - began) / 1000).toFixed(1)} s`;
  }
  await bob.recall(conversation, seq);
  const news = numbered("meanwhile", size.events - 1);
  const newest = news.at(-1);
  while (news.length) await Promise.all(news.splice(0, 50).map((text) => say(bob, conversation, text)));
  const written = `${size.events} events written in ${lap()}`;
  phone.start();
  await openApp(phone);
  await becomes(() => unsent(phone), texts);
  service.network("up");
  await becomes(() => [unsent(phone), phone.texts("bob").includes(newest)], [[], true]);
  const restarted = `restarted and up to date in ${lap()}`;
  await assertArrived({ phone, service }, texts);
  assert.ok(phone.items("bob").find((item) => item.seq === seq).recalled);
  const compared = `${phone.items("bob").length} messages loaded and compared in ${lap()}`;
  await reopenOffline({ phone, service });
  assert.ok(!phone.texts("bob").includes(regret));
  service.network("up");
  await isOnline(phone);
  return [written, restarted, compared].join(", ");
}

export async function killNode({ phone, bob, service, size }) {
  // The first node stays, for Bob and the operator.
  service.gateways[0].set("down");
  const node = await eventually(() => {
    const { status, node } = phone.views.connection;
    return status === "online" && node !== 1 && node;
  }, "the phone is on another node");
  service.network("up");
  const texts = numbered("while a node dies", size.burst);
  const half = texts.length / 2;
  write(phone, texts.slice(0, half));
  await eventually(() => service.frames.some(({ body }) => body?.text === texts[0]), "the first one has left");
  service.nodes[node - 1].kill("SIGKILL");
  write(phone, texts.slice(half));
  const seqs = await Promise.all(numbered("from the other side", half).map((text) => say(bob, conversation, text)));
  await eventually(() => phone.items("bob").some(({ seq }) => seq >= seqs.at(-1)), "Bob's last one is shown");
  await phone.do("mark_read", { conversation });
  await assertArrived({ phone, service }, texts);
  assert.notEqual(phone.views.connection.node, node);
}

export async function refuseStores({ phone, service }) {
  const texts = numbered("in the outbox", 2);
  await reopenOffline({ phone, service });
  write(phone, texts.slice(0, 1));
  await becomes(() => unsent(phone), texts.slice(0, 1));
  await phone.do("close");

  await assert.rejects(phone.open({ key: randomBytes(32).toString("base64") }), { name: "wrong_key" });
  await assert.rejects(phone.open({ user: "bob", token: await service.token("bob") }), { name: "wrong_account" });
  const directory = `${phone.options.directory}, damaged`;
  cpSync(phone.options.directory, directory, { recursive: true });
  for (const path of filesOf(directory)) {
    const bytes = readFileSync(path);
    if (bytes.length > 4096) writeFileSync(path, bytes.fill(0x55, 512));
  }
  await assert.rejects(phone.open({ directory }), { name: "store_damaged" });

  await openApp(phone);
  await becomes(() => unsent(phone), texts.slice(0, 1));
  const refused = `${WORD} without space`;
  phone.setDiskFull(true);
  await assert.rejects(phone.do("send", { conversation, text: refused }), { name: "disk_full" });
  phone.setDiskFull(false);
  await phone.do("send", { conversation, text: texts[1] });
  await reopenOffline({ phone, service });
  await becomes(() => unsent(phone), texts);
  service.network("up");
  await assertArrived({ phone, service }, texts);
  assert.ok(!phone.texts("bob").includes(refused));
}

/** The service allows no zero byte. The C interface must not cut the text there. */
export async function keepRefused({ phone }) {
  const text = `${WORD} \0 with a zero byte`;
  await phone.do("send", { conversation, text });
  await becomes(() => [unsent(phone), phone.items("bob").at(-1).status], [[text], "failed"]);
}
