// @ts-check
// The button that leads to each unseen mention of the open conversation, and the one that dismisses them.

import { icon, iconButton, make, set } from "../dom.js";
import { number, t } from "../language.js";
import { isUncovered, onScreen } from "../scrolling.js";

/** Of a row that the upper edge cuts off, this much has to be left. */
const READABLE_PX = 120;

/**
 * @param {import("./reading.js").Log} log @param {import("./catch-up.js").CatchUp["mentions"]} mentions
 * @param {(seq: number, orNear: boolean) => Promise<boolean>} jumpTo
 */
export function makeNextMention({ scroller, list, newest, itemOf }, mentions, jumpTo) {
  const count = make("span", { "aria-hidden": "true" });
  const next = make("button", { type: "button", title: t("Next mention") }, icon("at"), count);
  const dismiss = iconButton("close", t("Dismiss mentions"));
  const node = make("div", { id: "next-mention", hidden: true }, next, dismiss);
  newest.after(node);

  /** @param {HTMLElement} row */
  const isShown = (row) =>
    row.offsetTop + row.offsetHeight - scroller.scrollTop >= Math.min(row.offsetHeight * 0.75, READABLE_PX) &&
    isUncovered(row, scroller);

  return {
    hide: () => set(node, "hidden", true),
    /** Counts the mentions on the screen as seen. Returns whether the user is looking, and some are left. @param {string} id @param {boolean} isLooking */
    look(id, isLooking) {
      /** @type {HTMLElement[]} */
      const rows = isLooking && mentions.count(id) ? onScreen(scroller, list).seen : [];
      const seqs = rows.filter((row) => itemOf(row).mentions && isShown(row)).map((row) => itemOf(row).seq);
      mentions.see(id, seqs);
      const unseen = mentions.count(id);
      set(node, "hidden", !unseen);
      set(count, "textContent", number(unseen));
      set(next, "ariaLabel", t("Next mention: {count} unread", { count: unseen }));
      next.onclick = async () => {
        const { seq, isKnown } = mentions.next(id);
        // The end of a long message may not fit on the screen.
        if (await jumpTo(seq, !isKnown)) mentions.see(id, [seq]);
      };
      dismiss.onclick = () => {
        mentions.dismiss(id);
        /** @type {HTMLElement | null} */ (list.querySelector(":scope > [tabindex='0']"))?.focus({
          preventScroll: true,
        });
      };
      return isLooking && unseen > 0;
    },
  };
}
