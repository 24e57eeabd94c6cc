// Each command of the client takes effect, waits visibly, or fails, whatever happens to its connection, its page or its login.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { createClient } from "../src/index.js";
import { BOB } from "./core/talk.js";
import { until } from "./node.js";
import { pretendService } from "./pretended.js";

const THREAD = { conversation: BOB, thread: 5 };
const GROUP = "0b5c9a52-7c1e-4d0e-9d53-2f6f3c1a7e10";
const FORWARDED = { conversation: BOB, seq: 9, from: "bob", body: { kind: "text", text: "Lunch at one?" } };

const TABLE = JSON.parse(readFileSync(new URL("fates.json", import.meta.url)));

/** The table's commands. A row has the method, its arguments, and the type of its frame. */
const SHARED = {
  text: ["send", [BOB, "Hello"], "send"],
  reply: ["send", [BOB, "Yes, agreed", { replyTo: 9 }], "send"],
  "answer in a thread": ["send", [THREAD, "Yes, agreed"], "send"],
  file: ["send", [BOB, { file: new Blob([]), name: "empty" }], "send"],
  "file as a reply": ["send", [BOB, { file: new Blob([]), name: "empty" }, { replyTo: 9 }], "send"],
  "forwarded text": ["forward", [BOB, FORWARDED], "send"],
  edit: ["edit", [BOB, 9, "At two"], "edit"],
  recall: ["recall", [BOB, 9], "recall"],
  react: ["react", [BOB, 9, "+"], "react"],
  pin: ["pin", [BOB, 9], "pin"],
  "follow a thread": ["followThread", [THREAD], "follow_thread"],
  mute: ["mark", [BOB, { mutedUntil: 1 }], "mark"],
  "set the profile": ["setProfile", [{ name: "Alice" }], "set_profile"],
  "create a group": ["createGroup", ["Team", ["bob"]], "create_group"],
  invite: ["invite", [GROUP, ["carol"]], "invite"],
  leave: ["leave", [GROUP], "leave"],
  "end notifications": ["disablePush", [], "set_push"],
  "mark as read": ["markRead", [BOB], "read"],
  request: ["request", [{ type: "block", user: "bob" }], "block"],
  "request about a message": ["request", [{ type: "save", conversation: BOB, seq: 9 }], "save"],
  "request that holds a reply": ["request", [{ type: "schedule", message: { reply_to: 9 } }], "schedule"],
  typing: ["typing", [BOB], "typing"],
};
/** Each row begins with its kind in the table. Phones lack those that are written out here. */
const COMMANDS = [
  ...Object.entries(SHARED).map(([name, row]) => [TABLE.commands[name], ...row]),
  ["stored with a seq", "vote", [BOB, 9, [0]], "vote"],
  ["stored with a seq", "closePoll", [BOB, 9], "close_poll"],
  ["stored with a seq", "report", [BOB, 9], "report"],
  ["stored with a seq", "arrange", [BOB, { shelf: "archive" }], "arrange"],
  ["stored", "arrange", [BOB, { shelf: "archive", stay: true }], "arrange"],
  ["stored", "setFolder", [{ name: "Work" }], "set_folder"],
  ["stored", "removeFolder", ["work"], "remove_folder"],
  ["noted", "setDraft", [BOB, "Half a thought"], "mark"],
  ["awaited", "changePassword", ["old", "new"], "change_password"],
];
const READS =
  /^(get|load)[A-Z]|^(user|subscribe|on|conversationId|search|open|watchPresence|hasThreads|keepsMessages|supports|linkPreview)$/;
/** The situations are made of the first three. The next four act on what waits already. The last two have tests of their own. */
const OTHERS = [
  "connect",
  "close",
  "logout",
  "discard",
  "resend",
  "pauseUpload",
  "continueUpload",
  "enablePush",
  "setDraftFiles",
];

test("the table has every command of the client", () => {
  const client = createClient({ url: "wss://chat.example", user: "alice", getToken: () => "" });
  const listed = COMMANDS.map(([, name]) => name);
  assert.deepEqual(Object.keys(SHARED), Object.keys(TABLE.commands));
  const commands = Object.keys(client).filter((name) => !READS.test(name));
  assert.deepEqual(commands.sort(), [...new Set([...listed, ...OTHERS])].sort());
});

/** What the app can show of things that wait or have failed. */
const listed = (chat) => [
  ...chat.getMessages(BOB).items.filter(({ status }) => status !== "sent"),
  ...chat.getPendingRequests(),
];

async function reconnect({ service, chat }) {
  service.isReachable = true;
  chat.connect();
  await service.reaches(chat, "online");
  return chat;
}

function restart({ service, chat }) {
  chat.close();
  service.isReachable = true;
  return service.client({ offline: true });
}

/** The steps of the table's situations. */
const STEPS = {
  cut: ({ service, chat }) => service.cut(chat),
  connect(scene) {
    scene.service.refusal = undefined;
    return reconnect(scene);
  },
  async give(scene, { name, values, isListed, before }) {
    const { service, chat } = scene;
    if (before.includes("restart")) await until(() => chat.getMessages(BOB).items.length, "the offline copy");
    scene.outcome = give(chat, name, values);
    if (!isListed || before.length === 0) return;
    const { id } = await until(() => listed(chat).length === 1 && listed(chat)[0], "it waits visibly");
    const isKept = async () => (await service.storage.keys("")).some((key) => key.endsWith(id));
    if (before.includes("expire")) await until(isKept, "it is stored");
    if (before.includes("logout")) assert.equal(await chat.loadDraftFiles(BOB).then(isKept), false);
  },
  restart(scene) {
    scene.chat.close();
    scene.chat = scene.service.unconnected({ offline: true });
    scene.chat.connect();
    scene.chat.open(BOB);
  },
  restore({ service }) {
    service.epoch += 1;
  },
  logout: ({ chat }) => chat.logout(),
  async expire({ service, chat }) {
    Object.assign(service, { isReachable: true, refusal: "token_expired" });
    await service.reaches(chat, "closed");
    assert.equal(chat.getConnection().error.name, "token_expired");
    assert.equal(chat.getMessages(BOB).items[0]?.text, "Lunch at one?");
    assert.equal((await service.storage.keys("campanile/chat.example/alice/copy/")).length, 1);
  },
  discard({ chat }) {
    for (const { id, cancellable } of listed(chat)) assert.deepEqual([cancellable, chat.discard(id)], [true, true]);
  },
};

function fateOf(kind, situation) {
  const own = TABLE.differences.find(
    (one) => one.client === "js" && one.situation === situation && one.kinds.includes(kind),
  );
  return own?.fate ?? Object.keys(TABLE.fates).find((fate) => TABLE.kinds[kind][fate]?.includes(situation));
}

/** What a promise gives. `later` are the steps after its command. */
function outcomeOf(fate, later, isListed) {
  if (isListed && later.includes("discard")) return /^discarded$/;
  if (later.includes("logout")) return /^logged_out$/;
  if (later.includes("restart") || later.includes("expire")) return /^(closed|token_expired|unknown)$/;
  return fate === "sent" ? /^done$/ : /^event_not_found$/;
}

async function begin(t) {
  const service = pretendService(t);
  // Only what the offline copy has can be read without a connection.
  service.counts = { read: 8, unread: 1 };
  const chat = await service.client({ offline: true });
  chat.open(BOB);
  const pages = async () => (await service.storage.get("campanile/chat.example/alice/copy/main"))?.pages.length;
  await until(pages, "the offline copy");
  return { service, chat };
}

/** Resolves to `done`, or to the reason why the app is not to count on it. */
const give = (chat, name, values) =>
  Promise.resolve(chat[name](...values)).then(
    (result) => result?.error?.name ?? (result?.status === "unknown" ? "unknown" : "done"),
    (error) => error.name,
  );

/** How many such frames the service has, once a later request has its answer. */
async function countOf({ service }, chat, type) {
  await chat.request({ type: "devices" });
  return service.heard.filter((frame) => frame.type === type).length;
}

describe("each command", { concurrency: true }, () => {
  for (const [kind, name, values, type] of COMMANDS) {
    const isListed = kind.startsWith("stored");
    const title = `${name}(${JSON.stringify(values).slice(1, -1)})`;

    for (const [situation, steps] of Object.entries(TABLE.situations)) {
      test(`${title}, ${situation}`, async (t) => {
        const fate = fateOf(kind, situation);
        assert.ok(fate, "the table has its fate");
        const before = steps.slice(0, steps.indexOf("give"));
        const scene = await begin(t);
        for (const step of steps) await STEPS[step](scene, { name, values, isListed, before });
        const { service, chat, outcome } = scene;
        chat.open(BOB);

        if (isListed || kind.startsWith("awaited")) {
          assert.match(await outcome, outcomeOf(fate, steps.slice(before.length), isListed));
        }
        if (fate === "sent") await until(() => service.heard.some((frame) => frame.type === type), type);
        // A file's message follows its upload.
        await until(() => listed(chat).every(({ error }) => error), "nothing waits");
        const count = await countOf(scene, chat, type);
        // A note is safe to repeat, and its own page sends it too.
        assert.equal(kind.startsWith("noted") ? Math.min(count, 1) : count, fate === "sent" ? 1 : 0);
        const failures = listed(chat).map(({ error }) => error?.name);
        assert.deepEqual(failures, fate === "failed" ? ["event_not_found"] : []);
      });
    }

    if (!isListed) continue;
    test(`${title}, cancelled too late`, async (t) => {
      const scene = await begin(t);
      scene.service.ignored = type;
      const outcome = give(scene.chat, name, values);
      await until(() => countOf(scene, scene.chat, type), "it has left");
      await scene.service.cut(scene.chat);
      scene.service.ignored = undefined;
      const { id, cancellable } = await until(() => listed(scene.chat)[0], "it waits visibly");
      assert.deepEqual([Boolean(cancellable), scene.chat.discard(id)], [false, false]);
      await reconnect(scene);
      assert.equal(await outcome, "done");
    });
  }
});

test("a change of the profile that waited keeps what another device has set meanwhile", async (t) => {
  const scene = await begin(t);
  await scene.service.cut(scene.chat);
  give(scene.chat, "setProfile", [{ name: "Alice" }]);
  scene.service.profiles.push({ user: "alice", name: "A.", avatar: "", fields: { team: "Bells" } });
  await restart(scene);
  const { profile } = await until(() => scene.service.heard.find(({ type }) => type === "set_profile"), "it leaves");
  assert.deepEqual(profile, { name: "Alice", avatar: "", fields: { team: "Bells" } });
});

test("the files of a draft outlive a restart, but not a logout", async (t) => {
  const scene = await begin(t);
  const [first, second] = ["one", "two"].map((text) => ({ file: new File([text], `${text}.txt`) }));
  await scene.chat.setDraftFiles(BOB, [first, second]);
  await scene.chat.setDraftFiles(THREAD, [first]);
  await scene.chat.setDraftFiles(BOB, [{ ...second, duration: 5 }]);
  await scene.chat.setDraftFiles(THREAD, []);
  const chat = await restart(scene);
  const [{ file, ...about }, ...others] = await chat.loadDraftFiles(BOB);
  assert.deepEqual([await file.text(), about, others], ["two", { name: "two.txt", duration: 5 }, []]);
  const stored = () => scene.service.storage.keys("campanile/chat.example/alice/files/");
  assert.equal((await stored()).length, 2, "the list and one file");
  await chat.logout();
  await chat.setDraftFiles(BOB, [first]);
  assert.deepEqual(await stored(), []);
});

test("the next start leaves a group after the messages that were written before", async (t) => {
  const scene = await begin(t);
  await scene.service.cut(scene.chat);
  for (const text of ["one", "two", "three"]) scene.chat.send({ group: GROUP }, text);
  give(scene.chat, "leave", [GROUP]);
  await until(
    async () => (await scene.service.storage.keys("campanile/chat.example/alice/acts/")).length,
    "it is stored",
  );
  await restart(scene);
  const heard = () => scene.service.heard.map(({ type }) => type).filter((type) => /^(send|leave)$/.test(type));
  await until(() => heard().includes("leave"), "it leaves");
  assert.deepEqual(heard(), ["send", "send", "send", "leave"]);
});

test("a tab neither deletes the files of another one's draft, nor brings back those that it sent", async (t) => {
  const service = pretendService(t);
  const [one, two] = [await service.client(), await service.client()];
  const [a, b, c] = ["a", "b", "c"].map((name) => ({ file: new File([name], name) }));
  const names = async () => (await one.loadDraftFiles(BOB)).map(({ name }) => name);
  await one.setDraftFiles(BOB, [a]);
  await two.setDraftFiles(BOB, [b]);
  assert.deepEqual(await names(), ["a", "b"]);
  await one.setDraftFiles(BOB, []);
  await two.setDraftFiles(BOB, [b, c]);
  assert.deepEqual(await names(), ["c"]);
});
