"use client";

import { useCallback, useEffect, useMemo, useState } from "react";
import { hold } from "./hold.js";
import { CONNECTING, emptyConversation, NO_CONVERSATIONS, NO_MESSAGES, NOTHING_UNREAD } from "./initial.js";
import { useChat, useClientValue } from "./provider.js";
import { onVisibility, readWhileVisible, screenWatcher } from "./reading.js";

/** @import { Body, ChatClient, Connection, Conversation, ConversationList, FileContent, MessageList } from "@campanile/client" */
/** @import { Message, SendOptions, SendResult, Target } from "@campanile/client" */

/** @returns {Connection} */
export function useConnection() {
  return useClientValue((client) => client.getConnection(), CONNECTING);
}

/**
 * All conversations, for a list of chats.
 *
 * @returns {ConversationList & { loadMore: () => Promise<void> }}
 */
export function useConversations() {
  const client = useChat();
  const list = useClientValue((client) => client.getConversations(), NO_CONVERSATIONS);
  return useMemo(() => ({ ...list, loadMore: () => client.loadMoreConversations() }), [client, list]);
}

/**
 * Title, picture, unread count and the like of one conversation. It need not have begun.
 *
 * @param {Target} target
 * @returns {Conversation}
 */
export function useConversation(target) {
  const [client, id] = useTarget(target);
  const initial = useMemo(() => emptyConversation(id, client.user), [client, id]);
  return useClientValue((client) => client.getConversation(id), initial);
}

/**
 * @typedef {object} Reading
 * @property {number | undefined} firstUnread The seq of the first message that was unread when the conversation was opened.
 * @property {(element: HTMLElement | null) => void} readRef For `<p ref={readRef} data-seq={item.seq}>`: it is read once it is on the screen.
 * @property {() => Promise<void>} loadEarlier
 * @property {() => Promise<void>} loadLater
 * @property {() => Promise<void>} loadLatest
 * @property {(seq: number) => Promise<void>} loadAround
 */

/**
 * The messages of a conversation, which is open as long as the component is there.
 *
 * Without `at`, unread messages are loaded and count as read while the page is visible, unless `markRead` is false.
 * With `at` it begins at a seq or at the first unread message, and only what `readRef` finds on the screen is read.
 *
 * @param {Target} target
 * @param {{ at?: number | "unread", markRead?: boolean }} [options]
 * @returns {MessageList & Reading}
 */
export function useMessages(target, { at, markRead = !at } = {}) {
  const [client, id] = useTarget(target);
  useEffect(() => hold(client, `open ${id} ${at}`, () => client.open(id, at ? { at } : {})), [client, id, at]);
  const list = useClientValue((client) => client.getMessages(id), NO_MESSAGES);
  const firstUnread = useFirstUnread(client, id);
  useEffect(() => (markRead ? readWhileVisible(client, id) : undefined), [client, id, markRead]);
  const screen = useMemo(() => screenWatcher(client, id), [client, id]);
  useEffect(() => onVisibility(screen.look), [screen]);
  const actions = useMemo(
    () => ({
      readRef: screen.watch,
      loadEarlier: () => client.loadEarlier(id),
      loadLater: () => client.loadLater(id),
      loadLatest: () => client.loadLatest(id),
      loadAround: (/** @type {number} */ seq) => client.loadAround(id, seq),
    }),
    [client, id, screen],
  );
  return useMemo(() => ({ ...list, ...actions, firstUnread: firstUnread(list) }), [list, actions, firstUnread]);
}

/**
 * Remembers how far the user had read when the conversation was first loaded: reading moves that place.
 *
 * @param {ChatClient} client
 * @param {string} id
 * @returns {(list: MessageList) => number | undefined}
 */
function useFirstUnread(client, id) {
  const [opened, setOpened] = useState({ id: "", read: Infinity });
  useEffect(() => {
    let isKnown = false;
    const look = () => {
      const { head, read, unread } = client.getConversation(id);
      if (isKnown || (!head && client.getMessages(id).loading)) return;
      isKnown = true;
      setOpened({ id, read: unread && read < head ? read : Infinity });
    };
    look();
    return client.subscribe(look);
  }, [client, id]);
  const read = opened.id === id ? opened.read : Infinity;
  return useCallback(
    ({ items, hasEarlier }) => {
      if (hasEarlier && (items[0]?.seq ?? 0) > read + 1) return undefined;
      return items.find((item) => item.type === "message" && item.from !== client.user && (item.seq ?? 0) > read)?.seq;
    },
    [client, read],
  );
}

/**
 * One message of an open conversation, loaded if need be: `useMessage(item.conversation, item.replyTo)`. Undefined until it is
 * there, and if it is gone.
 *
 * @param {Target} target
 * @param {number | undefined} seq
 * @returns {Message | undefined}
 */
export function useMessage(target, seq) {
  const [client, id] = useTarget(target);
  const message = useClientValue((client) => (seq ? client.getMessage(id, seq) : undefined), undefined);
  const isOpen = useClientValue((client) => !client.getMessages(id).loading, false);
  const isMissing = isOpen && !message;
  useEffect(() => {
    if (seq && isMissing) client.loadMessage(id, seq).catch(() => {});
  }, [client, id, seq, isMissing]);
  return message;
}

/**
 * A function that sends a text or a file to this conversation: the same one in every drawing.
 *
 * @param {Target} target
 * @returns {(content: string | Body | FileContent, options?: SendOptions) => Promise<SendResult>}
 */
export function useSend(target) {
  const [client, id] = useTarget(target);
  return useCallback((content, options) => client.send(id, content, options), [client, id]);
}

/**
 * Who is writing, and a function to call at every key: `const [typing, onType] = useTyping(target)`.
 *
 * @param {Target} target
 * @returns {[typing: string[], onType: () => void]}
 */
export function useTyping(target) {
  const [client, id] = useTarget(target);
  // As a text, because it is the same one while other things of the conversation change.
  const users = useClientValue((client) => JSON.stringify(client.getConversation(id).typing), "[]");
  return [useMemo(() => JSON.parse(users), [users]), useCallback(() => client.typing(id), [client, id])];
}

/** What is unread in all conversations, for a badge. */
export function useUnread() {
  return useClientValue((client) => client.getUnread(), NOTHING_UNREAD);
}

/**
 * Components write `{ user: "bob" }`, a new object each time; the id is the same text.
 *
 * @param {Target} target
 * @returns {[client: ChatClient, id: string]}
 */
function useTarget(target) {
  const client = useChat();
  return [client, client.conversationId(target)];
}
