import type { ChatClient, Message, ServiceError, Target } from "@campanile/client";

/** The names in `featuresOn` and `featuresOff`. Those from `polls` on are off with `launcher`. */
export type Feature =
  | "files"
  | "voice"
  | "emoji"
  | "reactions"
  | "replies"
  | "editing"
  | "deleting"
  | "previews"
  | "sound"
  | "polls"
  | "later"
  | "threads"
  | "forwarding"
  | "pins"
  | "reports"
  | "details"
  | "formatting"
  | "blocking"
  | "links"
  | "calls";

export interface ChatWords {
  /** In the head, in place of the conversation's name and of the line below it. */
  title?: string;
  subtitle?: string;
  /** Of the empty message field. */
  placeholder?: string;
  /** The mark of the users in `staff`. */
  staff?: string;
  /** The launcher's label, while the box is closed and while it is open. */
  launcher?: string;
  close?: string;
  /** Any key of the chat's texts, from languages/en.js. These hold for all chats of the page. */
  [sentence: string]: string | undefined;
}

/** Every user can send any `data`: check `from` before you trust it. */
export type CustomMessage = Omit<Message, "body"> & { body: { kind: "custom"; data: unknown } };

export interface ChatProblem {
  name:
    | "unknown_attribute"
    | "missing_attribute"
    | "bad_attribute"
    | "unknown_feature"
    | "unknown_word"
    | "not_logged_in"
    | "no_token"
    | "token_refused"
    | "origin_not_allowed"
    | "service_unreachable"
    | "peer_not_found"
    | "picture_origin"
    | "render_failed";
  /** For the developer: what is wrong, and the fix. */
  message: string;
}

/** What a site tells the chat. Each is a property of the element, and but for `getToken`, `renderCustom` and `client` also an attribute. */
export interface ChatOptions {
  /** `https://chat.example.org`. With kit.js it is where that came from. */
  service?: string;
  /** The user whom the site has logged in. */
  user?: string;
  /** Gives a token for this user. Called again before each one ends. `null`: nobody is logged in. Only with `visitor` it has an argument. */
  getToken?: (visitor?: { create: boolean }) => string | null | Promise<string | null>;
  /** Instead of `getToken`: an address of the site that answers with a token. The attribute is `token-url`. */
  tokenUrl?: string;
  /** The page that invitation links and links to messages lead to. The default is this one. The attribute is `link-url`. */
  linkUrl?: string;
  /** Instead of both. Set a new one before it ends. */
  token?: string;
  /** The address of the site's service worker for notifications while it is closed: docs/build/push.md. */
  worker?: string;
  /** Instead of `user` and a token: the id of a provider, with which the chat logs its user in. */
  provider?: string;
  /** With `provider`. `main` if it is missing. */
  app?: string;
  /** With a token: stores the list and the newest messages in the browser, until `client.logout()`. */
  offline?: boolean | string;
  /** A client that the site connects and closes itself, instead of `user` and a token. */
  client?: ChatClient;
  /** Shows only the private conversation with this user, without the list. */
  peer?: string;
  /** Shows only this group, without the list. */
  group?: string;
  /** Shows this live room, by its group's id. Without `user`, the token is a guest's. */
  room?: string;
  /** The id of the open conversation; empty for none. Once it is set, it follows the user. */
  conversation?: string;
  /** The open thread of that conversation, by the seq of its first message; empty for none. Once it is set, it follows the user. */
  thread?: number | string;
  /** `team`: a compact list with sections, messages without bubbles, and a side panel for details. */
  layout?: "team";
  /** Shows a button in the page's corner, which opens the chat as a box. */
  launcher?: boolean;
  /** Whether that box is open. It follows the user. */
  expanded?: boolean;
  /** Instead of `user`: a POST to `tokenUrl` makes an account when the chat is first shown. */
  visitor?: boolean;
  /** With `peer` or `group`: the page from which the user asks, which is sent before the question. `auto` is this page without its query. The attribute is `page-url`. */
  pageUrl?: string;
  /** Lets the user leave a mail address, if the app allows that. For apps that mail users who are away. The attribute is `ask-mail`. */
  askMail?: boolean;
  /** A text above the first message. It is neither sent nor stored. */
  greeting?: string;
  /** The ids of the users whose messages have a mark, with spaces between them. */
  staff?: string;
  /** The site's own wording. The attribute has it as JSON. */
  words?: ChatWords;
  /** Names of `Feature`, with spaces between them. The attributes are `features-off` and `features-on`. */
  featuresOff?: string;
  featuresOn?: string;
  /** Other origins whose pictures of people and groups are shown. The attribute is `picture-origins`. */
  pictureOrigins?: string;
  /** Draws a `custom` message. If it returns nothing, the chat shows `data.text`. `signal` ends when the drawing is removed. */
  renderCustom?: (message: CustomMessage, signal: AbortSignal) => Node | string | false | null | undefined;
}

/** The `detail` of each event. */
export interface ChatEvents {
  open: { conversation: string; thread?: number };
  /** `threads`: those that the user follows and that have unread answers. The other numbers are without answers. With `peer` or `group`, only that conversation counts. */
  unread: { messages: number; mentions: number; conversations: number; threads: number };
  /** The connection has ended for good. */
  closed: { reason: string; error?: ServiceError };
  /** The launcher's box was opened or closed. */
  toggle: { expanded: boolean };
  /** A mistake in the setup. The console has it as a warning. */
  problem: ChatProblem;
}

export interface ChatElement extends HTMLElement, ChatOptions {
  /** Shows a conversation or a thread, and puts the focus there: with `seq`, on that message. */
  open(target: Target, seq?: number): void;
}
export const ChatElement: { new (): ChatElement };

declare global {
  interface HTMLElementTagNameMap {
    "campanile-chat": ChatElement;
  }
  interface HTMLElementEventMap {
    "campanile-open": CustomEvent<ChatEvents["open"]>;
    "campanile-unread": CustomEvent<ChatEvents["unread"]>;
    "campanile-closed": CustomEvent<ChatEvents["closed"]>;
    "campanile-toggle": CustomEvent<ChatEvents["toggle"]>;
    "campanile-problem": CustomEvent<ChatEvents["problem"]>;
  }
}
