// Choosing several people or groups, from the first ones or from a search. The choice is what is ticked on the screen and
// nothing else, so a search leaves the ticked boxes where they are.

import { dialogButton } from "./dialog.js";
import { make } from "./dom.js";
import { field } from "./forms.js";
import { accessBadge, findPeople, historyText, isDirect, readGroups, sortGroups } from "./people/find.js";
import { personLabel } from "./people/label.js";
import { t } from "./words.js";

/** @typedef {{ id: string, label: Node, hint?: string, person?: import("./people/label.js").Person }} Offer */
/** @typedef {(text: string) => Promise<{ offers: Offer[], more: boolean }>} Find */

const TYPING_PAUSE_MS = 300;
const ENOUGH_GROUPS = 25;

/** @param {{ title: string, searchLabel: string, none: string }} words @param {Find} find */
function picker({ title, searchLabel, none }, find) {
  /** @type {WeakMap<Element, Offer>} */
  const offerOf = new WeakMap();
  const boxes = make("div", { className: "side" });
  const status = make("p", { className: "faint", role: "status" });
  let text = "";
  let timer = 0;
  const chosen = () => [...boxes.querySelectorAll("label:has(:checked)")].flatMap((box) => offerOf.get(box) ?? []);
  const ids = () => chosen().map(({ id }) => id);
  /** @param {Offer[]} offers */
  function add(offers, checked = false) {
    const taken = ids();
    for (const offer of offers.filter(({ id }) => !taken.includes(id))) {
      const box = field(offer.label, { type: "checkbox", checked }, offer.hint);
      offerOf.set(box, offer);
      boxes.append(box);
    }
  }
  async function load(asked = text) {
    clearTimeout(timer);
    text = asked;
    try {
      const { offers, more } = await find(asked);
      if (asked !== text) return;
      for (const box of boxes.querySelectorAll("label:not(:has(:checked))")) box.remove();
      add(offers);
      status.textContent = more ? t("There are more results. Refine your search.") : offers.length ? "" : none;
    } catch (error) {
      status.textContent = Object(error).message;
    }
  }
  const search = field(searchLabel, {
    type: "search",
    oninput: (/** @type {{ target: HTMLInputElement }} */ { target }) => {
      text = target.value;
      clearTimeout(timer);
      timer = window.setTimeout(() => load(), TYPING_PAUSE_MS);
    },
    // Enter searches, and does not send the form around the search.
    onkeydown: (/** @type {KeyboardEvent} */ event) => {
      if (event.key !== "Enter") return;
      event.preventDefault();
      load();
    },
  });
  return {
    element: make("fieldset", { className: "stack" }, make("legend", null, title), search, boxes, status),
    people: () => chosen().flatMap(({ person }) => person ?? []),
    ids,
    /** Shows what an earlier choice had. @param {Offer[]} offers */
    tick: (offers) => add(offers, true),
    load,
    /**
     * Puts the picker's form into a dialog. Each read of users or groups is recorded, so nothing is read before it is opened.
     * @param {string} title @param {HTMLFormElement} form @param {...Node} more
     */
    inDialog(title, form, ...more) {
      const shown = dialogButton(title, form, ...more);
      shown.addEventListener("open", () => load());
      form.addEventListener("reset", () => load(""));
      return shown;
    },
  };
}

/** @param {string} app @param {string[]} [members] They are not offered. */
export const peoplePicker = (app, members = []) =>
  picker({ title: t("Members"), searchLabel: t("Search people"), none: t("No people found.") }, async (text) => {
    const { users, more } = await findPeople(app, text);
    const offered = users.filter(({ user, active, kind }) => active && kind !== "webhook" && !members.includes(user));
    const offers = offered.map((person) => ({
      id: person.user,
      label: personLabel(app, person, { link: false }),
      person,
    }));
    return { offers, more };
  });

/** A dissolved group takes nobody. @param {any[]} groups @returns {Offer[]} */
export const groupOffers = (groups) =>
  groups
    .filter((one) => !one.dissolved)
    .map((one) => ({
      id: one.group,
      label: make("span", null, make("span", null, one.name), " ", accessBadge(one)),
      hint: historyText(one),
    }));

/** @param {string} app @param {string} title */
export const groupPicker = (app, title) =>
  picker({ title, searchLabel: t("Search groups"), none: t("No groups found.") }, async (text) => {
    // A newcomer must not land in other people's direct messages.
    const offered = (/** @type {any[]} */ groups) => groups.filter((one) => !isDirect(one) && !one.dissolved);
    const { groups, more } = await readGroups(app, text, undefined, (read) => offered(read).length >= ENOUGH_GROUPS);
    return { offers: groupOffers(sortGroups(offered(groups))), more };
  });
