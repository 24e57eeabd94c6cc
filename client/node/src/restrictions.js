// An answer is as private as its question. test/answer-cases.json has the rule for all packages.

/** @import { Body, ChatClient, WireEvent } from "@campanile/client" */
/** @import { Lifetimes } from "./lifetimes.js" */
/** @import { MessageEvent } from "./message.js" */
import { ServiceError } from "./errors.js";
import { eventAt } from "./history.js";
import { newId } from "./ids.js";
import { replySpelled, withReplyTo } from "./options.js";

/**
 * An answer inherits each of these that is missing or null. `[]`, `0` and `false` lift it.
 * In a group, `[]` is left to the node if there is nothing to lift.
 * @typedef {{ only_to?: (string | number)[] | null, expires_in_ms?: number | null, burn?: boolean | null }} Restrictions
 */

/** An answer ends after this time if its question has expired, or burns while the answer cannot. */
const FALLBACK_EXPIRY_MS = 86_400_000;
/** The codes make these refusals final, so that the handler is not tried again. */
const CODES = { invalid_field: 1003, event_not_found: 1321 };

/** @param {unknown} value */
const isEmptyList = (value) => Array.isArray(value) && value.length === 0;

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
  // An empty list with no restriction to lift is probably a filter's empty result, so it must not mean "everybody".
  const isSlip = isEmptyList(only_to) && !question.only_to?.length && question.conversation?.startsWith("g:");
  // An author always reads their message. Without `self`, the list has room for the one who asked.
  only_to ??= question.only_to?.length ? [...new Set([from, ...question.only_to.filter((user) => user !== self)])] : [];
  // The same duration, unlike the time that is left, is the same content if the answer is repeated.
  expires_in_ms ??= expires_ms && expires_ms - time_ms;
  if (recalled?.expired || losesBurn) expires_in_ms ??= FALLBACK_EXPIRY_MS;
  if (!losesBurn) burn ??= question.burn;
  if (!isEmptyList(only_to)) fields.only_to = only_to;
  if (expires_in_ms) fields.expires_in_ms = expires_in_ms;
  if (burn) fields.burn = burn;
  if ((fields.only_to || burn) && isThreadOrPoll)
    throw refusal("invalid_field", "a thread or a poll cannot have the only_to or burn of this answer");
  return isSlip ? { ...fields, only_to } : fields;
}

/**
 * As `restricted`, for a message that names its question by `reply_to` or `thread`, if it has one.
 *
 * @param {ChatClient} client
 * @param {{ user: string | number } | { group: string }} to
 * @param {Record<string, unknown>} [more]
 * @param {string | Partial<Body>} [content]
 * @param {{ lifetimes?: Lifetimes, thread?: number }} [seen] `thread` is a seq that is known to begin one.
 */
export async function restrictedBySeq(client, to, more = {}, content = "", { lifetimes, thread } = {}) {
  more = withReplyTo(more);
  const seq = Number(more.reply_to ?? more.thread);
  if (!seq) return more;
  // The first message of a thread can only expire.
  const names = more.reply_to ? ["only_to", "expires_in_ms", "burn"] : ["expires_in_ms"];
  const open = names.filter((name) => (more[name] ?? null) === null);
  if (open.length === 0 && !isEmptyList(more.only_to)) return restricted({}, client.user, more, content);
  const conversation = client.conversationId(to);
  const question = await eventAt(client, conversation, seq);
  // Only a group has messages for some of its members, and none of those begins a thread.
  const hasUnknownReaders = "group" in to && seq !== more.thread && seq !== thread && !showsReaders(question);
  if (open.includes("only_to") && hasUnknownReaders)
    throw refusal("event_not_found", `message ${seq} cannot be read, so its answer needs its own only_to, or []`);
  const known = question?.event === "message" ? question : {};
  const fields = restricted({ ...known, ...lifetimes?.lostBy(known), conversation }, client.user, more, content);
  if (hasUnknownReaders && isEmptyList(fields.only_to)) delete fields.only_to;
  return fields;
}

/**
 * The fields of an answer to two messages, from those that it would have for each.
 *
 * @param {Record<string, any>} one
 * @param {Record<string, any>} other
 * @param {unknown} chosen The caller's `only_to`.
 * @returns {Record<string, unknown>}
 */
export function stricter(one, other, chosen) {
  const fields = { ...one, ...other };
  if (one.expires_in_ms < other.expires_in_ms) fields.expires_in_ms = one.expires_in_ms;
  // An empty list is no slip if it lifts the readers of either message.
  if (chosen && !(one.only_to && other.only_to)) delete fields.only_to;
  if (!chosen && one.only_to && other.only_to) {
    fields.only_to = one.only_to.filter((/** @type {string} */ user) => other.only_to.includes(user));
    if (isEmptyList(fields.only_to))
      throw refusal("invalid_field", "the two messages have no reader in common, so the answer needs its own only_to");
  }
  return fields;
}

/**
 * Returns a bot's client with a `send` whose replies inherit their readers. The node leaves that to this package, and
 * the client knows only messages that it has loaded.
 * @param {ChatClient} client @returns {ChatClient}
 */
export function withInheritedReaders(client) {
  /** Messages keep their order while an original is read. @type {Promise<unknown> | undefined} */
  let last;
  /** @type {ChatClient["send"]} */
  function send(target, content, options) {
    const { more, replyTo } = options ?? {};
    const reply_to = more?.reply_to ?? replyTo ?? replySpelled(options);
    if (reply_to && !more?.reply_to) options = { ...options, more: { ...more, reply_to } };
    const inherits = reply_to && !Object(more?.only_to).length;
    const [, thread, group] = (inherits && /^(?:t:(\d+):)?g:(.+)/.exec(client.conversationId(target))) || [];
    if (!group && !last) return client.send(target, content, options);
    const chosen = { reply_to, thread: Number(thread) || more?.thread, expires_in_ms: 0, burn: false };
    const inherited = group ? restrictedBySeq(client, { group }, chosen) : {};
    const turn = Promise.allSettled([inherited, last]);
    last = turn;
    return turn.then(([found]) => {
      if (last === turn) last = undefined;
      if (found.status === "rejected") return { status: "refused", error: found.reason, id: newId() };
      const { only_to } = /** @type {Restrictions} */ (found.value);
      return client.send(target, content, only_to ? { ...options, more: { ...options?.more, only_to } } : options);
    });
  }
  return { ...client, send };
}

/** A recalled or expired message has lost its `only_to`. If it is part of a thread, it had none. @param {WireEvent} [event] */
function showsReaders(event) {
  if (event?.event === "message") return Boolean(event.body || event.thread || event.answers);
  return event !== undefined && event.event !== "hidden";
}
