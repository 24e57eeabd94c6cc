/** @typedef {import("./list.js").Entry} Conversation */

const SAVE_MS = 1_500;
/** A crash loses no more typing than this, also of a user who never pauses. */
const UNSAVED_MS = 10_000;

/** What the user has begun to write, kept the same on all devices. A text that was sent is no draft. */
export class Drafts {
  #store;
  /** Those whose draft here is newer than any that the service was told. @type {Set<Conversation>} */
  #unsaved = new Set();

  /** Where the end of the page is noticed, a draft is saved only after a pause of this length. */
  pauseMs = 0;

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** @param {Conversation} conversation @param {string} draft */
  set(conversation, draft) {
    if (conversation.view.draft === draft) return;
    this.#store.list.update(conversation, { draft });
    this.#unsaved.add(conversation);
    this.#note(conversation);
    const key = `draft ${conversation.id}`;
    if (this.pauseMs) this.#store.timers.delete(key);
    const save = () => this.#save(conversation);
    // An empty field follows a send, and the page may be closed right after it.
    if (!draft) return save();
    this.#store.after(key, this.pauseMs || SAVE_MS, save);
    this.#store.after(`unsaved ${conversation.id}`, UNSAVED_MS, save);
  }

  /** @param {Conversation} conversation */
  #save(conversation) {
    this.#store.timers.delete(`unsaved ${conversation.id}`);
    if (!this.#store.online || !this.#unsaved.delete(conversation)) return;
    this.#note(conversation);
    const { id, view, drafts } = conversation;
    const { draft } = view;
    // Most texts are sent before they were saved.
    if (!draft && !drafts.saved.some(Boolean)) return;
    drafts.saved.push(draft);
    drafts.unanswered += 1;
    this.#store.requests.ask({ type: "mark", conversation: id, draft }, (answer, _, refusal) => {
      drafts.unanswered -= 1;
      if (refusal?.effect === "none") drafts.saved.splice(drafts.saved.lastIndexOf(draft), 1);
      // The service's older draft must not replace one that it has refused, such as a long one.
      if (refusal && draft === conversation.view.draft) this.#unsaved.add(conversation);
      if (drafts.unanswered || !answer) return;
      drafts.saved = [draft];
      drafts.sent = [];
      // It was repeated after a refusal, and so has replaced a newer one.
      if (draft !== conversation.view.draft && !this.#unsaved.has(conversation)) this.#saveNow(conversation);
    });
  }

  /** @param {Conversation} conversation */
  #saveNow(conversation) {
    this.#unsaved.add(conversation);
    this.#save(conversation);
  }

  /** Without a connection the device keeps it. @param {Conversation} conversation */
  #note({ id, view: { draft }, drafts }, isSent = false) {
    const isNews = !isSent && [draft, ...drafts.saved].some(Boolean);
    this.#store.acts.note({ type: "mark", conversation: id, draft }, isNews && !this.#store.online);
  }

  down() {
    for (const one of this.#store.list.all.values()) {
      if (this.#unsaved.has(one) || one.drafts.unanswered) this.#note(one);
    }
  }

  /** Saves all drafts now. */
  up() {
    for (const conversation of [...this.#unsaved]) this.#save(conversation);
  }

  /** The service has this draft. @param {Conversation} conversation @param {string} draft */
  received(conversation, draft) {
    const { drafts } = conversation;
    if (drafts.unanswered) return;
    drafts.saved = [draft];
    if (this.#unsaved.has(conversation)) return;
    const wasSent = drafts.sent.includes(draft);
    this.#store.list.update(conversation, { draft: wasSent ? "" : draft });
    if (wasSent) this.#saveNow(conversation);
  }

  /**
   * Empties the draft if a message has its text. Returns the drafts that the service may still have of it: they are stored with the
   * message, in case the page is closed before the service hears of either.
   * @param {Conversation} conversation
   * @param {unknown} text
   */
  sending(conversation, text) {
    if (typeof text === "string" && text.trim() === conversation.view.draft.trim()) this.set(conversation, "");
    if (!conversation.view.draft) this.#note(conversation, true);
    return conversation.view.draft ? [] : conversation.drafts.saved.filter(Boolean);
  }

  /** A message of a page that is gone was made of these drafts. @param {Conversation} conversation @param {string[]} texts */
  inherited(conversation, texts) {
    conversation.drafts.sent.push(...texts);
    if (texts.includes(conversation.view.draft)) this.set(conversation, "");
  }
}
