// @ts-check
// Saves the edit of a message, or brings its text back if that fails.

import { tell } from "../dom.js";
import { isFile } from "../files/about.js";
import { t } from "../language.js";
import { refusal } from "../words.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** Those of a message that wait or were refused. @param {ChatClient} client @param {Message} message @returns {any[]} */
const pendingEdits = (client, { conversation, seq }) =>
  client
    .getPendingChanges()
    .filter(({ request }) => request.type === "edit" && request.conversation === conversation && request.seq === seq);

/** As the user last wrote it. @param {ChatClient} client @param {Message} message @returns {string} */
export const latestText = (client, message) =>
  (pendingEdits(client, message).findLast(({ error }) => !error)?.request ?? message).body.text ?? "";

/**
 * Returns whether the text must return to the field: it was refused, and the client does not keep it.
 * @param {ChatClient} client @param {string} id @param {Message} message @param {string} text @param {Message["mentions"]} mentions
 */
export async function saveEdit(client, id, message, text, mentions) {
  if (text === latestText(client, message)) return false;
  const renamed = { ...message.mentions, users: [], all: false, ...mentions };
  /** @type {any} */
  const content = isFile(message.body) ? text : { ...message.body, text };
  try {
    await client.edit(id, message.seq ?? 0, content, { mentions: renamed });
    return false;
  } catch (error) {
    if (/** @type {Error} */ (error).name === "discarded" || client.getConnection().status === "closed") return false;
    if (pendingEdits(client, message).some(({ request }) => request.body.text === text)) return false;
    tell(`${t("The message stays as it was.")} ${refusal(error)}`);
    return true;
  }
}
