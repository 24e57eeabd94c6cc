// @ts-check
// The window of a call may cover the chat, so it tells of messages that come meanwhile.

import { make, set } from "../dom.js";
import { counted } from "../language.js";
import { whereIs } from "../place.js";

/** @import { ChatClient, Message, Target } from "@campanile/client" */

/** A message that the user can see is read by then. */
const SEEN_MS = 500;

/** @param {ChatClient} client @param {{ only?: string, open: (target: Target) => void, signal: AbortSignal }} chat */
export function makeNews(client, { only, open, signal }) {
  /** @type {Message[]} */
  let unread = [];
  const button = make("button", { className: "main", type: "button" });
  button.onclick = () => open(whereIs(client, unread[unread.length - 1]));
  const node = make("div", { className: "news", role: "status" }, button);
  const stop = client.on("message", (message) => {
    const { mutedUntil } = client.getConversation(message.conversation);
    if (message.call || mutedUntil > client.getServiceTime() || (only && only !== message.conversation)) return;
    setTimeout(() => unread.push(message), SEEN_MS);
  });
  signal.addEventListener("abort", stop);

  function draw() {
    unread = unread.filter((message) => (message.seq ?? 0) > client.getConversation(whereIs(client, message)).read);
    set(node, "hidden", !unread.length);
    set(button, "textContent", counted(unread.length, "1 new message", "{count} new messages"));
  }
  return { node, draw };
}
