// Messages that the user sends and changes.
import { recipientOf } from "./ids.js";
import { serviceError } from "./link-error.js";
import { pollBody } from "./polls.js";
import { narrowed } from "./recipients.js";
import { NOT_FOUND } from "./requests.js";

/** @import { Body, FileContent, Message, SendOptions, Target } from "../types.js" */
/** @import { Outbox } from "./outbox.js" */
/** @import { Store } from "./store.js" */

const TYPING_MS = 3_000;
const RESTRICTED = { name: "invalid_field", code: 1003, message: "a restricted message cannot be forwarded" };

/** @param {Store} store @param {Target} target @param {string | Body | FileContent} content @param {SendOptions} [options] */
export function send(store, target, content, { replyTo, mentions, metadata, more } = {}) {
  const frame = { reply_to: replyTo, mentions, metadata, ...more };
  if (!isFile(content)) return queue(store, target, { body: bodyOf(content), ...frame });
  const { file } = content;
  return queue(store, target, { body: fileBody(content), ...frame }, { file, upload: { size: file.size } });
}

/** @param {Store} store @param {Target} target @param {any} frame @param {Parameters<Outbox["send"]>[2]} [more] */
function queue(store, target, frame, more) {
  const conversation = store.find(target);
  const { id } = conversation;
  const to = recipientOf(store.user, id);
  const place = store.place(target);
  const { thread } = place.view;
  // A node without threads makes a plain reply of it.
  if (thread) Object.assign(frame, { thread, reply_to: frame.reply_to ?? thread });
  const drafts = thread ? [] : store.drafts.sending(conversation, frame.body?.text);
  const { timeline } = place;
  // The message stands at the end, and its author expects to see it. Offline, nothing would replace the loaded messages there.
  if (timeline?.last) {
    if (timeline.staysOffline && !store.online) timeline.goal = Infinity;
    else store.timelines.move(place, Infinity);
  }
  const original = frame.reply_to && store.getMessage(id, frame.reply_to);
  if (drafts.length) more = { ...more, drafts };
  // A message that was loaded after its recall names no readers.
  if (frame.reply_to && !(original?.body || original?.onlyTo) && !thread && "group" in to && !frame.only_to?.length)
    more = { ...more, inherits: true };
  return store.outbox.send(id, narrowed({ to, ...frame }, original, store.user), more);
}

/** @param {Store} store @param {Target} target @param {Message} message */
export function forward(store, target, { conversation, seq, from, body, poll, onlyTo }) {
  if (!body || !seq) return rejected(store);
  if (onlyTo || (conversation && store.getMessage(conversation, seq)?.onlyTo)) return rejected(store, RESTRICTED);
  const forwarded = { from };
  if (poll) return queue(store, target, { body: pollBody(poll), forwarded });
  if (!("file" in body)) return queue(store, target, { body, forwarded });
  const { file, thumbnail, size = 0, ...rest } = body;
  const upload = { size, from: { conversation, seq, file, thumbnail } };
  return queue(store, target, { body: rest, forwarded }, { upload });
}

/** @param {Store} store @param {string} id */
export function resend(store, id) {
  const { error, conversation, frame, file, upload, epoch, inherits } = store.outbox.all.get(id)?.stored ?? {};
  // A restore takes `reply_to` away. Without it, a reply that inherits its readers would reach everybody.
  if (!error || !conversation || (inherits && !frame.reply_to)) return rejected(store);
  const more = { epoch, file, inherits, upload: upload && { ...upload, again: false } };
  const sent = store.outbox.send(conversation, frame, more);
  store.outbox.discard(id);
  return sent;
}

/** A promise that fails at once. @param {Store} store @param {import("./link-types.js").Refused} refusal */
function rejected(store, refusal = NOT_FOUND) {
  const { id, settle } = store.promise();
  settle(undefined, serviceError(refusal));
  return id;
}

/** @param {Store} store @param {string} id */
export function discard(store, id) {
  const stored = store.outbox.all.get(id)?.stored;
  if (!stored) return store.acts.discard(id);
  if (!store.outbox.discard(id)) return false;
  for (const value of [stored.upload?.address, stored.upload?.thumbnail]) {
    if (value) store.out.push({ files: "abandon", value });
  }
  return true;
}

/** @param {Store} store @param {Target} target @param {number} seq @param {string | Body} content @param {SendOptions["mentions"]} [mentions] */
export const edit = (store, target, seq, content, mentions) =>
  store.acts.change("edit", target, { seq, client_msg_id: store.makeId(), body: bodyOf(content), mentions });

/** @param {Store} store @param {Target} target @param {number} seq */
export const recall = (store, target, seq) => store.acts.change("recall", target, { seq });

/** @param {Store} store @param {Target} target @param {number} seq @param {string} reaction */
export const react = (store, target, seq, reaction, on = true) =>
  store.acts.change("react", target, { seq, reaction, on });

/** @param {Store} store @param {Target} target @param {number} seq */
export const pin = (store, target, seq, on = true) => store.acts.change("pin", target, { seq, on });

/** @param {Store} store @param {Target} target */
export function typing(store, target) {
  const { id: conversation, thread } = store.getConversation(target);
  if (thread || !store.online || store.timers.has(`writes ${conversation}`)) return;
  store.after(`writes ${conversation}`, TYPING_MS, () => {});
  store.requests.ask({ type: "typing", conversation }, undefined, false);
}

/** @param {string | Body} content */
function bodyOf(content) {
  return typeof content === "string" ? { kind: "text", text: content } : content;
}

/** @param {FileContent} content */
function fileBody({ file, name, kind, text, duration }) {
  // Without what follows a semicolon.
  const [type] = file.type.match(/^[\w!#$&^.+-]+\/[\w!#$&^.+-]+/) ?? ["application/octet-stream"];
  const [, usual = "file"] = type.match(/^(audio|video|image(?=\/(?:jpeg|png|gif|webp|avif)$))/) ?? [];
  const named = name || /** @type {File} */ (file).name || `${usual}.${type.split(/\W/)[1]}`;
  return { kind: kind ?? usual, name: named, type, text: text?.trim() ? text : undefined, duration_ms: duration };
}

/**
 * A file of the app's, where a body of the service has the address of one.
 * @param {string | Body | FileContent} content
 * @returns {content is FileContent}
 */
export const isFile = (content) => typeof content !== "string" && "file" in content && typeof content.file !== "string";
