import { changed, shown } from "./message.js";

/** @import { Message, ServiceError } from "../types.js" */
/** @typedef {import("./list.js").Entry} Conversation */
/** @typedef {(message: Message | undefined, error?: ServiceError) => void} Done */
/**
 * A message with all changes up to `asOf`; no `view` if there is none. While it is loaded, `waiting` has the callers and `late` the
 * changes that came meanwhile.
 * @typedef {{ view?: Message, asOf: number, waiting?: Done[], late: any[] }} Quote
 */

/** Of one conversation. */
const MOST = 500;

/** Single messages outside of a timeline, such as those that answers quote. They follow changes as long as the timeline is there. */
export class Quotes {
  #store;

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** @param {Conversation} conversation @param {number} seq */
  get(conversation, seq) {
    const { timelines, copy } = this.#store;
    const view = (timelines.line(conversation, seq) ?? copy?.line(conversation, seq))?.view;
    return view?.type === "message" ? view : conversation.timeline?.quotes.get(seq)?.view;
  }

  /** @param {Conversation} conversation @param {number} seq @param {Done} done */
  load(conversation, seq, done) {
    const here = this.get(conversation, seq);
    const quotes = conversation.timeline?.quotes ?? new Map();
    const known = quotes.get(seq);
    if (here || (known && !known.waiting)) return done(here);
    if (known) return known.waiting.push(done);
    const waiting = [done];
    /** @type {Quote} */
    const quote = { asOf: 0, waiting, late: [] };
    quotes.set(seq, quote);
    if (quotes.size > MOST) quotes.delete(quotes.keys().next().value);
    const id = conversation.view.conversation ?? conversation.id;
    const frame = { type: "history", conversation: id, after: seq - 1, before: seq + 1, limit: 1 };
    this.#store.requests.ask(frame, (answer, error) => {
      quote.waiting = undefined;
      if (answer) this.#loaded(quote, answer);
      else quotes.delete(seq);
      for (const caller of waiting) caller(quote.view, error);
    });
  }

  /** @param {Quote} quote @param {any} answer */
  #loaded(quote, { events: [event], as_of_seq }) {
    const view = event && shown(event, this.#store.user);
    if (view?.type !== "message") return;
    quote.view = view;
    quote.asOf = as_of_seq;
    for (const change of quote.late.splice(0)) this.change(quote, change);
    this.#store.people.want([view.from]);
    this.#store.version += 1;
  }

  /** @param {Quote | undefined} quote @param {any} change */
  change(quote, change) {
    if (quote?.waiting) quote.late.push(change);
    else if (quote?.view && change.seq > quote.asOf) quote.view = changed(quote.view, change, this.#store.user);
  }
}
