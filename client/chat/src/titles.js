// @ts-check
// What a conversation is called where one of its messages is shown, although it may be beyond the loaded part of the list.

import { titleIn } from "./people.js";

/** @param {import("@campanile/client").ChatClient} client @param {string} id */
export function titleOf(client, id) {
  const { title, peer } = client.getConversation(id);
  if (peer) client.loadProfiles([peer]);
  return titleIn({ id, peer, title });
}
