// @ts-check
// The notifications on the screen and the installed app's badge, while the chat is open.

import { whereIs } from "../place.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Notified } from "./recipients.js" */

const TIDY_MS = 300;

/** Under the lock of the client's worker.js, which says why. @template Value @param {() => Promise<Value>} act */
const inTurn = (act) => navigator.locks.request("campanile-notifications", act);

/** It was read, here or elsewhere, or its message is gone. @param {ChatClient} client @param {Notified} notified */
function isOutdated(client, { conversation, thread, seq }) {
  if (!conversation || !seq) return false;
  const { read, head, unread } = client.getConversation(whereIs(client, { conversation, thread }));
  const message = client.getMessage(conversation, seq);
  return read >= seq || (!thread && head >= seq && !unread) || Boolean(message && !message.body);
}

/**
 * @param {ChatClient} client
 * @param {{ registration: () => ServiceWorkerRegistration | undefined, hasBadge: boolean, show: (notified: Notified) => void, signal: AbortSignal }} options
 */
export function makeShown(client, { registration, hasBadge, show, signal }) {
  /** Those without a service worker, by their tags. @type {Map<string, Notification>} */
  const own = new Map();
  async function all() {
    const worker = registration();
    return [...own.values(), ...(worker ? await inTurn(() => worker.getNotifications()) : [])];
  }
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;

  async function tidy() {
    timer = undefined;
    if (client.getConnection().status !== "online" || client.getConversations().loading) return;
    // Conversations, as in a push.
    if (hasBadge) navigator.setAppBadge?.(client.getUnread().conversations).catch(() => {});
    for (const note of await all()) {
      if (!isOutdated(client, note.data ?? {})) continue;
      note.close();
      own.delete(note.tag);
    }
  }
  function tidySoon() {
    timer ??= setTimeout(tidy, TIDY_MS);
  }

  const unsubscribe = client.subscribe(tidySoon);
  signal.addEventListener("abort", () => {
    unsubscribe();
    clearTimeout(timer);
    for (const note of own.values()) note.close();
  });
  tidySoon();

  return {
    tidySoon,
    /** @param {string} tag */
    async close(tag) {
      const notes = all();
      own.delete(tag);
      for (const note of await notes) if (note.tag === tag) note.close();
    },
    /** A push has told of it or of a later one, while this page had no connection. @param {Notified} notified */
    has: async ({ conversation, seq = 0 }) =>
      (await all()).some(
        ({ tag, data }) => !tag.startsWith("call:") && data?.conversation === conversation && data.seq >= seq,
      ),
    /** Phones show only a worker's notifications. @param {NotificationOptions & { title: string }} notification */
    async add({ title, ...options }) {
      const worker = registration();
      if (worker) return inTurn(() => worker.showNotification(title, options)).then(tidySoon);
      const note = new Notification(title, options);
      own.set(options.tag ?? "", note);
      note.onclick = () => {
        window.focus();
        show(options.data);
        note.close();
      };
    },
  };
}
