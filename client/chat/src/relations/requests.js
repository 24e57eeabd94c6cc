// @ts-check
// What waits for the user's answer: requests for contact, and requests to join. A button above the list counts them all.

import { show } from "../dialogs/dialogs.js";
import { joinRequests } from "../dialogs/findable.js";
import { icon, make, set, tell } from "../dom.js";
import { number, t } from "../language.js";
import { titleIn } from "../people.js";
import { refusal } from "../words.js";
import { contactList, contactsOf } from "./contacts.js";
import { countJoins } from "./joins.js";

/** @import { ChatClient, Contact } from "@campanile/client" */

/** @param {Contact} contact */
const isAsking = ({ state }) => state === "asking";

/** @param {ChatClient} client @param {import("../extras.js").Chat} chat @param {() => void} changed */
export function makeRequests(client, { at, only, list, signal }, changed) {
  const dialog = at("dialog");
  function counted() {
    if (!only) list.draw();
    changed();
  }
  const joins = countJoins(client, { only, changed: counted, signal });
  // The user may have answered there, also in a group's details.
  dialog.addEventListener("close", joins.recount, { signal });

  const total = make("span", { className: "badge" });
  const onclick = () => showRequests([...joins.counts.keys()], contactsOf(client).some(isAsking));
  const properties = { id: "requests", type: "button", "aria-haspopup": "dialog", hidden: true, onclick };
  const button = make("button", properties, icon("person"), make("span", {}, t("Requests")), " ", total);
  at("search").parentElement.after(button);

  /** @param {string} id */
  function joinsOf(id) {
    const node = make("div", { className: "join-requests" });
    const heading = t("Requests to join “{title}”", { title: titleIn(client.getConversation(id)) });
    const none = [make("h3", {}, heading), make("p", { className: "hint" }, t("Nobody is waiting."))];
    joinRequests(client, id.slice(2), heading).then(
      (found) => (found.length ? node.replaceWith(...found) : node.append(...none)),
      (error) => tell(refusal(error)),
    );
    return node;
  }

  /** @param {string[]} groups */
  function showRequests(groups, withContacts = false) {
    const contacts = withContacts && [
      make("h3", {}, t("Requests for contact")),
      contactList(client, isAsking, t("Nobody is waiting.")),
    ];
    show(dialog, t("Requests"), contacts, groups.map(joinsOf));
  }

  /** @param {string} id */
  const count = (id) => joins.counts.get(id) ?? 0;
  /** @param {string} id */
  const badge = (id) =>
    count(id) > 0 &&
    make("span", { className: "badge joins" }, icon("person", t("Requests to join")), number(count(id)));
  list.showJoins({ count, badge });

  return {
    count,
    recount: joins.recount,
    showRequests,
    draw() {
      const sum = [...joins.counts.values()].reduce((a, b) => a + b, contactsOf(client).filter(isAsking).length);
      set(button, "hidden", !sum);
      set(total, "textContent", number(sum));
    },
  };
}
