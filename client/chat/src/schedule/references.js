// @ts-check
// The notice of a reminder and the note of a saved message have no copy of what they are about. This shows it in their rows.

import { make } from "../dom.js";
import { t } from "../language.js";
import { isolated, SYSTEM } from "../people.js";
import { whereIs } from "../place.js";
import { titleOf } from "../title-of.js";
import { failureOf, namesIn, noteOf, quoteOf } from "./quotes.js";

/** @import { ChatClient, Message } from "@campanile/client" */
/** @import { Kept } from "./quotes.js" */
/** @import { Schedule } from "./schedule.js" */

/** @param {Schedule["later"]} later @param {Pick<Message, "id">} notice */
export const itemOfNotice = (later, { id }) => later.get().items.find((item) => id === `${SYSTEM}/${item.id}`);

/** @param {ChatClient} client @param {Schedule} schedule @param {() => void} changed */
export function makeReferences(client, schedule, changed) {
  const { later, saved, open, only, overview } = schedule;
  /** @type {WeakMap<Kept, { names: string, node: HTMLElement }>} */
  const cards = new WeakMap();
  schedule.subscribe(changed);

  /** @param {Message} message @returns {Kept | undefined} */
  function itemOf({ id, conversation, seq = 0, from, forwardedFrom, text }) {
    if (from === SYSTEM) return itemOfNotice(later, { id });
    const isNote = forwardedFrom === client.user && conversation === client.conversationId({ user: client.user });
    if (!isNote || !text.startsWith("🔖") || !later.get().available) return undefined;
    schedule.watchSaved();
    const { items, error } = saved.get();
    if (seq < (items.at(-1)?.noteSeq ?? 0) && !error) saved.loadMore();
    return items.find(({ noteSeq }) => noteSeq === seq);
  }

  /** @param {Kept} item */
  function card(item) {
    const isSaved = "noteSeq" in item;
    const manage = !isSaved && { className: "link", type: "button", onclick: () => overview(item.kind) };
    return make(
      "div",
      { className: "reference" },
      !isSaved && make("b", {}, item.kind === "reminder" ? t("Reminder") : t("A scheduled message was not sent.")),
      !isSaved && noteOf(item),
      make("small", {}, isolated(titleOf(client, item.conversation))),
      quoteOf(client, item.message, () => open(whereIs(client, item.message ?? item), item.seq)),
      !isSaved && failureOf(item),
      manage && make("button", manage, item.kind === "reminder" ? t("Reminders") : t("Scheduled")),
    );
  }

  return {
    /** The same element until something in it changes. @param {Message} message */
    of(message) {
      const item = only ? undefined : itemOf(message);
      if (!item) return undefined;
      const names = namesIn(client, item);
      if (cards.get(item)?.names !== names) cards.set(item, { names, node: card(item) });
      return cards.get(item)?.node;
    },
  };
}
