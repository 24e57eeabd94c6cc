import type { Watched } from "./search-types.js";
import type { Message, Target } from "./types.js";

/** The text so far; it is blank while the writer thinks. The finished message has the same `id`. */
export interface StreamedMessage extends Message {
  /** It answers this user, who may therefore stop it. */
  canStop: boolean;
  /** This client has asked for the stop, and waits for the message. */
  stopping: boolean;
}

export interface Streams extends Watched<{ items: StreamedMessage[] }> {
  /** Chooses the open conversation or thread whose `items` are given. */
  select(target: Target | undefined): void;
  /** Asks the writer until the stream ends. Rejects if the user may not write there now. */
  stop(id: string): Promise<void>;
}
