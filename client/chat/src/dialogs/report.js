// @ts-check
// Reports a message to the moderators, after the user has confirmed it.

import { make, tell } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { quoteOf } from "../schedule/quotes.js";
import { show } from "./dialogs.js";
import { textField } from "./text-field.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** As the service has it: docs/reference/limits.md. */
const REASON_BYTES = 512;

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {Message} message */
export function report(client, dialog, message) {
  const reason = textField(REASON_BYTES, { rows: 3 }, "textarea");
  async function send() {
    await client.report(message.conversation, message.seq ?? 0, reason.value.trim() || undefined);
    // The user may have opened another dialog meanwhile.
    if (fields.isConnected) dialog.close();
    tell(t("Reported. A moderator will look at it."));
  }
  const fields = form(send, t("Report"), make("label", {}, t("Reason (optional)"), reason));
  const about = make("p", {}, t("Moderators will see this message and your name. Its author is not notified."));
  show(dialog, t("Report this message?"), quoteOf(client, message), about, fields);
  reason.focus();
}
