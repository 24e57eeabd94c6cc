// @ts-check
// A mention stays unread until it was on the screen or dismissed. The read position stops before it, which holds on all devices.
// Only a reply moves the position further, so the browser remembers the mentions, too.

import { accountName, userMemory } from "../memory.js";
import { isOnline } from "../offline.js";
import { groupTitles } from "../people.js";
import { watchingReplies } from "./replies.js";
import { searchPages } from "./search-pages.js";
import {
  countUnseen,
  isMention,
  isSettled,
  missing,
  noMentions,
  readLimit,
  withFound,
  withLoaded,
  withSeen,
} from "./unseen.js";

/** @import { ChatClient, Conversation, Target } from "@campanile/client" */
/** @import { Mentions } from "./unseen.js" */

/** `changed` is called for what the client does not tell. @param {ChatClient} client @param {() => void} changed @param {AbortSignal} signal */
export function makeMentions(client, changed, signal) {
  const memory = userMemory(client, "/mentions");
  /** By the id of a conversation or a thread. @type {Record<string, Mentions> | undefined} */
  let kept;
  /** How far the user has come, where that is beyond the read position. @type {Map<string, number>} */
  const passed = new Map();
  /** Why the service was asked last, so that the same reason asks once. @type {Map<string, string>} */
  const asked = new Map();
  /** The list draws a row again if its conversation is another object. @type {WeakMap<object, any>} */
  const rows = new WeakMap();

  /** @returns {Record<string, Mentions>} */
  function all() {
    if (accountName(client)) kept ??= memory.get("all") ?? {};
    return kept ?? {};
  }
  // Another tab may have shown a mention.
  const reread = () => {
    kept = undefined;
    changed();
  };
  addEventListener("storage", ({ key }) => key?.endsWith("/mentions/all") && reread(), { signal });

  /** @param {string} id @param {Mentions | undefined} known */
  function keep(id, known) {
    const { [id]: before, ...others } = all();
    if (JSON.stringify(known) === JSON.stringify(before)) return;
    kept = known ? { ...others, [id]: known } : others;
    memory.set("all", kept);
    changed();
  }

  const noticeReplies = watchingReplies(
    client,
    (id) => all()[id],
    (id, known) => {
      keep(id, known);
      search(id).catch(() => {});
    },
  );
  // A hidden tab does not draw.
  signal.addEventListener("abort", client.subscribe(noticeReplies));

  /** Learns what has changed, and moves the read position as far as it may go. @param {string} id @param {(known: Mentions) => Mentions} [change] */
  function update(id, change = (known) => known) {
    noticeReplies();
    const conversation = client.getConversation(id);
    let limit = Infinity;
    // Without a head, the list has not told of it yet.
    if (conversation.head && (conversation.mentions || all()[id])) {
      const before = all()[id] ?? noMentions(conversation);
      const known = change(withLoaded(before, conversation, client.getMessages(id), client.user));
      keep(id, isSettled(known, conversation) ? undefined : known);
      limit = readLimit(known, conversation);
    }
    const wanted = passed.get(id) ?? 0;
    if (wanted <= Math.max(limit, conversation.read)) passed.delete(id);
    if (Math.min(wanted, limit) > conversation.read) client.markRead(id, Math.min(wanted, limit));
    return limit;
  }

  /** Asks the service for the mentions that are not among the loaded messages, if they matter now. @param {string} id */
  async function search(id) {
    const { checked, replied } = all()[id];
    const { head, mentions, conversation = id, thread } = client.getConversation(id);
    const isPassed = Math.max(passed.get(id) ?? 0, replied) > checked;
    if (!isPassed && !missing(all()[id], client.getConversation(id))) return;
    const reason = `${mentions} ${checked} ${isPassed}`;
    if (asked.get(id) === reason || !isOnline(client)) return;
    asked.set(id, reason);
    /** @type {import("./search-pages.js").Found[]} */
    const found = [];
    for await (const page of searchPages(client, { conversation, mentions: true })) {
      found.push(...page.filter((one) => !client.hasThreads() || one.thread === thread));
      if (page.some((one) => Number(one.seq) <= checked && !one.imported)) break;
    }
    if (signal.aborted) return;
    const now = client.getConversation(id);
    const seqs = found.filter((one) => isMention(one, client.user, now)).map((one) => Number(one.seq));
    update(id, (before) => {
      const known = withFound(before, now, seqs);
      // No search finds a message that burns.
      return { ...known, checked: Math.max(known.checked, missing(known, now) ? now.read : head) };
    });
  }

  /** @param {string} id */
  function count(id) {
    const conversation = client.getConversation(id);
    return all()[id] ? countUnseen(all()[id], conversation) : conversation.mentions;
  }

  /** A row of a list, with the number of its unseen mentions. @template {{ id: string, mentions?: number }} Row @param {Row} row @returns {Row} */
  function counted(row) {
    const mentions = all()[row.id] ? count(row.id) : row.mentions;
    if (mentions === row.mentions) return row;
    if (rows.get(row)?.mentions !== mentions) rows.set(row, { ...row, mentions });
    groupTitles.set(rows.get(row), groupTitles.get(row));
    return rows.get(row);
  }

  return {
    count,
    /** Call it when the client has changed. */
    follow() {
      if (!isOnline(client)) asked.clear();
      for (const id of new Set([...Object.keys(all()), ...passed.keys()])) update(id);
    },
    /** The user looks at these messages. @param {string} id @param {number[]} seqs */
    see(id, seqs) {
      update(id, (known) => withSeen(known, seqs));
      // Without an answer the position stays before what is not known.
      if (all()[id] && !client.getMessages(id).loading) search(id).catch(() => {});
    },
    /** The user has come this far. @param {string} id */
    pass(id, seq = Infinity) {
      const limit = update(id);
      const upTo = Math.min(seq, client.getConversation(id).head);
      if (upTo <= limit) return client.markRead(id, seq);
      client.markRead(id, limit);
      if (upTo <= (passed.get(id) ?? 0)) return;
      passed.set(id, upTo);
      changed();
    },
    /** What lies after the read position is new again. @param {string} id */
    rewind: (id) => void passed.delete(id),
    /** @param {string} id */
    dismiss: (id) =>
      void update(id, (known) => ({ ...withSeen(known, known.unseen), checked: client.getConversation(id).head })),
    /** Call it before a message is sent or scheduled, with its `replyTo`. In a thread that moves no position. @param {Target} target */
    replying(target, seq = 0) {
      const { id, thread, read } = client.getConversation(target);
      if (!thread && seq > read) update(id, (known) => ({ ...known, replied: Math.max(known.replied, seq) }));
    },
    /** The first unseen mention, or else the place from which on nothing is known. @param {string} id */
    next(id) {
      const { unseen, checked } = all()[id] ?? noMentions(client.getConversation(id));
      return { seq: unseen[0] ?? checked + 1, isKnown: unseen.length > 0 };
    },
    /** The conversation as if the read position had followed the user. @param {string} id @returns {Conversation} */
    asRead(id) {
      const conversation = client.getConversation(id);
      const read = passed.get(id) ?? 0;
      if (read <= conversation.read) return conversation;
      const { items, hasLater } = client.getMessages(id);
      const unread = hasLater
        ? Math.min(conversation.unread, conversation.head - read)
        : items.filter((one) => one.type === "message" && Number(one.seq) > read && one.from !== client.user).length;
      return { ...conversation, read, unread };
    },
    counted,
    /** The conversation list, each row with the number of its unseen mentions. */
    listed() {
      const known = all();
      return client.getConversations().items.map((row) => (known[row.id] ? counted(row) : row));
    },
    /** In all conversations and threads. */
    total() {
      const threads = client.hasThreads() ? client.getThreads().items : [];
      const atService = threads.reduce((sum, one) => sum + one.mentions, client.getUnread().mentions);
      const { items } = client.getConversations();
      // The user may have left a group since.
      const isListed = (/** @type {Conversation} */ one) => items.some(({ id }) => id === (one.conversation ?? one.id));
      const known = Object.keys(all())
        .map((id) => client.getConversation(id))
        .filter(isListed);
      return known.reduce((sum, one) => sum + (one.head && count(one.id) - one.mentions), atService);
    },
    /** Of a mention or a reply. @param {string} id @param {number} seq */
    isUnread(id, seq) {
      const { read, unread } = client.getConversation(id);
      const { unseen = [], seen = [] } = all()[id] ?? {};
      return unseen.includes(seq) || (unread > 0 && seq > Math.max(read, passed.get(id) ?? 0) && !seen.includes(seq));
    },
  };
}
