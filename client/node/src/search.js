// A node works on a search for a short time, and then answers with what it has: a page with a cursor can be short or empty.

/** As the service has it. */
const HITS_DEFAULT = 20;

/** @typedef {{ cursor?: string | null, limit?: number | null }} Place */
/**
 * @template Hit
 * @typedef {{ hits: Hit[], cursor?: string | null, partial?: boolean }} Page
 */

/**
 * Asks until there are `limit` hits, or everything is searched.
 *
 * @template Hit
 * @template {Place} Query
 * @param {(query: Query) => Promise<Page<Hit>>} ask
 * @param {Query} query
 * @param {AbortSignal} [signal]
 * @returns {Promise<{ hits: Hit[], cursor?: string, partial: boolean }>}
 */
export async function fullPage(ask, query, signal) {
  const limit = query.limit ?? HITS_DEFAULT;
  /** @type {Hit[]} */
  const hits = [];
  let { cursor } = query;
  let partial = false;
  do {
    signal?.throwIfAborted();
    const page = await ask({ ...query, cursor, limit: limit - hits.length });
    hits.push(...page.hits);
    cursor = page.cursor;
    partial ||= page.partial === true;
  } while (cursor && hits.length < limit);
  return cursor ? { hits, cursor, partial } : { hits, partial };
}

/**
 * Asks for more only when the hits so far are taken.
 *
 * @template Hit
 * @template {Place} Query
 * @param {(query: Query) => Promise<Page<Hit>>} ask
 * @param {Query} query
 * @param {AbortSignal} [signal]
 * @returns {AsyncGenerator<Hit, void, undefined>}
 */
export async function* allHits(ask, query, signal) {
  let { cursor } = query;
  do {
    signal?.throwIfAborted();
    const page = await ask({ ...query, cursor });
    yield* page.hits;
    cursor = page.cursor;
  } while (cursor);
}
