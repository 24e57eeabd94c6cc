import { serviceError } from "./link-error.js";
import { voted } from "./polls.js";
import { pauseAfter, TRIES } from "./requests.js";

/** @import { PendingChange, Target } from "../types.js" */
/** @import { Refused } from "./link-types.js" */
/**
 * A whole request, as it is stored and told to other tabs. `epoch` is that of its seq. A `quiet` one is never shown. One that is `over`
 * is no longer kept.
 * @typedef {{ id: string, time: number, frame: any, epoch?: number, quiet?: boolean, late?: boolean, refusal?: Refused,
 *   over?: boolean }} Act
 */

/** A change that is answered within this time is not shown as waiting. */
const LATE_MS = 1_000;
/** Apps that do not show refusals never discard them. */
const REFUSALS_MOST = 100;
const OVER_MOST = 1_000;

/** What a request is about. Those about the same thing leave one after the other. @param {Pick<Act, "frame" | "quiet">} act */
const subjectOf = ({ frame, quiet }) => `${frame.conversation} ${quiet ? [frame.type, frame.thread] : frame.seq}`;

/**
 * Requests that outlive the page: changes of messages, and what was read or drafted without a connection. Each is safe to repeat.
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
  /** Those whose promise this tab has given. @type {Set<string>} */
  #promised = new Set();
  /** @type {PendingChange[]} */
  shown = [];
  isSender = true;

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** Changes a message. @param {string} type @param {Target} target @param {object} details */
  change(type, target, details) {
    const id = this.#add({ type, conversation: this.#store.find(target).id, ...details });
    this.#promised.add(id);
    return id;
  }

  /** Keeps a quiet request for a later page, in place of the one before. This page sends it by its usual way. @param {any} frame */
  note(frame, isNeeded = !this.#store.online) {
    const subject = subjectOf({ frame, quiet: true });
    const before = this.all.filter((act) => subjectOf(act) === subject);
    if (isNeeded) this.#add(frame, true);
    for (const act of before) this.#put({ ...act, over: true });
  }

  /** @param {any} frame @param {boolean} [quiet] */
  #add(frame, quiet) {
    const { makeId, now, epoch, online } = this.#store;
    const id = makeId();
    const time = Math.max(now, (this.all[this.all.length - 1]?.time ?? 0) + 1);
    this.#put({ id, time, frame, epoch, quiet, late: !online });
    return id;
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
      if (this.#over.has(id) || (!isEnd && this.all.some((one) => one.id === id))) continue;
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
    this.#show();
    this.next();
  }

  #show() {
    const before = this.shown;
    const shown = this.all
      .filter(({ quiet, late, refusal }) => !quiet && (late || refusal))
      .map(
        ({ id, frame, refusal }) =>
          before.find((one) => one.id === id && !one.error === !refusal) ?? {
            id,
            request: frame,
            error: refusal && serviceError(refusal),
          },
      );
    if (shown.length === before.length && shown.every((one, place) => one === before[place])) return;
    this.shown = shown;
    this.#store.version += 1;
  }

  /** @param {string} id @param {import("../types.js").ServiceError} [error] */
  #settle(id, error) {
    this.#store.timers.delete(id);
    if (this.#promised.delete(id)) this.#store.out.push({ settle: id, error });
  }

  /** Sends the first request of each subject. */
  next() {
    for (const act of this.all) {
      if (this.#maySend(act) && !this.#busy.has(subjectOf(act))) this.#send(act, 0);
    }
  }

  /** @param {Act} act */
  #maySend(act) {
    return this.#store.online && this.isSender && !act.refusal && this.all.includes(act);
  }

  /** @param {Act} act @param {number} tries */
  #send(act, tries) {
    const store = this.#store;
    const subject = subjectOf(act);
    // After a restore from a backup, the seq may be that of another message.
    if (act.frame.seq && (act.epoch ?? store.epoch) !== store.epoch) {
      return this.#refuse(act, { name: "event_not_found", code: 1321 });
    }
    this.#busy.add(subject);
    const again = () => {
      this.#busy.delete(subject);
      if (this.#maySend(act)) this.#send(act, tries + 1);
      else this.next();
    };
    /** @type {import("./requests.js").Done} */
    const done = (answer, _, refusal) => {
      if (refusal?.retryable && tries < TRIES) return store.after(act, pauseAfter(refusal, tries, store.random), again);
      this.#busy.delete(subject);
      if (answer) this.#put({ ...act, over: true });
      else if (refusal) this.#refuse(act, refusal);
      // Otherwise the connection was lost, and the tab that has the next one sends it again.
    };
    store.requests.ask(act.frame, done, false);
  }

  /** A refusal is kept if it has a typed text, or if nobody may be waiting for it. @param {Act} act @param {Refused} refusal */
  #refuse(act, refusal) {
    const isKept = !act.quiet && (act.frame.body || act.late || this.#store.now - act.time >= LATE_MS);
    this.#put({ ...act, refusal, over: !isKept });
    for (const { id } of this.all.filter((one) => one.refusal).slice(0, -REFUSALS_MOST)) this.discard(id);
  }

  /** With a connection, one that waits may be on its way. @param {string} id */
  discard(id) {
    const act = this.all.find((one) => one.id === id);
    if (!act || (this.#store.online && !act.refusal)) return;
    this.#put({ ...act, over: true, refusal: { name: "discarded", message: "The change was taken back." } });
  }

  /** The next start reads them from the storage: another tab may have sent them by then. @param {import("../types.js").ServiceError} error */
  end(error) {
    for (const id of this.#promised) this.#settle(id, error);
    this.all = [];
    this.#show();
  }
}
