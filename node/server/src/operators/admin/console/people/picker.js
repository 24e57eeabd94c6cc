// Choosing several people, from the first users or from a search.

import { make } from "../dom.js";
import { field } from "../forms.js";
import { t } from "../words.js";
import { called, findPeople } from "./find.js";

/** @typedef {import("./find.js").Found} Found */

const TYPING_PAUSE_MS = 300;

/** Each read of users is recorded, so it reads none before `load` is called. @param {string} app @param {string[]} [members] They are not offered. */
export function picker(app, members = []) {
  /** @type {Map<string, Found>} */
  const chosen = new Map();
  const boxes = make("div", { className: "side" });
  const status = make("p", { className: "faint", role: "status" });
  let text = "";
  let timer = 0;
  /** @param {Found} one */
  function box(one) {
    const oninput = () => void (chosen.delete(one.user) || chosen.set(one.user, one));
    return field(called(one), { type: "checkbox", checked: chosen.has(one.user), oninput });
  }
  async function load() {
    const asked = text;
    try {
      const { users, more } = await findPeople(app, asked);
      if (asked !== text) return;
      const offered = users.filter(({ user, active }) => active && !members.includes(user));
      boxes.replaceChildren(...[...chosen.values(), ...offered.filter(({ user }) => !chosen.has(user))].map(box));
      status.textContent = more
        ? t("There are more. Enter more of the name.")
        : offered.length
          ? ""
          : t("No user was found.");
    } catch (error) {
      status.textContent = Object(error).message;
    }
  }
  const search = field(t("Find people"), {
    type: "search",
    oninput: (/** @type {{ target: HTMLInputElement }} */ { target }) => {
      text = target.value;
      clearTimeout(timer);
      timer = window.setTimeout(load, TYPING_PAUSE_MS);
    },
    // Enter would send the form around the search.
    onkeydown: (/** @type {KeyboardEvent} */ event) => void (event.key === "Enter" && event.preventDefault()),
  });
  const element = make("fieldset", { className: "stack", "aria-label": t("Members") }, search, boxes, status);
  return { element, chosen, load };
}
