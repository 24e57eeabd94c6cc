// @ts-check
// Lets the user choose one of the conversations in the list.

import { make } from "../dom.js";
import { t } from "../language.js";
import { titleIn } from "../people.js";
import { asPerson, personRow, toldApart } from "../person-row.js";
import { fold } from "../text.js";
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
  let drawn = "";

  function draw() {
    const wanted = fold(search.value);
    const found = items
      .map((item) => ({ ...item, title: titleIn(item) }))
      .filter(({ title, peer }) => fold(`${title}\n${peer ?? ""}`).includes(wanted));
    const shown = found.slice(0, MOST);
    const people = toldApart(shown.map((one) => asPerson(client, one, one.title)));
    if (JSON.stringify(people) === drawn) return;
    drawn = JSON.stringify(people);
    client.loadProfiles(shown.flatMap(({ peer }) => peer ?? []));
    const rows = people.map((one, place) => make("li", {}, personRow(one, { onclick: () => choose(shown[place]) })));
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
  const unsubscribe = client.subscribe(() => (list.isConnected && dialog.open ? draw() : unsubscribe()));
}
