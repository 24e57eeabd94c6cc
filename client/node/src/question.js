// A question with buttons. Only the history decides its answer, so a handler that runs again gets the same one.

/** @import { ChatClient, WireEvent } from "@campanile/client" */
/** @import { MessageEvent } from "./message.js" */
/** @import { Sender } from "./sender.js" */
import { eventsAfter, messageAt, tryChange } from "./history.js";
import { derivedId, isOtherVersion, isQuestionId } from "./ids.js";

/** Stands for every erased user. */
const ERASED = "deleted-user";

/** @typedef {{ id: string, text: string }} Button */
/**
 * @typedef {object} Question
 * @property {MessageEvent} cause The message whose handler asks.
 * @property {string} asker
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
function verdict({ cause, asker, seq, buttons, user }, deadline, event) {
  if (event.time_ms > deadline) return {};
  const isClosing = event.event === "edited" || event.event === "recalled" || event.event === "expired";
  if (isClosing && event.target === seq) return {};
  const isCorrection = event.event === "edited" || event.event === "recalled";
  if (isCorrection && event.target === cause.seq && event.seq > (cause.edited_seq ?? 0)) return {};
  const isDeparture = event.event === "left" || event.event === "kicked" || event.event === "banned";
  if (isDeparture && (event.user === user || event.user === ERASED)) return {};
  // The bot was removed, and may be unable to read what came before its return.
  if (event.event === "joined" && event.users.includes(asker)) return {};
  if (event.event !== "message" || event.from !== user) return undefined;
  const { body } = event;
  if (!body && event.seq < seq) return undefined;
  // A user who writes on expects a reply, and that waits for this handler.
  if (body?.kind !== "pressed") return cause.conversation.startsWith("p:") ? {} : undefined;
  if (event.reply_to !== seq) return undefined;
  // An edit must not turn a refusal into an approval.
  if (event.edited_seq) return {};
  return buttons.some(({ id }) => id === body.button) ? { button: body.button } : undefined;
}

/** Resolves to the id of the button, if one is pressed. @param {ChatClient} client @param {Question} question @param {AbortSignal} signal */
export async function answerTo(client, question, signal) {
  const { cause, seq, timeoutMs } = question;
  const { conversation } = cause;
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
      for await (const event of eventsAfter(client, conversation, cause.seq)) {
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

/** @param {WireEvent} event @param {string} asker @returns {event is MessageEvent} */
export const isQuestion = (event, asker) =>
  event.event === "message" && event.from === asker && isQuestionId(event.client_msg_id);

/**
 * Closes what earlier runs asked in place of this question, and what ended handlers have left open.
 * @param {Sender} sender @param {MessageEvent} cause @param {string} id
 */
export async function closeEarlierQuestions({ client, awaited }, { conversation, seq }, id) {
  for await (const event of eventsAfter(client, conversation, seq)) {
    if (!isQuestion(event, client.user)) continue;
    const isLeft = (event.reply_to ?? seq) < seq && !awaited.has(event.client_msg_id);
    if (isLeft || isOtherVersion(event.client_msg_id, id)) await removeButtons(client, event);
  }
}

/**
 * Whether it is a question of the bot or a press on one, which belongs to `ask` even if it does not count.
 *
 * When it is their turn, the handler that asked has ended. So the question is closed, in whichever run it was asked,
 * unless that handler has left an `ask` waiting.
 *
 * @param {Sender} sender @param {MessageEvent} event
 */
export async function settleQuestion({ client, awaited }, event) {
  const { conversation, body, reply_to } = event;
  const offer = body?.kind === "pressed" && reply_to ? await messageAt(client, conversation, reply_to) : event;
  if (!offer || !isQuestion(offer, client.user)) return false;
  if (!awaited.has(offer.client_msg_id)) await removeButtons(client, offer);
  return true;
}

/** @param {ChatClient} client @param {MessageEvent} question */
async function removeButtons(client, { conversation, seq, body, client_msg_id: id }) {
  if (body?.kind !== "buttons" || !body.buttons.length) return;
  const client_msg_id = derivedId(id, "closed");
  // After a refusal the buttons stay, without effect.
  await tryChange(client, { type: "edit", conversation, seq, client_msg_id, body: { ...body, buttons: [] } });
}
