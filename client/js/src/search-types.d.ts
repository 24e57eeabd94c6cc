import type { Message, ServiceError, Target } from "./types.js";

/** A value that follows the service while it has listeners. Its functions need no `this`. */
export interface Watched<Value> {
  /** The same object until something in it changes. */
  get(): Value;
  /** Returns the end of it. */
  subscribe(listener: () => void): () => void;
}

/** Copies of the messages from `first` to `last` are out of date: they were edited, pinned or unpinned, or are `gone` for this user. */
export interface Outdated {
  conversation: string;
  first: number;
  last: number;
  gone: boolean;
}

/** A message has to meet all conditions. Without any, nothing is searched. */
export interface SearchQuery {
  /** Beginnings of words, and phrases in quotation marks. */
  text?: string | undefined;
  /** A conversation, with all its threads. */
  target?: Target | undefined;
  /** The author. */
  from?: string | undefined;
  /** In milliseconds: from this time on, and before that one. */
  since?: number | undefined;
  before?: number | undefined;
  /** Only messages with a file. */
  files?: boolean | undefined;
  /** Only messages of others that mention the user, or reply to one of theirs. */
  mentions?: boolean | undefined;
}

export interface SearchHit {
  message: Message;
  /** The text that matched, such as a caption or a file's name, cut where the marks begin and end. Show it as text. */
  parts: { text: string; marked: boolean }[];
  /** When the message ends, by the service's clock. The hit is removed then. */
  expiresAt?: number;
}

export interface SearchResults {
  /** Newest first. Those of the query before stay until the first answer. Recalled and expired messages are removed. */
  hits: SearchHit[];
  /** Say "nothing found" only when this is false. */
  loading: boolean;
  hasMore: boolean;
  /** The client is offline: these hits are from the messages that are loaded. */
  onlyLoaded: boolean;
  /** The user has too many conversations to search them all. The others need a `target`. */
  partial: boolean;
  error: ServiceError | undefined;
}

export interface Search extends Watched<SearchResults> {
  /** Call it at every key: the service is asked after a short rest. */
  find(query: SearchQuery): void;
  /** Searches again, for example when the user comes back to the field. No event tells of new hits, or of an erased author. */
  refresh(): void;
  /** Twenty more hits, while `hasMore`. After an `error` it tries again. */
  loadMore(): void;
}
