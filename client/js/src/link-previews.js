/** @import { Engine } from "./engine.js" */
/** @import { LinkPreview } from "./types.js" */

/** Each may have a picture of 128 KiB. */
const KEPT = 100;
/** Refusals that say that this address has no preview, however often it is asked for. */
const NONE = /^(invalid_field|frame_too_large|forbidden)$/;

/** The service fetches no more than this for a user at once, and waiting requests would hold up messages. */
const AT_ONCE = 4;

/**
 * By the client's store, which a logout replaces. Each request waits for one of `before`.
 * @type {WeakMap<object, { known: Map<string, Promise<LinkPreview | null>>, before: Promise<unknown>[] }>}
 */
const stateOf = new WeakMap();

/** @param {Engine} engine @param {string} url @returns {Promise<LinkPreview | null>} */
export function linkPreview(engine, url) {
  const { store } = engine;
  const state = stateOf.get(store) ?? { known: new Map(), before: Array(AT_ONCE).fill(Promise.resolve()) };
  stateOf.set(store, state);
  const { known, before } = state;
  if (known.has(url)) return known.get(url);
  const preview = before.shift().then(() => (engine.store === store ? ask(engine, url) : null));
  before.push(preview.catch(() => known.delete(url)));
  known.set(url, preview);
  if (known.size > KEPT) known.delete(known.keys().next().value);
  return preview;
}

/** @param {Engine} engine @param {string} url @returns {Promise<LinkPreview | null>} */
async function ask(engine, url) {
  try {
    const { preview } = await engine.settled(() => engine.store.request({ type: "link_preview", url }));
    return preview ?? null;
  } catch (error) {
    if (NONE.test(/** @type {Error} */ (error).name)) return null;
    throw error;
  }
}
