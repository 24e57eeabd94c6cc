/** What a notification says. */
export interface PushContent {
  /** `recalled` and `expired`: the notification's message is gone, and nothing else is unread there. */
  type: "message" | "recalled" | "expired" | "read" | "test";
  conversation?: string;
  seq?: number;
  /** Of an answer in a thread: the seq of its first message. */
  thread?: number;
  /** Of a reminder, or of a scheduled message that failed: its id. It has a notification of its own. */
  later_id?: string;
  /** Of a call. While it rings, its notification has the tag `call:` and the conversation's id. One more push tells how that ended. */
  call?: { state: "ringing" | "active" | "ended"; video: boolean; reason?: string };
  /** When it stops ringing. */
  until_ms?: number;
  from?: string;
  /** The author's, if there is one. */
  name?: string;
  /** The group's name. */
  group?: string;
  /** If the app wants texts in notifications. */
  text?: string;
  /** Conversations with something unread. */
  badge?: number;
  /** Their ids, unless there are many. */
  unread?: string[];
  /** Replaces a notification whose message was edited or removed: without a sound. */
  quiet?: boolean;
  /** Only some members can read the message. Answer only to `from`, or not at all. */
  restricted?: boolean;
}

export type OwnNotification = NotificationOptions & { title?: string };

export interface WorkerOptions {
  /** What a click on a notification opens; "/" unless it is given. */
  url?: (conversation: string | undefined) => string;
  /** What a click on the notification of an answer in a thread opens; `url` unless it is given. */
  threadUrl?: (answer: { conversation: string; thread: number; seq?: number }) => string;
  /** What is to be otherwise in a notification: other words, an icon. */
  notification?: (content: PushContent) => OwnNotification | Promise<OwnNotification>;
  /** What a click does, instead of opening `url`. It gets the notification's `data`. */
  click?: (data: Notification["data"]) => unknown;
}

/** What `showNotifications` shows unless you change it. An open page can use it for its own notifications. */
export declare function notificationOf(content: {
  type: string;
  conversation?: string;
  from?: string;
  name?: string;
  group?: string;
  text?: string;
  quiet?: boolean;
  later_id?: string;
  call?: { state: string };
}): NotificationOptions & { title: string; renotify: boolean };

/** Call it in your service worker: it shows what the service tells while the app is closed. */
export declare function showNotifications(options?: WorkerOptions): void;
