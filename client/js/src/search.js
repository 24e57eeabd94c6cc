// A search in all messages of the user, as a search field needs it: docs/build/search.md.
import { hitOf, loadedHits, searchFrame } from "./core/hits.js";
import { ask, covers, isOnline, onChange, watched } from "./watched.js";

/** @import { ChatClient, Outdated, Search, SearchHit, SearchResults } from "./types.js" */

/** After the last key. */
const REST_MS = 250;
const PAGE = 20;
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** @type {SearchResults} */
const NOTHING = { hits: [], loading: false, hasMore: false, onlyLoaded: false, partial: false, error: undefined };

/** @param {ChatClient} client @returns {Search} */
export const createSearch = (client) => new MessageSearch(client);

class MessageSearch {
  #client;
  #results = watched(NOTHING, () => this.#start());
  /** @type {import("./core/hits.js").SearchFrame | undefined} */
  #frame;
  /** Where the hits that are shown end. @type {string | undefined} */
  #cursor;
  /** Answers to an earlier round are dropped. */
  #round = 0;
  /** The history of a conversation waits behind each request, so there is only one at a time. @type {Promise<unknown>} */
  #asking = Promise.resolve();
  /** What went while answers were on their way, which may still have it. @type {Outdated[]} */
  #gone = [];
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #rest;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #expiry;

  /** @param {ChatClient} client */
  constructor(client) {
    this.#client = client;
  }

  get = this.#results.get;
  subscribe = this.#results.subscribe;

  /** @type {Search["find"]} */
  find = (query) => {
    const frame = searchFrame(this.#client, query);
    if (JSON.stringify(frame) === JSON.stringify(this.#frame)) return;
    this.#frame = frame;
    if (this.#results.isWatched()) this.#begin();
  };

  refresh = () => {
    const { loading, hits } = this.get();
    if (!loading && this.#results.isWatched() && isOnline(this.#client)) this.#begin(hits.length);
  };

  loadMore = () => {
    const { loading, hasMore, error } = this.get();
    if (loading || !(hasMore || error) || !isOnline(this.#client)) return;
    this.#results.set({ loading: true, error: undefined });
    this.#read(0);
  };

  #start() {
    const client = this.#client;
    this.#begin();
    return [
      client.on("outdated", (range) => this.#outdated(range)),
      onChange(client, client.getConnection, ({ status }) => {
        // Messages may have been recalled in the meantime.
        if (status === "online") this.#begin(this.get().onlyLoaded ? 0 : this.get().hits.length);
        else if (status === "closed" || this.get().loading) this.#begin();
      }),
      () => {
        this.#stop();
        clearTimeout(this.#expiry);
      },
    ];
  }

  #stop() {
    this.#round += 1;
    this.#cursor = undefined;
    clearTimeout(this.#rest);
  }

  /** @param {number} [replaced] So many hits stay until as many new ones are there, so that the user keeps the place. */
  #begin(replaced = 0) {
    this.#stop();
    if (!this.#frame) return this.#show(NOTHING);
    if (!isOnline(this.#client)) return this.#showLoaded();
    this.#rest = setTimeout(() => this.#read(replaced), REST_MS);
    this.#results.set({ loading: true, hasMore: false, error: undefined });
  }

  /** Reads on from the cursor. A page can be empty: only a missing cursor is the end. @param {number} replaced */
  async #read(replaced) {
    const round = this.#round;
    let hits = this.#cursor ? this.get().hits : [];
    const wanted = Math.max(hits.length + PAGE, replaced);
    this.#gone = [];
    try {
      do {
        const { hits: page, cursor, partial = false } = await this.#ask(round, wanted - hits.length);
        if (round !== this.#round) return;
        this.#cursor = cursor;
        hits = [...hits, ...page.map((/** @type {any} */ found) => hitOf(found, this.#client.user))];
        const loading = Boolean(cursor) && hits.length < wanted;
        if (!loading || !replaced) this.#show({ hits, loading, hasMore: Boolean(cursor), onlyLoaded: false, partial });
        if (!loading) return;
      } while (round === this.#round);
    } catch (error) {
      if (round === this.#round) this.#refused(error, hits);
    }
  }

  /** @param {number} round @param {number} limit @returns {Promise<any>} */
  #ask(round, limit) {
    const frame = { ...this.#frame, cursor: this.#cursor, limit };
    const answer = this.#asking.then(() => (round === this.#round ? ask(this.#client, frame) : {}));
    this.#asking = answer.catch(() => {});
    return answer;
  }

  /** @param {any} error @param {SearchHit[]} hits */
  #refused(error, hits) {
    // Also a private conversation that has not begun.
    if (error.name === "not_a_member") this.#show(NOTHING);
    else this.#show({ hits, loading: false, onlyLoaded: false, error });
  }

  #showLoaded() {
    if (this.#frame) this.#show({ ...NOTHING, hits: loadedHits(this.#client, this.#frame), onlyLoaded: true });
  }

  /** @param {Outdated} range */
  #outdated(range) {
    const { hits, loading } = this.get();
    if (range.gone && loading) this.#gone.push(range);
    if (!hits.some(({ message }) => covers(range, message))) return;
    if (range.gone) this.#show({ hits: hits.filter(({ message }) => !covers(range, message)) });
    // Only the service knows whether the new text matches.
    else this.#begin(hits.length);
  }

  /** @param {Partial<SearchResults> & { hits: SearchHit[] }} results */
  #show(results) {
    const now = this.#client.getServiceTime();
    const isThere = (/** @type {SearchHit} */ { message, expiresAt = Infinity }) =>
      expiresAt > now && !this.#gone.some((range) => covers(range, message));
    const hits = results.hits.every(isThere) ? results.hits : results.hits.filter(isThere);
    // The event `expired` can come a minute later.
    const next = hits.reduce((first, { expiresAt = Infinity }) => Math.min(first, expiresAt), Infinity);
    clearTimeout(this.#expiry);
    if (next < Infinity)
      this.#expiry = setTimeout(() => this.#show({ hits: this.get().hits }), Math.min(next - now, LONGEST_TIMER_MS));
    this.#results.set({ ...results, hits });
  }
}
