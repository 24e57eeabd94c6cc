// @ts-check
// The messages that meet the conditions of a search, newest first.

/** @import { ChatClient, Message } from "@campanile/client" */
/** @typedef {Pick<Message, "type" | "seq" | "from" | "body" | "thread" | "mentions" | "imported">} Found */

/** @param {any} hit @returns {Found} */
const foundIn = ({ message: { seq, from, body, thread, imported, mentions } }) => ({
  type: "message",
  seq,
  from,
  body,
  thread,
  imported,
  mentions: mentions && { users: [], all: false, ...mentions },
});

/** A page can be empty. @param {ChatClient} client @param {Record<string, unknown>} conditions @returns {AsyncGenerator<Found[]>} */
export async function* searchPages(client, conditions) {
  let cursor;
  do {
    /** @type {any} */
    const answer = await client.request(/** @type {any} */ ({ type: "search", limit: 50, ...conditions, cursor }));
    yield answer.hits.map(foundIn);
    cursor = answer.cursor;
  } while (cursor);
}
