// Calls between two users: carries out what calls/core.js decides.
import { CallCore } from "./calls/core.js";
import { callError } from "./calls/errors.js";
import { leftSeat, noteLeftSeat } from "./calls/left-seat.js";
import { stable } from "./core/stable.js";
import { makeId } from "./uuid.js";
import { ask, isOnline, onChange, watched } from "./watched.js";

/** @import { CallEffect, MediaNews } from "./calls/core.js" */
/** @import { Media } from "./calls/media.js" */
/** @import { CallDevices, Calls, CallsState, ChatClient } from "./types.js" */

/** @type {CallsState} */
const NOTHING = { available: false, call: undefined };

class CallShell {
  #client;
  state = watched(NOTHING, () => this.#watch());
  /** @type {CallDevices} */
  chosen = {};
  /** @type {Promise<Media | undefined> | undefined} */
  #media;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** @type {(() => void)[] | undefined} */
  #ends;

  /** @param {ChatClient} client */
  constructor(client) {
    this.#client = client;
    this.core = new CallCore(client.user, () => globalThis.crypto?.randomUUID?.() ?? makeId());
  }

  #watch() {
    if (!this.#ends) this.#listen();
    // Frameworks replace a listener by removing it first, which must not end a call.
    return [() => void setTimeout(() => this.state.isWatched() || this.#stop())];
  }

  #listen() {
    const client = this.#client;
    const leave = () => this.act(() => this.core.leave());
    const leavePage = () => {
      if (this.core.seat) noteLeftSeat(this.core.seat);
      leave();
    };
    const left = leftSeat();
    if (left) this.core.abandon(left);
    globalThis.addEventListener?.("pagehide", leavePage);
    this.#ends = [
      leave,
      () => globalThis.removeEventListener?.("pagehide", leavePage),
      client.on("call", (frame) => (frame ? this.act(() => this.core.frame(frame)) : leave())),
      onChange(client, client.getConnection, ({ status }) =>
        this.act(() => status === "closed" && this.core.forget("lost")),
      ),
    ];
    const isReady = isOnline(client) && client.supports("calls");
    this.act(() => isReady && this.core.frame({ ...client.getConnection(), type: "hello" }));
  }

  #stop() {
    for (const end of this.#ends ?? []) end();
    this.#ends = undefined;
    this.act(() => this.core.forget("lost"));
    this.act(() => this.core.dismiss());
  }

  /** Gives the core an input, and does what follows from it. @param {() => unknown} [input] */
  act(input) {
    const { core } = this;
    core.now = this.#client.getServiceTime();
    input?.();
    for (let effects = core.effects(); effects.length; effects = core.effects()) {
      for (const effect of effects) this.#do(effect);
    }
    clearTimeout(this.#timer);
    if (core.wakeAt < Infinity) this.#timer = setTimeout(() => this.act(), core.wakeAt - core.now);
    const before = this.state.get().call;
    const call = core.shown();
    // As JSON, all streams look the same.
    const isComparable = before?.localStream === call?.localStream && before?.remoteStream === call?.remoteStream;
    this.state.set({ available: this.#client.supports("calls"), call: isComparable ? stable(before, call) : call });
  }

  /** @param {CallEffect} effect */
  #do(effect) {
    if ("ask" in effect) {
      ask(this.#client, effect.ask).then(
        (answer) => this.act(() => effect.done(answer)),
        (error) => this.act(() => effect.done(undefined, error)),
      );
    } else if ("capture" in effect) this.#capture(effect.capture, effect.video);
    else if ("step" in effect) this.withMedia(({ peer }) => peer.step(effect.step, effect.configuration));
    else {
      this.withMedia((media) => media.close());
      this.#media = undefined;
    }
  }

  /** @param {string} seat @param {boolean} video */
  #capture(seat, video) {
    const tell = (/** @type {MediaNews} */ news) => this.act(() => this.core.media(seat, news));
    const loading = import("./calls/media.js").then(
      ({ Media }) => {
        const isSupported = globalThis.RTCPeerConnection && globalThis.navigator?.mediaDevices;
        return isSupported ? new Media(tell, this.chosen) : void tell({ failed: callError("calls_unsupported") });
      },
      (cause) => void tell({ failed: callError("call_failed", cause) }),
    );
    this.#media = loading;
    this.withMedia((media) => this.#media === loading && media.capture(video));
  }

  /** If there is a call. @param {(media: Media) => unknown} use */
  async withMedia(use) {
    const media = await this.#media;
    if (media) await use(media);
  }
}

/** @param {ChatClient} client @returns {Calls} */
export function createCalls(client) {
  const shell = new CallShell(client);
  const { core, state } = shell;
  return {
    get: state.get,
    subscribe: state.subscribe,
    start(user, { video = false } = {}) {
      if (!state.isWatched()) throw new TypeError("subscribe to the calls before you start one");
      const lack = isOnline(client) ? "not_switched_on" : "unavailable";
      shell.act(() => core.start(`${user}`, video, client.supports("calls") ? undefined : callError(lack)));
    },
    answer: (options) => shell.act(() => core.answer(options?.video)),
    hangUp: () => shell.act(() => core.hangUp()),
    dismiss: () => shell.act(() => core.dismiss()),
    setMuted: (muted) => void shell.withMedia((media) => media.setMuted(muted)),
    setCamera: (on) => shell.withMedia((media) => media.set("camera", on)),
    setScreen: (on) => shell.withMedia((media) => media.set("screen", on)),
    setDevices(devices) {
      Object.assign(shell.chosen, devices);
      return shell.withMedia((media) => media.switchTo(devices));
    },
  };
}
