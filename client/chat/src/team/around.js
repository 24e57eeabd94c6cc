// @ts-check
// Colleagues and open groups, below the list of a user who has few conversations yet.

import { groupRows } from "../dialogs/findable.js";
import { make, set } from "../dom.js";
import { findPeople } from "../finder.js";
import { t } from "../language.js";
import { isOnline } from "../offline.js";
import { personRow } from "../person-row.js";

/** @import { ChatClient } from "@campanile/client" */

const FIRST_GROUPS = 3;

/** @param {string} title @param {HTMLElement[]} rows */
const section = (title, rows) =>
  rows.length ? [make("h2", {}, title), make("ul", { "aria-label": title }, rows)] : [];

/** Returns what draws them. @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function makeAround(client, { at, open, list, signal }) {
  const node = make("div", { id: "around", hidden: true });
  at("asks").before(node);
  /** The length of the list when they were asked for. @type {number | undefined} */
  let askedAt;

  const row = (/** @type {import("../person-row.js").Person} */ person) =>
    make("li", {}, personRow(person, { onclick: () => open({ user: person.user }) }));

  async function fill() {
    const [people, groups] = await Promise.all([findPeople(client, "").catch(() => []), groupRows(client, "", open)]);
    node.replaceChildren(...section(t("Groups to join"), groups), ...section(t("People"), people.map(row)));
  }

  function draw() {
    const { items, loading } = client.getConversations();
    // A newcomer may have been put into a few groups.
    const isNew = !loading && items.length <= FIRST_GROUPS && items.every(({ kind }) => kind === "group");
    set(node, "hidden", !isNew || at("search").value.trim() !== "" || Boolean(list.isFiltered()));
    const before = askedAt;
    askedAt = isNew && isOnline(client) ? items.length : undefined;
    if (askedAt !== undefined && askedAt !== before) fill();
  }

  // Typing there draws only the list.
  at("search").addEventListener("input", draw, { signal });
  return draw;
}
