// @ts-check
// The dialogs that change a scheduled message, a reminder, or the note at a saved message.

import { show } from "../dialogs/dialogs.js";
import { make } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { ALL, findMentions, findNamed } from "../mentions.js";
import { mentioned, nameOf } from "../people.js";
import { refusal } from "../words.js";
import { quoteOf } from "./quotes.js";
import { askWhen, noteField, whileOnline } from "./when.js";

/** @import { ChatClient, Later, LaterItem, Saved, SavedMessage } from "@campanile/client" */
/** @typedef {{ dialog: HTMLDialogElement, done: () => void }} Place */

/** The members of a larger group are also searched on the service. */
const PAGE = 500;

/** The mentions follow the text. Those that no text has named stay. @param {ChatClient} client @param {any} item @param {string} text */
export async function newMentions(client, { conversation, message }, text) {
  const people = mentioned(client, message);
  if (conversation.startsWith("g:") && /[@＠]/.test(text)) {
    /** @type {any} */
    const answer = await client.request({ type: "members", group: conversation.slice(2), limit: PAGE });
    for (const { user } of answer.members) people.push({ user, name: nameOf(client, user) });
    if (answer.members.length >= PAGE && client.supports("memberSearch"))
      people.push(...(await findNamed(client, conversation.slice(2), text)));
    people.push(ALL);
  }
  const [before, now] = [message.text, text].map((words) =>
    findMentions(words, people).map(({ person }) => person.user),
  );
  if (String(before) === String(now)) return undefined;
  const unnamed = mentioned(client, message)
    .map((/** @type {{ user: string }} */ { user }) => user)
    .filter((/** @type {string} */ user) => !before.includes(user));
  const users = new Set([...unnamed, ...now]);
  const all = users.delete(ALL.user);
  return { users: [...users], all };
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
      const mentions = words ? await newMentions(client, item, words) : undefined;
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
