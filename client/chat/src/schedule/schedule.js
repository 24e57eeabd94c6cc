// @ts-check
// Scheduled messages, reminders and saved messages in a chat. Nothing of it is offered until the service has said that it has them.

import { createLater, createSaved } from "@campanile/client";
import { iconButton, make, set, tell } from "../dom.js";
import { isOn } from "../features.js";
import { number, t } from "../language.js";
import { inShort } from "../message.js";
import { addStyles } from "../styles.js";
import { needsUser, showOverview } from "./overview.js";
import { quoteOf } from "./quotes.js";
import { itemOfNotice, makeReferences } from "./references.js";
import css from "./schedule.css";
import { makeSendLater } from "./send-later.js";
import { dueText } from "./times.js";
import { askWhen, noteField, whileOnline } from "./when.js";

/** @import { ChatClient, Later, Message, Saved } from "@campanile/client" */
/** @import { Chat } from "../extras.js" */
/**
 * What the parts of this folder share.
 * @typedef {object} Schedule
 * @property {Later} later
 * @property {Saved} saved It is read only after `watchSaved`.
 * @property {() => void} watchSaved
 * @property {(listener: () => void) => () => void} subscribe For changes of both lists.
 * @property {(tab: import("./overview.js").Tab) => void} overview
 * @property {HTMLDialogElement} dialog
 * @property {Chat["open"]} open
 * @property {Chat["only"]} only
 * @property {(target: string, seq?: number) => void} replying Keeps the mentions before an answered message unread.
 */

addStyles(css);

/** @param {ChatClient} client @param {Pick<Chat, "at" | "only" | "open" | "signal">} chat @param {Schedule["replying"]} replying */
export function makeSchedule(client, { at, only, open, signal }, replying) {
  const later = createLater(client);
  const saved = createSaved(client);
  /** @type {Set<() => void>} */
  const listeners = new Set();
  const changed = () => {
    for (const listener of [...listeners]) listener();
  };
  let isSavedWatched = false;
  /** @type {Schedule} */
  const schedule = {
    later,
    saved,
    dialog: at("dialog"),
    open,
    only,
    replying,
    overview: (tab) => showOverview(client, schedule, tab),
    watchSaved() {
      if (isSavedWatched || signal.aborted) return;
      isSavedWatched = true;
      signal.addEventListener("abort", saved.subscribe(changed));
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
  if (!only && isOn(client, "later")) at("new").before(overviewButton(schedule));
  signal.addEventListener("abort", later.subscribe(changed));

  return {
    /** @param {import("./send-later.js").Field} field */
    makeSendLater: (field) => makeSendLater(client, schedule, field),
    /** @param {() => void} drawSoon */
    makeReferences: (drawSoon) => makeReferences(client, schedule, drawSoon),
    /** For a notification. @param {Message} message */
    reminderIn(message) {
      const item = itemOfNotice(later, message);
      if (item?.kind !== "reminder") return undefined;
      return [item.note, item.message && inShort(client, item.message)].filter(Boolean).join("\n");
    },
    /** For a message's menu. A chat without a list has no place where a reminder could arrive. @param {Message} message */
    actions: (message) =>
      only || !isOn(client, "later") || !later.get().available ? [] : actionsOf(client, schedule, message),
  };
}

/** @param {Schedule} schedule */
function overviewButton({ later, overview, subscribe }) {
  const badge = make("span", { className: "badge", hidden: true });
  function onclick() {
    const { items } = later.get();
    overview((items.find(needsUser) ?? items[0])?.kind ?? "saved");
  }
  const button = iconButton("bookmark", t("Later"), { id: "later", "aria-haspopup": "dialog", hidden: true, onclick });
  button.append(badge);
  subscribe(() => {
    const { available, items } = later.get();
    const count = items.filter(needsUser).length;
    set(button, "hidden", !available);
    set(button, "ariaLabel", count ? t("Later: {count} due", { count }) : t("Later"));
    set(badge, "hidden", !count);
    set(badge, "textContent", number(count));
  });
  return button;
}

/** @param {ChatClient} client @param {Schedule} schedule @param {Message} message */
function actionsOf(client, { later, saved, watchSaved, dialog }, message) {
  const findSaved = () =>
    saved.get().items.find(({ conversation, seq }) => conversation === message.conversation && seq === message.seq);
  /** @param {() => Promise<unknown>} act @param {string} done */
  const run = (act, done) =>
    whileOnline(client, act).then(
      () => tell(done),
      ({ sentence }) => tell(sentence),
    );
  function remind() {
    const note = noteField("");
    askWhen(client, dialog, {
      title: t("Remind me"),
      button: t("Remind me"),
      fields: [quoteOf(client, message), make("label", {}, t("Note"), note)],
      async take(when = 0) {
        const { time } = await later.remind(message, when, note.value.trim());
        dialog.close();
        tell(t("Reminder set for {time}.", { time: dueText(time, Date.now()) }));
      },
    });
  }
  watchSaved();
  const known = findSaved();
  // The list may have come while the menu was open.
  const save = () => run(async () => findSaved() ?? saved.save(message), t("Saved under “Later”."));
  return [
    { drawing: "bell", label: t("Remind me"), act: remind },
    known
      ? {
          drawing: "bookmark",
          label: t("Remove from saved"),
          act: () => run(() => saved.remove(known), t("Removed from saved.")),
        }
      : { drawing: "bookmark", label: t("Save for later"), act: save },
  ];
}
