// Which messages count as read.

/** @import { ChatClient } from "@campanile/client" */

/** So many unread events are loaded for an app that does not say what is on its screen. */
const LOADED_BACK = 1_000;

/** React Native has no document: there, what is drawn is seen. */
const isHidden = () => globalThis.document?.visibilityState === "hidden";

/** Calls it whenever the page is shown or hidden. Returns the end of that. @param {() => void} listener */
export function onVisibility(listener) {
  globalThis.document?.addEventListener("visibilitychange", listener);
  return () => globalThis.document?.removeEventListener("visibilitychange", listener);
}

/**
 * Marks messages as read once the app has them all: it loads back to the first unread one.
 *
 * @param {ChatClient} client
 * @param {string} id
 */
export function readWhileVisible(client, id) {
  let readUpTo = 0;
  let askedBefore = 0;
  const look = () => {
    const { head, read, unread } = client.getConversation(id);
    const { items, hasEarlier, hasLater, loading } = client.getMessages(id);
    if (unread === 0 || head === readUpTo || loading || hasLater || isHidden()) return;
    const first = items[0]?.seq ?? head + 1;
    // Where threads are apart, many seqs belong to other timelines.
    const behind = client.hasThreads() ? unread : head - read;
    if (hasEarlier && first > read + 1 && behind <= LOADED_BACK) {
      if (askedBefore !== first) client.loadEarlier(id);
      askedBefore = first;
      return;
    }
    readUpTo = head;
    client.markRead(id);
  };
  const ends = [client.subscribe(look), onVisibility(look)];
  look();
  return () => {
    for (const end of ends) end();
  };
}

/**
 * Marks as read up to the last watched element that is on the screen. Each has its message's seq as `data-seq`.
 *
 * @param {ChatClient} client
 * @param {string} id
 */
export function screenWatcher(client, id) {
  /** @type {Set<HTMLElement>} */
  const visible = new Set();
  /** @type {IntersectionObserver | undefined} */
  let observer;
  const look = () => {
    let last = 0;
    for (const element of visible) {
      if (element.isConnected) last = Math.max(last, Number(element.dataset.seq) || 0);
      else visible.delete(element);
    }
    if (last && !isHidden()) client.markRead(id, last);
  };
  /** @param {IntersectionObserverEntry[]} entries */
  const moved = (entries) => {
    for (const { target, isIntersecting } of entries) {
      visible[isIntersecting ? "add" : "delete"](/** @type {HTMLElement} */ (target));
    }
    look();
  };
  /** @param {HTMLElement | null} element */
  const watch = (element) => {
    observer ??= new IntersectionObserver(moved);
    if (element) observer.observe(element);
  };
  return { watch, look };
}
