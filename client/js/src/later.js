// The user's scheduled messages and reminders, the same on all devices.

import { recipientOf } from "./core/ids.js";
import { laterItem, repeated, wireTime } from "./core/later-items.js";
import { serviceError } from "./core/link-error.js";
import { narrowed } from "./core/recipients.js";
import { stable } from "./core/stable.js";
import { checkSendOptions } from "./options.js";
import { makeId } from "./uuid.js";
import { ask, covers, isOnline, onChange, rereading, watched, withoutGone } from "./watched.js";

/** @import { ChatClient, Later, LaterList, When } from "./types.js" */

/** @type {LaterList} */
const NOTHING = { items: [], loading: true, available: false, error: undefined };

const timeOf = (/** @type {When} */ when) =>
  wireTime(when, globalThis.Intl?.DateTimeFormat().resolvedOptions().timeZone);

/** As the service has them. @param {ChatClient} client @returns {Promise<any[]>} */
async function readAll(client) {
  const all = [];
  for (;;) {
    const { items, more } = await ask(client, { type: "later", after: all[all.length - 1]?.later_id });
    all.push(...items);
    if (!more || !items.length) return all;
  }
}

/** @param {ChatClient} client */
function watchItems(client) {
  const list = watched(NOTHING, () => {
    reread();
    return [
      client.on("later", reread),
      client.on("outdated", (range) => {
        const { items } = list.get();
        if (items.some((item) => item.seq && covers(range, item))) list.set({ items: withoutGone(items, range) });
        else if (!isReading) return;
        reread();
      }),
      onChange(client, client.getConnection, ({ status }) => (status === "closed" ? list.set(NOTHING) : reread())),
    ];
  });
  let isReading = false;
  const read = rereading(
    () => readAll(client),
    (all) => {
      const known = new Map(list.get().items.map((item) => [item.id, item]));
      const items = all.map((item) => stable(known.get(item.later_id), laterItem(item, client.user)));
      isReading = false;
      list.set({ items: items.sort((a, b) => a.time - b.time), loading: false, available: true, error: undefined });
    },
    (error) => {
      isReading = false;
      list.set({ loading: false, error });
    },
  );
  function reread() {
    if (!list.isWatched() || !isOnline(client)) return;
    isReading = true;
    read();
  }
  return { list, reread };
}

/** @param {ChatClient} client @returns {Later} */
export function createLater(client) {
  const { list, reread } = watchItems(client);
  /** @param {object} frame */
  const put = async (frame) =>
    laterItem((await ask(client, { later_id: makeId(), ...frame }).finally(reread)).item, client.user);
  /** @type {Later["withdraw"]} */
  async function withdraw({ id }) {
    await ask(client, { type: "withdraw_later", later_id: id }).finally(reread);
  }
  return {
    get: list.get,
    subscribe: list.subscribe,
    schedule(target, content, when, options = {}) {
      const { replyTo, mentions, metadata, more } = checkSendOptions(options, content) ?? {};
      const { id, conversation = id, thread } = client.getConversation(target);
      const to = recipientOf(client.user, conversation);
      const body = typeof content === "string" ? { kind: "text", text: content } : content;
      const message = { to, body, thread, reply_to: replyTo, mentions, metadata, ...more };
      const original = message.reply_to ? client.getMessage(conversation, message.reply_to) : undefined;
      return put({ type: "schedule", when: timeOf(when), message: narrowed(message, original, client.user) });
    },
    remind: ({ conversation, seq }, when, note) =>
      put({ type: "remind", when: timeOf(when), conversation, seq, note: note || undefined }),
    async change(item, { when, ...changes }) {
      // The app's copy lacks fields such as `expires_in_ms`, and another device may have changed it.
      const stored = (await readAll(client)).find(({ later_id }) => later_id === item.id);
      if (!stored) throw serviceError({ name: "too_late" });
      const frame = { ...repeated(stored, changes), ...(when !== undefined && { when: timeOf(when) }) };
      if (!/^(due|failed)$/.test(stored.state)) return put({ ...frame, later_id: item.id, replace: true });
      // The new one first, so that a refusal loses nothing.
      const next = await put(frame);
      await withdraw(item).catch(() => {});
      return next;
    },
    withdraw,
  };
}
