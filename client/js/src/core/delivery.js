/** @typedef {import("./list.js").Entry} Conversation */

/** Events that wait for a hole before them. Those beyond are read again. */
const WAITING = 500;

/** Events on their way to the app: each once, and in order. */
export class Delivery {
  #store;

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** Live events begin after `live_after`. @param {Conversation} conversation @param {number} live_after */
  startAt(conversation, live_after) {
    if (conversation.held === undefined) this.skip(conversation, live_after);
    const missing = live_after - (conversation.held ?? 0);
    if (missing <= 0) return;
    conversation.known = Math.max(conversation.known, live_after);
    // Who asks for every event gets every event. Otherwise a hole matters where somebody looks, if it is no long one.
    const near = conversation.timeline && missing <= this.#store.limits.history_page;
    if (this.#store.everyEvent || near) this.#fill(conversation);
    else this.skip(conversation, live_after);
  }

  /** What lies before `seq` does not come any more. @param {Conversation} conversation @param {number} seq */
  skip(conversation, seq) {
    conversation.held = seq;
    this.#store.outbox?.held(conversation);
    this.#store.timelines.reset(conversation, seq + 1);
  }

  /** Nothing that is held counts. @param {Conversation} conversation */
  forget(conversation) {
    Object.assign(conversation, { held: undefined, filling: undefined, waiting: [], known: 0, asOf: 0 });
    this.#store.list.update(conversation, { head: 0, read: 0, peerRead: 0 });
    this.#store.timelines.reset(conversation, Number.MAX_SAFE_INTEGER);
  }

  /** @param {Conversation} conversation @param {any} event */
  live(conversation, event) {
    const { seq } = event;
    // Of a conversation that nobody announced: what lies before was never promised.
    if (conversation.held === undefined) this.startAt(conversation, seq - 1);
    const held = conversation.held ?? 0;
    if (seq <= held) return;
    conversation.known = Math.max(conversation.known, seq);
    if (seq === held + 1 && !conversation.filling) return this.#next(conversation, event);
    if (conversation.waiting.length < WAITING) conversation.waiting.push(event);
    this.#fill(conversation);
  }

  /** Reads what lies between the last event and those that wait. @param {Conversation} conversation */
  #fill(conversation) {
    if (conversation.filling) return;
    const filling = {};
    conversation.filling = filling;
    const frame = { type: "history", conversation: conversation.id, after: conversation.held };
    this.#store.requests.ask({ ...frame, limit: this.#store.limits.history_page }, (answer, _, refusal) => {
      if (conversation.filling !== filling) return;
      conversation.filling = undefined;
      if (answer) this.#filled(conversation, answer);
      // The user is no member any more, for example.
      else if (refusal && !refusal.retryable) this.skip(conversation, conversation.known);
      if ((conversation.held ?? 0) < conversation.known) this.#fill(conversation);
    });
  }

  /** @param {Conversation} conversation @param {any} answer */
  #filled(conversation, { events, head, as_of_seq }) {
    for (const event of events) this.#after(conversation, { ...event, as_of: as_of_seq });
    // Nothing is left of what was looked for.
    if (!events.length) {
      conversation.known = Math.max(conversation.held ?? 0, head);
      this.skip(conversation, conversation.known);
    }
    const { waiting } = conversation;
    conversation.waiting = [];
    for (const event of waiting) if (event.seq === (conversation.held ?? 0) + 1) this.#next(conversation, event);
  }

  /** The next event of a page, even if those before it were deleted. @param {Conversation} conversation @param {any} event */
  #after(conversation, event) {
    const next = (conversation.held ?? 0) + 1;
    if (event.seq > next) this.skip(conversation, event.seq - 1);
    if (event.seq >= next) this.#next(conversation, event);
  }

  /** @param {Conversation} conversation @param {any} event */
  #next(conversation, event) {
    const store = this.#store;
    conversation.held = event.seq;
    const { type, as_of, ...value } = event;
    store.out.push({ emit: "event", value });
    if (event.call) store.tellCalls(value);
    store.list.event(conversation, event);
    store.timelines.add(conversation, event);
    store.threads.event(conversation, event);
    store.outbox.seen(event);
    store.outbox.held(conversation);
    if (event.target) store.askUntold?.(store, conversation, event);
    if (/^(recalled|expired|edited|pinned|unpinned)$/.test(event.event))
      store.outdated(conversation, event.target, event.target, /^(recalled|expired)$/.test(event.event));
    if (event.event !== "message" || event.from === store.user || !event.body || !store.threads.belongs(event)) return;
    if (!event.imported) store.out.push({ emit: "message", value: store.shown(event, store.user) });
  }
}
