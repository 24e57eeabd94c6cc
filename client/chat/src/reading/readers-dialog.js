// @ts-check
// The list of a message's readers.

import { show } from "../dialogs/dialogs.js";
import { make } from "../dom.js";
import { appsIn } from "../group-facts.js";
import { t } from "../language.js";
import { personOf, personRow, toldApart } from "../person-row.js";
import { refusal } from "../words.js";
import { loadReaders } from "./readers.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {Message} message */
export function showReaders(client, dialog, message) {
  /** @type {string[]} */
  const users = [];
  let drawn = "";
  const summary = make("p", { role: "status" }, t("Loading…"));
  const list = make("ul", { className: "people", tabIndex: 0, "aria-label": t("Read by"), hidden: true });
  const more = make("button", { className: "link", type: "button", hidden: true }, t("Show more"));

  /** @param {string} [after] */
  async function load(after) {
    more.disabled = true;
    try {
      const { users: found, count, next } = await loadReaders(client, message, after);
      const { id, members } = client.getConversation(message.conversation);
      const total = Math.max(count, members - appsIn(client, id) - 1);
      summary.textContent = count ? t("Read by {count} of {total}", { count, total }) : t("No read receipts yet.");
      users.push(...found);
      client.loadProfiles(found);
      more.hidden = !next || users.length >= count;
      more.onclick = () => load(next).then(() => list.focus());
      draw();
    } catch (error) {
      const isTooLarge = /** @type {Error} */ (error).name === "limit_reached";
      summary.textContent = isTooLarge ? t("This group is too large for read receipts.") : refusal(error);
    }
    more.disabled = false;
  }

  /** Names arrive later than the list. */
  function draw() {
    const people = users.map((user) => personOf(client, user));
    if (JSON.stringify(people) === drawn) return;
    drawn = JSON.stringify(people);
    people.sort((a, b) => a.name.localeCompare(b.name));
    const rows = toldApart(people).map((person) => personRow(person, { tag: "li" }));
    list.replaceChildren(...rows);
    list.hidden = !rows.length;
  }

  const hint = make("small", {}, t("People whose read receipts are hidden are not listed."));
  show(dialog, t("Read by"), summary, list, more, hint);
  const unsubscribe = client.subscribe(() => (list.isConnected && dialog.open ? draw() : unsubscribe()));
  load();
}
