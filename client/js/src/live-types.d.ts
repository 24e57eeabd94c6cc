import type { Body, ClientOptions, Message, ServiceError, Watched } from "./types.js";

/** The connection of a viewer without an account. */
export interface GuestOptions extends Pick<ClientOptions, "url" | "WebSocket" | "longPolling"> {
  /** Gives a token whose claim `watch` names the room. Called again before each one ends. */
  getToken: () => string | Promise<string>;
}

export interface LiveMessage extends Message {
  seq: number;
  /** When it is removed, by the service's clock. */
  expiresAt?: number;
  /** The author's display name, or the id. Authors choose their names, so trust only `from`. */
  name: string;
}

export interface LiveRoomState {
  /** `connecting` also after a lost connection. A room that is `not_live` is tried again about twice a minute. */
  status: "connecting" | "watching" | "not_live" | "refused";
  /** With `refused`: `banned`, `forbidden` if the token does not name the room, or the reason why the login ended. */
  error: ServiceError | undefined;
  name: string;
  announcement: string;
  /** The ids of the owner and the admins, as of the start of watching. */
  admins: string[];
  /** False for guests, and where only admins write. */
  maySend: boolean;
  mayModerate: boolean;
  /** The newest 200 at most, oldest first. Recalled and expired ones are removed. */
  messages: LiveMessage[];
  viewers: number;
  likes: number;
}

/** The promises reject with a `ServiceError`, and at once without a connection. Guests get `forbidden`. */
export interface LiveRoom extends Watched<LiveRoomState> {
  /** Rejects with `rate_limited` while the room is busy. After `outcome_unknown`, send the same content again: it appears once. */
  send(content: string | Body): Promise<void>;
  /** Call it at every tap. Guests can like, too. */
  like(): void;
  /** While paused, `messages` gets no new ones, so that a person can read or choose one. Recalls still apply. */
  setPaused(paused: boolean): void;
  recall(seq: number): Promise<void>;
  report(seq: number, text?: string): Promise<void>;
  /** A mute or a ban without a duration lasts until it is lifted. */
  moderate(action: "mute" | "unmute" | "ban" | "unban", user: string, durationMs?: number): Promise<void>;
  /** Starts anew after `refused`. */
  retry(): void;
}
