// Programs hand over objects of their own as options, so an unknown name passes, unless ignoring it would disclose a message.

const RESTRICTION = /^(only_?to|expires_?in_?ms|burn)$/i;
export const RECIPIENTS = /^only_?to$/i;
const REPLY = /^reply_?to$/i;
const SEQ = /^[1-9]\d*$/;
const UUID = /^[0-9a-f]{8}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}$/i;
/** Options with one of these beside an id were spread from an event or a scheduled message, whatever was taken out. */
const FIELDS_OF_EVENTS = ["conversation", "seq", "event", "time_ms"];
const FIELDS_OF_SCHEDULED = ["state", "message", "from_backend"];

/** @param {any} value */
const isSet = (value) => value && value.length !== 0;
/** @param {unknown} value */
const isSeq = (value) => typeof value !== "object" && SEQ.test(String(value));

/** @param {object} options @param {RegExp} names */
function restrictionsIn(options, names) {
  return Object.entries(options)
    .filter(([name, value]) => names.test(name) && isSet(value))
    .map(([name]) => name);
}

/** @param {object} rest The options that a method did not take. @param {RegExp} [names] Those that restrict its readers. */
export function refuseIgnored(rest, names = RESTRICTION) {
  const [name] = restrictionsIn(rest, names);
  if (name) throw new TypeError(`${name}: there is no such option`);
  refuseInMore(rest, names);
}

/** Only the client's `send` has the option `more`. @param {{ more?: unknown }} options @param {RegExp} names */
function refuseInMore({ more }, names) {
  const [name] = restrictionsIn(Object(more), names);
  if (name) throw new TypeError(`more.${name}: there is no such option. Pass it beside the others`);
}

/** Whether one of the objects has an empty list of recipients, in any spelling, also in its `more`. @param {any[]} parts */
export function hasEmptyRecipients(...parts) {
  const fields = parts.flatMap((part) => [part, part?.more]).flatMap((part) => Object.entries(part ?? {}));
  return fields.some(([name, value]) => RECIPIENTS.test(name) && Array.isArray(value) && !value.length);
}

/** Takes the restrictions out of options, in both spellings. The node decides on an empty list. @param {Record<string, any>} options */
export function takeRestrictions({ onlyTo, only_to, expiresInMs, expires_in_ms, burn, ...upload }) {
  const restrictions = {
    only_to: [onlyTo, only_to].find(isSet) ?? [onlyTo, only_to].find(Array.isArray),
    expires_in_ms: [expiresInMs, expires_in_ms].find(isSet),
    burn: burn || undefined,
  };
  return { restrictions, upload };
}

/**
 * Returns a message with its caller's empty list of recipients, in any spelling, where the node sees it.
 * @template {Record<string, any>} Fields @param {Fields} message @param {object} [options] @returns {Fields}
 */
export function withEmptyRecipients(message, options) {
  if (!hasEmptyRecipients(message, message.body, options) || isSet(message.only_to)) return message;
  console.warn("Campanile: only_to is empty, which the service refuses");
  return { ...message, only_to: [] };
}

/** The service ignores fields of a frame that it does not know, such as `onlyTo`. @param {object} fields */
export function refuseCamelCase(fields) {
  refuseInMore(fields, RESTRICTION);
  for (const name of restrictionsIn(fields, RESTRICTION)) {
    const spelled = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    if (spelled !== name) throw new TypeError(`${name}: fields of a message are in snake case, such as ${spelled}`);
  }
}

/**
 * The seq that the caller replies to, in any spelling, also in the option `more`. Ignoring it would answer a restricted
 * message to everybody. A value that is no seq, such as an email address, is left out.
 *
 * @param {Record<string, any>} [options]
 */
export function replySpelled(options) {
  const fields = [options, options?.more].flatMap((part) => Object.entries(part ?? {}));
  const seqs = fields.filter(([name, value]) => REPLY.test(name) && isSeq(value)).map(([, value]) => Number(value));
  // A spread event brings its own readers, and the earlier message that it quotes may be in another conversation.
  const isQuotedByEvent = (/** @type {number} */ seq) =>
    options?.event === "message" && seq === options.reply_to && seq < options.seq;
  return seqs.find((seq) => !isQuotedByEvent(seq));
}

/** Returns the fields of a frame with a `reply_to` that was given in any spelling. @param {Record<string, unknown>} [fields] */
export function withReplyTo(fields = {}) {
  const reply_to = fields.reply_to || replySpelled(fields);
  if (!reply_to) return fields;
  const others = Object.entries(fields).filter(([name]) => !REPLY.test(name));
  return { ...Object.fromEntries(others), reply_to };
}

/**
 * The id that the caller gave in its other spelling. One that is no UUID or belongs to another message is left out,
 * because the service would refuse this message, or drop it as a duplicate.
 *
 * @param {Record<string, unknown> | undefined} options
 * @param {"client_msg_id" | "clientMsgId" | "later_id"} spelling
 */
export function idSpelled(options, spelling) {
  const isScheduled = options?.later_id !== undefined && FIELDS_OF_SCHEDULED.some((field) => field in options);
  if (!options || isScheduled || FIELDS_OF_EVENTS.some((field) => field in options)) return undefined;
  const id = options[spelling];
  return typeof id === "string" && UUID.test(id) ? id : undefined;
}
