// @ts-check
// The day of the messages on the screen shows at the upper edge. It opens "Jump to date", as does each day's label.

import { show } from "../dialogs/dialogs.js";
import { icon, make, set, tell } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { localText, midnight } from "../schedule/times.js";
import { onScreen } from "../scrolling.js";
import { dayName } from "../time.js";
import { refusal } from "../words.js";
import { searchPages } from "./search-pages.js";

/** @import { ChatClient } from "@campanile/client" */

/** Long enough to press it after scrolling. */
const SHOWN_MS = 2_000;

/** As a date field has it. @param {number} time */
const fieldValue = (time) => localText(time).slice(0, 10);

/** The seq at which the messages from a time on begin. @param {ChatClient} client @param {string} id @param {number} time */
async function seqAt(client, id, time) {
  const { items, hasEarlier } = client.getMessages(id);
  const { conversation = id, thread = 1 } = client.getConversation(id);
  const loaded = items.find((item) => item.time >= time);
  if (loaded?.seq && (loaded !== items[0] || !hasEarlier)) return loaded.seq;
  if (!time) return thread;
  for await (const [before] of searchPages(client, { conversation, before_ms: time, limit: 1 }))
    if (before) return Math.max(Number(before.seq) + 1, thread);
  return thread;
}

/**
 * @param {ChatClient} client @param {import("./reading.js").Log} log @param {HTMLDialogElement} dialog
 * @param {(seq: number, orNear: boolean) => unknown} jumpTo
 */
export function makeDays(client, { scroller, list, newest, itemOf }, dialog, jumpTo) {
  let id = "";
  let shown = 0;
  const name = make("span");
  const properties = { id: "day", type: "button", title: t("Jump to date"), "aria-haspopup": "dialog", hidden: true };
  const button = make("button", { ...properties, onclick: () => ask(shown) }, name, icon("next"));
  newest.after(button);
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  function scrolled() {
    button.classList.toggle("scrolled", true);
    clearTimeout(timer);
    timer = setTimeout(() => button.classList.remove("scrolled"), SHOWN_MS);
  }
  scroller.addEventListener("scroll", scrolled, { passive: true });
  list.addEventListener("click", ({ target }) => {
    const line = /** @type {Element} */ (target).closest(".note.day");
    if (line) ask(itemOf(line.nextElementSibling)?.time ?? shown);
  });

  /** @param {number} time */
  async function go(time) {
    const here = id;
    const seq = await seqAt(client, here, time);
    if (here !== id || !dialog.open) return;
    dialog.close();
    jumpTo(seq, true);
  }

  /** @param {number} time */
  function ask(time) {
    const now = Date.now();
    const field = make("input", { type: "date", required: true, value: fieldValue(time), max: fieldValue(now) });
    /** @param {string} label @param {number} since */
    const quick = (label, since) =>
      make(
        "button",
        { className: "quiet", type: "button", onclick: () => go(since).catch((error) => tell(refusal(error))) },
        label,
      );
    const choices = [
      quick(t("Today"), midnight(now)),
      quick(t("Yesterday"), midnight(now, -1)),
      quick(t("A week ago"), midnight(now, -7)),
      quick(t("The beginning"), 0),
    ];
    // Without a time it would be a day of UTC.
    const chosen = () => go(midnight(new Date(`${field.value}T12:00`).getTime()));
    const fields = form(chosen, t("Jump"), make("label", {}, t("Date"), field));
    show(dialog, t("Jump to date"), make("div", { className: "quick-days" }, choices), fields);
    field.focus();
  }

  return {
    /** @param {string | undefined} next */
    show(next) {
      id = next ?? "";
      button.hidden = true;
    },
    draw() {
      const { first } = onScreen(scroller, list);
      const lines = /** @type {NodeListOf<HTMLElement>} */ (list.querySelectorAll(":scope > :is(.day, .new)"));
      // It gives way to a day's own label, and to the line above new messages.
      const isNear = (/** @type {HTMLElement} */ { offsetTop, offsetHeight }) =>
        offsetTop + offsetHeight > scroller.scrollTop && offsetTop < scroller.scrollTop + 2 * offsetHeight;
      shown = itemOf(first)?.time ?? Date.now();
      set(button, "hidden", !first || lines[0]?.offsetTop >= scroller.scrollTop || [...lines].some(isNear));
      button.classList.toggle("today", shown >= midnight(Date.now()));
      set(name, "textContent", dayName(shown, Date.now()));
    },
  };
}
