// @ts-check
// The picker for several people or groups, with a chip for each one that is chosen.

import { icon, make } from "../dom.js";
import { t } from "../language.js";
import { isolated, marked } from "../people.js";
import { labelOf, toldApart } from "../person-row.js";
import { peopleField } from "./find-people.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Person } from "../person-row.js" */

/**
 * @param {ChatClient} client
 * @param {{ label: string, listLabel: string, changed?: () => void, conversations?: import("./find-people.js").Conversations }} options
 */
export function severalField(client, { listLabel, changed, ...options }) {
  /** @type {Map<string, Person>} */
  const chosen = new Map();
  const chips = make("ul", { className: "chosen", "aria-label": listLabel, hidden: true });
  const isChosen = (/** @type {string} */ user) => chosen.has(user);
  const people = peopleField(client, { ...options, browses: true, isChosen, choose: toggle });

  /** @param {Person} person */
  function toggle(person) {
    if (!chosen.delete(person.user)) chosen.set(person.user, person);
    chips.hidden = !chosen.size;
    chips.replaceChildren(...toldApart([...chosen.values()]).map(chip));
    people.clear();
    people.draw();
    changed?.();
  }

  /** @param {Person} person */
  function chip(person) {
    const label = t("Leave out {name}", { name: labelOf(person) });
    const name = marked(isolated(labelOf(person)), person.standing);
    const marks = person.user.startsWith("g:") && options.conversations?.marksOf(person.user);
    // A label would hide the marks from screen readers.
    const named = { [marks ? "title" : "aria-label"]: label };
    const properties = { className: "chip", type: "button", ...named, onclick: () => toggle(person) };
    return make("li", {}, make("button", properties, name, marks, icon("close")));
  }

  return { field: people.field, nodes: [...people.nodes, chips], chosen: () => [...chosen.values()] };
}
