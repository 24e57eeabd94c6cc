// @ts-check
// Groups that their owners let others find, and the way into one.

import { show } from "../dialogs/dialogs.js";
import { make } from "../dom.js";
import { form } from "../forms.js";
import { counted, t } from "../language.js";
import { isLimited } from "../own-account.js";
import { personRow } from "../person-row.js";

/** @import { ChatClient } from "@campanile/client" */
/** @typedef {import("../dialogs/findable.js").Found} Group */

/** More would push the messages off the screen. */
const MOST = 5;

/** @param {ChatClient} client @param {string} text @returns {Promise<Group[]>} */
export async function findGroups(client, text) {
  if (!client.supports("findableGroups") || isLimited(client)) return [];
  /** @type {any} */
  const frame = { type: "find_groups", text, limit: 4 * MOST };
  /** @type {any} */
  const { groups } = await client.request(frame);
  // A row with a `kind` is a conversation of the user. Those are found in the list.
  return groups.flatMap((/** @type {any} */ { kind, ...group }) => (group.member ? [] : [group])).slice(0, MOST);
}

/** @param {Group} group */
export const memberCount = ({ members }) => counted(members, "1 member", "{count} members");

/** @param {Group} group */
export function joinLabel({ join, asked }) {
  if (asked) return t("Request sent");
  return join === "open" ? t("Join the group") : t("Ask to join");
}

/** The others see who joins, so a press on a row only asks. @param {ChatClient} client @param {HTMLDialogElement} dialog @param {Group} group @param {() => void} joined */
export function offerToJoin(client, dialog, group, joined) {
  const shown = { user: `g:${group.group}`, name: group.name, avatar: group.avatar };
  const about = personRow(shown, { className: "person large", note: memberCount(group) });
  const waiting = make(
    "p",
    { role: "status", tabIndex: -1 },
    t("“{name}” appears in your list once an admin lets you in.", { name: group.name }),
  );
  async function join() {
    /** @type {any} */
    const answer = await client.request({ type: "join", group: group.group }).catch((error) => {
      if (error.name !== "already_member") throw error;
    });
    if (answer?.seq !== 0) return joined();
    group.asked = true;
    if (!offer.isConnected) return;
    offer.replaceWith(waiting);
    waiting.focus();
  }
  const offer = form(join, joinLabel(group));
  show(dialog, t("Group"), about, group.asked ? waiting : offer);
  offer.querySelector("button").focus();
}
