// @ts-check
// The polls of one list of messages.

import { makeCard } from "./card.js";
import { showVotes } from "./votes.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** @param {ChatClient} client @param {{ dialog: HTMLDialogElement, signal: AbortSignal }} chat */
export function makePolls(client, { dialog, signal }) {
  /** By the options, which stay the same array while the counts change. @type {WeakMap<object, ReturnType<typeof makeCard>>} */
  let cards = new WeakMap();
  /** The connection over which a poll's counts were loaded last. @type {WeakMap<object, unknown>} */
  let loaded = new WeakMap();
  const showVotesOf = (/** @type {Message} */ message) => showVotes(client, dialog, message);
  return {
    /** The element of a message's poll, up to date. @param {Message} message */
    of(message) {
      const { poll } = message;
      if (!poll) return undefined;
      const card = cards.get(poll.options) ?? makeCard(client, message, { showVotes: showVotesOf, signal });
      cards.set(poll.options, card);
      card.draw(message);
      return card.node;
    },
    /** For those on the screen: the service repeats no counts that were missed, and leaves some out in large groups. @param {Message} message */
    refresh({ conversation, seq, poll }) {
      const connection = client.getConnection();
      if (!poll || !seq || connection.status !== "online" || loaded.get(poll.options) === connection) return;
      loaded.set(poll.options, connection);
      client.loadPoll(conversation, seq, { limit: 1 }).catch(() => {});
    },
    clear() {
      cards = new WeakMap();
      loaded = new WeakMap();
    },
  };
}
