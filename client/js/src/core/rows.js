// The parts of the list that load after its first paint: they count unloaded rows, and fetch rows that events make outdated.

/** @import { Conversation, ListFilter, Target } from "../types.js" */
/** @import { Entry } from "./list.js" */
/** @import { Store } from "./store.js" */

const PAGE = 500;
/** The service cuts a list that grows beyond this, and does not say which rows have left. */
const KEPT = 2_200;
/** The minimum time between two requests for the profile of a message's author. */
const NAME_MS = 60_000;
/** Between two requests for doubtful rows. */
const LOOK_MS = 1_000;
/** A row names the other members of a group of at most this size. */
const SMALL_GROUP = 5;
/** The kinds of events, and of a group's changes, that may decide whether the user can write. */
const RIGHTS = /^((un)?muted|dissolved|role_changed|mute_all.*|rights|permissions)$/;

/** @param {Store} store */
export function askDoubtful(store) {
  const { list } = store;
  store.sparingly("look", LOOK_MS, () => {
    list.ask(list.doubtful);
    list.doubtful.clear();
  });
}

/** As in the service, what is unread or pinned leaves last. @param {Store["list"]} list @param {Entry} newest */
export function shorten(list, newest) {
  if (list.order.length <= KEPT) return;
  list.full = true;
  const quiet = list.order.filter((one) => one !== newest && !one.view.unread && !one.view.pinned);
  list.update(quiet.pop() ?? list.order[KEPT], {}, false);
}

/** Counts what is unread in the conversations that are not here, and checks the rows that are. @param {Store} store */
export function countElsewhere(store) {
  const { requests, list } = store;
  store.version += 1;
  if (!list.hasMore) list.elsewhere.clear();
  if (list.isCounted || !(list.hasMore || list.isLong)) return;
  list.isCounted = true;
  requests.ask({ type: "unread_counts" }, (answer) => {
    if (!answer) list.isCounted = false;
    else checkRows(list, answer.counts);
    if (!answer || !list.hasMore) return;
    list.full = Boolean(answer.full);
    list.elsewhere.clear();
    for (const count of answer.counts) {
      const { id, listed, view } = list.get(count.conversation);
      if (!listed && view.read < count.head) list.elsewhere.set(id, count);
    }
    askShelves(list);
    list.changed();
  });
}

/** Only its row tells whether the events of a group since it was archived are messages, or joins. @param {Store["list"]} list */
export function askShelves(list) {
  for (const [id, { head = 0 }] of list.elsewhere) {
    const row = list.get(id);
    if (id.startsWith("g:") && list.shelfOf({ ...row, answered: head }) !== list.shelfOf(row)) list.look(row);
  }
}

/**
 * A connection renews only the first rows. The counts show which of the others have changed meanwhile.
 * @param {Store["list"]} list @param {{ conversation: string, unread: number, mentions?: number }[]} counts
 */
function checkRows(list, counts) {
  const byId = new Map(counts.map((count) => [count.conversation, count]));
  for (const row of list.order) {
    const { unread = 0, mentions = 0 } = byId.get(row.id) ?? {};
    // A stale row is asked for anyway.
    if (!list.stale.has(row) && (unread !== row.unread || mentions !== row.view.mentions)) list.look(row);
  }
}

/** No event tells of a changed profile. These are the names that a row shows. @param {Store} store @param {Target} target */
export function renewNames(store, target) {
  const { peer, others = [] } = store.find(target).view;
  store.people.want([peer, ...others], true);
}

/**
 * Asks for the row if the event may change who the others are, or whether the user can write. A private message renews its author's
 * name. In a group, every member would ask for every author.
 * @param {Store} store @param {Conversation} before The row before the event. @param {any} event
 */
export function followEvent(store, before, event) {
  const { list, people, user } = store;
  if (event.event === "message") {
    if (event.from === before.peer)
      store.sparingly(`name ${event.from}`, NAME_MS, () => people.want([event.from], true));
    return;
  }
  const [kind = event.event] = Object.keys(event.change ?? {});
  // A new owner takes the role from the old one.
  const isOwn = [undefined, user].includes(event.user) || event.role === "owner";
  const isOutdated = /^(joined|left|kicked)$/.test(kind)
    ? before.members <= SMALL_GROUP + 1
    : isOwn && RIGHTS.test(kind);
  if (isOutdated) list.look(list.get(before.id));
}

/** No event tells that a mute has run out. Another reason may remain. @param {Store} store @param {Entry} conversation */
export function planWriting(store, conversation) {
  const until = conversation.view.readOnly?.until;
  const key = `writing ${conversation.id}`;
  store.timers.delete(key);
  if (!until) return;
  store.after(key, until - store.now - store.clockOffsetMs, () => {
    store.list.update(conversation, { readOnly: undefined });
    store.list.ask([conversation.id]);
  });
}

/**
 * Adds all conversations that pass a filter to the list, however old they are.
 * @param {Store} store @param {ListFilter} filter
 * @param {(value?: undefined, error?: import("../types.js").ServiceError) => void} settle
 */
export function loadPart(store, filter, settle) {
  /** @param {string} [cursor] */
  const load = (cursor) =>
    store.requests.ask({ type: "recent_conversations", ...filter, cursor, limit: PAGE }, (answer, error) => {
      for (const item of answer?.items ?? []) store.list.take(item);
      if (answer?.cursor) return load(answer.cursor);
      settle(undefined, error);
    });
  if (store.list.hasMore || store.list.loading) load();
  else settle();
}
