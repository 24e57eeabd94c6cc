import type { ChatClient, ServiceError, Target } from "@campanile/client";

/** What a site tells the chat. Each is a property of the element, and but for `getToken` and `client` also an attribute. */
export interface ChatOptions {
  /** `https://chat.example.org`. With kit.js it is where that came from. */
  service?: string;
  /** The user whom the site has logged in. */
  user?: string;
  /** Gives a token for this user. Called again before each one ends. */
  getToken?: () => string | Promise<string>;
  /** Instead of `getToken`: an address of the site that answers with a token. The attribute is `token-url`. */
  tokenUrl?: string;
  /** Instead of both. Set a new one before it ends. */
  token?: string;
  /** Instead of `user` and a token: the id of a provider, with which the chat logs its user in. */
  provider?: string;
  /** With `provider`. `main` if it is missing. */
  app?: string;
  /** A client that the site connects and closes itself, instead of `user` and a token. */
  client?: ChatClient;
  /** Shows only the private conversation with this user, without the list. */
  peer?: string;
  /** Shows only this group, without the list. */
  group?: string;
  /** The id of the open conversation; empty for none. Once it is set, it follows the user. */
  conversation?: string;
  /** The open thread of that conversation, by the seq of its first message; empty for none. Once it is set, it follows the user. */
  thread?: number | string;
}

/** The `detail` of each event. */
export interface ChatEvents {
  open: { conversation: string; thread?: number };
  /** `threads`: those that the user follows and that have unread answers. The other numbers are without answers. */
  unread: { messages: number; mentions: number; conversations: number; threads: number };
  /** The connection has ended for good. */
  closed: { reason: string; error?: ServiceError };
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
  }
}
