// Reads a message again, and finds and corrects what an earlier run of a handler has sent.

/** @import { ChatClient, RequestFrame, WireEvent } from "@campanile/client" */
/** @import { MessageEvent } from "./message.js" */
import { isPassing, isRefusedForGood } from "./handling.js";

const PAGE = 200;
/** An older event was held up on its way, and the news of its recall may be just behind it. */
const FRESH_MS = 1_000;

/**
 * The message as it is now, if the bot can still read it. One that has just come is not read again.
 *
 * @param {ChatClient} client @param {MessageEvent} event @param {boolean} hasWaited
 * @returns {Promise<MessageEvent | undefined>}
 */
export async function currentMessage(client, event, hasWaited) {
  if (!hasWaited && client.getServiceTime() - event.time_ms < FRESH_MS) return event;
  for (;;) {
    try {
      return await messageAt(client, event.conversation, event.seq);
    } catch (error) {
      if (/** @type {Error} */ (error).name === "not_a_member") return undefined;
      // An outage must not use up the handler's attempts. The client pauses between its own.
      if (!isPassing(error)) throw error;
    }
  }
}

/**
 * The bot's answer with this id.
 *
 * @param {ChatClient} client @param {MessageEvent} cause @param {string} id @returns {Promise<MessageEvent | undefined>}
 */
export async function findAnswer(client, { conversation, seq }, id) {
  for await (const event of eventsAfter(client, conversation, seq)) {
    if (event.event === "message" && event.from === client.user && event.client_msg_id === id) return event;
  }
  return undefined;
}

/** Whether the edit or recall is accepted: the app's time for it may be over. @param {ChatClient} client @param {RequestFrame} frame */
export async function tryChange(client, frame) {
  try {
    await client.request(frame);
    return true;
  } catch (error) {
    if (isRefusedForGood(error)) return false;
    throw error;
  }
}

/** @param {ChatClient} client @param {string} conversation @param {number} seq */
export async function eventAt(client, conversation, seq) {
  const { value } = await eventsAfter(client, conversation, seq - 1, 1).next();
  return value?.seq === seq ? value : undefined;
}

/** @param {ChatClient} client @param {string} conversation @param {number} seq @returns {Promise<MessageEvent | undefined>} */
export async function messageAt(client, conversation, seq) {
  const event = await eventAt(client, conversation, seq);
  return event?.event === "message" ? event : undefined;
}

/** @param {ChatClient} client @param {string} conversation @param {number} seq @returns {AsyncGenerator<WireEvent, undefined>} */
export async function* eventsAfter(client, conversation, seq, limit = PAGE) {
  for (let after = seq; after !== undefined; ) {
    const page = /** @type {any} */ (await client.request({ type: "history", conversation, after, limit }));
    yield* page.events;
    after = page.more ? page.events.at(-1)?.seq : undefined;
  }
}
