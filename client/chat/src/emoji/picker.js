// @ts-check
// All emoji, by group or by a search: for the field, for a reaction, and for a group's picture.

import { focused, make, placeAt, tell } from "../dom.js";
import { direction, t } from "../language.js";
import { deviceMemory } from "../memory.js";
import { addStyles } from "../styles.js";
import { findEmoji } from "./find.js";
import css from "./picker.css";
import { emoji, loadEmoji } from "./shortcodes.js";

addStyles(css);

/** As in picker.css. */
const COLUMNS = 8;
const FOUND_MOST = 200;
const recent = deviceMemory("emoji");

/** In the order of the list. */
const groups = () => [
  ["😀", t("Smileys")],
  ["👋", t("People")],
  ["🐻", t("Animals and nature")],
  ["🍎", t("Food and drink")],
  ["🚲", t("Travel and places")],
  ["⚽", t("Activities")],
  ["💡", t("Objects")],
  ["🔣", t("Symbols")],
  ["🏁", t("Flags")],
];

/** @param {HTMLDialogElement} dialog @param {HTMLElement} source where it opens @param {(sign: string) => void} take */
export async function pick(dialog, source, take) {
  await loadEmoji();
  const all = emoji;
  if (!all) return tell(t("This did not load. Check the connection, or reload the page."));
  /** @type {string[]} */
  const latest = recent.get("latest") ?? [];
  const search = make("input", {
    type: "search",
    placeholder: t("Search in English"),
    "aria-label": t("Search emoji"),
    autocomplete: "off",
  });
  const grid = make("div", { className: "signs" });
  const title = make("h2", { "aria-live": "polite" });
  let group = 0;
  const tabs = groups().map(([sign, label], place) => {
    const onclick = () => {
      group = place;
      search.value = "";
      draw();
    };
    return make("button", { type: "button", title: label, "aria-label": label, onclick }, sign);
  });

  const draw = () => {
    const wanted = search.value.trim().toLowerCase().replaceAll(":", "");
    const first = group ? [] : latest.flatMap((sign) => all.filter((one) => one.sign === sign));
    const shown = wanted
      ? findEmoji(wanted).slice(0, FOUND_MOST)
      : [...new Set([...first, ...all.filter((one) => one.group === group)])];
    title.textContent = wanted ? t(shown.length ? "Search" : "No emoji found.") : groups()[group][1];
    for (const [place, tab] of tabs.entries()) tab.setAttribute("aria-pressed", `${!wanted && place === group}`);
    const buttons = shown.map(({ sign, codes }, place) =>
      make(
        "button",
        { type: "button", title: `:${codes[0]}:`, tabIndex: place ? -1 : 0, onclick: () => choose(sign) },
        sign,
      ),
    );
    grid.replaceChildren(...buttons);
    grid.scrollTop = 0;
  };

  /** @param {string} sign */
  function choose(sign) {
    recent.set("latest", [...new Set([sign, ...latest])].slice(0, COLUMNS));
    dialog.close();
    take(sign);
  }

  search.oninput = draw;
  search.onkeydown = (/** @type {KeyboardEvent} */ event) => {
    if (event.isComposing || !["Enter", "ArrowDown"].includes(event.key)) return;
    event.preventDefault();
    grid.firstChild?.[event.key === "Enter" ? "click" : "focus"]();
  };
  grid.onkeydown = (/** @type {KeyboardEvent} */ event) => {
    const ahead = direction() === "rtl" ? -1 : 1;
    const step = { ArrowRight: ahead, ArrowLeft: -ahead, ArrowDown: COLUMNS, ArrowUp: -COLUMNS }[event.key];
    if (!step) return;
    event.preventDefault();
    const place = [...grid.children].indexOf(focused()) + step;
    (place < 0 ? search : grid.children[place])?.focus();
  };
  draw();
  dialog.replaceChildren(make("div", {}, search, make("div", { className: "groups" }, tabs), title, grid));
  dialog.onclick = ({ target }) => target === dialog && dialog.close();
  dialog.showModal();
  // On a phone the keyboard would cover the emoji.
  if (matchMedia("(pointer: coarse)").matches) tabs[0].focus();
  const { left, right, top } = source.getBoundingClientRect();
  placeAt(dialog, { x: direction() === "rtl" ? left : right - dialog.offsetWidth, y: top - COLUMNS });
}
