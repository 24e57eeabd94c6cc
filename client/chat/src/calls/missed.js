// @ts-check
// A call is announced like a message only once it is missed. Until then it has its own ring.

import { isMissed } from "../message.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** @param {ChatClient} client @param {Message} message @param {(missed: Message) => void} announce @param {AbortSignal} signal */
export function whenMissed(client, { conversation, seq = 0 }, announce, signal) {
  function check() {
    const latest = client.getMessage(conversation, seq) ?? client.getConversation(conversation).lastMessage;
    // A later message has been announced in its place.
    const message = latest?.seq === seq && !signal.aborted ? latest : undefined;
    if (message?.call?.state === "ringing") return;
    unsubscribe();
    if (message && isMissed(client, message)) announce(message);
  }
  const unsubscribe = client.subscribe(check);
  check();
}
