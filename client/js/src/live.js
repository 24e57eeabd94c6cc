// Live rooms: carries out what live/core.js decides.
import { groupOf } from "./core/ids.js";
import { NO_ROOM, RoomCore } from "./live/core.js";
import { guestLine, unavailable, userLine } from "./live/lines.js";
import { checkOptions } from "./options.js";
import { makeId } from "./uuid.js";
import { watched } from "./watched.js";

/** @import { Body, ChatClient, GuestOptions, LiveRoom } from "./types.js" */

const LONGEST_TIMER_MS = 60_000;

/** A connection watches a room once, so a client has one object for each. @type {WeakMap<object, Map<string, LiveRoom>>} */
const roomsOf = new WeakMap();

class RoomShell {
  state = watched(NO_ROOM, () => this.#watch());
  /** @type {{ core: RoomCore, line: import("./live/lines.js").RoomLine } | undefined} */
  running;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** The last message that may or may not have arrived. @type {{ json: string, id: string } | undefined} */
  #unsure;

  /** @param {ChatClient | GuestOptions} viewer @param {string} group */
  constructor(viewer, group) {
    this.viewer = viewer;
    this.group = group;
  }

  #watch() {
    this.#start();
    // The connection may be another tab's, which would go on watching for this one.
    globalThis.addEventListener?.("pagehide", this.#stop);
    globalThis.addEventListener?.("pageshow", this.#start);
    return [
      this.#stop,
      () => globalThis.removeEventListener?.("pagehide", this.#stop),
      () => globalThis.removeEventListener?.("pageshow", this.#start),
    ];
  }

  #start = () => {
    if (this.running) return;
    const { viewer, group, act } = this;
    const isUser = "request" in viewer;
    const core = new RoomCore(group, isUser ? viewer.user : "", Math.random);
    this.running = { core, line: isUser ? userLine(viewer, core, act) : guestLine(viewer, core, act) };
    this.running.line.start();
  };

  #stop = () => {
    clearTimeout(this.#timer);
    this.running?.line.close();
    this.running = undefined;
    this.state.set(NO_ROOM);
  };

  retry() {
    if (this.state.get().status !== "refused") return;
    this.#stop();
    if (this.state.isWatched()) this.#start();
  }

  /** Gives the core an input, and does what follows from it. @param {(core: RoomCore) => void} [input] */
  act = (input) => {
    if (!this.running) return;
    const { core, line } = this.running;
    core.now = Date.now();
    input?.(core);
    core.expire();
    for (const request of core.requests()) {
      line.ask(request).then(
        (answer) => this.act(() => core.answered(request, answer)),
        (error) => this.act(() => core.answered(request, undefined, error)),
      );
    }
    clearTimeout(this.#timer);
    const waitMs = core.wakeAt() - core.now;
    if (waitMs < Infinity) this.#timer = setTimeout(() => this.act(), Math.min(waitMs, LONGEST_TIMER_MS));
    this.state.set(core.shown());
  };

  /** @param {object} frame */
  async ask(frame) {
    await (this.running?.line.ask(frame) ?? unavailable());
  }

  /** It bypasses the outbox: a crowd's repetitions would keep a busy room busy, and arrive out of context. @param {string | Body} content */
  async send(content) {
    const body = typeof content === "string" ? { kind: "text", text: content } : content;
    const json = JSON.stringify(body);
    const id = this.#unsure?.json === json ? this.#unsure.id : makeId();
    await this.ask({ type: "send", to: { group: this.group }, client_msg_id: id, body }).catch((error) => {
      if (error.name === "outcome_unknown") this.#unsure = { json, id };
      throw error;
    });
    if (this.#unsure?.id === id) this.#unsure = undefined;
  }
}

/** @param {ChatClient | GuestOptions} viewer @param {string} group @returns {LiveRoom} */
function makeRoom(viewer, group) {
  const shell = new RoomShell(viewer, group);
  const conversation = `g:${group}`;
  return {
    get: shell.state.get,
    subscribe: shell.state.subscribe,
    send: (content) => shell.send(content),
    like: () => shell.act((core) => core.like()),
    setPaused: (paused) => shell.act((core) => core.setPaused(paused)),
    recall: (seq) => shell.ask({ type: "recall", conversation, seq }),
    report: (seq, text) => shell.ask({ type: "report", conversation, seq, text }),
    moderate: (type, user, duration_ms) => shell.ask({ type, group, user, duration_ms }),
    retry: () => shell.retry(),
  };
}

/** @param {ChatClient | GuestOptions} viewer @param {string} id @returns {LiveRoom} */
export function createLiveRoom(viewer, id) {
  const group = groupOf(id);
  if (!/^[\da-f-]{36}$/.test(group)) throw new TypeError(`a room is named by its group's id, not by "${id}"`);
  if (!("request" in viewer)) checkOptions({ ...viewer, user: "guest" });
  const rooms = roomsOf.get(viewer) ?? new Map();
  roomsOf.set(viewer, rooms);
  if (!rooms.has(group)) rooms.set(group, makeRoom(viewer, group));
  return rooms.get(group);
}
