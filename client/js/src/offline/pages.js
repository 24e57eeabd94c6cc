// The newest messages of one conversation, as the offline copy has them. Pure.
import { changed } from "../core/message.js";

/** @import { Store } from "../core/store.js" */
/** It expires at `until`, by the service's clock. @typedef {import("../core/timeline.js").Line & { until?: number }} StoredLine */
/**
 * All lines from the event `first` to the event `head`. `readAt` is when the service last showed all of them.
 * @typedef {{ lines: StoredLine[], first: number, head: number, hasEarlier: boolean, readAt: number }} StoredPage
 */

export const PAGE_LINES = 30;
const PAGE_CHARACTERS = 150_000;

/** @param {StoredLine} line */
export const seqOf = ({ view }) => view.seq ?? 0;

/** @param {Store} store @param {any} event @param {number} asOf @returns {StoredLine[]} */
function linesOf(store, event, asOf) {
  // Offline it could be read again and again.
  const burns = event.burn && event.body;
  const view = store.threads.line(burns ? { ...event, body: undefined } : event);
  return view ? [{ view: { ...view, ...(burns && { notStored: true }) }, asOf, until: event.expires_ms }] : [];
}

/** @param {Store} store @param {any} answer The last page of the history. @returns {StoredPage} */
export function pageOf(store, { events, more, as_of_seq }) {
  const lines = events.flatMap((/** @type {any} */ event) => linesOf(store, event, as_of_seq));
  return trimmed({ lines, first: events[0]?.seq ?? 1, head: as_of_seq, hasEarlier: more, readAt: store.now });
}

/** @param {StoredPage} page */
function trimmed(page) {
  const lines = page.lines.slice(-PAGE_LINES);
  while (JSON.stringify(lines).length > PAGE_CHARACTERS) lines.shift();
  if (lines.length === page.lines.length) return page;
  return { ...page, lines, first: lines[0] ? seqOf(lines[0]) : page.head + 1, hasEarlier: true };
}

/**
 * The same page if `change` returns the view of each line. A line for which it returns nothing is removed.
 * @param {StoredPage} page @param {(view: any, line: StoredLine) => any} change @returns {StoredPage}
 */
export function rewritten(page, change) {
  const lines = page.lines.map((line) => ({ ...line, view: change(line.view, line) }));
  const isSame = lines.every(({ view }, place) => view === page.lines[place].view);
  return isSame ? page : { ...page, lines: lines.filter(({ view }) => view) };
}

/** @param {Store} store @param {StoredPage} page @param {any} event @param {number} asOf @returns {StoredPage} */
export function afterEvent(store, page, event, asOf) {
  const isNext = event.seq === page.head + 1;
  // What removes a text does not wait for the events before it.
  if (!isNext && !(event.seq > page.head && /^(recalled|expired|edited)$/.test(event.event))) return page;
  const target = event.target ?? (store.threads.areApart && event.thread);
  const after = rewritten(page, (view, line) =>
    view.seq === target && event.seq > line.asOf ? changed(view, event, store.user) : view,
  );
  return isNext
    ? trimmed({ ...after, lines: [...after.lines, ...linesOf(store, event, asOf)], head: event.seq })
    : after;
}

/** Up to where a reader of this page has seen everything. @param {StoredPage} page @param {number} read @param {string} user */
export function readable({ lines, first, head, hasEarlier }, read, user) {
  if (hasEarlier && first > read + 1) return read;
  const unseen = lines.find((/** @type {any} */ { view }) => view.notStored && view.seq > read && view.from !== user);
  return unseen ? seqOf(unseen) - 1 : head;
}
