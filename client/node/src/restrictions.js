// An answer is as private as its question. test/answer-cases.json has the rule for all packages.

/** @import { Body, ChatClient } from "@campanile/client" */
/** @import { MessageEvent } from "./message.js" */
import { ServiceError } from "./errors.js";
import { messageAt } from "./history.js";

/**
 * An answer inherits each of these that is missing or null. `[]`, `0` and `false` lift it.
 * @typedef {{ only_to?: string[] | null, expires_in_ms?: number | null, burn?: boolean | null }} Restrictions
 */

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
 * @returns {Record<string, unknown>}
 */
export function restricted(question, self, { only_to, expires_in_ms, burn, ...fields } = {}, content = "") {
  const { from, time_ms = 0, expires_ms } = question;
  // An author always reads their message. Without `self`, the list has room for the one who asked.
  only_to ??= question.only_to?.length ? [...new Set([from, ...question.only_to.filter((user) => user !== self)])] : [];
  // The same duration, unlike the time that is left, is the same content if the answer is repeated.
  expires_in_ms ??= expires_ms && expires_ms - time_ms;
  burn ??= question.burn;
  if (!Array.isArray(only_to) || only_to.length > 0) fields.only_to = only_to;
  if (expires_in_ms) fields.expires_in_ms = expires_in_ms;
  if (burn) fields.burn = burn;
  if ((fields.only_to || burn) && (fields.thread || Object(content).kind === "poll"))
    throw refusal("invalid_field", "a thread or a poll cannot have the only_to or burn of this answer");
  return fields;
}

/**
 * As `restricted`, for a message that names its question by `reply_to` or `thread`, if it has one.
 *
 * @param {ChatClient} client
 * @param {{ user: string } | { group: string }} to
 * @param {Record<string, unknown>} [more]
 * @param {string | Partial<Body>} [content]
 */
export async function restrictedBySeq(client, to, more = {}, content = "") {
  const seq = Number(more.reply_to ?? more.thread);
  if (!seq) return more;
  // The first message of a thread can only expire.
  const open = (more.reply_to ? ["only_to", "expires_in_ms", "burn"] : ["expires_in_ms"]).filter(
    (name) => (more[name] ?? null) === null,
  );
  if (open.length === 0) return restricted({}, client.user, more, content);
  const conversation = "group" in to ? `g:${to.group}` : `p:${[client.user, to.user].sort().join(":")}`;
  const question = await messageAt(client, conversation, seq);
  // A recalled or expired message has lost its restrictions too.
  if (!question?.body)
    throw refusal("event_not_found", `message ${seq} cannot be read, so its answer needs its own ${open.join(", ")}`);
  return restricted(question, client.user, more, content);
}
