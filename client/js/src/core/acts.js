import { serviceError } from "./link-error.js";
import { voted } from "./polls.js";
import { DISCARDED } from "./requests.js";
import { stable } from "./stable.js";

/** @import { PendingChange, PendingRequest, ServiceError, Target } from "../types.js" */
/** @import { Refused } from "./link-types.js" */
/** @import { Done } from "./requests.js" */
/**
 * A whole request, as it is stored and told to other tabs. `epoch` is that of its seq. A `quiet` one is never shown. One that was `tried`
 * may have reached the service, and one that is `over` is no longer kept.
 * @typedef {{ id: string, time: number, frame: any, epoch?: number, quiet?: boolean, late?: boolean, refusal?: Refused,
 *   tried?: boolean, over?: boolean }} Act
 */

/** A change that is answered within this time is not shown as waiting. */
const LATE_MS = 1_000;
/** Apps that do not show refusals never discard them. */
const REFUSALS_MOST = 100;
const OVER_MOST = 1_000;
/** Those of messages, which are all that `getPendingChanges` lists. */
const CHANGES = /^(edit|recall|react|pin|vote|close_poll)$/;

/** @param {any} frame @returns {string | undefined} */
const conversationOf = (frame) => (frame.group ? `g:${frame.group}` : frame.conversation);

/** Changes of membership and marks leave after the earlier messages of their conversation. @param {Act} act */
const followsMessages = ({ frame, quiet }) => frame.group || (frame.type === "mark" && !quiet);

/** What a request is about. Those about the same thing leave one after the other. @param {Pick<Act, "frame" | "quiet">} act */
const subjectOf = ({ frame, quiet }) =>
  `${conversationOf(frame) ?? frame.folder} ${quiet ? [frame.type, frame.thread] : frame.seq}`;

/**
 * Requests that outlive the page: what the user changes, and what was read or drafted without a connection. Each is safe to repeat.
 * All tabs know all of them, and one tab sends them, so the user's last word counts wherever it was said.
 */
export class Acts {
  #store;
  /** Oldest first. @type {Act[]} */
  all = [];
  /** A slow reading of the storage must not bring these back. @type {Set<string>} */
  #over = new Set();
  /** Subjects with a request on its way. @type {Set<string>} */
  #busy = new Set();
  /** Who in this tab waits for the end of each. @type {Map<string, (error?: ServiceError) => void>} */
  #promised = new Map();
  /** @type {PendingRequest[]} */
  requests = [];
  /** @type {PendingChange[]} */
  shown = [];

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** Returns the id of a promise of `value`. @param {any} frame @param {unknown} [value] */
  ask(frame, value) {
    const { id, settle } = this.#store.promise();
    this.add(frame, (error) => settle(value, error));
    return id;
  }

  /** A request about one conversation. @param {string} type @param {Target} target @param {object} details */
  change(type, target, details) {
    return this.ask({ type, conversation: this.#store.find(target).id, ...details });
  }

  /** Keeps a quiet request for a later page, in place of the one before. This page sends it by its usual way. @param {any} frame */
  note(frame, isNeeded = !this.#store.online) {
    const subject = subjectOf({ frame, quiet: true });
    const before = this.all.filter((act) => subjectOf(act) === subject);
    if (isNeeded) this.add(frame);
    for (const act of before) this.#put({ ...act, over: true });
  }

  /** Without `done`, the action is marked quiet. @param {any} frame @param {(error?: ServiceError) => void} [done] */
  add(frame, done) {
    const { makeId, now, epoch, online, outbox } = this.#store;
    const id = makeId();
    const time = Math.max(now, (this.all[this.all.length - 1]?.time ?? 0) + 1);
    if (done) this.#promised.set(id, done);
    /** @type {Act} */
    const act = { id, time, frame, epoch, quiet: !done, late: !online };
    if (followsMessages(act)) act.time = Math.max(time, outbox.lastTime + 1);
    this.#put(act);
  }

  /** @param {Act} act */
  #isBehindMessage(act) {
    return (
      followsMessages(act) &&
      [...this.#store.outbox.all.values()].some(
        ({ stored }) => !stored.error && stored.time < act.time && stored.conversation === conversationOf(act.frame),
      )
    );
  }

  /** Whether a message waits for an earlier change of its group's members. @param {import("./outbox.js").Stored} stored */
  holds(stored) {
    return this.all.some(
      (act) =>
        act.frame.group && !act.refusal && act.time < stored.time && stored.conversation === conversationOf(act.frame),
    );
  }

  /** @param {Act} act */
  #put(act) {
    this.#store.out.push({ act });
    this.take([act]);
  }

  /** From this tab, another one, or the storage. @param {Act[]} acts */
  take(acts) {
    const store = this.#store;
    for (const act of acts) {
      const { id, frame, refusal, over } = act;
      const isEnd = over || refusal;
      const known = this.all.find((one) => one.id === id);
      if (known) known.tried ||= act.tried;
      if (frame.group) store.outbox.lastTime = Math.max(store.outbox.lastTime, act.time);
      if (this.#over.has(id) || (known && !isEnd)) continue;
      this.all = this.all.filter((one) => one.id !== id);
      if (over) this.#over.add(id);
      else this.all.push(act);
      if (this.#over.size > OVER_MOST) this.#over.delete([...this.#over][0]);
      if (over && !refusal && frame.type === "vote") voted(store, frame);
      if (isEnd) this.#settle(id, refusal && serviceError(refusal));
      else if (!act.late) {
        store.after(id, LATE_MS, () => {
          act.late = true;
          this.#show();
        });
      }
    }
    this.all.sort((a, b) => a.time - b.time);
    this.next();
    for (const { frame } of acts) if (frame.group) store.outbox.next(store.conversation(`g:${frame.group}`));
  }

  #show() {
    const before = this.requests;
    const requests = this.all
      .filter(({ quiet, late, refusal }) => !quiet && (late || refusal))
      .map(({ id, frame, refusal, tried }) =>
        stable(
          before.find((one) => one.id === id),
          { id, request: frame, error: refusal && serviceError(refusal), cancellable: !tried && !refusal },
        ),
      );
    this.requests = stable(before, requests);
    if (this.requests === before) return;
    this.shown = stable(
      this.shown,
      /** @type {PendingChange[]} */ (requests.filter(({ request }) => CHANGES.test(request.type))),
    );
    this.#store.version += 1;
  }

  /** @param {string} id @param {ServiceError} [error] */
  #settle(id, error) {
    this.#store.timers.delete(id);
    this.#promised.get(id)?.(error);
    this.#promised.delete(id);
  }

  /** Sends the first request of each subject. */
  next() {
    const { online, isSender, out, requests } = this.#store;
    const held = new Set();
    for (const act of this.all) {
      // A refusal may come at once, and end this one meanwhile.
      if (act.refusal || !this.all.includes(act)) continue;
      const subject = subjectOf(act);
      if (this.#isBehindMessage(act)) held.add(subject);
      if (!online || !isSender || held.has(subject) || this.#busy.has(subject)) continue;
      const { epoch, tried: again } = act;
      this.#busy.add(subject);
      act.tried = true;
      if (!again && !act.quiet) out.push({ act });
      /** @type {Done} */
      const done = (answer, _, refusal) => {
        this.#busy.delete(subject);
        if (answer) this.#put({ ...act, over: true });
        else if (refusal) this.#refuse(act, refusal);
        // Otherwise the connection was lost, and the tab that has the next one sends it again.
      };
      /** @param {any} frame @param {Done} done */
      const ask = (frame, done) => requests.ask(frame, done, false, { epoch, again, insists: true });
      if (act.frame.changes) this.#store.connected?.sendProfile(this.#store, act.frame.changes, ask, done);
      else ask(act.frame, done);
    }
    this.#show();
  }

  /** A refusal is kept if it has a typed text, or if nobody may be waiting for it. @param {Act} act @param {Refused} refusal */
  #refuse(act, refusal) {
    const isKept = !act.quiet && (act.frame.body || act.late || this.#store.now - act.time >= LATE_MS);
    this.#put({ ...act, refusal, over: !isKept });
    for (const { id } of this.all.filter((one) => one.refusal).slice(0, -REFUSALS_MOST)) this.discard(id);
  }

  /** Returns false if it may have left, which another tab that sends tells only a moment later. @param {string} id */
  discard(id) {
    const act = this.all.find((one) => one.id === id);
    if (!act || (!act.refusal && (act.tried || (this.#store.online && !this.#store.isSender)))) return false;
    this.#put({ ...act, over: true, refusal: DISCARDED });
    return true;
  }

  /** The next start reads them from the storage: another tab may have sent them by then. @param {ServiceError} error */
  end(error) {
    for (const id of this.#promised.keys()) this.#settle(id, error);
    this.all = [];
    this.#show();
  }
}
