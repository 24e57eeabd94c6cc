// @ts-check
// A group's description and the way to its invitation links, as far as the group's rights allow them.

import { make } from "../dom.js";
import { isOn } from "../features.js";
import { form } from "../forms.js";
import { allows } from "../group-facts.js";
import { t } from "../language.js";
import { isLimited } from "../own-account.js";
import { withAnswer } from "./answers.js";
import { show, way } from "./dialogs.js";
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
  withAnswer(client, { type: "group", group }, (facts) => {
    const { announcement = "", directory, dissolved } = facts;
    const mayInvite = allows(client, id, "invite", facts) && !isLimited(client);
    description.textContent = announcement;
    editing.hidden = !allows(client, id, "change_info", facts);
    inviting.hidden = Boolean(directory) || !mayInvite || !isOn(client, "links");
    ways.hidden = Boolean(dissolved) || (editing.hidden && inviting.hidden);
  });
  return { description, ways };
}
