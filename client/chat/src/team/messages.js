// @ts-check
// Messages without bubbles: each author has a face, a name and a time, and imported history has a line where it ends.

import { iconButton, make } from "../dom.js";
import { isOn } from "../features.js";
import { t } from "../language.js";
import { face, nameOf, personName } from "../people.js";
import { importEdges } from "./imports.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** Rearranges what message.js has made. @param {ChatClient & { site?: any }} client @param {Message} message @param {HTMLElement[]} nodes @param {boolean} grouped */
export function withoutBubble(client, message, nodes, grouped) {
  const { from } = message;
  const [said, more] = nodes.filter((node) => !node.matches(".face"));
  const time = /** @type {HTMLElement} */ (said.querySelector(".foot > time"));
  if (message.imported) time.title += ` (${t("imported")})`;
  const add = { className: "chip add-reaction", "data-act": "menu", "aria-haspopup": "menu" };
  if (more && isOn(client, "reactions"))
    said.querySelector(".chips:has(.chip)")?.append(iconButton("react", t("React"), add));
  if (grouped) return [make("span", { className: "face none" }), time, said, more].filter(Boolean);
  for (const name of said.querySelectorAll(":scope > .unseen, .bubble > .from")) name.remove();
  said.prepend(make("div", { className: "from" }, personName(client, from), client.site?.markOf(from), " ", time));
  return [face(from, nameOf(client, from), client.getProfile(from)?.avatar), said, more].filter(Boolean);
}

/** The style sheet draws the lines. @param {HTMLElement} list @param {Parameters<typeof importEdges>[0]} messages */
export function markImports(list, messages) {
  const { first, last } = importEdges(messages);
  for (const row of list.querySelectorAll(":scope > .message")) {
    const id = row.getAttribute("data-id") ?? "";
    label(row, "data-import-start", first.has(id) && t("Start of imported messages"));
    label(row, "data-import-end", last.has(id) && t("End of imported messages"));
  }
}

/** @param {Element} row @param {string} name @param {string | false} text */
const label = (row, name, text) => (text ? row.setAttribute(name, text) : row.removeAttribute(name));
