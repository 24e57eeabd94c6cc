// @ts-check
// The messages of a group that the user has not joined. Nothing in them can be pressed but links.

import { shown } from "../../../js/src/core/message.js";
import { GROUP_MS } from "../conversation.js";
import { make } from "../dom.js";
import { fileToCome, messageContents } from "../message.js";
import { dayName, dayOf } from "../time.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** The client's store has only the user's own conversations, so these come as events. @param {any[]} events @param {string} user */
export const messagesOf = (events, user) =>
  events
    .filter(({ event, body }) => event === "message" && body)
    .map((event) => /** @type {Message} */ (shown(event, user)));

/** @param {ChatClient} client @param {Message[]} messages */
export function previewRows(client, messages) {
  const bySeq = new Map(messages.map((message) => [message.seq, message]));
  return messages.flatMap((message, index) => {
    const { from, time, attachment, replyTo } = message;
    const before = messages[index - 1];
    const isNewDay = !before || dayOf(before.time) !== dayOf(time);
    const grouped = !isNewDay && before.from === from && time - before.time < GROUP_MS;
    // As a plain file it takes no room for a picture that never comes.
    const file = attachment && fileToCome({ ...message, attachment: { ...attachment, kind: "file" } });
    const context = { grouped, isGroup: true, file, replyTo, quoted: bySeq.get(replyTo) };
    const row = make(
      "li",
      { className: grouped ? "message grouped" : "message" },
      messageContents(client, message, /** @type {any} */ (context)),
    );
    for (const button of row.querySelectorAll("button")) {
      if (button.matches(".more, .add-reaction")) button.remove();
      else button.disabled = true;
    }
    const day = isNewDay && make("li", { className: "note day" }, make("span", {}, dayName(time, Date.now())));
    return day ? [day, row] : [row];
  });
}
