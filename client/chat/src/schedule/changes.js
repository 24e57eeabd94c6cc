// @ts-check
// The dialogs that change a scheduled message, a reminder, or the note at a saved message.

import { show } from "../dialogs/dialogs.js";
import { make } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { ALL, findMentions } from "../mentions.js";
import { mentioned } from "../people.js";
import { refusal } from "../words.js";
import { quoteOf } from "./quotes.js";
import { askWhen, noteField, whileOnline } from "./when.js";

/** @import { ChatClient, Later, LaterItem, Saved, SavedMessage } from "@campanile/client" */
/** @typedef {{ dialog: HTMLDialogElement, done: () => void }} Place */

/** A user whose name has left the text is not told any more. @param {ChatClient} client @param {any} message @param {string} text */
function mentionsLeft(client, message, text) {
  const named = (/** @type {string} */ words) =>
    findMentions(words, mentioned(client, message)).map(({ person }) => person.user);
  const gone = named(message.text).filter((user) => !named(text).includes(user));
  if (!gone.length) return undefined;
  const { users, all } = message.mentions;
  return {
    users: users.filter((/** @type {string} */ user) => !gone.includes(user)),
    all: all && !gone.includes(ALL.user),
  };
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
      const mentions = words && mentionsLeft(client, message, words);
      await later.change(item, { when, text: words, mentions, note: note ? note.value.trim() : undefined });
      done();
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
