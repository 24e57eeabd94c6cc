// @ts-check
// What a conversation is called among the others.

import { titleIn } from "./people.js";
import { DELETED_USER } from "./words.js";

/** @import { ChatClient, Conversation } from "@campanile/client" */

/** Each state of the list is counted once, because every row asks. @type {WeakMap<object, Map<string, number>>} */
const counted = new WeakMap();

/** How many private chats have each title. @param {readonly Conversation[]} items */
function titleCounts(items) {
  let counts = counted.get(items);
  if (counts) return counts;
  counts = new Map();
  for (const item of items) {
    if (!item.peer) continue;
    const title = titleIn(item);
    counts.set(title, (counts.get(title) ?? 0) + 1);
  }
  counted.set(items, counts);
  return counts;
}

/**
 * Chats with two people of one name also show their email addresses, or else their ids, so that no message goes to the wrong one.
 * @param {ChatClient} client @param {Parameters<typeof titleIn>[0]} conversation
 */
export function distinctTitle(client, conversation) {
  const title = titleIn(conversation);
  if (!conversation.peer || conversation.title === DELETED_USER) return title;
  const count = titleCounts(client.getConversations().items).get(title) ?? 0;
  return count > 1 ? `${title} (${client.getMailAddress(conversation.peer) ?? conversation.peer})` : title;
}
