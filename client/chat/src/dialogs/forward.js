// @ts-check
// Sends a message once more, to other conversations. Choosing them sends nothing.

import { make, tell } from "../dom.js";
import { form } from "../forms.js";
import { hasGuests } from "../group-access.js";
import { t } from "../language.js";
import { isOnline } from "../offline.js";
import { isDeactivated, SYSTEM } from "../people.js";
import { quoteOf } from "../schedule/quotes.js";
import { refusal } from "../words.js";
import { makeAccessMarks } from "./access-marks.js";
import { severalField } from "./chosen.js";
import { show } from "./dialogs.js";
import { targetOf } from "./find-people.js";

/** @import { ChatClient, Conversation, Message } from "@campanile/client" */
/** @import { Person } from "../person-row.js" */

/** It fits into a message in any script. */
const COMMENT_LENGTH = 4_000;

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {Message} message */
export function forward(client, dialog, message) {
  const { factsOf, marksOf } = makeAccessMarks(client);
  const offers = (/** @type {Conversation} */ { peer, readOnly }) =>
    !readOnly && peer !== SYSTEM && !isDeactivated(client, peer);
  const recipients = severalField(client, {
    label: t("Recipients"),
    listLabel: t("Forward to"),
    conversations: { offers, marksOf },
    changed: check,
  });
  const comment = make("textarea", { rows: 2, maxLength: COMMENT_LENGTH, dir: "auto" });
  const warnings = make("div", { className: "warnings", role: "status" });
  const commentField = make("label", {}, t("Comment (optional)"), comment);
  const fields = form(send, t("Forward"), recipients.nodes, quoteOf(client, message), commentField, warnings);
  const submit = fields.lastChild;
  let round = 0;

  /** @param {Person} recipient */
  async function warningOf({ user, name, standing }) {
    if (!user.startsWith("g:")) return standing === "limited" && t("{name} is a guest.", { name });
    const facts = await factsOf(user);
    if (!facts) return t("Could not check whether “{name}” has guests.", { name });
    return hasGuests(client, facts) && t("Guests in “{name}” will see this message.", { name });
  }

  /** The button is disabled until the warnings have loaded, so the user sees them before forwarding. */
  async function check() {
    const own = ++round;
    submit.disabled = true;
    const sentences = await Promise.all(recipients.chosen().map(warningOf));
    if (own !== round) return;
    warnings.replaceChildren(...sentences.filter(Boolean).map((sentence) => make("p", {}, sentence)));
    submit.disabled = !sentences.length;
  }

  /** Both are queued at once, so that a reload loses neither. @param {Person} recipient */
  async function sendTo(recipient) {
    const text = comment.value.trim();
    const target = targetOf(recipient);
    const sent = [...(text ? [client.send(target, text)] : []), client.forward(target, message)];
    /** @type {{ status: string, error?: unknown }[]} */
    const results = await Promise.all(sent.map((one) => one.catch((error) => ({ status: "refused", error }))));
    const refused = results.find(({ status }) => status === "refused");
    if (refused) tell(`${t("“{title}” did not get it.", { title: recipient.name })} ${refusal(refused.error)}`);
  }

  function send() {
    const chosen = recipients.chosen();
    dialog.close();
    // Its author may have deleted it while the dialog was open.
    if (!(client.getMessage(message.conversation, message.seq ?? 0) ?? message).body)
      return tell(t("This message is no longer here."));
    const names = chosen.map(({ name }) => name).join(t(", "));
    if (!isOnline(client)) tell(t("It will be forwarded when the connection is back."));
    else
      tell(chosen.length > 1 ? t("Forwarded to {names}.", { names }) : t("Forwarded to “{title}”.", { title: names }));
    for (const recipient of chosen) sendTo(recipient);
  }

  fields.className = "forward";
  check();
  show(dialog, t("Forward to"), fields);
  recipients.field.focus();
}
