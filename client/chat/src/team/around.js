// @ts-check
// Colleagues and open groups, in the list of a user who has no conversation yet.

import { groupRows } from "../dialogs/findable.js";
import { make, set } from "../dom.js";
import { findPeople } from "../finder.js";
import { t } from "../language.js";
import { isOnline } from "../offline.js";
import { face, isolated } from "../people.js";

/** @import { ChatClient } from "@campanile/client" */

/** @param {string} title @param {HTMLElement[]} rows */
const section = (title, rows) =>
  rows.length ? [make("h2", {}, title), make("ul", { "aria-label": title }, rows)] : [];

/** Returns what draws them. @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function makeAround(client, { at, open, list, signal }) {
  const node = make("div", { id: "around", hidden: true });
  at("asks").before(node);
  let isAsked = false;

  /** @param {{ user: string, name: string, avatar?: string, about: string }} person */
  function personRow({ user, name, avatar, about }) {
    const button = make("button", { className: "person", type: "button", onclick: () => open({ user }) });
    button.append(face(user, name, avatar), make("div", {}, isolated(name), about && make("small", {}, about)));
    return make("li", {}, button);
  }

  async function fill() {
    const [people, groups] = await Promise.all([findPeople(client, "").catch(() => []), groupRows(client, "", open)]);
    node.replaceChildren(...section(t("Groups"), groups), ...section(t("People"), people.map(personRow)));
  }

  function draw() {
    const { items, loading } = client.getConversations();
    const isEmpty = !items.length && !loading;
    set(node, "hidden", !isEmpty || at("search").value.trim() !== "" || Boolean(list.isFiltered()));
    const wasAsked = isAsked;
    isAsked = isEmpty && isOnline(client);
    if (isAsked && !wasAsked) fill();
  }

  // Typing there draws only the list.
  at("search").addEventListener("input", draw, { signal });
  return draw;
}
