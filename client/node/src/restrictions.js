// An answer is as private as its question. test/answer-cases.json has the rule for all packages.

/** @import { Body, ChatClient, WireEvent } from "@campanile/client" */
/** @import { MessageEvent } from "./message.js" */
import { ServiceError } from "./errors.js";
import { eventAt } from "./history.js";

/**
 * An answer inherits each of these that is missing or null. `[]`, `0` and `false` lift it.
 * @typedef {{ only_to?: (string | number)[] | null, expires_in_ms?: number | null, burn?: boolean | null }} Restrictions
 */

/** An answer ends after this time if its question has expired, or burns while the answer cannot. */
const FALLBACK_EXPIRY_MS = 86_400_000;
/** The codes make these refusals final, so that the handler is not tried again. */
const CODES = { invalid_field: 1003, event_not_found: 1321 };

/** @param {keyof typeof CODES} name @param {string} message */
export const refusal = (name, message) => new ServiceError({ name, message, code: CODES[name], effect: "none" });

/**
 * The fields of an answer, with the restrictions that it inherits.
 *
 * @param {Partial<MessageEvent>} question
 * @param {string} self Who answers.
 * @param {Record<string, unknown>} [more] What the caller chose.
 * @param {string | Partial<Body>} [content]
 * @param {boolean} [mayBurn]
 * @returns {Record<string, unknown>}
 */
export function restricted(question, self, more = {}, content = "", mayBurn = true) {
  let { only_to, expires_in_ms, burn, ...fields } = more;
  const { from, time_ms = 0, expires_ms, recalled } = question;
  const isThreadOrPoll = fields.thread || Object(content).kind === "poll";
  const losesBurn = question.burn && (burn ?? null) === null && (isThreadOrPoll || !mayBurn);
  // An author always reads their message. Without `self`, the list has room for the one who asked.
  only_to ??= question.only_to?.length ? [...new Set([from, ...question.only_to.filter((user) => user !== self)])] : [];
  // The same duration, unlike the time that is left, is the same content if the answer is repeated.
  expires_in_ms ??= expires_ms && expires_ms - time_ms;
  if (recalled?.expired || losesBurn) expires_in_ms ??= FALLBACK_EXPIRY_MS;
  if (!losesBurn) burn ??= question.burn;
  if (!Array.isArray(only_to) || only_to.length > 0) fields.only_to = only_to;
  if (expires_in_ms) fields.expires_in_ms = expires_in_ms;
  if (burn) fields.burn = burn;
  if ((fields.only_to || burn) && isThreadOrPoll)
    throw refusal("invalid_field", "a thread or a poll cannot have the only_to or burn of this answer");
  return fields;
}

/**
 * As `restricted`, for a message that names its question by `reply_to` or `thread`, if it has one.
 *
 * @param {ChatClient} client
 * @param {{ user: string | number } | { group: string }} to
 * @param {Record<string, unknown>} [more]
 * @param {string | Partial<Body>} [content]
 */
export async function restrictedBySeq(client, to, more = {}, content = "") {
  const seq = Number(more.reply_to ?? more.thread);
  if (!seq) return more;
  // The first message of a thread can only expire.
  const names = more.reply_to ? ["only_to", "expires_in_ms", "burn"] : ["expires_in_ms"];
  const open = names.filter((name) => (more[name] ?? null) === null);
  if (open.length === 0) return restricted({}, client.user, more, content);
  const conversation = client.conversationId(to);
  const question = await eventAt(client, conversation, seq);
  // Only a group has messages for some of its members, and none of those begins a thread.
  if (open.includes("only_to") && "group" in to && seq !== more.thread && !showsReaders(question))
    throw refusal("event_not_found", `message ${seq} cannot be read, so its answer needs its own only_to, or []`);
  return restricted(question?.event === "message" ? question : {}, client.user, more, content);
}

/** A recalled or expired message has lost its `only_to`. If it is part of a thread, it had none. @param {WireEvent} [event] */
function showsReaders(event) {
  if (event?.event === "message") return Boolean(event.body || event.thread || event.answers);
  return event !== undefined && event.event !== "hidden";
}
