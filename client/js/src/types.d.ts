// What an app sees of the client. Names of the service's own fields are in docs/build; here they are as JavaScript writes them.
import type { CallRecord } from "./call-types.js";
import type { FactorOffer, FactorProof } from "./login-types.js";
import type { AskFrame, Body, TellFrame, WireEvent } from "./protocol.js";
import type { Outdated } from "./search-types.js";
import type { ThreadFields, ThreadList } from "./thread-types.js";

export * from "./call-types.js";
export * from "./later-types.js";
export * from "./live-types.js";
export * from "./login-types.js";
export * from "./picture-types.js";
export type { AskFrame, Body, TellFrame, WireEvent } from "./protocol.js";
export * from "./search-types.js";
export * from "./stream-types.js";
export type { Thread, ThreadList } from "./thread-types.js";

/** Where the connection stands. `retryAt` is in milliseconds, as `Date.now()` has them. */
export type Connection =
  | { status: "connecting" }
  /** `app` is that of the login. `epoch` changes when the service was restored from a backup. */
  | { status: "online"; app?: string; node: number; epoch: number }
  /** It was lost and comes back by itself. */
  | { status: "recovering"; reason: string; retryAt?: number }
  /** By `close()`, or because another attempt would fail the same way. */
  | { status: "closed"; reason: string; error?: ServiceError };

/** A refusal of the service. Decide by `name`; docs/reference/errors.md has them all. */
export interface ServiceError extends Error {
  name: string;
  code: number;
  retryAfter?: number;
  traceId?: string;
  /** With `challenge_required`. The client does such a proof of work itself, and asks again. */
  challenge?: { nonce: string; bits: number };
  /**
   * With `wrong_user`: whose login it is. A password is good for `Alice`, too, if the account is `alice`.
   * With `user_not_found`: the user who does not exist, if the service names one.
   */
  user?: string;
  /** With `factor_required`, `wrong_factor` and `factor_locked`: what the user can prove. */
  factor?: FactorOffer;
  /** With `wrong_user` after a second factor: the option `secret` of the client for `user`. */
  secret?: string;
  /** Of a login at a provider: its id. */
  provider?: string;
}

export interface ClientOptions {
  /** `wss://chat.example.org/v1/connect`, or several nodes' addresses. */
  url: string | string[];
  /** Who uses the app. Wherever you name a user, a whole number stands for its digits. You always get texts. */
  user: string | number;
  /** A token for this user from your backend. Called again before each one ends, and when one is refused. An error with `isFinal: true` ends the login. */
  getToken?: () => string | Promise<string>;
  /** Instead of `getToken`, for accounts with passwords. */
  password?: string;
  /** Changes the password while logging in. Needed after `password_change_required`: `password` is then the one from the office. */
  newPassword?: string;
  /** With `password`, after `factor_required`. It is used for the first login; later connections need none. */
  factor?: FactorProof;
  /** With `password`, instead of a `factor` that a login with other capitals has used up: that of the error `wrong_user`. */
  secret?: string;
  /** Instead of `getToken`, after a login at a provider: `finishProviderLogin` returns both. */
  ticket?: string;
  verifier?: string;
  /**
   * A login with a password or a ticket lasts on this device until `logout()`, or until it ends elsewhere. Later clients with `stay` need
   * neither. If there is no such login, the connection is closed with the error `password_needed`.
   */
  stay?: boolean;
  /**
   * The list and the newest messages are stored, and shown from `connect()` on until the service answers. They are encrypted, and
   * unsent messages too. Needs `getToken` or `stay`. Only for a device that is the user's own: docs/build/read-offline.md.
   */
  offline?: boolean;
  /** `main` if it is missing. With `getToken`, the first token's `aud` counts, and this names the app while there is no token. */
  app?: string;
  /** What a list of devices shows: "Firefox on Linux". */
  deviceName?: string;
  /**
   * What the program knows of the device, such as `{ app_version: "3.1" }`. Browsers add what they know and the user agreed to.
   * The service drops fields without the user's consent, and all that docs/operate/consent.md does not have.
   */
  deviceFeatures?: Record<string, string>;
  /** `web` if it is missing. */
  platform?: string;
  /** Where unsent messages and the device's id lie: IndexedDB in browsers. `false`: in memory alone. */
  storage?: KeyValueStorage | false;
  /** Tabs of one browser use one connection. `true` if it is missing. */
  shareTabs?: boolean;
  /**
   * Answers in threads are kept out of their conversation: of its messages, its unread count and its place in the list. Without this
   * they are plain replies. Tabs that share a connection need the same value.
   */
  threads?: boolean;
  /** For Node before version 22: the class of the package `ws`. */
  WebSocket?: unknown;
  /** Where WebSockets are blocked, the client uses long polling by `fetch`. `true` if it is missing, unless you pass a `WebSocket` class of your own. */
  longPolling?: boolean;
  /** For programs that must see every event: where an earlier run stopped, as `getPositions()` said. */
  positions?: Positions;
  /** The service's time, in milliseconds, of that earlier run's end: conversations that began later are read from their beginning. */
  since?: number;
  /** The `epoch` of that time, as `getConnection()` said. With another one the positions are void. */
  epoch?: number;
}

/** For each conversation the seq of the last event that was told. */
export type Positions = Record<string, number>;

/** A request of docs/build, without its `id`. */
export type RequestFrame = AskFrame extends infer Frame ? (Frame extends unknown ? Omit<Frame, "id"> : never) : never;

/** Anything that keeps values, such as React Native's AsyncStorage. Values are JSON. */
export interface KeyValueStorage {
  get(key: string): Promise<unknown>;
  set(key: string, value: unknown): Promise<void>;
  delete(key: string): Promise<void>;
  keys(prefix: string): Promise<string[]>;
  /** It encrypts by itself. The option `offline` needs this where there is no WebCrypto, or values must be JSON. */
  encrypted?: boolean;
}

/**
 * Whom a message is for: a user, a group, a conversation's id (`p:alice:bob`, `g:…`), or a thread by the seq of its first message.
 * So a `Message` is a target, too: its thread if it is in one, else its conversation.
 */
export type Target =
  { user: string | number } | { group: string } | { conversation: string; thread?: number | undefined } | string;

/** Of a thread it has the fields of `Thread`, too. */
export interface Conversation extends Partial<ThreadFields> {
  id: string;
  kind: "private" | "group";
  /** The other user of a private conversation. */
  peer?: string;
  /** A name to show: of the other user or the group, else the user's id. */
  title: string;
  avatar?: string;
  lastMessage?: Message;
  /** When something happened last, in milliseconds. */
  activeAt: number;
  unread: number;
  mentions: number;
  /** Up to which event this user has read, and up to which the other one has. */
  read: number;
  peerRead: number;
  head: number;
  role: "owner" | "admin" | "member";
  members: number;
  /** Those of a group, if it has any. */
  attributes?: Record<string, string>;
  /** The other members of a group of at most five. */
  others?: string[];
  /** Present while the user may not write in the group. `until` is the time when that ends by itself. */
  readOnly?: { reason: "group_dissolved" | "muted" | "forbidden"; until?: number };
  pinned: boolean;
  mutedUntil: number;
  /** Where the user keeps it. `getConversations` has all of them: filter by this. */
  shelf: Shelf;
  /** The ids of the folders that it is in. */
  folders: string[];
  draft: string;
  /** Who is writing now, without this user. */
  typing: string[];
}

/** What is known of an unread conversation without its row. */
export type UnreadElsewhere = Pick<Conversation, "id" | "unread" | "mentions" | "mutedUntil" | "shelf" | "folders">;

export type Shelf = "main" | "archive" | "hidden";

export interface Folder {
  id: string;
  name: string;
  order: number;
}

/** What is missing stays as it is. */
export interface Arrangement {
  shelf?: Shelf;
  /** Whether it stays archived or hidden when a message comes. If this is missing, only muted conversations stay. */
  stay?: boolean;
  /** All folders that it is to be in. */
  folders?: string[];
}

/** A folder without a shelf has its conversations in the main list and in the archive. */
export interface ListFilter {
  shelf?: Shelf | undefined;
  folder?: string | undefined;
  /** Only those that have unread messages, or are marked as unread. */
  unread?: boolean | undefined;
}

export interface ConversationList {
  /** Pinned ones first, then the most recent ones. */
  items: Conversation[];
  /** Older ones can be had by `loadMoreConversations()`. */
  hasMore: boolean;
  /** The list is full. Quiet conversations have left it, and return with their next event. */
  full?: boolean;
  /** Nothing has come yet. */
  loading: boolean;
  /** The items are those of the offline copy. */
  stored?: boolean;
}

export interface Message {
  type: "message";
  /** The same from the moment of `send` on: a good React key. */
  id: string;
  conversation: string;
  /** Its place in the conversation, once it is stored. */
  seq?: number;
  from: string;
  time: number;
  /** What a person reads: the text, or a short description of another body, such as a file's name. Empty if there is none. */
  text: string;
  /** Of a picture, a film, a voice message or another file. */
  attachment?: Attachment;
  /** Show this in place of `text`, which has the same for apps without polls. Such a message cannot be edited. */
  poll?: Poll;
  /** Show this in place of `text`, which does not follow a call as it goes on. Such a message cannot be edited. */
  call?: CallRecord;
  /** Missing if the message was recalled, or its author erased. */
  body?: Body;
  status: "sending" | "sent" | "failed";
  /** It has not left this device, so `discard` takes it back. */
  cancellable?: boolean;
  /** Why it failed. While it is `sending`: `reload_needed`, if the app's code for files cannot be loaded. */
  error?: ServiceError;
  edited: boolean;
  recalledBy?: string;
  pinned: boolean;
  reactions: { reaction: string; count: number; users: string[]; mine: boolean }[];
  replyTo?: number;
  /** Of an answer in a thread: the seq of its first message. `replyTo` is the same, unless the answer quotes another message. */
  thread?: number;
  /** Of a thread's first message, with the option `threads`. */
  answers?: { count: number; lastSeq: number; lastTime: number; lastFrom?: string };
  /** No thread can begin at it: it is only for some members, or is deleted once it is read. With the option `threads`. */
  threadless?: boolean;
  /** Those named, and whether everybody is. */
  mentions?: { users: string[]; all: boolean };
  forwardedFrom?: string;
  /** Only these users and the author can read it. A reply inherits them, and `forward` rejects it. */
  onlyTo?: string[];
  /** The app's own data. An edit keeps it, and it is removed with the body. */
  metadata?: Record<string, unknown>;
  /** Staff imported it from another service. It is never unread, and may be older than the message before it. */
  imported?: boolean;
  /** The offline copy lacks its body, because it is deleted once it is read. */
  notStored?: boolean;
}

/** Made by `send` with a body of the kind `poll`. Options are named by their places, from 0. */
export interface Poll {
  question: string;
  options: string[];
  /** Several options may be chosen. */
  multiple: boolean;
  /** The service does not say who voted. */
  secret: boolean;
  /** A vote cannot be changed or taken back. */
  voteOnce: boolean;
  /** It takes no votes from then on, by `getServiceTime()`. `closed` follows within a minute. */
  endsAt?: number;
  /** One for each option. */
  counts: number[];
  voters: number;
  /** Grows with each vote. */
  version: number;
  closed: boolean;
  /** What this user chose. */
  mine: number[];
}

export interface PollVotes {
  poll: Poll;
  /** In the order of the users' ids. Empty if the poll is secret. */
  votes: { user: string; choices: number[]; time: number }[];
  hasMore: boolean;
}

/** A file in a message. `getFileUrl` gives its address. */
export interface Attachment {
  kind: "image" | "audio" | "video" | "file";
  name: string;
  /** What its author wrote with it. */
  caption?: string;
  /** As MIME has it: `image/jpeg`. */
  type: string;
  /** In bytes. */
  size: number;
  width?: number;
  height?: number;
  /** In milliseconds. */
  duration?: number;
  /** A ThumbHash in base64: what to show until the picture is there. */
  preview?: string;
  hasThumbnail: boolean;
  /** While it is on its way: how much of it has arrived, from 0 to 1. */
  progress?: number;
  paused?: boolean;
}

/** A file to send, with a caption if there is one. */
export interface FileContent {
  file: Blob;
  /** That of the `File`, unless it is given. */
  name?: string;
  text?: string;
  /** By the file's type, unless it is given. */
  kind?: Attachment["kind"];
  /** Of a recording, in milliseconds, where the app knows it. */
  duration?: number;
}

/** A change of the group or its members. `event` is as docs/reference/events.md has it; `describeChange` has words for it. */
export interface Change {
  type: "change";
  id: string;
  conversation: string;
  seq: number;
  time: number;
  event: WireEvent;
}

export interface MessageList {
  /** Oldest first. At the end are those not sent yet, unless `hasLater`. Tell messages from changes by `type`. */
  items: (Message | Change)[];
  hasEarlier: boolean;
  /** The items end before the newest message. Only after `loadAround`, or `open` with `at`. */
  hasLater: boolean;
  loading: boolean;
  /** The items are those of the offline copy. */
  stored?: boolean;
}

/** What a web page says of itself. All of it is a stranger's text: show it as text. */
export interface LinkPreview {
  url: string;
  title: string;
  description?: string;
  site?: string;
  /** For `<img src>`. */
  image?: string;
}

export type SendResult =
  /** On the disks of a majority: it will not be lost. */
  | { status: "acked"; conversation: string; seq: number; id: string }
  /** It was not sent and will not be. */
  | { status: "refused"; error: ServiceError; id: string }
  /** The client was closed before an answer came. It is sent when the client starts again, unless it has no storage. */
  | { status: "unknown"; id: string };

/** A change of a message that the service does not have. */
export interface PendingChange {
  id: string;
  /** The whole request, with `conversation` and `seq`. That of an edit has the typed text in `body`. */
  request: Extract<RequestFrame, { type: "edit" | "recall" | "react" | "pin" | "vote" | "close_poll" }>;
  /** Why it was refused. Without this it waits. */
  error?: ServiceError;
  /** It waits and has not left this device, so `discard` takes it back. */
  cancellable?: boolean;
}

/** Any stored request that the service does not have. Later releases may store further types. */
export interface PendingRequest extends Omit<PendingChange, "request"> {
  request: RequestFrame;
}

export interface SendOptions {
  /** The seq of the message that this one answers. */
  replyTo?: number;
  mentions?: { users?: (string | number)[]; all?: boolean };
  /** Your own data, up to 2,048 bytes as JSON. All readers get it as `message.metadata`. */
  metadata?: object;
  /** Everything else that `send` frames may have: docs/build/send.md. */
  more?: Record<string, unknown>;
}

export interface Presence {
  state: "online" | "away" | "offline";
  lastSeen?: number;
}

export interface Profile {
  name: string;
  avatar: string;
  fields: Record<string, string>;
}

/** `limited`: an outsider such as a customer, who sees only their own groups. `app`: a bot or a webhook. */
export type Standing = "deactivated" | "limited" | "app";

export interface Contact {
  user: string;
  /** `asked`: this user waits for the answer. `asking`: the other one does. */
  state: "asked" | "asking" | "contact";
  /** What was written with the request. */
  text: string;
}

export interface PushOptions {
  /** The page's own, unless it is given. */
  serviceWorker?: ServiceWorkerRegistration;
  /** Every day no notification comes between these, but for mentions. Minutes since midnight, UTC. */
  quiet?: { from: number; to: number };
  /** The app closes its notifications itself. Otherwise all close once the page is visible. */
  keepShown?: boolean;
}

export interface ClientEvents {
  /**
   * A new message of somebody else, once: for sounds, notifications and bots. Not for what was there before.
   * With the option `threads`, an answer only if the user follows its thread.
   */
  message: Message;
  /** Every event of every conversation, each once and in order, as the service tells it. */
  event: WireEvent;
  /** For copies of messages that the app holds itself. It is not told for the time without a connection. */
  outdated: Outdated;
  /** A scheduled message or a reminder has changed. `createLater` reads them again by itself. */
  later: undefined;
  /** For a group's admins. It is not told for the time without a connection: the request `join_requests` lists who waits. */
  joinAsked: { conversation: string; user: string; text: string };
  /** What `createCalls` listens to. Its values may change with any release. */
  call: unknown;
  /** The same for `createLiveRoom`. */
  room: unknown;
  signal: { conversation: string; from: string; body: unknown };
  stream: { conversation: string; from: string; id: string; offset: number; text: string };
}

/**
 * One user on one device. Nothing happens until `connect()`.
 *
 * Everything that `get…` returns is frozen in time: the same object until something in it changes, then a new one. So
 * `subscribe` and `get…` fit React's `useSyncExternalStore`, and a comparison with `===` tells what to draw.
 */
export interface ChatClient {
  readonly user: string;
  /** Whose data this client has: name what you store by all three. With `getToken`, it is undefined until the app is known. */
  getAccount(): { service: string; app: string; user: string } | undefined;
  /** Also once more, when the app comes back from the background: then it finds out whether the connection lives. */
  connect(): void;
  /** Ends the connection. What is not sent yet stays in the storage. */
  close(): void;
  /** Ends the session for good and forgets this user on this device. Without a connection the service is told later. */
  logout(): Promise<void>;

  /** Called after every change, at most once a turn of the event loop. Returns the end of it. */
  subscribe(listener: () => void): () => void;
  on<Name extends keyof ClientEvents>(
    name: Name,
    listener: (value: ClientEvents[Name]) => void,
    /** With `gaps`, a listener of `event` does not make the client load what it has missed in a long absence. */
    options?: { gaps?: boolean },
  ): () => void;

  getConnection(): Connection;
  getConversations(): ConversationList;
  /** Also of one that has not begun yet. */
  getConversation(target: Target): Conversation;
  getMessages(target: Target): MessageList;
  /** One of `getMessages`, or one that `loadMessage` has loaded while the conversation is open. */
  getMessage(target: Target, seq: number): Message | undefined;
  getProfile(user: string | number): Profile | undefined;
  getPresence(user: string | number): Presence | undefined;
  getUnread(): { messages: number; mentions: number; conversations: number };
  /** The unread conversations that `getUnread` counts and the list has not loaded. */
  getUnreadElsewhere(): readonly UnreadElsewhere[];

  /** The id of a conversation: `p:alice:bob`, `g:…`. */
  conversationId(target: Target): string;
  /**
   * The user looks at it: its latest messages are loaded, and its people's names. Returns the end of it. With `at` those around a seq
   * or around the first unread message are loaded instead, and the place is kept after a long absence: call `loadLater` then.
   */
  open(target: Target, options?: { at?: number | "unread" }): () => void;
  /** These four change `getMessages` of an open conversation. Without a connection they wait. */
  loadEarlier(target: Target): Promise<void>;
  /** The next page, while `hasLater`. After the last one, new messages appear by themselves again. */
  loadLater(target: Target): Promise<void>;
  /** The messages around a seq, in place of the loaded ones if it is far from them. */
  loadAround(target: Target, seq: number): Promise<void>;
  /** Back to the newest messages. `send` does that, too. */
  loadLatest(target: Target): Promise<void>;
  /** One message, such as the one that `replyTo` names. Undefined if it is gone. `getMessages` stays as it is. */
  loadMessage(target: Target, seq: number): Promise<Message | undefined>;
  loadMoreConversations(): Promise<void>;
  /** Messages held here that contain the text, newest first. `createSearch` searches all. */
  search(text: string, target?: Target): Message[];

  /**
   * Whether the app has the option `threads`. Known once the client has been online. A thread is a target
   * like any other: its `getMessages` begin with its first message, and `send` answers in it.
   */
  hasThreads(): boolean;
  getThreads(): ThreadList;
  loadMoreThreads(): Promise<void>;
  /** With `false` the user leaves it. Its first message's author, and those who answer or are mentioned, follow without asking. */
  followThread(target: Target, on?: boolean): Promise<void>;

  /**
   * Resolves when it is known what became of the message; the message is in `getMessages` at once. Messages of a conversation leave in
   * their order, but texts overtake a file that is paused, or takes over 10 seconds.
   */
  send(target: Target, content: string | Body | FileContent, options?: SendOptions): Promise<SendResult>;
  /** A failed message once more, as a new one, or never again. */
  resend(id: string): Promise<SendResult>;
  /** Also takes back a message or a `PendingRequest` that is `cancellable`. One that has left goes on. */
  discard(id: string): void;
  /** Of a message whose file is on its way: nothing of it is sent until it is to go on. */
  pauseUpload(id: string): void;
  continueUpload(id: string): void;
  /** How large a file may be, in bytes; 0 if the service takes none. Known once the client has been online. */
  getFileLimit(): number | undefined;
  /** Sends the same as a new message to somebody else. No file is uploaded again. */
  forward(target: Target, message: Message): Promise<SendResult>;
  /** Where a message's file is, for `<img>`, `<video>` or `fetch`: good for some minutes, so ask when it is to be shown. */
  getFileUrl(message: Message, which?: { thumbnail?: boolean; download?: boolean }): Promise<string>;

  /** For how many milliseconds after its `time` a message can be edited, by `getServiceTime()`. */
  getEditWindow(): number;
  /** True if the app lets no user edit or recall a message, not even an admin. */
  keepsMessages(): boolean;
  /**
   * What waits of `edit`, `recall`, `react`, `pin`, `vote` and `closePoll`, in all tabs, oldest first. These are stored: one that rejects
   * with `closed` is sent at the next start. Refused edits, and changes that were refused after waiting, stay until `discard`.
   */
  getPendingChanges(): PendingChange[];
  /** The same, and all other changes: of marks, folders, threads, groups, the profile and notifications, and reports. */
  getPendingRequests(): PendingRequest[];
  /** These reject with a `ServiceError`. A text for a message with a file is its new caption. */
  edit(target: Target, seq: number, content: string | Body, options?: Pick<SendOptions, "mentions">): Promise<void>;
  recall(target: Target, seq: number): Promise<void>;
  react(target: Target, seq: number, reaction: string, on?: boolean): Promise<void>;
  pin(target: Target, seq: number, on?: boolean): Promise<void>;

  /** Somebody of the app is to look at the message. `text`: why. */
  report(target: Target, seq: number, text?: string): Promise<void>;

  /** Null if the page has none, or the service makes no previews. Each address is asked for once. */
  linkPreview(url: string): Promise<LinkPreview | null>;

  /** Replaces the user's vote. An empty array takes it back. Without a connection it waits. */
  vote(target: Target, seq: number, choices: number[]): Promise<void>;
  /** For the poll's author and the group's admins. */
  closePoll(target: Target, seq: number): Promise<void>;
  /**
   * Who voted, after the user `after`. It also brings the message's `poll` up to date: call it for polls on the screen when a
   * conversation is opened and after a lost connection. Counts that were missed do not come again.
   */
  loadPoll(target: Target, seq: number, page?: { after?: string; limit?: number }): Promise<PollVotes>;

  /** False until the client has been online, and for `calls` if the service has none. `folders` includes the archive. */
  supports(feature: "polls" | "folders" | "findableGroups" | "later" | "calls" | "memberSearch"): boolean;
  /** In their order. */
  getFolders(): Folder[];
  /** Archives or hides a conversation, brings it back, or puts it into folders: for all devices of the user. */
  arrange(target: Target, arrangement: Arrangement): Promise<void>;
  /** Without an `id` it is a new one, behind the others. Resolves to the id. */
  setFolder(folder: { id?: string; name: string; order?: number }): Promise<string>;
  /** Its conversations stay. */
  removeFolder(id: string): Promise<void>;
  /** Adds all conversations of a shelf or a folder to `getConversations`, however old they are. */
  loadConversations(filter: ListFilter): Promise<void>;

  /** Everything up to `seq` is read; without it, everything. Told to the service at most once a second. */
  markRead(target: Target, seq?: number): void;
  /** Call it at every key: the service is told now and then. */
  typing(target: Target): void;
  /** Kept for all devices of the user. `send` empties a draft that has the message's text. If it sends another text, empty it first. */
  setDraft(target: Target, text: string): void;
  /** Keeps the files of a draft on this device, in place of those that this client has set or loaded. Give `[]` when they are sent. */
  setDraftFiles(target: Target, files: FileContent[]): Promise<void>;
  loadDraftFiles(target: Target): Promise<FileContent[]>;
  mark(target: Target, marks: { pinned?: boolean; mutedUntil?: number; unread?: boolean }): Promise<void>;
  setProfile(profile: Partial<Profile>): Promise<void>;
  /** Names and pictures of people who are in no open conversation: `getProfile` has them soon. `fresh` reads known ones again. */
  loadProfiles(users: (string | number)[], options?: { fresh?: boolean }): void;
  /** The users whom this one has blocked, on any device. The requests `block` and `unblock` change it. */
  getBlocked(): readonly string[];
  /** With the open requests in both directions. The requests `ask_contact`, `answer_contact` and `remove_contact` change it. */
  getContacts(): readonly Contact[];
  /** Undefined for an ordinary user. It comes with the profile, and only `loadProfiles` with `fresh` learns of a change. */
  getStanding(user: string | number): Standing | undefined;
  /** It comes with the profile, if the app shows its users' email addresses. */
  getMailAddress(user: string | number): string | undefined;
  /** Whose presence is to be known from now on. Returns the end of it. */
  watchPresence(users: (string | number)[]): () => void;

  /**
   * Notifications in this browser while the app is closed. Call it when somebody presses a button, and again at each start if they agreed.
   * Resolves to false if they do not want any. The service worker shows them: `showNotifications` of `@campanile/client/worker`.
   */
  enablePush(options?: PushOptions): Promise<boolean>;
  disablePush(options?: PushOptions): Promise<void>;

  /** Resolves to the conversation's id. Without `{ kind: "work" }` every user who knows that id can join, and read everything. */
  createGroup(name: string, members: (string | number)[], options?: Record<string, unknown>): Promise<string>;
  invite(group: string, users: (string | number)[]): Promise<void>;
  leave(group: string): Promise<void>;
  /** All other devices are logged out. Rejects with `weak_password`, or with `bad_credentials` if the old one is wrong. */
  changePassword(password: string, next: string): Promise<void>;
  /**
   * Any request of docs/build, without its `id`. Resolves to the answer, rejects with a `ServiceError`.
   * With `repeat: false` it waits for no connection, and is not tried again.
   */
  request(frame: RequestFrame, options?: { repeat?: false }): Promise<TellFrame>;

  /** Up to where events were told: what `positions` of a later run takes. */
  getPositions(): Positions;
  /** The service's clock, in milliseconds: this device's own until the first login. */
  getServiceTime(): number;
}
