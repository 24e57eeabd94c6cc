// Messages that the service removes must leave the phone's store, too.
import assert from "node:assert/strict";
import { becomes, conversation, eventually, filesOf, isOnline, openApp, reopenOffline, say, WORD } from "./checks.js";

const shows = (phone, text) => JSON.stringify(phone.views).includes(text);

/** Waits until the phone has dropped a text, and checks that the store does not bring it back. */
async function leavesStore({ phone, service }, target, text) {
  await eventually(() => !shows(phone, text), `"${text}" is gone`);
  await reopenOffline({ phone, service });
  await phone.do("watch", { conversation: target, view: "stored" });
  await eventually(() => phone.items("stored").length, "the stored messages");
  assert.ok(!shows(phone, text), `the store still has "${text}"`);
  service.network("up");
  await isOnline(phone);
}

export async function expire({ phone, bob, service }) {
  const text = `${WORD} for a moment`;
  // On a loaded machine, a short life may be over before the message arrives.
  for (let life = 2_000; !shows(phone, text); life *= 2) {
    await say(bob, conversation, text, { more: { expires_in_ms: life } });
    const seq = await say(bob, conversation, `${WORD} that stays`);
    await becomes(() => phone.items("bob").at(-1).seq, seq);
  }
  service.network("down");
  await leavesStore({ phone, service }, conversation, text);
}

export async function retain({ phone, bob, service }) {
  const { id, last } = phone.views.list.find((row) => row.id.startsWith("g:"));
  await phone.do("watch", { conversation: id, view: "group" });
  await say(bob, id, `${WORD} that is kept`);
  await becomes(() => phone.texts("group"), [last, `${WORD} that is kept`]);
  await phone.do("close");
  service.run(["retention", "set", "--conversation", id, "--max-count", "1", "--yes"]);
  const history = () => bob.request({ type: "history", conversation: id });
  await eventually(async () => (await history()).events.length === 1, "the sweep");
  // No event tells of retention. The phone learns of it when the conversation is opened, or else within minutes.
  await openApp(phone);
  await phone.do("watch", { conversation: id, view: "group" });
  await becomes(() => phone.texts("group"), [`${WORD} that is kept`]);
  await leavesStore({ phone, service }, id, last);
}

/** The phone is closed at the time, so it misses the signal. */
export async function eraseAuthor({ phone, bob, service }) {
  const target = "p:alice:carol";
  await phone.do("watch", { conversation: target, view: "carol" });
  await becomes(() => phone.texts("carol"), [`${WORD} from Carol`]);
  await phone.do("close");
  service.run(["user", "erase", "carol", "--yes"]);
  const profiles = () => bob.request({ type: "profiles", users: ["carol"] });
  await eventually(async () => JSON.stringify(await profiles()).includes("deleted-user"), "the erasure");
  await openApp(phone);
  await isOnline(phone);
  await leavesStore({ phone, service }, target, "from Carol");
}

/** Even with the old key, there is nothing to read. Then the user logs in again, if she can. */
async function assertEmpty({ phone, service }) {
  service.network("down");
  await openApp(phone);
  await eventually(() => phone.views.list && phone.views.bob, "the views");
  assert.deepEqual([phone.views.list, phone.items("bob")], [[], []]);
  service.network("up");
}

export async function logOut({ phone, service }) {
  await phone.do("logout");
  await eventually(() => service.frames.some(({ type }) => type === "logout"), "the service receives the logout");
  await assertEmpty({ phone, service });
  await eventually(() => phone.items("bob").length, "the next login");
}

/** The next client tells the service, before its own login. */
export async function logOutOffline({ phone, service }) {
  const lastDevice = () => service.frames.findLast(({ type }) => type === "login").device.id;
  const device = lastDevice();
  service.network("down");
  await phone.do("logout");
  assert.equal(filesOf(phone.options.directory).length, 1);
  service.frames.length = 0;
  await assertEmpty({ phone, service });
  await eventually(() => phone.items("bob").length, "the next login");
  const [login, logout] = service.frames.filter(({ type }) => type.startsWith("log"));
  assert.deepEqual([login.device.id, logout.type], [device, "logout"]);
  assert.notEqual(lastDevice(), device);
  assert.ok(!filesOf(phone.options.directory).some((path) => path.endsWith("logout")));
}

export async function eraseUser({ phone, service }) {
  service.run(["user", "erase", "alice", "--yes"]);
  await becomes(() => [phone.views.connection.status, shows(phone, WORD)], ["closed", false]);
  await phone.do("close");
  await assertEmpty({ phone, service });
  await phone.do("close");
}
