// @ts-check
// The title of a conversation by its id. Apart from titles.js, which is part of the first paint.

import { distinctTitle } from "./titles.js";

/** @import { ChatClient } from "@campanile/client" */

/** The conversation may be beyond the loaded part of the list. @param {ChatClient} client @param {string} id */
export function titleOf(client, id) {
  const conversation = client.getConversation(id);
  if (conversation.peer) client.loadProfiles([conversation.peer]);
  return distinctTitle(client, conversation);
}
