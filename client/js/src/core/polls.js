// Polls. A vote is no event: counts come with the message, in frames of their own and in answers, and their `version` orders them.
import { pollOf, recounted } from "./message.js";

/** @import { Poll, Target } from "../types.js" */
/** @import { Store } from "./store.js" */

/** A new poll that asks the same. @param {Poll} poll */
export function pollBody({ question, options, multiple, secret, voteOnce }) {
  return { kind: "poll", question, options, multiple, secret, vote_once: voteOnce };
}

/** Wherever the message is held. @param {Store} store @param {Target} target @param {number} seq @param {Partial<Poll>} news */
export function recount(store, target, seq, news) {
  const conversation = store.find(target);
  for (const place of [conversation, ...conversation.threads.values()]) recountIn(store, place, seq, news);
}

/** @param {Store} store @param {import("./list.js").Entry} conversation or a thread @param {number} seq @param {Partial<Poll>} news */
function recountIn(store, conversation, seq, news) {
  for (const holder of [store.timelines.line(conversation, seq), conversation.timeline?.quotes.get(seq)]) {
    if (holder?.view?.type !== "message") continue;
    const before = holder.view;
    holder.view = recounted(before, news);
    if (holder.view !== before) store.said(conversation);
  }
  if (conversation.last?.seq !== seq) return;
  conversation.last = recounted(conversation.last, news);
  store.list.update(conversation);
}

/** @param {Store} store @param {Target} target @param {number} seq @param {{ after?: string, limit?: number }} [page] */
export function loadPoll(store, target, seq, page) {
  return store.ask({ type: "get_poll", conversation: store.find(target).id, seq, ...page }, (answer) => {
    const poll = pollOf(answer.poll);
    recount(store, target, seq, poll);
    const votes = answer.votes.map((/** @type {any} */ { user, choices, time_ms }) => ({
      user,
      choices,
      time: time_ms,
    }));
    return { poll, votes, hasMore: answer.more };
  });
}

/** @param {Store} store @param {Target} target @param {number} seq @param {number[]} choices */
export function vote(store, target, seq, choices) {
  return store.acts.change("vote", target, { seq, choices: [...choices].sort((a, b) => a - b) });
}

/** The service has counted a vote of this device. @param {Store} store @param {any} frame */
export function voted(store, { conversation, seq, choices }) {
  recount(store, conversation, seq, { mine: choices });
  // The frame with the new counts may get lost, and none follows a repeated request.
  store.requests.ask({ type: "get_poll", conversation, seq, limit: 1 }, (answer) => {
    if (answer) recount(store, conversation, seq, pollOf(answer.poll));
  });
}
