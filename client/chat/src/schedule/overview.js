// @ts-check
// The one place for what the user has put off: scheduled messages, reminders and saved messages.

import { show } from "../dialogs/dialogs.js";
import { twoSteps } from "../dialogs/members.js";
import { focused, make, set } from "../dom.js";
import { answerLine, run } from "../forms.js";
import { number, t } from "../language.js";
import { isolated } from "../people.js";
import { whereIs } from "../place.js";
import { shortTime } from "../time.js";
import { titleOf } from "../title-of.js";
import { refusal } from "../words.js";
import { changeItem, changeNote } from "./changes.js";
import { failureOf, namesIn, noteOf, quoteOf } from "./quotes.js";
import { dueText } from "./times.js";
import { whileOnline } from "./when.js";

/** @import { ChatClient, LaterItem, SavedMessage } from "@campanile/client" */
/** @import { Kept } from "./quotes.js" */
/** @import { Schedule } from "./schedule.js" */
/** @typedef {"message" | "reminder" | "saved"} Tab */

/** @param {LaterItem} item */
export const needsUser = ({ state }) => state === "due" || state === "failed";

/** @param {ChatClient} client @param {Schedule} schedule @param {Tab} first */
export function showOverview(client, schedule, first) {
  const { later, saved, dialog, only } = schedule;
  let tab = first;
  /** @type {Map<Kept, { names: string, node: HTMLElement }>} */
  let rows = new Map();
  const line = answerLine();
  const list = make("ul", { className: "kept" });
  const empty = make("p", { className: "hint empty" });
  const more = make("button", { className: "quiet", type: "button", onclick: saved.loadMore }, t("Show more"));
  const texts = {
    message: [t("Scheduled"), t("To send a message later, write it and press the clock.")],
    reminder: [t("Reminders"), t("To be reminded of a message, open its menu.")],
    saved: [t("Saved messages"), t("To save a message, open its menu.")],
  };
  const tabs = new Map(
    /** @type {Tab[]} */ (only ? ["message"] : Object.keys(texts)).map((name) => {
      const onclick = () => {
        tab = name;
        line.say();
        draw();
      };
      return [name, make("button", { className: "chip", type: "button", onclick }, texts[name][0], make("b"))];
    }),
  );
  const rowOf = makeRows(client, schedule, { line, done: () => dialog.open && showOverview(client, schedule, tab) });

  /** @param {Tab} name */
  const itemsOf = (name) =>
    later.get().items.filter(({ kind, conversation }) => kind === name && (!only || conversation === only));

  function draw() {
    if (!list.isConnected || !dialog.open) return end();
    for (const [name, button] of tabs) {
      set(button, "ariaPressed", `${name === tab}`);
      const count = itemsOf(name).length;
      set(button.lastChild, "textContent", count ? number(count) : "");
      button.classList.toggle("due", itemsOf(name).some(needsUser));
    }
    const { loading, error } = (tab === "saved" ? saved : later).get();
    /** @type {Kept[]} */
    const items = tab === "saved" ? saved.get().items : itemsOf(tab);
    const hadFocus = list.contains(focused());
    const before = rows;
    rows = new Map(
      items.map((item) => {
        const names = namesIn(client, item);
        const known = before.get(item);
        return [item, known?.names === names ? known : { names, node: rowOf(item) }];
      }),
    );
    // A row that stays is not moved, so it keeps the focus.
    for (const [item, { node }] of before) if (rows.get(item)?.node !== node) node.remove();
    for (const [place, { node }] of [...rows.values()].entries())
      if (list.children[place] !== node) list.insertBefore(node, list.children[place] ?? null);
    if (hadFocus && !list.contains(focused())) tabs.get(tab).focus();
    set(list, "hidden", !items.length);
    set(empty, "textContent", error ? refusal(error) : items.length ? "" : loading ? t("Loading…") : texts[tab][1]);
    set(more, "hidden", tab !== "saved" || !(saved.get().hasMore || error));
  }

  show(dialog, t("Later"), make("div", { className: "kinds" }, [...tabs.values()]), line.nodes, list, empty, more);
  if (!only) schedule.watchSaved();
  const ends = [schedule.subscribe(draw), client.subscribe(draw)];
  function end() {
    for (const unsubscribe of ends) unsubscribe();
  }
  draw();
  tabs.get(tab).focus();
}

/** @param {ChatClient} client @param {Schedule} schedule @param {{ line: ReturnType<typeof answerLine>, done: () => void }} options */
function makeRows(client, { later, saved, dialog, open }, { line, done }) {
  /** @param {string} label @param {() => void} onclick */
  const link = (label, onclick) => make("button", { className: "quiet", type: "button", onclick }, label);
  /** A disabled button would lose the focus before its row goes. @param {() => Promise<unknown>} act */
  const once = (act) => {
    const state = { disabled: false };
    return () => run(state, line, () => whileOnline(client, act));
  };

  /** @param {LaterItem} item */
  function actionsOf(item) {
    const { kind, state, error, message } = item;
    const change = () => changeItem(client, later, item, { dialog, done });
    const withdraw = once(() => later.withdraw(item));
    if (state === "sending") return [];
    if (state === "due") return [link(t("Done"), withdraw), message && link(t("Remind me again"), change)];
    if (kind === "reminder") return [message && link(t("Change"), change), link(t("Remove"), withdraw)];
    // It may still arrive, so it is not sent a second time.
    if (error?.name === "held_for_review") return [link(t("Done"), withdraw)];
    const sendNow = once(() => later.change(item, { when: client.getServiceTime() }));
    return [
      link(t("Change"), change),
      link(t("Send now"), sendNow),
      twoSteps(t("Delete"), t("Delete for good?"), withdraw),
    ];
  }

  /** @param {SavedMessage} item */
  const savedActionsOf = (item) => [
    link(t("Note"), () => changeNote(client, saved, item, { dialog, done })),
    link(
      t("Remove"),
      once(() => saved.remove(item)),
    ),
  ];

  /** @param {Kept} item */
  function timeOf(item) {
    if ("noteSeq" in item) return shortTime(item.message?.time ?? item.time, Date.now());
    return item.state === "sending" ? t("Sending") : dueText(item.time, Date.now());
  }

  return (/** @type {Kept} */ item) => {
    const isSaved = "noteSeq" in item;
    const isDue = !isSaved && item.state === "due";
    return make(
      "li",
      {},
      make(
        "div",
        { className: "kept-head" },
        make("h3", {}, isolated(titleOf(client, item.conversation))),
        isDue && make("span", { className: "badge" }, t("due")),
        make("span", { className: "when" }, timeOf(item)),
      ),
      noteOf(item),
      quoteOf(client, item.message, () => open(whereIs(client, item.message ?? item), item.seq)),
      !isSaved && item.fromBackend && make("small", {}, t("The app has scheduled it for you.")),
      !isSaved && failureOf(item),
      make("div", { className: "buttons" }, isSaved ? savedActionsOf(item) : actionsOf(item)),
    );
  };
}
