// Scheduled messages, reminders and saved messages: what is asked of the service, and what an app sees of the answers.
import { conversationId } from "./ids.js";
import { serviceError } from "./link-error.js";
import { shown } from "./message.js";

/** @import { LaterChanges, LaterItem, Message, SavedMessage, When } from "../types.js" */

/** @param {When} when @param {string | undefined} deviceZone */
export function wireTime(when, deviceZone) {
  if (typeof when === "number") return { at_ms: Math.round(when) };
  const { local, zone } = when;
  if (zone) return { local, zone };
  // Some devices know only their offset.
  const isNamed = /^[A-Z]/.test(deviceZone ?? "") && deviceZone !== "Etc/Unknown";
  return isNamed ? { local, zone: deviceZone } : { at_ms: new Date(local).getTime() };
}

/** @param {any} event @param {string} user */
const messageOf = (event, user) => (event?.body ? /** @type {Message} */ (shown(event, user)) : undefined);

/** @param {any} item as `later` has it @param {string} user @returns {LaterItem} */
export function laterItem({ later_id: id, when, state, error, from_backend, message, reminder }, user) {
  const common = {
    id,
    time: when.at_ms,
    state,
    error: error && serviceError({ name: error, message: error }),
    fromBackend: Boolean(from_backend),
  };
  if (reminder) {
    const { conversation, seq, note = "", event } = reminder;
    return { ...common, kind: "reminder", conversation, seq, note, message: messageOf(event, user) };
  }
  const conversation = conversationId(user, message.to);
  const event = { ...message, event: "message", conversation, time_ms: when.at_ms, from: user, client_msg_id: id };
  const view = /** @type {Message} */ (shown(event, user));
  return { ...common, kind: "message", conversation, note: "", message: { ...view, status: "sending" } };
}

/** The request that makes an item anew with changes: the service takes nothing less than the whole. @param {any} item as `later` has it @param {Omit<LaterChanges, "when">} changes */
export function repeated({ when, message, reminder }, { text, mentions, note }) {
  if (reminder) {
    const { conversation, seq } = reminder;
    return { type: "remind", when, conversation, seq, note: (note ?? reminder.note) || undefined };
  }
  const body = text === undefined ? message.body : { ...message.body, text };
  return { type: "schedule", when, message: { ...message, body, mentions: mentions ?? message.mentions } };
}

/** @param {any} item as `saved` has it @param {string} user @returns {SavedMessage} */
export const savedMessage = ({ note_seq, time_ms, conversation, seq, note = "", event }, user) => ({
  noteSeq: note_seq,
  time: time_ms,
  conversation,
  seq,
  note,
  message: messageOf(event, user),
});
