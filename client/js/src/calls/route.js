// Finds a route for the media, and another one when the network changes. Pure. Only the caller offers, so offers never cross.
import { Signals } from "./signals.js";

/** @import { IsDue, SignalItem } from "./signals.js" */

const CONNECT_MS = 30_000;
/** It is longer than the longest pause between attempts to reach the service, which a restart needs. */
const RECONNECT_MS = 45_000;
/** Most interruptions pass by themselves. */
const FIRST_RESTART_MS = 2_000;
const RESTART_MS = 10_000;

export const NOTHING_SENT = { muted: false, camera: false, screen: false };

export class Route {
  signals = new Signals();
  /** @type {"connecting" | "connected" | "reconnecting"} */
  phase = "connecting";
  remote = NOTHING_SENT;
  /** What the peer connection has to do, in this order. @type {SignalItem[]} */
  steps = [];
  /** The other seat's description has come. */
  isDescribed = false;
  #isCaller;
  #awaitsAnswer = false;
  /** After a long interruption, Firefox calls a restarted connection "connected" but sends nothing. So a second attempt replaces it. */
  #wantsFresh = false;
  #offeredFresh = false;
  #offeredAt = -Infinity;
  #offerAt;
  /** @type {number | undefined} */
  #giveUpAt;

  /** @param {boolean} isCaller */
  constructor(isCaller) {
    this.#isCaller = isCaller;
    this.#offerAt = isCaller ? 0 : Infinity;
  }

  /** @param {unknown} body */
  receive(body) {
    for (const item of this.signals.receive(body)) {
      const { type, muted, camera, screen } = item;
      if (type === "sending") this.remote = { muted: muted === true, camera: camera === true, screen: screen === true };
      else if (type === "candidate" && item.candidate) this.steps.push(item);
      else if (type === "restart" && this.#isCaller) this.#restart(item.fresh === true);
      else if (this.#isCaller ? type === "answer" && this.#awaitsAnswer : type === "offer") {
        this.#awaitsAnswer = false;
        this.isDescribed = true;
        this.steps.push(item);
      }
    }
  }

  /** @param {boolean} fresh */
  #restart(fresh) {
    this.#wantsFresh ||= fresh;
    if (fresh && !this.#offeredFresh) this.#offerAt = 0;
    // A request that has crossed an offer is served by that one.
    else if (!this.#awaitsAnswer) this.#offerAt = Math.min(this.#offerAt, this.#offeredAt + RESTART_MS);
  }

  /** @param {RTCPeerConnectionState} state @param {number} now */
  changed(state, now) {
    if (state === "connected") {
      this.phase = "connected";
      this.#giveUpAt = Infinity;
      this.#offerAt = Infinity;
      this.#wantsFresh = false;
    } else if (/^(disconnected|failed|closed)$/.test(state)) {
      if (this.#offerAt === Infinity) this.#offerAt = now + FIRST_RESTART_MS;
      if (this.phase !== "connected") return;
      this.phase = "reconnecting";
      this.#giveUpAt = now + RECONNECT_MS;
    }
  }

  /** While the call is active. False if it is time to give up. @param {number} now @param {IsDue} isDue */
  advance(now, isDue) {
    this.#giveUpAt ??= now + CONNECT_MS;
    if (!this.#awaitsAnswer && isDue(this.#offerAt)) {
      const fresh = this.#wantsFresh;
      // The first attempt has all the time, unless it fails: a restart would throw its progress away.
      this.#offerAt = fresh || (this.isDescribed && this.phase !== "connected") ? now + RESTART_MS : Infinity;
      this.#offeredAt = now;
      this.#offeredFresh = fresh;
      this.#wantsFresh = this.phase !== "connected";
      this.#awaitsAnswer = this.#isCaller;
      if (this.#isCaller) this.steps.push({ type: "make_offer", fresh });
      else this.signals.send({ type: "restart", fresh });
    }
    return !isDue(this.#giveUpAt);
  }
}
