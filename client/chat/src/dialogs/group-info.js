// @ts-check
// A group's description and the way to its invitation links, as far as the group's rights allow them.

import { make } from "../dom.js";
import { isOn } from "../features.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { isLimited } from "../own-account.js";
import { withAnswer } from "./answers.js";
import { show, way } from "./dialogs.js";
import { RANKS } from "./members.js";
import { textField } from "./text-field.js";

/** The service calls it the announcement. */
const DESCRIPTION_BYTES = 4096;

/**
 * @param {import("@campanile/client").ChatClient} client @param {string} id
 * @param {{ dialog: HTMLDialogElement, showDetails: () => void, showInvitations: (id: string) => void }} chat
 */
export function groupInfo(client, id, { dialog, showDetails, showInvitations }) {
  const group = id.slice(2);
  const description = make("p", { className: "description", dir: "auto" });
  function edit() {
    const properties = { value: description.textContent, rows: 6, "aria-label": t("Description") };
    const field = textField(DESCRIPTION_BYTES, properties, "textarea");
    async function save() {
      await client.request({ type: "change_group", group, change: { announcement: field.value.trim() } });
      if (dialog.open && field.isConnected) showDetails();
    }
    show(dialog, t("Description"), form(save, t("Save"), field));
    field.focus();
  }
  const editing = way(edit, t("Edit the description"));
  const inviting = way(() => showInvitations(id), t("Invitation links"));
  const ways = make("div", { className: "ways", hidden: true }, editing, inviting);
  withAnswer(
    client,
    { type: "group", group },
    ({ announcement = "", rights, permissions = {}, directory, dissolved }) => {
      /** @param {string} right */
      const allows = (right) =>
        RANKS[client.getConversation(id).role] >= RANKS[rights?.[right]] ||
        Object.values(permissions).some(({ may, users }) => may.includes(right) && users.includes(client.user));
      description.textContent = announcement;
      editing.hidden = !allows("change_info");
      inviting.hidden = Boolean(directory) || !allows("invite") || !isOn(client, "links") || isLimited(client);
      ways.hidden = Boolean(dissolved) || (editing.hidden && inviting.hidden);
    },
  );
  return { description, ways };
}
