// @ts-check
// The compact look of the list: sections, and one line for each conversation.

import { icon, make, set } from "../dom.js";
import { isNew } from "../folders/parts.js";
import { accessOf } from "../group-access.js";
import { locale, t } from "../language.js";
import { badges, isolatedTitle } from "../list.js";
import { makeListLoader } from "../list-loader.js";
import { draftOf } from "../own-account.js";
import { face, personName, titleIn } from "../people.js";
import { distinctTitle } from "../titles.js";
import { isDirect, sectionOf, sectionStarts, sorted } from "./sections.js";
import { makeUnreadBeyond } from "./unread-beyond.js";

/** @import { ChatClient, Conversation } from "@campanile/client" */
/** @typedef {ReturnType<typeof import("./group-marks.js").makeGroupMarks>} Marks */

/** The service sends the most recent conversations first. So many are loaded at once, or quiet groups would be missing in their section. */
const LOADED_MIN = 300;

/** @param {ChatClient} client @param {readonly Conversation[]} conversations */
export const inOrder = (client, conversations) => sorted(conversations, (one) => distinctTitle(client, one), locale);

/** Returns what gives list.js its look. What a search finds needs two lines, and keeps the usual one. @param {ChatClient} client @param {HTMLElement} box @param {Marks} marks */
export function makeArrange(client, box, marks) {
  // A finger needs more room than a pointer.
  const rowEm = globalThis.matchMedia?.("(pointer: coarse)").matches ? 2.8 : 1.9;
  box.style.setProperty("--height", `${rowEm}em`);
  const titles = [t("Pinned"), t("Groups"), t("Direct messages")];
  // A listbox has only options. Screen readers learn the kind from each row.
  const headings = titles.map((title) =>
    make("div", { className: "section", "aria-hidden": "true" }, make("span", {}, title)),
  );
  box.firstElementChild?.append(...headings);
  const drawBeyond = makeUnreadBeyond(box);
  /** @type {Conversation[]} */
  let given = [];
  /** @type {string[]} */
  let givenTitles = [];
  /** @type {Conversation[]} */
  let entries = [];
  /** @type {number[]} */
  let starts = [];
  const loadMore = makeListLoader(client, LOADED_MIN);

  /** @param {Conversation[]} conversations */
  function sort(conversations) {
    given = conversations;
    givenTitles = given.map(titleIn);
    entries = inOrder(client, given);
    starts = sectionStarts(entries);
  }

  function placeHeadings() {
    for (const [section, heading] of headings.entries()) {
      const place = starts.findIndex((start) => sectionOf(entries[start]) === section);
      set(heading, "hidden", place < 0);
      if (place >= 0) heading.style.top = `${(starts[place] + place) * rowEm}em`;
    }
  }

  /** @param {number} index */
  const slotOf = (index) => index + starts.filter((start) => start <= index).length;

  /** @param {number} rowPx */
  function unreadMiddles(rowPx) {
    const now = Date.now();
    return entries.flatMap((entry, index) => (isNew(entry, now) ? (slotOf(index) + 0.5) * rowPx : []));
  }

  /** @param {Conversation[]} conversations @param {unknown} isSearch @param {number} emPx */
  return function arrange(conversations, isSearch, emPx) {
    box.classList.toggle("compact", !isSearch);
    if (isSearch) return void drawBeyond([]);
    loadMore();
    // Scrolling draws the list, too.
    const isSame = (/** @type {Conversation} */ one, /** @type {number} */ index) =>
      one === given[index] && titleIn(one) === givenTitles[index];
    if (conversations.length !== given.length || !conversations.every(isSame)) sort(conversations);
    placeHeadings();
    drawBeyond(unreadMiddles(rowEm * emPx));
    return {
      entries,
      rowEm,
      slotOf,
      drawn: (/** @type {Conversation} */ entry) => marks.of(entry) ?? "compact",
      /** @param {unknown} _ @param {Conversation} entry @param {any} state */
      contents: (_, entry, state) => contents(client, entry, { ...state, mark: marks.of(entry) }),
    };
  };
}

/** @param {Conversation} group @param {import("./group-marks.js").Mark | undefined} mark */
function groupSign(group, mark) {
  if (!mark) return icon("people", t("Group"));
  const { drawing, label } = accessOf(mark);
  return icon(drawing === "lock" && isDirect(group) ? "people" : drawing, label);
}

/**
 * @param {ChatClient} client @param {Conversation} entry
 * @param {{ presence?: string, isOpen: boolean, now: number, joins?: any, mark?: import("./group-marks.js").Mark }} state
 */
function contents(client, entry, { presence, isOpen, now, joins, mark }) {
  const { id, peer, avatar, mutedUntil, typing } = entry;
  const muted = mutedUntil > now;
  const line = make(
    "span",
    { className: muted || mark?.dissolved ? "row-line muted" : "row-line" },
    personName(client, peer, isolatedTitle(distinctTitle(client, entry))),
    // The sign says it to screen readers.
    mark?.dissolved && make("span", { className: "standing", "aria-hidden": "true" }, t("Archived")),
    mark?.hasGuests && make("span", { className: "standing limited" }, t("Guests")),
    make("span", { className: "gap" }),
    typing.length > 0 && icon("more", t("typing…")),
    !isOpen && draftOf(client, id) && icon("edit", t("Draft: ")),
    muted && icon("muted", t("muted")),
    joins?.badge(id),
    badges(entry, muted),
  );
  return [peer ? face(peer, titleIn(entry), avatar, presence) : groupSign(entry, mark), line];
}
