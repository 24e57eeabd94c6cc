// A question with buttons. Only the history decides its answer, so a handler that runs again gets the same one.

/** @import { ChatClient, WireEvent } from "@campanile/client" */
/** @import { MessageEvent } from "./message.js" */
import { eventsAfter, messageAt, tryChange } from "./history.js";
import { derivedId, isOtherVersion, isQuestionId } from "./ids.js";

/** @typedef {{ id: string, text: string }} Button */
/**
 * @typedef {object} Question
 * @property {string} conversation
 * @property {number} seq
 * @property {Button[]} buttons
 * @property {string} user Only this user's press counts.
 * @property {number} timeoutMs
 */

/**
 * Returns an object if this event ends the question, with a `button` if it answers it.
 *
 * @param {Question} question
 * @param {number} deadline
 * @param {WireEvent} event
 * @returns {{ button?: string } | undefined}
 */
function verdict({ conversation, seq, buttons, user }, deadline, event) {
  if (event.time_ms > deadline) return {};
  const isClosing = event.event === "edited" || event.event === "recalled" || event.event === "expired";
  if (isClosing && event.target === seq) return {};
  const isDeparture = event.event === "left" || event.event === "kicked" || event.event === "banned";
  if (isDeparture && event.user === user) return {};
  if (event.event !== "message" || event.from !== user) return undefined;
  const { body } = event;
  // A user who writes on expects a reply, and that waits for this handler.
  if (body?.kind !== "pressed") return conversation.startsWith("p:") ? {} : undefined;
  if (event.reply_to !== seq) return undefined;
  // An edit must not turn a refusal into an approval.
  if (event.edited_seq) return {};
  return buttons.some(({ id }) => id === body.button) ? { button: body.button } : undefined;
}

/** Resolves to the id of the button, if one is pressed. @param {ChatClient} client @param {Question} question @param {AbortSignal} signal */
export async function answerTo(client, question, signal) {
  const { conversation, seq, timeoutMs } = question;
  const asked = await messageAt(client, conversation, seq);
  if (!asked) return undefined;
  const deadline = Math.min(asked.time_ms + timeoutMs, asked.expires_ms ?? Number.POSITIVE_INFINITY);
  let wake = () => {};
  const onAbort = () => wake();
  const unsubscribe = client.on("event", (event) => {
    if (event.conversation === conversation && verdict(question, deadline, event)) wake();
  });
  let isOver = false;
  const timer = setTimeout(
    () => {
      isOver = true;
      wake();
    },
    Math.max(0, deadline - client.getServiceTime()),
  );
  signal.addEventListener("abort", onAbort);
  try {
    for (;;) {
      signal.throwIfAborted();
      const woken = new Promise((resolve) => {
        wake = () => resolve(undefined);
      });
      const isLast = isOver;
      // The edit comes first, so that the order of the log decides about a press in the last moment.
      if (isLast) await removeButtons(client, asked);
      for await (const event of eventsAfter(client, conversation, seq)) {
        const end = verdict(question, deadline, event);
        if (!end) continue;
        if (!isLast) await removeButtons(client, asked);
        return end.button;
      }
      if (isLast) return undefined;
      await woken;
    }
  } finally {
    signal.removeEventListener("abort", onAbort);
    clearTimeout(timer);
    unsubscribe();
  }
}

/** Closes what earlier runs asked in place of this question. @param {ChatClient} client @param {MessageEvent} cause @param {string} id */
export async function withdrawOtherVersions(client, { conversation, seq }, id) {
  for await (const event of eventsAfter(client, conversation, seq)) {
    if (event.event === "message" && event.from === client.user && isOtherVersion(event.client_msg_id, id))
      await removeButtons(client, event);
  }
}

/** Such a press belongs to `ask`, even if it does not count. @param {ChatClient} client @param {MessageEvent} event */
export async function isPressOnQuestion(client, { conversation, body, reply_to }) {
  if (body?.kind !== "pressed" || !reply_to) return false;
  const offer = await messageAt(client, conversation, reply_to);
  return offer?.from === client.user && isQuestionId(offer.client_msg_id);
}

/** @param {ChatClient} client @param {MessageEvent} question */
async function removeButtons(client, { conversation, seq, body, client_msg_id: id }) {
  if (body?.kind !== "buttons" || !body.buttons.length) return;
  const client_msg_id = derivedId(id, "closed");
  // After a refusal the buttons stay, without effect.
  await tryChange(client, { type: "edit", conversation, seq, client_msg_id, body: { ...body, buttons: [] } });
}
