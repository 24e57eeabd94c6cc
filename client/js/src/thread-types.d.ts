// What an app sees of threads.
import type { Conversation, Message, ServiceError } from "./types.js";

export interface ThreadFields {
  /** The id of its conversation, and the seq of its first message. */
  conversation: string;
  thread: number;
  /** Missing until it is loaded, and if the user cannot see it. */
  first?: Message;
  /** Of its answers, with recalled and expired ones. */
  count: number;
  /** The user is told of its answers. Otherwise none of them is unread. */
  following: boolean;
  /** Why it cannot be read, such as `event_not_found`. */
  error?: ServiceError;
}

/**
 * A conversation inside a conversation. `lastMessage`, `activeAt`, `unread`, `mentions`, `read` and `head` are of its answers; title,
 * picture and role are its conversation's. It has no draft, and does not show who is typing.
 */
export type Thread = Conversation & ThreadFields;

export interface ThreadList {
  /** Those with answers that the user follows, the one with the newest answer first. */
  items: Thread[];
  /** Older ones can be had by `loadMoreThreads()`. */
  hasMore: boolean;
  loading: boolean;
  /** How many threads have unread answers, with those that are not loaded. */
  unread: number;
}
