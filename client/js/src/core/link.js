/** @import { AskFrame, Positions, TellFrame } from "../types.js" */
/** @import { Challenge, Credentials, Device, Hello, Refusal, Refused, Resumed, State } from "./link-types.js" */
import { refusalOf } from "./link-ends.js";
import { Live } from "./link-live.js";
import { Patience } from "./link-patience.js";
import { Requests } from "./link-requests.js";

const FIRST_WAIT_MS = 500;
const LONGEST_WAIT_MS = 30_000;
/** A connection that held for so long was a good one: the next wait is short again. */
const STABLE_MS = 10_000;
const CREDENTIALS_MS = 30_000;
const OPEN_MS = 10_000;
const ANSWER_MS = 15_000;
const PROOF_MS = 55_000;
/** The time that is left for an attempt to connect when the page wakes. */
const WOKEN_MS = 5_000;
/** A timer that is so late shows that the page stood still. It gets time to read the waiting input. */
const LATE_MS = 250;
const READ_MS = 1_000;
/** A token is renewed so long before it ends, but not before four fifths of its life are over, and not all the time. */
const RENEW_MS = 60_000;
const RENEW_AGAIN_MS = 10_000;
/** A call that has had no request for so long is over. */
const CALL_MS = 60_000;
/** Stands for a tab in the requests of the connection itself. */
const OWN = "link";
/** With these answers the secret of a login that lasts is good for nothing any more. */
const SECRET_ENDS = ["bad_credentials", "device_logged_out"];
/** Fresh tokens refused in a row. The first may be as old as the logins that were just revoked: a token's time has seconds. */
const REFUSED_TOKENS = 3;
const PASSWORD_NEEDED = { name: "password_needed", message: "Please log in with your password." };

/** Of a login that lasts: a new one, null if the last one is good for nothing any more. @typedef {string | null | undefined} Secret */

/**
 * What the shell has to do. `open`, `credentials` and `prove` are answered by `opened`, `credentials` and `proved`.
 * @typedef {{ open: string } | { shut: true } | { transmit: string } | { credentials: true } | { prove: Challenge }
 *   | { up: Hello, resumed: Resumed, clockOffsetMs: number, url: string } | { down: Refused | undefined } | { state: State }
 *   | { frame: TellFrame } | { answer: TellFrame, tab: string } | { secret: Secret }} LinkEffect
 */

/**
 * @typedef {object} LinkOptions
 * @property {string[]} urls
 * @property {string} user
 * @property {Device} device
 * @property {boolean} [stay] A login with a password is to last on this device: `secret` is what the next one needs.
 * @property {boolean} [threads] The client knows threads. Its `hello` says so to all tabs.
 * @property {{ spreadMs: () => number }} [guest] The login is without an account. The wait keeps a crowd from acting at once.
 * @property {boolean} [hasOneToken] If it is refused, there is no use in asking for another.
 * @property {true} [toLogOut] The session ends no other one, and may only send `logout`.
 * @property {() => boolean | undefined} [isHidden] The user can see no tab of this connection.
 * @property {() => number} random From 0 to below 1.
 * @property {(epoch: number, now: number) => Positions} positions What the client holds, the most recently active first.
 * @property {() => number | undefined} since When the client last resumed, by the service's clock.
 */

/** One user's connection, from the first attempt to the last. Times are in milliseconds. */
export class Link {
  /** @type {"idle" | "waiting" | "credentials" | "opening" | "login" | "proving" | "resuming" | "online"} */
  #phase = "idle";
  /** When the phase ends by itself: with another attempt, or because nothing came. */
  #deadline = Infinity;
  /** @type {LinkEffect[]} */
  #effects = [];
  /** @type {Credentials | undefined} */
  #credentials;
  #credentialsEndAt = Infinity;
  /** No login with these has succeeded yet. */
  #freshCredentials = false;
  #refusedTokens = 0;
  #renewAt = Infinity;
  #failures = 0;
  /** Of the last failure. */
  #reason = "";
  /** The id of the login, resume, ping or refresh that has no answer yet. */
  #asked = { phase: 0, ping: 0, refresh: 0 };
  #pingedAt = 0;
  /** The deadline was put off for a late timer. That is done once, because all timers of a hidden page are late. */
  #isPutOff = false;
  #onlineAt = 0;
  /** What the node was told last. */
  #isHidden = false;
  #callEndsAt = 0;
  /** @type {Refusal | undefined} */
  #refusal;
  /** @type {Hello | undefined} */
  #session;
  /** How far the service's clock is ahead of this one. */
  #clockOffsetMs = 0;
  /** Pushed before the answer to `resume`. @type {TellFrame[]} */
  #early = [];
  #requests = new Requests();
  #live = new Live();
  #patience;

  /** @param {LinkOptions} options */
  constructor(options) {
    this.options = options;
    this.#patience = new Patience(options.urls.length);
    this.address = Math.floor(options.random() * options.urls.length);
  }

  effects() {
    return this.#effects.splice(0);
  }

  /** What a tab that joins now needs, if the connection is there. */
  present() {
    return this.#phase === "online" && this.#session
      ? { up: this.#session, resumed: this.#live.resumed(), clockOffsetMs: this.#clockOffsetMs, url: this.#url() }
      : undefined;
  }

  /** @param {number} now */
  start(now) {
    if (this.#phase !== "idle") return;
    this.#failures = 0;
    this.#refusedTokens = 0;
    this.#attempt(now);
  }

  /** @param {string} tab @param {AskFrame} frame @param {number} now */
  ask(tab, frame, now) {
    if (/^call_|_call$/.test(frame.type)) this.#callEndsAt = now + CALL_MS;
    this.#requests.push(tab, frame);
    this.#pump(now);
  }

  /** Without any the user has to enter a password. @param {Credentials | undefined} credentials @param {number} now */
  credentials(credentials, now) {
    if (!credentials) return this.#end(PASSWORD_NEEDED);
    this.#credentials = credentials;
    this.#credentialsEndAt = Infinity;
    this.#freshCredentials = true;
    if (this.#phase === "credentials") this.#open(now);
    else if (this.#phase === "online" && "token" in credentials) {
      this.#asked.refresh = this.#transmit({ type: "refresh", token: credentials.token });
    }
  }

  /** With `isFinal` the app says that asking again would not help. @param {Error & { isFinal?: boolean }} error @param {number} now */
  credentialsFailed(error, now) {
    if (this.#phase !== "credentials") this.#renewAt = now + RENEW_AGAIN_MS;
    else if (error.isFinal) this.#end({ name: error.name, message: error.message });
    else this.#lost(`no token: ${error.message}`, now);
  }

  /** @param {number} now */
  opened(now) {
    if (this.#phase === "opening") this.#login(now);
  }

  /** @param {string} proof @param {number} now */
  proved(proof, now) {
    if (this.#phase === "proving") this.#login(now, proof);
  }

  /** @param {number} code @param {number} now */
  closed(code, now) {
    const refusal = this.#refusal;
    // Some runtimes report 1002 by themselves, such as for a proxy's 502.
    const final = (code >= 4500 && code < 5000) || code === 1007 || code === 4004;
    if (final && !refusal?.retryable) return this.#end(refusal ?? refusalOf(code));
    // After a login, only a token is kept. Any other login has reached `[client] max_login_age`, and must not renew itself.
    if (code === 4003 && !refusal && !this.#credentials) {
      this.#effects.push({ secret: null });
      return this.#end(PASSWORD_NEEDED);
    }
    if (code === 4003) this.#credentials = undefined;
    this.#lost(refusal?.message ?? `the connection was lost (${code})`, now, refusal?.retry_after_ms ?? 0);
  }

  /** The connection has ended for a better one, so nothing has failed. @param {number} now */
  reconnect(now) {
    this.#leave(undefined);
    this.#attempt(now, false);
  }

  /** The network is back, somebody looks at the page, or the machine has slept. @param {number} now */
  wake(now) {
    if (this.#phase === "waiting") this.#attempt(now);
    else if (this.#phase === "online") this.#ping(now);
    else if (this.#phase !== "idle") this.#deadline = Math.min(this.#deadline, now + WOKEN_MS);
    this.#pump(now);
  }

  wakeAt() {
    return Math.min(this.#deadline, this.#phase === "online" ? this.#renewAt : Infinity);
  }

  /** @param {number} now */
  tick(now) {
    this.#pump(now);
    if (this.#phase === "online" && now >= this.#renewAt) {
      this.#renewAt = Infinity;
      this.#effects.push({ credentials: true });
    }
    if (now < this.#deadline) return;
    if (this.#phase === "waiting") this.#attempt(now);
    else if (this.#phase === "online" && !this.#asked.ping) this.#ping(now);
    else if (now > this.#deadline + LATE_MS && !this.#isPutOff) {
      this.#isPutOff = true;
      this.#deadline = now + READ_MS;
    } else {
      this.#patience.ranOut();
      this.#lost("the service does not answer", now);
    }
  }

  /** @param {TellFrame} frame @param {number} now */
  received(frame, now) {
    if (this.#phase === "online") {
      this.#patience.heard(now, this.#asked.ping && now - this.#pingedAt);
      this.#asked.ping = 0;
      this.#enter("online", now + this.#idleMs(now));
    }
    if ("re" in frame && frame.re) this.#answered(frame, frame.re, now);
    else if (frame.type === "goaway") {
      this.#failures = 0;
      this.#lost("the node is stopping", now, frame.reconnect_after_ms);
    } else if (frame.type === "error") this.#refusal = frame;
    else if (this.#phase === "online") this.#push(frame);
    else this.#early.push(frame);
    this.#pump(now);
  }

  /** @param {TellFrame} frame @param {number} re @param {number} now */
  #answered(frame, re, now) {
    if (re === this.#asked.phase) {
      this.#asked.phase = 0;
      if (frame.type === "hello") this.#welcomed(frame, now);
      else if (frame.type === "resumed") this.#online(frame, now);
      else if (frame.type === "error" && this.#phase === "login") this.#loginRefused(frame, now);
      else this.#lost("the service did not resume", now);
    } else if (re === this.#asked.refresh) {
      if (frame.type === "refreshed") this.#accepted(frame.expires_ms, now);
      else this.#renewAt = now + RENEW_AGAIN_MS;
    } else {
      const request = this.#requests.answered(re);
      if (!request || request.tab === OWN) return;
      // The node leaves this out, but the other tabs need it.
      if (frame.type === "ack" && request.frame.type === "read")
        this.#push({ type: "read_moved", conversation: frame.conversation, user: this.options.user, seq: frame.seq });
      this.#effects.push({ answer: /** @type {TellFrame} */ ({ ...frame, re: request.frame.id }), tab: request.tab });
    }
  }

  /** @param {TellFrame} frame */
  #push(frame) {
    this.#live.follow(frame);
    this.#effects.push({ frame });
  }

  /** @param {number} now */
  #attempt(now, hasFailed = this.#failures > 0) {
    const state = hasFailed ? { status: "recovering", reason: this.#reason } : { status: "connecting" };
    this.#effects.push({ state: /** @type {State} */ (state) });
    if (this.#credentials && this.#credentialsEndAt > now + OPEN_MS) return this.#open(now);
    this.#enter("credentials", now + CREDENTIALS_MS);
    this.#effects.push({ credentials: true });
  }

  /** @param {number} now */
  #open(now) {
    this.#enter("opening", now + this.#patience.stepMs(2, OPEN_MS));
    this.#refusal = undefined;
    this.#isHidden = false;
    this.#early = [];
    this.#asked = { phase: 0, ping: 0, refresh: 0 };
    this.#effects.push({ open: this.#url() });
  }

  #url() {
    const { urls } = this.options;
    return urls[this.address % urls.length];
  }

  /** @param {number} now @param {string} [proof] */
  #login(now, proof) {
    if (!this.#credentials) return;
    const { device, stay, threads, toLogOut } = this.options;
    const { factor, ...auth } = this.#credentials;
    // A password takes the node time to check, and some logins work only once.
    const isRepeatable = ("token" in auth || "stay" in auth) && !factor && !proof;
    this.#enter("login", now + (isRepeatable ? this.#patience.stepMs(3, ANSWER_MS) : ANSWER_MS));
    // A second factor and a provider's ticket are not good for the next connection, so that one needs a secret.
    const asksToStay = factor || "provider" in auth || (stay && ("password" in auth || "new_password" in auth));
    this.#asked.phase = this.#transmit({
      type: "login",
      auth,
      device,
      factor,
      proof,
      stay: asksToStay ? true : undefined,
      threads: threads || undefined,
      to_log_out: toLogOut,
      skip_group_receipts: true,
      skip_repeats: true,
    });
  }

  /** @param {Refusal} refusal @param {number} now */
  #loginRefused(refusal, now) {
    if (refusal.challenge) {
      this.#enter("proving", now + PROOF_MS);
      this.#effects.push({ prove: refusal.challenge });
      return;
    }
    // Connections that died without a word count for some seconds more.
    if (refusal.retryable || refusal.name === "too_many_sessions") {
      // The clock of the app's server is ahead. Once it is right, a new token is good at once.
      if (refusal.name === "token_not_yet_valid") this.#credentials = undefined;
      return this.#lost(refusal.message, now, refusal.retry_after_ms ?? 0);
    }
    const token = this.#credentials && "token" in this.#credentials && !this.options.hasOneToken;
    const ended = refusal.name === "token_expired" || refusal.name === "login_revoked";
    if (token && (!this.#freshCredentials || (ended && ++this.#refusedTokens < REFUSED_TOKENS))) {
      this.#credentials = undefined;
      return this.#lost(refusal.message, now, this.#freshCredentials ? 1_000 : 0);
    }
    const isSecret = this.#credentials && "stay" in this.#credentials;
    if (isSecret && SECRET_ENDS.includes(refusal.name)) this.#effects.push({ secret: null });
    this.#credentials = undefined;
    this.#end(refusal);
  }

  /** @param {Hello} hello @param {number} now */
  #welcomed({ stay: secret, ...hello }, now) {
    const { user, threads, guest, toLogOut } = this.options;
    if (guest ? !hello.guest : hello.user !== user) {
      const message = `The login is of "${hello.user}", but this client is for "${user}".`;
      // The second factor is used up, so the client for the right spelling needs what it has earned.
      const earned = this.#credentials?.factor && secret ? { secret } : {};
      return this.#end({ name: "wrong_user", message, user: hello.user, ...earned });
    }
    this.#effects.push({ secret });
    // A password may change meanwhile, so the next login asks for it again.
    if (this.#credentials && !("token" in this.#credentials)) this.#credentials = undefined;
    this.#session = { ...hello, ...(threads && { threads }) };
    this.#clockOffsetMs = hello.time_ms - now;
    this.#refusedTokens = 0;
    this.#requests.limit = hello.limits.in_flight - 2;
    this.#accepted(hello.expires_ms, now);
    if (guest || toLogOut) return this.#online(this.#live.resumed(), now);
    this.#enter("resuming", now + this.#patience.stepMs(4, ANSWER_MS));
    const have = fitting(this.options.positions(hello.epoch, now), hello.limits);
    this.#asked.phase = this.#transmit({ type: "resume", have, items: true, since_ms: this.options.since() });
  }

  /** A token is good until then, by the service's clock. @param {number | null | undefined} expiresMs @param {number} now */
  #accepted(expiresMs, now) {
    this.#freshCredentials = false;
    if (!expiresMs || !this.#session) return;
    const lifeMs = expiresMs - now - this.#clockOffsetMs;
    this.#credentialsEndAt = now + lifeMs;
    // A crowd of guests may share one token, and must not ask for the next one at once.
    const share = this.options.guest ? 1 - this.options.random() / 4 : 1;
    this.#renewAt = now + Math.max((lifeMs - RENEW_MS) * share, lifeMs * 0.8 * share, RENEW_AGAIN_MS);
  }

  /** @param {Resumed} resumed @param {number} now */
  #online(resumed, now) {
    if (!this.#session) return;
    this.#enter("online", now + this.#idleMs(now));
    this.#onlineAt = now;
    this.#patience.connected(now);
    this.#live.follow(resumed);
    const { app, node, epoch } = this.#session;
    this.#effects.push({ state: { status: "online", app, node, epoch } });
    this.#effects.push({ up: this.#session, resumed, clockOffsetMs: this.#clockOffsetMs, url: this.#url() });
    for (const frame of this.#early.splice(0)) this.#push(frame);
  }

  /** Only a user who looks or talks needs to leave a frozen node quickly. @param {number} now */
  #idleMs(now) {
    const longestMs = this.#session?.limits.heartbeat_ms ?? 20_000;
    return this.#isHidden && now > this.#callEndsAt ? longestMs : this.#patience.stepMs(2, longestMs);
  }

  /** @param {number} now */
  #ping(now) {
    if (this.#asked.ping) return;
    this.#asked.ping = this.#transmit({ type: "ping" });
    this.#pingedAt = now;
    this.#deadline = now + this.#patience.pongMs(this.#requests.isWaiting()) + this.#requests.transitMs();
  }

  /** Another attempt follows. @param {string} reason @param {number} now */
  #lost(reason, now, atLeastMs = 0) {
    if (this.#phase === "online" && now - this.#onlineAt >= STABLE_MS) this.#failures = 0;
    const { urls, random, guest } = this.options;
    const spreadMs = guest && this.#phase === "online" ? guest.spreadMs() : 0;
    const rounds = Math.floor(this.#failures / urls.length);
    const longestMs = Math.min(FIRST_WAIT_MS * 2 ** rounds, LONGEST_WAIT_MS);
    const retryAt = now + Math.max(atLeastMs, spreadMs) + Math.floor(random() * longestMs);
    this.#failures += 1;
    this.address += 1;
    this.#leave(undefined);
    this.#enter("waiting", retryAt);
    this.#reason = reason;
    this.#effects.push({ state: { status: "recovering", reason, retryAt } });
  }

  /** No attempt follows, until the next start. @param {Refused} refusal */
  #end(refusal) {
    this.#leave(refusal);
    this.#enter("idle", Infinity);
    this.#effects.push({ state: { status: "closed", reason: refusal.message ?? refusal.name, refusal } });
  }

  /** @param {Refused | undefined} final */
  #leave(final) {
    if (this.#phase !== "waiting" && this.#phase !== "credentials") this.#effects.push({ shut: true });
    if (this.#phase === "online" || final) this.#effects.push({ down: final });
    this.#requests.clear();
  }

  /** Sends the requests that may be sent now. If the node is silent while one waits, it is pinged. @param {number} now */
  #pump(now) {
    if (this.#phase !== "online") return;
    if (this.#isHidden !== Boolean(this.options.isHidden?.())) {
      this.#isHidden = !this.#isHidden;
      this.#requests.push(OWN, { id: 0, type: "set_visible", visible: !this.#isHidden });
    }
    for (let frame = this.#requests.next(); frame; frame = this.#requests.next()) {
      const text = JSON.stringify(frame);
      const isTooLarge = byteLength(text) > (this.#session?.limits.frame_bytes ?? 65_536);
      if (isTooLarge) this.#answered(tooLarge(frame.id), frame.id, now);
      else this.#effects.push({ transmit: text });
    }
    if (!this.#requests.isWaiting() || this.#asked.ping) return;
    this.#deadline = Math.min(this.#deadline, now + this.#patience.answerMs());
  }

  /** A frame of the connection's own. @param {{ type: string } & Record<string, unknown>} frame @returns {number} its id */
  #transmit(frame) {
    const id = this.#requests.takeId();
    this.#effects.push({ transmit: JSON.stringify({ id, ...frame }) });
    return id;
  }

  /** @param {typeof this.#phase} phase @param {number} deadline */
  #enter(phase, deadline) {
    this.#phase = phase;
    this.#deadline = deadline;
    this.#isPutOff = false;
  }
}

/** As many of the first positions as a frame holds. @param {Positions} positions @param {{ frame_bytes: number }} limits */
function fitting(positions, limits) {
  const have = [];
  let freeBytes = limits.frame_bytes - 1_024;
  for (const [conversation, seq] of Object.entries(positions)) {
    const position = { conversation, seq };
    freeBytes -= JSON.stringify(position).length + 1;
    if (freeBytes < 0) break;
    have.push(position);
  }
  return have;
}

/** @param {string} text */
function byteLength(text) {
  return text.length < 16_384 ? 0 : new TextEncoder().encode(text).length;
}

/** The service would end the connection over it. @param {number} re */
function tooLarge(re) {
  return /** @type {TellFrame} */ ({ type: "error", re, code: 1002, name: "frame_too_large", retryable: false });
}
