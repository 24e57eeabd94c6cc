// @ts-check
// Loads the conversations that the user has not scrolled to, for what needs more than the recent ones.

import { isOnline } from "./offline.js";

/** Returns what asks for the next page, until the list has `enough` rows. @param {import("@campanile/client").ChatClient} client */
export function makeListLoader(client, enough = Infinity) {
  /** It asks once for each length, so a refusal is not repeated. */
  let askedAt = -1;
  return () => {
    const { items, hasMore, loading } = client.getConversations();
    if (!hasMore || loading || !isOnline(client) || items.length >= enough || items.length === askedAt) return;
    askedAt = items.length;
    client.loadMoreConversations().catch(() => {});
  };
}
