// The state of one live room, and when to ask for it again. Pure: live.js brings frames and the time, and sends the requests.
import { serviceError } from "../core/link-error.js";
import { changed, shown } from "../core/message.js";
import { PASSING } from "../core/passing.js";

/** @import { Connection, LiveMessage, LiveRoomState, ServiceError } from "../types.js" */

const MESSAGES_MOST = 200;
/** The service counts so many likes of a connection in that time. */
const LIKES = { most: 20, everyMs: 1_000 };
/** The service's total has a tap after about this time. */
const LIKE_ECHO_MS = 4_000;
const RETRY_MS = { first: 500, most: 20_000 };
/** A crowd comes back at 2,000 viewers a second, but within this time. */
const SPREAD_MOST_MS = 15_000;

/** @type {LiveRoomState} */
export const NO_ROOM = {
  status: "connecting",
  error: undefined,
  name: "",
  announcement: "",
  admins: [],
  maySend: false,
  mayModerate: false,
  messages: [],
  viewers: 0,
  likes: 0,
};

/** @param {LiveMessage[]} messages @param {any} event An edit, a recall or an expiry. */
function withChange(messages, event) {
  if (event.event !== "edited") return messages.filter(({ seq }) => seq !== event.target);
  return messages.map((one) => (one.seq === event.target ? { ...one, ...changed(one, event, "") } : one));
}

export class RoomCore {
  now = 0;
  /** How far the service's clock is ahead. */
  clockOffsetMs = 0;
  #state = { ...NO_ROOM };
  /** The messages that are shown during a pause. @type {LiveMessage[] | undefined} */
  #paused;
  #lastSeq = 0;
  #watchAt = Infinity;
  /** Only the answer to this request counts. @type {object | undefined} */
  #asked;
  #failures = 0;
  #taps = 0;
  #tappedAt = -Infinity;
  #likeAt = Infinity;

  /** @param {string} group @param {string} user Empty for a guest. @param {() => number} random */
  constructor(group, user, random) {
    this.group = group;
    this.user = user;
    this.random = random;
  }

  /** @returns {LiveRoomState} */
  shown() {
    return { ...this.#state, messages: this.#paused ?? this.#state.messages };
  }

  /** A random wait for anything that the whole crowd would otherwise do at once. */
  spreadMs() {
    return Math.floor(this.random() * Math.min(this.#state.viewers / 2, SPREAD_MOST_MS));
  }

  wakeAt() {
    const ends = [...this.#state.messages, ...(this.#paused ?? [])].map(this.#endOf);
    return Math.min(this.#watchAt, this.#likeAt, ...ends);
  }

  #endOf = (/** @type {LiveMessage} */ { expiresAt }) => (expiresAt ?? Infinity) - this.clockOffsetMs;

  /** The event `expired` comes late, and never under a legal hold. */
  expire() {
    const lasts = (/** @type {LiveMessage} */ message) => this.#endOf(message) > this.now;
    const lasting = (/** @type {LiveMessage[]} */ all) => (all.every(lasts) ? all : all.filter(lasts));
    this.#state.messages = lasting(this.#state.messages);
    this.#paused &&= lasting(this.#paused);
  }

  /** The requests that are due. */
  requests() {
    const { group, now } = this;
    const frames = [];
    if (now >= this.#watchAt) {
      this.#watchAt = Infinity;
      this.#asked = { type: "watch_room", group };
      frames.push(this.#asked);
    }
    if (now >= this.#likeAt) {
      frames.push({ type: "like_room", group, count: this.#taps });
      this.#likeAt = Infinity;
      this.#taps = 0;
    }
    return frames;
  }

  /** @param {Connection} connection */
  connection(connection) {
    if (connection.status === "closed") {
      return this.#end("refused", connection.error ?? serviceError({ name: "closed", message: connection.reason }));
    }
    this.#set({ status: "connecting", error: undefined });
    this.#watchIn(connection.status === "online" ? 0 : Infinity);
  }

  /** Another tab has ended the watching of the connection that both share. */
  unwatchedElsewhere() {
    if (this.#state.status === "watching" || this.#asked) this.#watchIn(RETRY_MS.first);
  }

  /** @param {object} request @param {any} answer @param {ServiceError} [error] */
  answered(request, answer, error) {
    if (request !== this.#asked) return;
    this.#asked = undefined;
    if (error?.name === "not_live") return this.#end("not_live");
    if (error) return PASSING.test(error.name) ? this.#interrupted(error.retryAfter) : this.#end("refused", error);
    const { name, announcement, admins = [], may_send, may_moderate } = answer.room;
    const rights = { maySend: Boolean(may_send), mayModerate: Boolean(may_moderate) };
    this.#set({ status: "watching", error: undefined, name, announcement: announcement ?? "", admins, ...rights });
  }

  /** @param {any} frame */
  frame(frame) {
    if (frame.group !== this.group || (this.#state.status !== "watching" && !this.#asked)) return;
    if (frame.type === "live") this.#events(frame);
    else if (frame.type === "live_counts") {
      const least = this.now < this.#tappedAt + LIKE_ECHO_MS ? this.#state.likes : 0;
      this.#set({ viewers: frame.viewers, likes: Math.max(frame.likes, least) });
    } else if (frame.type === "unwatched") this.#unwatched(frame.reason);
  }

  like() {
    if (this.#state.status !== "watching" || this.#taps >= LIKES.most) return;
    this.#taps += 1;
    this.#tappedAt = this.now;
    this.#likeAt = Math.min(this.#likeAt, this.now + LIKES.everyMs);
    this.#state.likes += 1;
  }

  /** @param {boolean} paused */
  setPaused(paused) {
    this.#paused = paused ? this.shown().messages : undefined;
  }

  /** @param {any} frame */
  #events({ events, names = {}, reset }) {
    this.#failures = 0;
    if (reset) {
      this.#set({ messages: [] });
      this.#lastSeq = 0;
    }
    for (const event of events) {
      if (event.seq <= this.#lastSeq) continue;
      this.#lastSeq = event.seq;
      this.#event(event, Object.hasOwn(names, event.from) ? names[event.from] : "");
    }
    if (reset) this.#paused &&= this.#state.messages;
  }

  /** @param {any} event @param {string} author */
  #event(event, author) {
    const state = this.#state;
    if (event.event === "message" && event.body && !event.recalled) {
      const message = /** @type {LiveMessage} */ ({ ...shown(event, this.user), name: author || event.from });
      if (event.expires_ms) message.expiresAt = event.expires_ms;
      state.messages = [...state.messages.slice(1 - MESSAGES_MOST), message];
    } else if (event.event === "group_changed") {
      const { name = state.name, announcement = state.announcement } = event.change ?? {};
      this.#set({ name, announcement });
    } else if (/^(edited|recalled|expired)$/.test(event.event)) {
      state.messages = withChange(state.messages, event);
      this.#paused &&= withChange(this.#paused, event);
    }
  }

  /** @param {string} reason */
  #unwatched(reason) {
    if (reason === "ended") this.#end("not_live");
    else if (reason !== "banned") this.#interrupted();
    else this.#end("refused", serviceError({ name: "banned", code: 1312, message: "You are banned from this room." }));
  }

  #interrupted(atLeastMs = 0) {
    const pauseMs = Math.min(RETRY_MS.first * 2 ** this.#failures++, RETRY_MS.most);
    this.#set({ status: "connecting" });
    this.#watchIn(atLeastMs + pauseMs * (0.5 + this.random() / 2) + this.spreadMs());
  }

  /** No recall would reach the messages any more, so they go. @param {"not_live" | "refused"} status @param {ServiceError} [error] */
  #end(status, error) {
    this.#state = { ...NO_ROOM, name: this.#state.name, status, error };
    this.#paused = undefined;
    this.#watchIn(status === "not_live" ? RETRY_MS.most * (1 + this.random()) : Infinity);
  }

  /** @param {number} pauseMs */
  #watchIn(pauseMs) {
    this.#asked = undefined;
    this.#watchAt = this.now + pauseMs;
  }

  /** @param {Partial<LiveRoomState>} changes */
  #set(changes) {
    Object.assign(this.#state, changes);
  }
}
