// @ts-check
// Lets the user choose one of the conversations in the list.

import { make } from "../dom.js";
import { t } from "../language.js";
import { face, isolated, titleIn } from "../people.js";
import { fold } from "../text.js";
import { distinctTitle } from "../titles.js";
import { show } from "./dialogs.js";

/** @import { ChatClient, Conversation } from "@campanile/client" */

const MOST = 50;

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {string} heading @param {(conversation: Conversation) => void} choose */
export function chooseConversation(client, dialog, heading, choose) {
  const { items } = client.getConversations();
  const search = make("input", {
    type: "search",
    placeholder: t("Search"),
    "aria-label": t("Search conversations"),
    autocomplete: "off",
    dir: "auto",
  });
  const list = make("ul", { className: "people choose" });

  function draw() {
    const wanted = fold(search.value);
    const found = items
      .map((item) => ({ ...item, title: titleIn(item), label: distinctTitle(client, item) }))
      .filter(({ title, peer }) => fold(`${title}\n${peer ?? ""}`).includes(wanted));
    const rows = found.slice(0, MOST).map((conversation) => {
      const { id, peer, title, label, avatar } = conversation;
      const button = make("button", { className: "person", type: "button", onclick: () => choose(conversation) });
      button.append(face(peer ?? id, title, avatar), isolated(label));
      return make("li", {}, button);
    });
    list.replaceChildren(...(rows.length ? rows : [make("li", { className: "hint" }, t("No person or group found."))]));
  }

  search.addEventListener("input", draw);
  search.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    list.querySelector("button")?.click();
  });
  draw();
  show(dialog, heading, search, list);
  search.focus();
}
