// What the hooks give before anything has come.

/** @import { Connection, Conversation, ConversationList, MessageList } from "@campanile/client" */

/** @type {Connection} */
export const CONNECTING = { status: "connecting" };
/** @type {ConversationList} */
export const NO_CONVERSATIONS = { items: [], hasMore: false, loading: true };
/** @type {MessageList} */
export const NO_MESSAGES = { items: [], hasEarlier: false, hasLater: false, loading: true };
export const NOTHING_UNREAD = { messages: 0, mentions: 0, conversations: 0 };

/**
 * @param {string} id
 * @param {string} user who uses the app
 * @returns {Conversation}
 */
export function emptyConversation(id, user) {
  const [, seq, conversation = id] = id.match(/^t:(\d+):(.*)/) ?? [];
  const [kind, first, second] = conversation.split(":");
  const peer = kind === "p" ? (first === user ? second : first) : undefined;
  return {
    id,
    kind: peer === undefined ? "group" : "private",
    peer,
    title: peer ?? "",
    activeAt: 0,
    unread: 0,
    mentions: 0,
    read: 0,
    peerRead: 0,
    head: 0,
    role: "member",
    members: 0,
    pinned: false,
    mutedUntil: 0,
    shelf: "main",
    folders: [],
    draft: "",
    typing: [],
    ...(seq && { conversation, thread: Number(seq), count: 0, following: false }),
  };
}
