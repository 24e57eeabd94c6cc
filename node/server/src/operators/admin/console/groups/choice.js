// Choosing several groups, from the first ones or from a search.

import { make } from "../dom.js";
import { field } from "../forms.js";
import { findGroups } from "../people/find.js";
import { t } from "../words.js";

/** @param {string} app @param {string} title @param {string[]} [first] Chosen at first. */
export function groupChoice(app, title, first = []) {
  const chosen = new Set(first);
  const boxes = make("div", { className: "side" });
  const status = make("p", { className: "faint", role: "status" });
  let text = "";
  async function load() {
    const asked = text;
    try {
      const { groups, more } = await findGroups(app, asked);
      if (asked !== text) return;
      // A dissolved group cannot be saved again.
      for (const { group, dissolved } of groups) if (dissolved) chosen.delete(group);
      const box = (/** @type {any} */ { group, name }) =>
        field(name, {
          type: "checkbox",
          checked: chosen.has(group),
          oninput: () => void (chosen.delete(group) || chosen.add(group)),
        });
      boxes.replaceChildren(...groups.filter((/** @type {any} */ one) => !one.dissolved).map(box));
      status.textContent = more ? t("There are more. Enter more of the name.") : "";
      if (!boxes.childElementCount) status.textContent = t("No group was found.");
    } catch (error) {
      status.textContent = error instanceof Error ? error.message : String(error);
    }
  }
  const onchange = (/** @type {Event} */ { target }) => {
    text = /** @type {HTMLInputElement} */ (target).value;
    load();
  };
  // Enter searches, and does not send the form.
  const onkeydown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    onchange(event);
  };
  const search = field(t("Find a group"), { type: "search", onchange, onkeydown });
  return {
    shown: make("fieldset", { className: "stack" }, make("legend", null, title), search, boxes, status),
    chosen: () => [...chosen],
    /** Each read of groups is recorded, so none is read before. @param {HTMLDetailsElement} part */
    loadWhenOpened(part) {
      part.addEventListener("toggle", () => part.open && load());
      return part;
    },
  };
}
