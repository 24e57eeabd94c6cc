// The acceptance steps share these waits and assertions.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { until } from "../../js/test/node.js";

export const PATIENCE_MS = Number(process.env.ACCEPTANCE_PATIENCE_MS ?? 120_000);
/** Each text and name of the story has this word. */
export const WORD = "marzipan";
/** The phone's conversation with Bob, which it watches under the name `bob`. */
export const conversation = "p:alice:bob";

export const eventually = (check, what) => until(check, what, PATIENCE_MS);

/** Waits until `actual()` equals `expected`, a value or a function. A failure shows the difference. */
export async function becomes(actual, expected) {
  const wanted = typeof expected === "function" ? expected : () => expected;
  await eventually(() => isDeepStrictEqual(actual(), wanted())).catch(() => assert.deepEqual(actual(), wanted()));
}

export const isOnline = (phone) => becomes(() => phone.views.connection?.status, "online");

/** Sends from a web client, and returns the message's seq. */
export async function say(client, target, text, options) {
  const result = await client.send(target, text, options);
  assert.equal(result.status, "acked", result.error);
  return result.seq;
}

/** Opens the app on its conversation with Bob. */
export async function openApp(phone) {
  await phone.open();
  await phone.do("watch", { conversation, view: "bob" });
}

/** What the phone shows from now on comes from its store. */
export async function reopenOffline({ phone, service }) {
  service.network("down");
  await phone.do("close");
  await openApp(phone);
  await eventually(() => phone.items("bob").length && phone.views.list?.length, "the stored views");
}

const message = ({ seq, from, text, status, edited, recalled, reactions, answers }) => ({
  seq,
  from,
  text,
  status,
  edited: Boolean(edited),
  recalled: Boolean(recalled),
  reactions: reactions ?? {},
  answers: answers ?? 0,
});

const webMessage = (item) =>
  message({
    ...item,
    recalled: item.recalledBy,
    reactions: Object.fromEntries(item.reactions.map(({ reaction, count }) => [reaction, count])),
    answers: item.answers?.count,
  });

/** Beyond a hundred events, the service estimates what is unread, while a connected client counts. */
export const exact = (unread) => Math.min(unread, 100);

/** Compares the list, the unread count and the whole conversation with Bob with those of a web client that has just logged in. */
export async function equalsWeb({ phone, service }) {
  const web = service.web("alice");
  web.open(conversation);
  await eventually(() => !web.getMessages(conversation).loading && !web.getConversations().loading, "the web client");
  while (web.getMessages(conversation).hasEarlier) await web.loadEarlier(conversation);
  while (web.getConversations().hasMore) await web.loadMoreConversations();
  const messages = () => web.getMessages(conversation).items.map(webMessage);
  await becomes(
    () => phone.items("bob").at(-1)?.seq,
    () => messages().at(-1).seq,
  );
  while (phone.views.bob.has_earlier) await phone.do("load_earlier", { conversation });
  await becomes(() => phone.items("bob").map(message), messages);
  await becomes(
    () => phone.views.list.map(({ id, title, unread, last }) => [id, title, exact(unread), last ?? ""]),
    () =>
      web.getConversations().items.map((row) => [row.id, row.title, exact(row.unread), row.lastMessage?.text ?? ""]),
  );
  await becomes(
    () => exact(phone.views.unread),
    () => exact(web.getUnread().messages),
  );
  web.close();
}

export const filesOf = (directory) =>
  readdirSync(directory, { recursive: true })
    .map((name) => join(directory, name))
    .filter((path) => statSync(path).isFile());

export function assertUnreadable({ options: { directory, token } }) {
  const files = filesOf(directory);
  assert.notDeepEqual(files, []);
  for (const path of files) {
    const bytes = readFileSync(path);
    for (const word of [WORD, "alice", token]) {
      const isReadable = bytes.includes(word) || bytes.includes(word, 0, "utf16le");
      assert.ok(!isReadable && !path.slice(directory.length).includes(word), `${path} shows "${word}"`);
    }
  }
}

/** Plays the steps in their order. Each may return a figure. The first failure ends the program. */
export async function play(story, stage, stepMs = 2 * PATIENCE_MS) {
  for (const [name, step] of Object.entries(story)) {
    const fail = (error) => {
      console.error(`FAILED ${name}\n`, error, stage.phone.views.connection, stage.phone.items("bob").slice(-3));
      process.exit(1);
    };
    const began = performance.now();
    const deadline = setTimeout(fail, stepMs, "The step did not end.");
    const figure = await Promise.resolve(stage).then(step).catch(fail);
    clearTimeout(deadline);
    console.log(`ok ${name} (${((performance.now() - began) / 1000).toFixed(1)} s)${figure ? `: ${figure}` : ""}`);
  }
}
