// @ts-check
// The service marks everything up to an answered message as read, also if the reply is scheduled or comes from another client.
// It reports that like any reading, so the only sign is that the reply arrives together with the new position.

import { noMentions, readLimit } from "./unseen.js";

/** @import { ChatClient, Conversation } from "@campanile/client" */
/** @import { Mentions } from "./unseen.js" */

/** A user who reads first and then replies needs longer. */
const TOGETHER_MS = 1_000;

/**
 * Returns what to call after a change of the client, before `knownOf` forgets what lies behind the read position.
 * It calls `restore` with what was known before a reply passed a mention.
 * @param {ChatClient} client @param {(id: string) => Mentions | undefined} knownOf @param {(id: string, known: Mentions) => void} restore
 */
export function watchingReplies(client, knownOf, restore) {
  /** The list as of the last call. @type {readonly Conversation[]} */
  let rows = client.getConversations().items;
  /** The position may come before its reply. @type {Map<string, { known: Mentions, before: Conversation, until: number }>} */
  const overtaken = new Map();

  /** @param {Conversation} before @param {Mentions} known */
  function restoreIfReplied({ id, head, read }, known) {
    const { from, seq = 0, replyTo = 0, thread } = client.getConversation(id).lastMessage ?? {};
    const isReplied = from === client.user && !thread && seq > head && replyTo > read;
    // The answered message itself was seen.
    if (isReplied) restore(id, { ...known, replied: Math.max(known.replied, replyTo - 1) });
    return isReplied;
  }

  return () => {
    const earlier = rows;
    rows = client.getConversations().items;
    if (rows === earlier) return;
    const now = Date.now();
    for (const [id, { known, before, until }] of overtaken)
      if (now > until || restoreIfReplied(before, known)) overtaken.delete(id);
    for (const before of earlier.filter(({ id, mentions }) => mentions && !overtaken.has(id))) {
      const known = knownOf(before.id) ?? noMentions(before);
      const isOvertaken = client.getConversation(before.id).read > Math.max(before.read, readLimit(known, before));
      if (!restoreIfReplied(before, known) && isOvertaken)
        overtaken.set(before.id, { known, before, until: now + TOGETHER_MS });
    }
  };
}
