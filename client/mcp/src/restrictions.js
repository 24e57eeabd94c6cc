// An answer is as private as its question. This package does not depend on @campanile/server, which has the same rule;
// client/node/test/answer-cases.json holds both to it.

/** @import { Context } from "./tools.js" */

/**
 * Models often fill a field that they do not need with an empty value, so only `lift_restrictions` lifts one.
 *
 * @typedef {object} Chosen
 * @property {number} [reply_to]
 * @property {number} [thread]
 * @property {string[]} [only_to]
 * @property {number} [expires_in_ms]
 * @property {boolean} [burn]
 * @property {boolean} [lift_restrictions]
 */

/** The fields of a message, with the restrictions that it inherits. @param {string} conversation @param {Chosen} chosen @param {Context} context */
export async function restricted(conversation, { lift_restrictions, ...chosen }, context) {
  const { reply_to, thread } = chosen;
  const seq = reply_to ?? thread;
  const inherited = seq && !lift_restrictions ? await restrictionsOf(conversation, seq, context) : undefined;
  const only_to = chosen.only_to?.length ? chosen.only_to : inherited?.only_to;
  const burn = chosen.burn || inherited?.burn;
  if (thread && (only_to || burn)) {
    throw new Error("Nothing was sent: a thread cannot have the only_to or burn of this answer. Use reply_to alone.");
  }
  return { reply_to, thread, only_to, burn, expires_in_ms: chosen.expires_in_ms || inherited?.expires_in_ms };
}

/** @param {string} conversation @param {number} seq @param {Context} context */
async function restrictionsOf(conversation, seq, { session, signal, user }) {
  const page = await session.request({ type: "history", conversation, after: seq - 1, limit: 1 }, "history", signal);
  const [question] = page.events;
  // A recalled or expired message has lost its restrictions too.
  if (question?.seq !== seq || question.event !== "message" || !question.body) {
    throw new Error(`Nothing was sent: message ${seq} cannot be read, so its readers and expiry are unknown.`);
  }
  const { from, only_to, expires_ms, time_ms, burn } = question;
  return {
    // An author always reads their message. Without the user, the list has room for the one who asked.
    only_to: only_to?.length ? [...new Set([from, ...only_to.filter((reader) => reader !== user)])] : undefined,
    expires_in_ms: expires_ms ? expires_ms - time_ms : undefined,
    burn,
  };
}
