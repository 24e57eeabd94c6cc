// Drops the texts and the id of erased users from all that the client keeps. This begins after the login.
import { changed, DELETED_USER } from "./message.js";

/** @import { Store } from "./store.js" */
/** @typedef {import("./list.js").Entry} Conversation */

/** The service tells of an erasure a moment before its nodes destroy the key. */
const DESTRUCTION_MS = 5_000;
/** The fields of messages and changes that have ids of users. */
const IDS =
  /^(from|by|user|users|members|recalledBy|forwardedFrom|onlyTo|lastFrom|event|change|permissions|mentions|answers)$/;

/** The same object if it does not name the user. @param {any} value @param {string} user @returns {any} */
function unnamed(value, user) {
  if (Array.isArray(value)) return value.includes(user) ? value.map((one) => unnamed(one, user)) : value;
  if (typeof value !== "object") return value === user ? DELETED_USER : value;
  let result = value;
  for (const field in value) {
    const isKind = field === "event" && value.event === user;
    const after = IDS.test(field) && !isKind ? unnamed(value[field], user) : value[field];
    if (after !== value[field]) result = { ...result, [field]: after };
  }
  return result;
}

/** A message or a change without the user. @param {any} before @param {string} user */
function without(before, user) {
  if (!before) return before;
  let view = before;
  for (const { reaction, users } of before.reactions ?? []) {
    if (users.includes(user)) view = changed(view, { event: "reacted", reaction, by: user }, "");
  }
  if (view.event?.nickname && view.event.user === user)
    view = { ...view, event: { ...view.event, nickname: undefined } };
  if (view.from === user) {
    view = { ...changed(view, { event: "recalled", by: user }, ""), id: DELETED_USER + view.id.slice(user.length) };
  }
  return unnamed(view, user);
}

/** From now on, and for those whose erasure was told before. @param {Store} store */
export function forgetErased(store) {
  if (store.erasure) return;
  store.erasure = { forgetUser, rereadSoon };
  for (const [user, { name }] of store.people.profiles) if (name === DELETED_USER) forgetUser(store, user);
}

/** @param {Store} store @param {string} user */
export function forgetUser(store, user) {
  store.copy?.erase((view) => without(view, user));
  for (const conversation of store.list.all.values()) {
    const others = conversation.view.others?.filter((one) => one !== user);
    if (others?.length !== conversation.view.others?.length)
      store.list.update(conversation, { others: others?.length ? others : undefined });
    for (const place of [conversation, ...conversation.threads.values()]) {
      const { timeline, last, view } = place;
      for (const line of timeline ? [...timeline.lines, ...timeline.quotes.values()] : []) {
        const before = line.view;
        line.view = without(before, user);
        if (line.view === before) continue;
        if (before.from === user) store.outdated(conversation, before.seq, before.seq);
        store.said(place);
        rereadSoon(store, conversation);
      }
      place.last = without(last, user);
      const first = without(view.first, user);
      if (place.last !== last || first !== view.first) store.list.update(place, first && { first });
    }
  }
}

/** Only the service knows which messages a group keeps without their author. @param {Store} store @param {Conversation} conversation */
export function rereadSoon(store, conversation) {
  store.after(`erased ${conversation.id}`, DESTRUCTION_MS, () => {
    store.outdated(conversation, 0, Infinity, false);
    if (conversation.listed) store.list.ask([conversation.id]);
    if (!conversation.view.peer)
      for (const place of [conversation, ...conversation.threads.values()]) reread(store, place, 0);
  });
}

/** @param {Store} store @param {Conversation} place @param {number} after */
function reread(store, place, after) {
  const isEmptied = (/** @type {any} */ { view }) => view.seq > after && view.recalledBy === DELETED_USER;
  const seq = place.timeline?.lines.find(isEmptied)?.view.seq;
  if (!seq) return;
  store.threads.page(place, { after: seq - 1, limit: store.limits.history_page }, (answer) => {
    for (const event of answer?.events ?? []) {
      const line = store.timelines.line(place, event.seq);
      const view = event.from === DELETED_USER && store.threads.line(event, place.view.thread);
      if (view && line && line.asOf <= answer.as_of_seq) Object.assign(line, { view, asOf: answer.as_of_seq });
    }
    store.said(place);
    if (answer?.more) reread(store, place, answer.events[answer.events.length - 1]?.seq ?? Infinity);
  });
}
