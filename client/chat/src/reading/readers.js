// @ts-check
// Who has read the user's message in a group. The service leaves out what members hide.

/** @import { ChatClient, Message } from "@campanile/client" */

const PAGE = 100;

/**
 * The service compares positions in the conversation. They say nothing of an answer in a thread, or of a message for some members.
 * @param {ChatClient} client @param {Message} message
 */
export const hasReaders = (client, { conversation, from, thread, threadless, imported }) =>
  conversation.startsWith("g:") && from === client.user && !thread && !threadless && !imported;

/**
 * The next readers, and the number of all, both without the author. `next` is the `after` of the following call, if there may be more.
 * @param {ChatClient} client @param {Message} message @param {string} [after]
 * @returns {Promise<{ users: string[], count: number, next?: string }>}
 */
export async function loadReaders(client, message, after) {
  const { conversation, seq = 0, from } = message;
  const { readers, read, more } =
    /** @type {{ readers: { user: string, read: number }[], read: number, more: boolean }} */ (
      await client.request({ type: "readers", conversation, seq, after, limit: PAGE })
    );
  // A page also has those who have only received the message.
  const users = readers.filter((one) => one.read >= seq && one.user !== from).map(({ user }) => user);
  const count = read - 1;
  const next = more && count ? readers.at(-1)?.user : undefined;
  return next && !users.length ? loadReaders(client, message, next) : { users, count, next };
}
