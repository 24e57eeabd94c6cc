// Each command of the client takes effect, waits visibly, or fails, whatever happens to its connection, its page or its login.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { createClient } from "../src/index.js";
import { BOB } from "./core/talk.js";
import { until } from "./node.js";
import { pretendService } from "./pretended.js";

const THREAD = { conversation: BOB, thread: 5 };
const GROUP = "0b5c9a52-7c1e-4d0e-9d53-2f6f3c1a7e10";
const FORWARDED = { conversation: BOB, seq: 9, from: "bob", body: { kind: "text", text: "Lunch at one?" } };

/**
 * By what becomes of them without a connection. A row has the command, its arguments, the type of its frame, and whether that names a seq.
 * A `message` or a `request` is stored, listed, and can be cancelled. A `note` is stored, and shows in its conversation. One that is
 * `awaited` lasts as long as its promise. A `passing` one is void.
 */
const COMMANDS = {
  message: [
    ["send", [BOB, "Hello"], "send"],
    ["send", [BOB, "Yes, agreed", { replyTo: 9 }], "send", true],
    ["send", [THREAD, "Yes, agreed"], "send", true],
    ["send", [BOB, { file: new Blob([]), name: "empty" }], "send"],
    ["send", [BOB, { file: new Blob([]), name: "empty" }, { replyTo: 9 }], "send", true],
    ["forward", [BOB, FORWARDED], "send"],
  ],
  request: [
    ["edit", [BOB, 9, "At two"], "edit", true],
    ["recall", [BOB, 9], "recall", true],
    ["react", [BOB, 9, "+"], "react", true],
    ["pin", [BOB, 9], "pin", true],
    ["vote", [BOB, 9, [0]], "vote", true],
    ["closePoll", [BOB, 9], "close_poll", true],
    ["report", [BOB, 9], "report", true],
    ["followThread", [THREAD], "follow_thread", true],
    ["mark", [BOB, { mutedUntil: 1 }], "mark"],
    ["arrange", [BOB, { shelf: "archive" }], "arrange", true],
    ["arrange", [BOB, { shelf: "archive", stay: true }], "arrange"],
    ["setFolder", [{ name: "Work" }], "set_folder"],
    ["removeFolder", ["work"], "remove_folder"],
    ["invite", [GROUP, ["carol"]], "invite"],
    ["leave", [GROUP], "leave"],
    ["createGroup", ["Team", ["bob"]], "create_group"],
    ["setProfile", [{ name: "Alice" }], "set_profile"],
    ["disablePush", [], "set_push"],
  ],
  note: [
    ["markRead", [BOB], "read", true],
    ["setDraft", [BOB, "Half a thought"], "mark"],
  ],
  awaited: [
    ["changePassword", ["old", "new"], "change_password"],
    ["request", [{ type: "block", user: "bob" }], "block"],
    ["request", [{ type: "save", conversation: BOB, seq: 9 }], "save", true],
    ["request", [{ type: "schedule", message: { reply_to: 9 } }], "schedule", true],
  ],
  passing: [["typing", [BOB], "typing"]],
};
const READS =
  /^(get|load)[A-Z]|^(user|subscribe|on|conversationId|search|open|watchPresence|hasThreads|supports|linkPreview)$/;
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
  const listed = Object.values(COMMANDS).flatMap((rows) => rows.map(([name]) => name));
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

/**
 * What happens after a command was given without a connection. Each returns the client that is online afterwards. `ends` says that the
 * first client stops, `drops` that nothing is to be sent, and `restores` that seqs are void.
 */
const SITUATIONS = {
  offline: { go: reconnect },
  restarted: { ends: true, go: restart },
  restored: {
    restores: true,
    go(scene) {
      scene.service.epoch += 1;
      return reconnect(scene);
    },
  },
  "restarted and restored": {
    ends: true,
    restores: true,
    go(scene) {
      scene.service.epoch += 1;
      return restart(scene);
    },
  },
  "logged out": {
    ends: true,
    drops: true,
    async go(scene) {
      await scene.chat.logout();
      return restart(scene);
    },
  },
  "token expired": {
    ends: true,
    async go(scene) {
      const { service, chat } = scene;
      Object.assign(service, { isReachable: true, refusal: "token_expired" });
      await service.reaches(chat, "closed");
      assert.equal(chat.getConnection().error.name, "token_expired");
      assert.equal(chat.getMessages(BOB).items[0]?.text, "Lunch at one?");
      assert.equal((await service.storage.keys("campanile/chat.example/alice/copy/")).length, 1);
      service.refusal = undefined;
      return reconnect(scene);
    },
  },
};

/** A command that comes after the end of a login waits for the next `connect`. */
const ENDS = {
  "a logout": { end: ({ chat }) => chat.logout() },
  "the token's end": {
    isStored: true,
    async end({ service, chat }) {
      await service.cut(chat);
      Object.assign(service, { isReachable: true, refusal: "token_expired" });
      await service.reaches(chat, "closed");
    },
  },
};

async function begin(t) {
  const service = pretendService(t);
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
  for (const [kind, rows] of Object.entries(COMMANDS)) {
    const isListed = kind === "message" || kind === "request";
    const hasPromise = isListed || kind === "awaited";
    for (const [name, values, type, namesSeq] of rows) {
      const title = `${name}(${JSON.stringify(values).slice(1, -1)})`;

      test(`${title}, online`, async (t) => {
        const { service, chat } = await begin(t);
        assert.equal(await give(chat, name, values), "done");
        await until(() => service.heard.some((frame) => frame.type === type), type);
        assert.deepEqual(listed(chat), []);
      });

      for (const [situation, { go, ends, drops, restores }] of Object.entries(SITUATIONS)) {
        test(`${title}, ${situation}`, async (t) => {
          const scene = await begin(t);
          await scene.service.cut(scene.chat);
          const outcome = give(scene.chat, name, values);
          if (isListed) await until(() => listed(scene.chat).length === 1, "it waits visibly");
          const chat = await go(scene);
          chat.open(BOB);

          const isVoid = restores && namesSeq;
          const isLost = drops || kind === "passing" || (ends && kind === "awaited");
          if (hasPromise) {
            const reason = drops ? /^logged_out$/ : /^(closed|token_expired|unknown)$/;
            assert.match(await outcome, ends ? reason : isVoid ? /^event_not_found$/ : /^done$/);
          }
          // A file's message follows its upload.
          await until(() => listed(chat).every(({ error }) => error), "nothing waits");
          const count = await countOf(scene, chat, type);
          // A note is safe to repeat, and its own page sends it too.
          assert.equal(kind === "note" ? Math.min(count, 1) : count, isVoid || isLost ? 0 : 1);
          const failures = listed(chat).map(({ error }) => error?.name);
          assert.deepEqual(failures, isListed && isVoid ? ["event_not_found"] : []);
        });
      }

      if (!isListed) continue;
      for (const [situation, { end, isStored }] of Object.entries(ENDS)) {
        test(`${title}, given after ${situation}`, async (t) => {
          const scene = await begin(t);
          await end(scene);
          const outcome = give(scene.chat, name, values);
          const { id } = await until(() => listed(scene.chat)[0], "it waits visibly");
          const isKept = async () => (await scene.service.storage.keys("")).some((key) => key.endsWith(id));
          if (isStored) await until(isKept, "it is stored");
          else assert.equal(await scene.chat.loadDraftFiles(BOB).then(isKept), false);
          scene.service.refusal = undefined;
          await reconnect(scene);
          assert.equal(await outcome, "done");
          assert.equal(await countOf(scene, scene.chat, type), 1);
        });
      }

      test(`${title}, cancelled`, async (t) => {
        const scene = await begin(t);
        await scene.service.cut(scene.chat);
        const outcome = give(scene.chat, name, values);
        const { id, cancellable } = await until(() => listed(scene.chat)[0], "it waits visibly");
        assert.deepEqual([cancellable, scene.chat.discard(id)], [true, true]);
        assert.equal(await outcome, "discarded");
        assert.equal(await countOf(scene, await restart(scene), type), 0);
      });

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
  for (const text of ["one", "two", "three"]) scene.chat.send("g:team", text);
  give(scene.chat, "leave", ["g:team"]);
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
