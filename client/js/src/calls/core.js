// One tab's part in calls. Pure. Inputs only change what is known; `effects` then derives what is still to be done, so nothing
// depends on the order in which answers and events arrive. Times are by the service's clock.
import { conversationId } from "../core/ids.js";
import { PASSING } from "../core/passing.js";
import { callError } from "./errors.js";
import { KnownCalls, moveOn } from "./known.js";
import { NOTHING_SENT, Route } from "./route.js";

/** @import { Call, CallEnd } from "../types.js" */
/** @import { KnownCall } from "./known.js" */
/** @import { SignalItem } from "./signals.js" */
/** @typedef {(answer: any, error?: Error) => void} Answered */
/**
 * @typedef {{ ask: any, done: Answered } | { capture: string, video: boolean } | { release: true }
 *   | { step: SignalItem, configuration: RTCConfiguration }} CallEffect
 */
/**
 * What the media tell. `shown` is for the app, `signal` for the other seat.
 * @typedef {{ captured: true } | { failed: Error } | { shown: Partial<Call> } | { signal: SignalItem }
 *   | { state: RTCPeerConnectionState }} MediaNews
 */
/**
 * @typedef {object} Seat
 * @property {string} id
 * @property {Omit<Call, "phase">} shown
 * @property {Route} route
 * @property {Record<string, number>} askAt By type, when a request may be sent again.
 * @property {{ at: number, error: string }} deadline Until the service has confirmed the seat.
 * @property {boolean} [isCaptured]
 * @property {boolean} [isCallee]
 * @property {KnownCall} [call]
 * @property {RTCIceServer[]} [servers]
 */

const RING_MS = 45_000;
const RENEW_MS = 60_000;
/** The service ends a call that nobody answers. A caller who does not hear of that gives up so much later. */
const GRACE_MS = 10_000;
const PERMISSION_MS = 60_000;
const CONFIRM_MS = 20_000;
/** If both call at once, the other's call may arrive after the refusal of one's own. */
const CROSSING_MS = 3_000;
const RETRY_MS = 1_000;

/** @param {string} conversation @param {string} peer @param {boolean} video */
function blank(conversation, peer, video) {
  return { conversation, peer, video, local: NOTHING_SENT, remote: NOTHING_SENT, devices: {} };
}

export class CallCore {
  /** The shell sets it before each input. */
  now = 0;
  /** When `effects` has to be called again. */
  wakeAt = Infinity;
  #user;
  #makeId;
  #known = new KnownCalls();
  /** @type {Seat | undefined} */
  #seat;
  /** A request may still win one of these seats, and nobody would sit in it. @type {Map<string | undefined, { lost: boolean }>} */
  #left = new Map();
  /** @type {Pick<Seat, "call" | "shown"> | undefined} */
  #ended;
  #list = { askAt: { calls: Infinity } };
  /** @type {number | undefined} */
  #epoch;
  /** @type {CallEffect[]} */
  #out = [];

  /** @param {string} user @param {() => string} makeId */
  constructor(user, makeId) {
    this.#user = user;
    this.#makeId = makeId;
  }

  /** `hello`, `call_signal`, or an event with a call. @param {any} frame */
  frame(frame) {
    if (frame.type === "hello") this.#connected(frame.epoch);
    else if (frame.call) this.#learn(frame);
    else if (frame.seat === this.#seat?.id) this.#seat?.route.receive(frame.body);
  }

  /** @param {number} epoch */
  #connected(epoch) {
    // A restored service uses its seqs again.
    if (epoch !== (this.#epoch ?? epoch)) this.forget("lost");
    this.#epoch = epoch;
    this.#list.askAt.calls = 0;
    // The new connection gets signals only once it has named the seat.
    if (this.#seat) this.#seat.askAt.renew_call = 0;
  }

  /** @param {any} event */
  #learn(event) {
    const call = this.#known.learn(event);
    const seat = this.#seat;
    if (seat && call.from === this.#user && call.callerSeat === seat.id) seat.call ??= call;
  }

  /** Nothing that is known counts any more. @param {CallEnd} reason */
  forget(reason) {
    this.#leave({ reason });
    this.#known = new KnownCalls();
  }

  /** @param {string} peer @param {boolean} video @param {Error} [refusal] Why no call can be made. */
  start(peer, video, refusal) {
    if (this.#seat) return;
    const shown = blank(conversationId(this.#user, { user: peer }), peer, video);
    this.#ended = refusal && { shown: { ...shown, error: refusal } };
    if (refusal) return;
    const deadline = { at: this.now + PERMISSION_MS, error: "microphone_refused" };
    this.#seat = { id: this.#makeId(), shown, route: new Route(true), askAt: {}, deadline };
    this.#out.push({ capture: this.#seat.id, video });
  }

  /** To answer is to call somebody who is calling. @param {boolean} [video] */
  answer(video) {
    const [call] = this.#ringing();
    if (call?.from) this.start(call.from, video ?? call.record.video);
  }

  hangUp() {
    const [call] = this.#ringing();
    if (this.#seat) this.leave();
    else if (call) call.declined = { busy: false };
  }

  /** Ends the call in which this tab sits. One that only rings goes on for other devices. */
  leave() {
    const { call, isCallee } = this.#seat ?? {};
    // `end_call` would also end a call that another device has answered first.
    if (call && isCallee) call.declined = { busy: false };
    const unanswered = isCallee ? "declined" : "cancelled";
    this.#leave({ reason: call?.record.state === "active" ? "completed" : unanswered });
  }

  /** The id of this tab's seat, if it has one. */
  get seat() {
    return this.#seat?.id;
  }

  /** Ends the call of a seat that an earlier page has left, if that call is still open. @param {string} id */
  abandon(id) {
    this.#left.set(id, { lost: false });
  }

  dismiss() {
    this.#ended = undefined;
  }

  /** @param {string} id The seat for which the media were captured. @param {MediaNews} news */
  media(id, news) {
    const seat = this.#seat;
    if (seat?.id !== id) return;
    if ("failed" in news) this.#fail(news.failed);
    else if ("signal" in news) seat.route.signals.send(news.signal);
    else if ("state" in news) seat.route.changed(news.state, this.now);
    else if ("shown" in news) {
      seat.shown = { ...seat.shown, ...news.shown };
      if (news.shown.local) seat.route.signals.send({ type: "sending", ...news.shown.local });
    } else {
      seat.isCaptured = true;
      seat.deadline = { at: this.now + CONFIRM_MS, error: "unavailable" };
    }
  }

  /** @returns {Call | undefined} */
  shown() {
    if (this.#seat) {
      const { shown, call, route, isCallee } = this.#seat;
      const phase = isCallee || call?.record.state === "active" ? route.phase : "calling";
      return { ...shown, phase, seq: call?.seq, answeredAt: call?.record.answered_ms, remote: route.remote };
    }
    if (this.#ended) {
      const { shown, call } = this.#ended;
      const reason = call?.record.reason ?? shown.reason;
      return { ...shown, phase: "ended", seq: call?.seq, answeredAt: call?.record.answered_ms, reason };
    }
    const [call] = this.#ringing();
    if (!call?.from) return undefined;
    const { conversation, from, record, seq, error } = call;
    return { ...blank(conversation, from, record.video), phase: "ringing", seq, error };
  }

  /** The shell calls it after each input, and at `wakeAt`, until it returns none. */
  effects() {
    this.wakeAt = Infinity;
    if (this.#seat) this.#advance(this.#seat);
    for (const call of this.#ringing()) {
      this.#ended = undefined;
      if (this.#seat && this.#seat.call !== call) call.declined = { busy: true };
    }
    const open = this.#known.open();
    for (const call of open) {
      const { conversation, seq, record, declined } = call;
      const left = this.#left.get(call.from === this.#user ? call.callerSeat : record.seat);
      if (left) this.#ask(call, { type: "end_call", conversation, seq, ...left });
      else if (declined && record.state === "ringing") {
        this.#ask(call, { type: "decline_call", conversation, seq, ...declined });
      }
    }
    this.#ask(this.#list, { type: "calls" }, (answer) => {
      if (!answer) return;
      for (const call of open) call.isUnlisted = true;
      for (const event of answer.calls) if (event.call) this.#learn(event);
    });
    return this.#out.splice(0);
  }

  /** @param {number} at */
  #isDue = (at) => {
    if (at > this.now) this.wakeAt = Math.min(this.wakeAt, at);
    return at <= this.now;
  };

  /** The oldest comes first, so that a second call does not slip under the user's finger. */
  #ringing() {
    return this.#known
      .open()
      .filter(({ from, declined, isUnlisted }) => from !== this.#user && !declined && !isUnlisted)
      .filter(({ record }) => record.state === "ringing" && !this.#isDue(record.started_ms + RING_MS))
      .sort((a, b) => a.record.started_ms - b.record.started_ms);
  }

  /**
   * Sends a request once, and again after a failure that passes, if it is still wanted then.
   * @param {{ askAt: Record<string, number> }} owner @param {any} frame @param {Answered} [answered]
   */
  #ask({ askAt }, frame, answered) {
    const { type } = frame;
    if (!this.#isDue(askAt[type] ?? 0)) return;
    askAt[type] = Infinity;
    /** @type {Answered} */
    const done = (answer, error) => {
      const cannotStart = type === "start_call" && (error?.name === "rate_limited" || error?.name === "offline");
      if (error && PASSING.test(error.name) && !cannotStart) askAt[type] = this.now + RETRY_MS;
      else answered?.(answer, error);
    };
    this.#out.push({ ask: frame, done });
  }

  /** @param {Seat} seat */
  #advance(seat) {
    const incoming = this.#ringing().find(({ conversation }) => conversation === seat.shown.conversation);
    if (incoming && !seat.call) this.#takeIncoming(seat, incoming);
    const { call, isCallee, deadline } = seat;
    const { state, seat: answering, started_ms, reason } = call?.record ?? {};
    if (isCallee && answering && answering !== seat.id) return this.#leave();
    if (reason === "lost") return this.#lose(seat);
    if (state === "ended") return this.#leave({ reason: answering ? "completed" : "missed" });
    if (call && state === "active") return this.#converse(seat, call);
    if (call && !isCallee) {
      const isOver = this.#isDue(started_ms + RING_MS + GRACE_MS);
      return isOver ? this.#leave({ reason: "missed" }) : this.#hold(seat, call);
    }
    if (this.#isDue(deadline.at)) return this.#fail(callError(deadline.error));
    // Nobody is rung, and no other device is silenced, before the microphone works.
    if (seat.isCaptured) return call ? this.#askToAnswer(seat, call) : this.#askToStart(seat);
  }

  /** @param {Seat} seat @param {KnownCall} call */
  #takeIncoming(seat, call) {
    Object.assign(seat, { call, isCallee: true, route: new Route(false) });
    seat.shown = { ...seat.shown, video: call.record.video };
    if (!seat.isCaptured) return;
    seat.route.signals.send({ type: "sending", ...seat.shown.local });
    seat.deadline = { at: this.now + CONFIRM_MS, error: "unavailable" };
  }

  /** @param {Seat} seat */
  #askToStart(seat) {
    const { conversation, peer, video } = seat.shown;
    this.#ask(seat, { type: "start_call", user: peer, client_msg_id: seat.id, video }, (answer, error) => {
      if (answer?.seq) {
        const call = { state: "ringing", started_ms: this.now };
        this.#learn({ conversation, seq: answer.seq, from: this.#user, client_msg_id: seat.id, call });
      }
      if (!error || seat !== this.#seat || seat.call) return;
      if (error.name !== "call_in_progress") return this.#fail(error);
      seat.deadline = { at: this.now + CROSSING_MS, error: error.name };
      this.#list.askAt.calls = 0;
    });
  }

  /** @param {Seat} seat @param {KnownCall} call */
  #askToAnswer(seat, call) {
    const { conversation, seq } = call;
    this.#ask(seat, { type: "answer_call", conversation, seq, seat: seat.id }, (_, error) => {
      if (!error) moveOn(call, { state: "active", seat: seat.id, answered_ms: call.record.answered_ms ?? this.now });
      else if (error.name === "call_taken") moveOn(call, { state: "active", seat: call.record.seat ?? "another" });
      else if (error.name === "call_ended") moveOn(call, { state: "ended" });
      else if (seat === this.#seat) this.#fail(error);
    });
  }

  /** Keeps the seat, and a password for the relay that a restart can use. @param {Seat} seat @param {KnownCall} call */
  #hold(seat, call) {
    const { conversation, seq } = call;
    seat.askAt.renew_call ??= this.now + RENEW_MS;
    this.#ask(seat, { type: "renew_call", conversation, seq, seat: seat.id }, (_, error) => {
      seat.askAt.renew_call = this.now + RENEW_MS;
      if (/^(call_ended|event_not_found)$/.test(error?.name ?? "")) moveOn(call, { state: "ended" });
      else if (error && seat === this.#seat) this.#fail(error);
    });
    this.#ask(seat, { type: "call_servers", conversation, seq }, (answer) => {
      // A node that lags behind does not know the call yet.
      seat.askAt.call_servers = this.now + (answer ? Math.max(RENEW_MS, (answer.until_ms - this.now) / 2) : RETRY_MS);
      if (answer) seat.servers = answer.servers;
    });
  }

  /** @param {Seat} seat @param {KnownCall} call */
  #converse(seat, call) {
    const { route, servers: iceServers } = seat;
    const { conversation, seq, record } = call;
    if (!route.advance(this.now, this.#isDue)) return this.#lose(seat);
    this.#hold(seat, call);
    const iceTransportPolicy = record.relay_only ? "relay" : "all";
    for (const step of iceServers ? route.steps.splice(0) : []) {
      this.#out.push({ step, configuration: { iceServers, iceTransportPolicy, bundlePolicy: "max-bundle" } });
    }
    const body = route.signals.next(this.now, this.#isDue);
    if (body) this.#out.push({ ask: { type: "call_signal", conversation, seq, seat: seat.id, body }, done() {} });
  }

  /** Both sides name the cause, whichever of them gave up first. @param {Seat} seat */
  #lose({ route, servers }) {
    const error = callError(route.isDescribed && servers ? "no_route" : "call_failed");
    this.#leave({ reason: "lost", error: route.phase === "connecting" ? error : undefined });
  }

  /** A call that this tab could not answer goes on ringing. @param {Error} error */
  #fail(error) {
    const call = this.#seat?.call;
    if (call) call.error = error;
    this.#leave({ error, reason: call?.record.state === "active" ? "lost" : undefined });
  }

  /** @param {Pick<Call, "reason" | "error">} [end] Without it nothing is shown. */
  #leave(end) {
    if (!this.#seat) return;
    const { id, call, shown } = this.#seat;
    this.#seat = undefined;
    this.#left.set(id, { lost: end?.reason === "lost" || Boolean(end?.error) });
    this.#ended = end && { call, shown: { ...blank(shown.conversation, shown.peer, shown.video), ...end } };
    this.#out.push({ release: true });
  }
}
