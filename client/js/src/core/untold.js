// Asks for what the change of a message does not tell: whom an edited one mentions, and whether it moves its conversation up.
// This begins after the first paint.
import { shown } from "./message.js";
import { stable } from "./stable.js";

/** @import { Message } from "../types.js" */
/** @import { Store } from "./store.js" */
/** @typedef {import("./list.js").Entry} Conversation */

/** A page that is on its way may be older than the edit, so the message is read once more after this time. */
const PAGE_MS = 250;
/** Only the order depends on it, so many reactions share one request for the row. */
const ORDER_MS = 3_000;

/** @param {Store} store @param {Conversation} conversation @param {any} change */
export function askUntold(store, conversation, change) {
  const { list, threads, timelines } = store;
  askMentions(store, conversation, change);
  // A message that is not held here was taken for an answer in a thread, which moves nothing.
  const isAnswer = [...conversation.threads.values()].some((thread) => timelines.line(thread, change.target));
  const isOnTop = list.order.find(({ view }) => view.pinned === conversation.view.pinned) === conversation;
  if (threads.isAside(conversation, change) && !isAnswer && !isOnTop)
    store.after(`order ${conversation.id}`, ORDER_MS, () => list.look(conversation));
}

/** @param {Store} store @param {Conversation} conversation @param {any} change */
export function askMentions(store, conversation, change) {
  if (change.event === "edited" && mayMention(store, conversation, change))
    rereadMentions(store, conversation, change.target);
}

/** @param {Conversation} conversation @returns {Conversation[]} */
const placesIn = (conversation) => [conversation, ...conversation.threads.values()];

/** @param {Conversation} place */
const isLoading = ({ timeline }) => timeline?.loading;

/** Most edits concern no mention, and all members would ask about each. @param {Store} store @param {Conversation} conversation @param {any} change */
function mayMention(store, conversation, { target, body }) {
  /** @param {Conversation} place @returns {any[]} */
  const copies = (place) => [store.quotes.get(place, target), place.last, place.view.first];
  /** @param {Conversation} place */
  const did = (place) => isLoading(place) || copies(place).some((copy) => copy?.seq === target && copy.mentions);
  return /[@＠]/.test(body?.text ?? "") || placesIn(conversation).some(did);
}

/** Reads the mentions of an edited message, if the client holds it. @param {Store} store @param {Conversation} conversation @param {number} seq */
function rereadMentions(store, conversation, seq) {
  /** @param {Conversation} place */
  const holds = (place) =>
    isLoading(place) || store.quotes.get(place, seq) || place.last?.seq === seq || place.view.first?.seq === seq;
  if (!placesIn(conversation).some(holds)) return;
  const frame = { type: "history", conversation: conversation.id, after: seq - 1, before: seq + 1, limit: 1 };
  store.requests.ask(frame, (answer) => {
    const told = answer?.events[0] && shown(answer.events[0], store.user);
    if (told?.type !== "message") return;
    for (const place of placesIn(conversation)) take(store, place, told);
    store.people.want(told.mentions?.users ?? []);
    if (placesIn(conversation).some(isLoading))
      store.after(`edited ${conversation.id} ${seq}`, PAGE_MS, () => rereadMentions(store, conversation, seq));
  });
}

/** @param {Store} store @param {Conversation} place @param {Message} told */
function take(store, place, { seq = 0, text, mentions }) {
  /** A copy with another text is that of another edit, which has its own answer. @param {any} view */
  const mended = (view) =>
    view?.seq === seq && view.body && view.text === text ? stable(view, { ...view, mentions }) : view;
  for (const line of [store.timelines.line(place, seq), place.timeline?.quotes.get(seq)]) {
    const view = mended(line?.view);
    if (!line || view === line.view) continue;
    line.view = view;
    store.said(place);
  }
  place.last = mended(place.last);
  const first = mended(place.view.first);
  store.list.update(place, first && { first });
}
