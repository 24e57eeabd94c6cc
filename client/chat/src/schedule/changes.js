// @ts-check
// The dialogs that change a scheduled message, a reminder, or the note at a saved message.

import { show } from "../dialogs/dialogs.js";
import { make, tell } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { findNamed, mentionedIn } from "../mentioning.js";
import { mentioned } from "../people.js";
import { refusal } from "../words.js";
import { quoteOf } from "./quotes.js";
import { askWhen, noteField, whileOnline } from "./when.js";

/** @import { ChatClient, Later, LaterItem, Saved, SavedMessage } from "@campanile/client" */
/** @typedef {{ dialog: HTMLDialogElement, done: () => void }} Place */

/** The mentions follow the text. Those that no text has named stay. @param {ChatClient} client @param {any} item @param {string} text */
export async function newMentions(client, { conversation, message }, text) {
  if (!conversation.startsWith("g:")) return { mentions: undefined, notice: "" };
  const { users: picked = [], all = false } = message.mentions ?? {};
  const people = mentioned(client, { mentions: { users: picked } });
  const read = (/** @type {string} */ words, isWhole = true) =>
    mentionedIn(client, conversation, words, { people, picked, isWhole });
  const before = read(message.text).mentions;
  const { unsure } = read(text, false);
  if (unsure.length) people.push(...(await findNamed(client, conversation, unsure)));
  const { mentions: now, notice } = read(text);
  if (JSON.stringify(before) === JSON.stringify(now)) return { mentions: undefined, notice };
  const unnamed = picked.filter((/** @type {string} */ user) => !before?.users.includes(user));
  const users = [...new Set([...unnamed, ...(now?.users ?? [])])];
  return { mentions: { users, all: Boolean(now?.all || (all && !before?.all)) }, notice };
}

/** @param {ChatClient} client @param {Later} later @param {LaterItem} item @param {Place} place */
export function changeItem(client, later, item, { dialog, done }) {
  const { kind, message, state, time } = item;
  const note = kind === "reminder" && noteField(item.note);
  const text =
    kind === "message" &&
    message?.body?.kind === "text" &&
    make("textarea", { value: message.text, required: true, rows: 4, dir: "auto" });
  askWhen(client, dialog, {
    title: note ? t("Remind me") : t("Send later"),
    button: t("Save"),
    time: state === "waiting" ? time : undefined,
    fields: [
      text ? make("label", {}, t("Message"), text) : quoteOf(client, message),
      note && make("label", {}, t("Note"), note),
    ].filter(Boolean),
    async take(when) {
      const words = text ? text.value.trim() : undefined;
      if (words === "") throw { sentence: t("Write a message.") };
      const { mentions, notice } = words ? await newMentions(client, item, words) : {};
      await later.change(item, { when, text: words, mentions, note: note ? note.value.trim() : undefined });
      done();
      if (notice) tell(notice);
    },
  });
}

/** @param {ChatClient} client @param {Saved} saved @param {SavedMessage} item @param {Place} place */
export function changeNote(client, saved, item, { dialog, done }) {
  const note = noteField(item.note);
  async function save() {
    const text = note.value.trim();
    // Here `too_late` means that the time for edits is over.
    const keep = () => saved.setNote(item, text).catch((error) => Promise.reject({ sentence: refusal(error) }));
    if (text !== item.note) await whileOnline(client, keep);
    done();
  }
  show(
    dialog,
    t("Saved messages"),
    quoteOf(client, item.message),
    form(save, t("Save"), make("label", {}, t("Note"), note)),
  );
  note.focus();
}
