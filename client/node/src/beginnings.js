/** @import { ChatClient, WireEvent } from "@campanile/client" */

const PAGE = 200;

/**
 * `since` does not cover an old conversation that came back into a full list while the bot was away: it starts at its head.
 * What lies before that is read from history.
 */
export class Beginnings {
  /** Nothing is missing in these. @type {Set<string>} */
  #whole;
  /** The first event that was told of others. @type {Map<string, number>} */
  #first = new Map();
  /** @type {Set<string>} */
  #looking = new Set();

  /** @param {string} user @param {Record<string, number>} [positions] Of an earlier run. */
  constructor(user, positions = {}) {
    this.user = user;
    this.#whole = new Set(Object.keys(positions));
  }

  /** @param {WireEvent} event */
  told({ conversation, seq }) {
    if (!this.#whole.has(conversation) && !this.#first.has(conversation)) this.#first.set(conversation, seq);
  }

  /** What can be stored: the others are to be new to a later run, too. @param {Record<string, number>} positions */
  settled(positions) {
    return Object.fromEntries(Object.entries(positions).filter(([conversation]) => !this.#looking.has(conversation)));
  }

  /**
   * The events that are missing since this time.
   *
   * @param {ChatClient} client
   * @param {number} [since_ms] Without it, the bot begins with what comes now.
   */
  async *missing(client, since_ms) {
    const found = Object.entries(client.getPositions()).filter(([conversation]) => !this.#whole.has(conversation));
    if (since_ms !== undefined) for (const [conversation] of found) this.#looking.add(conversation);
    for (const [conversation, told] of found) {
      const before = this.#first.get(conversation) ?? told + 1;
      if (since_ms !== undefined) yield* await this.#read(client, conversation, before, since_ms);
      this.#whole.add(conversation);
      this.#looking.delete(conversation);
    }
  }

  /** @param {ChatClient} client @param {string} conversation @param {number} before @param {number} since_ms */
  async #read(client, conversation, before, since_ms) {
    /** @type {WireEvent[]} */
    const events = [];
    for (let more = before > 1; more; ) {
      const ask = /** @type {const} */ ({ type: "history", conversation, after: 0, limit: PAGE });
      const page = /** @type {any} */ (await client.request({ ...ask, before: events[0]?.seq ?? before }));
      const late = page.events.filter((/** @type {WireEvent} */ event) => event.time_ms >= since_ms);
      events.unshift(...late);
      more = page.more && late.length > 0 && late.length === page.events.length;
    }
    if (conversation.startsWith("p:")) return events;
    // What was said in a group before the bot was there is not for it.
    const beginning = events.map((event) => this.#isJoining(event)).lastIndexOf(true);
    return beginning < 0 ? [] : events.slice(beginning);
  }

  /** @param {WireEvent} event */
  #isJoining(event) {
    if (event.event === "joined") return event.users.includes(this.user);
    return event.event === "group_created" && (event.by === this.user || event.members.includes(this.user));
  }
}
