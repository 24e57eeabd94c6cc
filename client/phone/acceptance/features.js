// Each feature once. Alice has the phone, and Bob a web client.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  assertUnreadable,
  becomes,
  conversation,
  equalsWeb,
  eventually,
  isOnline,
  openApp,
  say,
  WORD,
} from "./checks.js";

const newest = (client, target = conversation) => client.getMessages(target).items.at(-1);

export async function logIn({ phone, bob, service, size }) {
  await bob.setProfile({ name: `Bob ${WORD}` });
  for (let number = 2; number < size.conversations; number += 1) {
    await say(bob, await bob.createGroup(`${WORD} ${number}`, ["alice"]), `${WORD} for group ${number}`);
  }
  const carol = service.web("carol");
  await say(carol, { user: "alice" }, `${WORD} from Carol`);
  carol.close();
  await say(bob, conversation, `${WORD} from Bob`);
  bob.open(conversation);
  await openApp(phone);
  await equalsWeb({ phone, service });
  assert.equal(phone.views.unread, size.conversations);
}

export async function changeMessages({ phone, bob }) {
  const text = `${WORD} 👩‍👩‍👧 \t "钟楼" \\ \n e\u0301`;
  await phone.do("send", { conversation, text });
  await becomes(() => newest(bob)?.text, text);
  const { seq } = newest(bob);
  const own = () => phone.items("bob").find((item) => item.seq === seq);
  await becomes(() => own()?.text, text);
  await phone.do("edit", { conversation, seq, text: `${WORD}, edited` });
  await phone.do("react", { conversation, seq, reaction: "👍" });
  await bob.react(conversation, seq, "👍");
  await becomes(() => [own().text, own().edited, own().reactions], [`${WORD}, edited`, true, { "👍": 2 }]);
  await becomes(() => newest(bob).text, `${WORD}, edited`);

  await phone.do("send", { conversation, text: `${WORD} by mistake` });
  await becomes(() => newest(bob).text, `${WORD} by mistake`);
  await phone.do("recall", { conversation, seq: newest(bob).seq });
  await becomes(() => [newest(bob).recalledBy, phone.items("bob").at(-1).recalled], ["alice", true]);
  const frame = { type: "history", conversation: "p:bob:carol" };
  await assert.rejects(phone.do("request", { frame }), { name: "not_a_member" });
}

export async function readAndType({ phone, bob }) {
  const seq = await say(bob, conversation, `${WORD} to read`);
  await eventually(() => phone.items("bob").at(-1).seq === seq && phone.row(conversation).unread, "an unread message");
  await phone.do("mark_read", { conversation });
  await becomes(() => [phone.row(conversation).unread, bob.getConversation(conversation).peerRead], [0, seq]);
  await phone.do("send", { conversation, text: `${WORD} was read` });
  await becomes(() => newest(bob).text, `${WORD} was read`);
  bob.markRead(conversation);
  await becomes(() => phone.row(conversation).peer_read, newest(bob).seq);

  // Typing is shown only for moments, so both keep at it.
  await eventually(async () => {
    bob.typing(conversation);
    await phone.do("typing", { conversation });
    return phone.row(conversation).typing?.[0] === "bob" && bob.getConversation(conversation).typing[0] === "alice";
  }, "each sees the other type");
  await phone.do("watch_presence", { user: "bob" });
  await becomes(() => phone.views.presence, "online");
  await bob.request({ type: "set_presence", state: "away" });
  await becomes(() => phone.views.presence, "away");
}

export async function answerInThread({ phone, bob }) {
  const texts = ["question", "answer", "thanks"].map((text) => `${WORD} ${text}`);
  const target = { conversation, thread: await say(bob, conversation, texts[0]) };
  await phone.do("watch_threads");
  await phone.do("watch", { ...target, view: "thread" });
  await phone.do("send", { ...target, text: texts[1] });
  await becomes(() => newest(bob).answers?.count, 1);
  await say(bob, target, texts[2]);
  await becomes(() => phone.texts("thread"), texts);
  await becomes(() => phone.views.threads, [{ ...target, unread: 1 }]);
  await phone.do("mark_read", target);
  await becomes(() => [phone.views.threads[0].unread, phone.items("bob").at(-1).answers], [0, 2]);
}

export async function sendFile({ phone, bob, service, size }) {
  const bytes = Buffer.concat([Buffer.from(WORD), randomBytes(size.fileBytes)]);
  const path = join(service.dir, "file to send");
  const name = `${WORD} ü.pdf`;
  writeFileSync(path, bytes);
  service.network("down");
  phone.do("send_file", { conversation, path, name, type: "application/pdf" }).catch(() => {});
  await becomes(() => phone.texts("bob").at(-1), name);
  // The picker takes its file back, and an update of the app moves the folder.
  await phone.do("close");
  rmSync(path);
  phone.moveFolder();
  assertUnreadable(phone);
  service.network("up");
  await openApp(phone);
  await becomes(() => [newest(bob).attachment?.name, newest(bob).attachment?.size], [name, bytes.length]);
  const { seq } = newest(bob);
  await becomes(() => phone.items("bob").at(-1).seq, seq);
  await phone.do("download", { conversation, seq, path: `${path}, fetched` });
  assert.ok(bytes.equals(readFileSync(`${path}, fetched`)), "the file came back changed");
}

export async function reportDevice({ phone, service }) {
  const app = { app_package: "org.example.driver", app_version: "1.2.3", app_signature: "ab12" };
  const request = (frame) => phone.do("request", { frame });
  const reports = () => service.frames.filter(({ type }) => type === "login").map(({ device }) => device.features);
  async function nextReport() {
    await phone.do("close");
    await openApp(phone);
    await isOnline(phone);
    return reports().at(-1);
  }
  for (const report of reports()) assert.deepEqual(report, app);

  const text = join(service.dir, "policy.html");
  writeFileSync(text, "<p>We would like to know your phone's model.</p>");
  service.run(["policy", "publish", "main", "--version", "1", "--text", text, "--url", "https://example.org/privacy"]);
  const policy = await eventually(async () => (await request({ type: "get_consent" })).policy, "the policy");
  await request({ type: "consent", version: 1, sha256: policy.sha256, groups: ["C2"], language: "en" });
  assert.deepEqual(await nextReport(), { ...app, model: "Driver 9" });
  await request({ type: "withdraw_consent" });
  assert.deepEqual(await nextReport(), app);
}

export async function decryptNotification({ phone, bob, service }) {
  const keys = await phone.do("enable_push", { token: "her-phone" });
  await phone.do("close");
  const laptop = service.web("alice");
  const devices = async () => (await laptop.request({ type: "devices" })).devices;
  await eventually(async () => (await devices()).every((device) => device.this || !device.online), "the phone is away");
  laptop.close();
  const text = `${WORD} on the lock screen 🔔`;
  await say(bob, conversation, text);
  let seen = 0;
  // Notifications of earlier messages, and that they were read, may come first.
  const content = await eventually(async () => {
    if (seen === service.notifications.length) return undefined;
    const { sealed } = service.notifications[seen++];
    const content = sealed && (await phone.do("decrypt", { keys, sealed }));
    return content?.text === text && content;
  }, "the notification");
  assert.deepEqual(content, { conversation, from: "bob", text });
  assert.ok(!JSON.stringify(service.notifications).includes(WORD));
  await assert.rejects(phone.do("decrypt", { keys, sealed: service.notifications[seen - 1].sealed.slice(0, -4) }));
  await openApp(phone);
  await equalsWeb({ phone, service });
}

export async function runExample({ bob, service }) {
  assert.ok(process.env.ACCEPTANCE_EXAMPLE, "ACCEPTANCE_EXAMPLE names no example");
  const [program, ...words] = JSON.parse(process.env.ACCEPTANCE_EXAMPLE);
  const env = {
    ...process.env,
    CAMPANILE_TOKEN: await service.token("dora"),
    CAMPANILE_STORE_KEY: randomBytes(32).toString("base64"),
  };
  words.push(service.plainUrl, "dora", "bob", mkdtempSync(join(service.dir, "example-")));
  const example = spawn(program, words, { env, stdio: ["pipe", "pipe", "inherit"] });
  process.on("exit", () => example.kill("SIGKILL"));
  const ended = once(example, "exit");
  let printed = "";
  example.stdout.on("data", (bytes) => {
    printed += bytes;
  });
  example.stdin.write("Hello, Bob\n");
  await becomes(() => bob.getConversation({ user: "dora" }).lastMessage?.text, "Hello, Bob");
  await say(bob, { user: "dora" }, "Hello, Dora");
  await eventually(() => printed.includes("bob: Hello, Dora"), "the example prints the answer");
  example.stdin.end();
  assert.deepEqual(await ended, [0, null]);
}

/** A notification's handler opens the store in an isolate of another engine, as Firebase does on Android. */
export async function replyInBackground({ phone, bob, service }) {
  const logins = () => service.frames.filter(({ type }) => type === "login").length;
  const reply = (text, stays) => phone.do("reply", { ...phone.options, conversation, text, stays });
  const bothShow = (text) => becomes(() => [newest(bob).text, phone.texts("bob").at(-1)], [text, text]);
  const before = logins();
  await reply(`${WORD} beside the app`);
  await bothShow(`${WORD} beside the app`);
  await say(bob, conversation, `${WORD} after the handler`);
  await bothShow(`${WORD} after the handler`);
  assert.equal(logins(), before);

  await phone.do("close");
  await reply(`${WORD} before the app`, true);
  await openApp(phone);
  await bothShow(`${WORD} before the app`);
  assert.equal(logins(), before + 1);
  await phone.do("end_handler");
  await phone.do("send", { conversation, text: `${WORD} on the app's own connection` });
  await bothShow(`${WORD} on the app's own connection`);
  await becomes(logins, before + 2);
}
