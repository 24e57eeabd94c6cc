// @ts-check
// What a push, or a message to a page that nobody looks at, becomes on the screen, and where a click on it leads.

import { notificationOf as usualNotification } from "../../../js/src/worker.js";
import { isQuiet } from "./quiet.js";

/** @import { PushContent } from "@campanile/client/worker" */
/** @import { Notified, Recipient } from "./recipients.js" */

/** In a site's address, so that its own parameters are not taken for the chat's. */
export const SITE_LINK = "campanile-chat";

/** The service words a reminder in English or Chinese, and puts the user's note behind a colon. @param {string} text */
const noteIn = (text) => text.replace(/^[^:]*:? ?/, "");

/** @param {NonNullable<PushContent["call"]>} call */
function callWord({ state, video, reason }) {
  if (state === "ringing") return video ? "videoCall" : "voiceCall";
  return /missed|cancelled|busy/.test(`${reason}`) ? "missedCall" : "call";
}

/** @param {PushContent} content @param {Recipient["words"]} words */
function titleOf({ from, name = from, group }, words) {
  const author = from === "system" ? words.system : name;
  if (!author || !group) return author ?? group ?? words.chat;
  // A page of an earlier version has left no such sentence.
  const sentence = words.authorInGroup ?? "{name} · {title}";
  return sentence.replace(/\{(name|title)\}/g, (_, value) => (value === "name" ? author : group));
}

/**
 * @param {PushContent & { reminder?: string }} content The open page knows better what a notice reminds of.
 * @param {Pick<Recipient, "words" | "language" | "service" | "isWholePage" | "sound" | "quiet">} recipient
 * @param {Date} now @param {Notified[]} shown
 */
export function notificationOf(content, { words, language, service, isWholePage, sound, quiet }, now, shown = []) {
  const { type, conversation, thread, seq, text, call, reminder } = content;
  const rings = call?.state === "ringing";
  const withoutText = conversation?.startsWith("g:") && !content.group ? words.inGroup : words.message;
  // The open page may have told of it before its connection broke.
  const isKnown = seq && !call && shown.some((one) => one?.conversation === conversation && one.seq === seq);
  return {
    ...usualNotification(content),
    title: titleOf(content, words),
    body: type === "message" ? text || withoutText : (words[type] ?? words.message),
    ...(call && { body: words[callWord(call)] ?? text }),
    lang: language,
    ...(content.later_id && text?.startsWith("⏰") && { title: words.reminder, body: noteIn(text) }),
    ...(content.later_id && text?.startsWith("⚠") && { title: words.unsent, body: noteIn(text) }),
    ...(reminder && { title: words.reminder, body: reminder }),
    ...(isWholePage && { icon: `${service}icons/192.png`, badge: `${service}icons/badge.png` }),
    data: { conversation, thread, seq },
    ...((isKnown || !(sound || rings) || isQuiet(quiet, now)) && { silent: true, renotify: false }),
  };
}

/** @param {Notified} notified @param {Recipient} recipient */
export function addressOf({ conversation, thread, seq }, { page, isWholePage, user, app }) {
  const where = isWholePage ? { user, app, chat: conversation } : { [SITE_LINK]: conversation, app };
  const given = Object.entries({ ...where, thread, at: seq }).filter(([, value]) => value);
  return `${page}#${new URLSearchParams(given.map(([name, value]) => [name, `${value}`]))}`;
}
