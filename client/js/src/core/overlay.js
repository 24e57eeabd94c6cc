// Shows waiting marks, reactions and pins as made. The store keeps only what the service has told, so a change that is taken back or
// refused leaves no trace.
import { changed } from "./message.js";
import { stable } from "./stable.js";

/** @import { Conversation, Target, UnreadElsewhere } from "../types.js" */
/** @import { Store } from "./store.js" */

/** The store's views, with the changes that are listed as waiting. */
export class Overlay {
  #store;
  /** By the store's value. Apps redraw what is not the same object. @type {WeakMap<object, { requests: object, value: any }>} */
  #known = new WeakMap();
  /** @type {{ version?: number, counts: UnreadElsewhere[] }} */
  #elsewhere = { counts: [] };

  /** @param {Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** @template Value @param {Value} told @param {(told: any, frames: any[]) => Value} lay @returns {Value} */
  #laid(told, lay) {
    const { requests } = this.#store.acts;
    if (!told || !requests.length) return told;
    const known = this.#known.get(told);
    if (known?.requests === requests) return known.value;
    const frames = requests.filter(({ error }) => !error).map(({ request }) => request);
    const value = lay(told, frames);
    const same = value === told ? told : stable(known?.value, value);
    this.#known.set(told, { requests, value: same });
    return same;
  }

  /** @template {{ items: any[] }} List @param {List} list @param {(item: any) => any} show @param {Store["list"]["inOrder"]} [order] */
  #list(list, show, order) {
    return this.#laid(list, () => {
      const items = list.items.map(show);
      if (items.every((item, place) => item === list.items[place])) return list;
      return { ...list, items: order ? items.sort(order) : items };
    });
  }

  /** @param {Conversation} view @returns {Conversation} */
  #conversation = (view) =>
    this.#laid(view, (_, frames) => {
      const marks = frames.filter(({ type, conversation }) => type === "mark" && conversation === view.id);
      return marks.reduce((before, frame) => withMarks(before, frame, this.#store), view);
    });

  /** @template Item @param {Item} item @returns {Item} */
  #message = (item) =>
    this.#laid(item, (told, frames) => {
      if (told.type !== "message" || !told.seq) return told;
      const own = frames.filter(({ conversation, seq }) => conversation === told.conversation && seq === told.seq);
      return own.reduce((before, frame) => withChange(before, frame, this.#store.user), told);
    });

  getConversations() {
    return this.#list(this.#store.getConversations(), this.#conversation, this.#store.list.inOrder);
  }

  getUnreadElsewhere() {
    const { list, version } = this.#store;
    if (version === this.#elsewhere.version) return this.#elsewhere.counts;
    const counts = [...list.elsewhere].flatMap(([id, { unread, mentions = 0, head = 0 }]) => {
      const conversation = list.all.get(id);
      if (!conversation || conversation.listed) return [];
      const { mutedUntil, folders } = this.#conversation(conversation.view);
      // Events since it was archived count as messages. For a group, `askShelves` finds out.
      return { id, unread, mentions, mutedUntil, folders, shelf: list.shelfOf({ ...conversation, answered: head }) };
    });
    this.#elsewhere = { version, counts: stable(this.#elsewhere.counts, counts) };
    return this.#elsewhere.counts;
  }

  /** @param {Target} target */
  getConversation(target) {
    return this.#conversation(this.#store.getConversation(target));
  }

  /** @param {Target} target */
  getMessages(target) {
    return this.#list(this.#store.getMessages(target), this.#message);
  }

  /** @param {Target} target @param {number} seq */
  getMessage(target, seq) {
    return this.#message(this.#store.getMessage(target, seq));
  }
}

/** @param {Conversation} view @param {any} frame @param {Store} store @returns {Conversation} */
function withMarks(view, { pinned = view.pinned, muted_until_ms: mutedUntil = view.mutedUntil, unread }, store) {
  const count = unread === undefined ? view.unread : store.conversation(view.id).unread || Number(unread);
  return { ...view, pinned, mutedUntil, unread: count };
}

/** @param {import("../types.js").Message} message @param {any} frame @param {string} user */
function withChange(message, { type, reaction, on }, user) {
  if (type === "pin") return changed(message, { event: on ? "pinned" : "unpinned" }, user);
  // The event may have come before the answer.
  const isMine = message.reactions.some((one) => one.reaction === reaction && one.mine);
  if (type !== "react" || isMine === on) return message;
  return changed(message, { event: "reacted", reaction, on, by: user }, user);
}
