import type { Watched } from "./search-types.js";
import type { Body, Message, SendOptions, ServiceError, Target } from "./types.js";

/**
 * Milliseconds, or a time on the wall clock such as `{ local: "2027-03-28T09:00" }`, as `<input type="datetime-local">` has it.
 * `zone` is one such as `Europe/Berlin`, and the device's own if it is missing. Summer time is taken into account.
 */
export type When = number | { local: string; zone?: string };

/** A scheduled message, or a reminder of a message. */
export interface LaterItem {
  /** A scheduled message keeps it when it is sent. The app's notice of a `due` or `failed` item has the id `system/ID`. */
  id: string;
  kind: "message" | "reminder";
  /** When it is due, in milliseconds. */
  time: number;
  /** A message that was sent leaves the list. `due` reminders and `failed` messages stay until they are withdrawn, or for 30 days. */
  state: "waiting" | "sending" | "due" | "failed";
  /** Why it failed. */
  error: ServiceError | undefined;
  /** The app's backend has scheduled it in the user's name. */
  fromBackend: boolean;
  conversation: string;
  /** Of the message that a reminder is about. */
  seq?: number;
  note: string;
  /** What will be sent, or what the reminder is about. Undefined if the user can no longer read that. */
  message: Message | undefined;
}

export interface LaterList {
  /** The earliest first. */
  items: LaterItem[];
  /** Nothing has come yet. */
  loading: boolean;
  /** The service has said that it can do this. Offer none of it otherwise. */
  available: boolean;
  error: ServiceError | undefined;
}

/** What is missing stays as it is. */
export interface LaterChanges {
  when?: When | undefined;
  /** Of a scheduled message. */
  text?: string | undefined;
  mentions?: SendOptions["mentions"] | undefined;
  /** Of a reminder. */
  note?: string | undefined;
}

/** Its promises wait for a connection, and reject with a `ServiceError`: `too_late` if the time has passed, or the item is gone. */
export interface Later extends Watched<LaterList> {
  /** The service sends it, also while all of the user's devices are off. */
  schedule(target: Target, content: string | Body, when: When, options?: SendOptions): Promise<LaterItem>;
  remind(message: Pick<Message, "conversation" | "seq">, when: When, note?: string): Promise<LaterItem>;
  /** An item that is `due` or `failed` needs a `when`, and is replaced by one with a new id. */
  change(item: Pick<LaterItem, "id">, changes: LaterChanges): Promise<LaterItem>;
  /** Also for a reminder that is done. */
  withdraw(item: Pick<LaterItem, "id">): Promise<void>;
}

export interface SavedMessage {
  /** Its place in the notes to oneself. */
  noteSeq: number;
  /** When it was saved. */
  time: number;
  conversation: string;
  seq: number;
  note: string;
  /** As it is now: no copy is kept. Undefined if the user can no longer read it. */
  message: Message | undefined;
}

export interface SavedList {
  /** The one that was saved last comes first. */
  items: SavedMessage[];
  /** The list is being read. Its items stay until then. */
  loading: boolean;
  hasMore: boolean;
  available: boolean;
  error: ServiceError | undefined;
}

export interface Saved extends Watched<SavedList> {
  /** The next 50, while `hasMore`. After an `error` it tries again. */
  loadMore(): void;
  /** Saving a message twice makes two items. */
  save(message: Pick<Message, "conversation" | "seq">, note?: string): Promise<void>;
  setNote(item: Pick<SavedMessage, "noteSeq">, note: string): Promise<void>;
  remove(item: Pick<SavedMessage, "noteSeq">): Promise<void>;
}
