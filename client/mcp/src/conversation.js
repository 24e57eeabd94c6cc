const USER = /^[!$()*+\-.0-9;=?A-Z[\\\]^_`a-z{|}~]{1,64}$/;

/**
 * The id of one of the user's conversations, from that id or from the other user's.
 * @param {string} id @param {string} user
 */
export function conversationOf(id, user) {
  if (/^g:[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(id)) return id;
  const pair = id.startsWith("p:") ? id.split(":").slice(1) : [id, user];
  if (pair.length === 2 && pair.includes(user) && pair.every((one) => USER.test(one))) {
    return `p:${pair.sort().join(":")}`;
  }
  throw new Error(`"${id}" is neither a user's id nor the id of a conversation of ${user} (p:… or g:UUID).`);
}

/** The other user, unless it is a group. @param {string} conversation @param {string} user */
export function peerOf(conversation, user) {
  const [kind, first, second] = conversation.split(":");
  if (kind !== "p") return undefined;
  return first === user ? second : first;
}
