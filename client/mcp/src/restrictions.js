// An answer is as private as its question. This package does not depend on @campanile/server, which has the same rule;
// client/node/test/answer-cases.json holds both to it.

/** @import { WireEvent } from "@campanile/client" */
/** @import { Context } from "./tools.js" */

/** An answer ends after this time if its question has expired, or burns while the answer cannot. */
const FALLBACK_EXPIRY_MS = 86_400_000;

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
  const inherited = lift_restrictions ? undefined : await restrictionsOf(conversation, chosen, context);
  let only_to = chosen.only_to?.length ? chosen.only_to : inherited?.only_to;
  const burn = chosen.burn || inherited?.burn;
  if (thread && (only_to || burn)) {
    throw new Error("Nothing was sent: a thread cannot have the only_to or burn of this answer. Use reply_to alone.");
  }
  // The node leaves this check to this package.
  const audience = inherited?.only_to && [context.user, ...inherited.only_to];
  const outsiders = only_to?.filter((reader) => audience && !audience.includes(reader));
  if (outsiders?.length) {
    throw new Error(`Nothing was sent: ${outsiders.join(", ")} cannot read the message that this answers.`);
  }
  if (chosen.only_to && !only_to && !lift_restrictions && conversation.startsWith("g:")) {
    console.warn("Campanile: only_to is empty, which the service refuses");
    only_to = [];
  }
  return { reply_to, thread, only_to, burn, expires_in_ms: chosen.expires_in_ms || inherited?.expires_in_ms };
}

/** @param {string} conversation @param {Chosen} chosen @param {Context} context */
async function restrictionsOf(conversation, chosen, { session, signal, user }) {
  const seq = chosen.reply_to ?? chosen.thread;
  if (!seq) return undefined;
  const page = await session.request({ type: "history", conversation, after: seq - 1, limit: 1 }, "history", signal);
  const question = page.events.find((event) => event.seq === seq);
  // Only a group has messages for some of its members, and none of those begins a thread.
  if (!chosen.only_to?.length && conversation.startsWith("g:") && seq !== chosen.thread && !showsReaders(question)) {
    throw new Error(`Nothing was sent: message ${seq} cannot be read, so its readers are unknown.`);
  }
  if (question?.event !== "message") return undefined;
  const { from, only_to, expires_ms, time_ms, burn, recalled } = question;
  const losesBurn = burn && chosen.thread;
  const fallbackMs = recalled?.expired || losesBurn ? FALLBACK_EXPIRY_MS : undefined;
  return {
    // An author always reads their message. Without the user, the list has room for the one who asked.
    only_to: only_to?.length ? [...new Set([from, ...only_to.filter((reader) => reader !== user)])] : undefined,
    expires_in_ms: expires_ms ? expires_ms - time_ms : fallbackMs,
    burn: losesBurn ? undefined : burn,
  };
}

/** A recalled or expired message has lost its `only_to`. If it is part of a thread, it had none. @param {WireEvent} [event] */
function showsReaders(event) {
  if (event?.event === "message") return Boolean(event.body || event.thread || event.answers);
  return event !== undefined && event.event !== "hidden";
}
