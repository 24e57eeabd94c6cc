// @ts-check
// Threads in a chat: which one the panel shows, and the way to the list of them. Without threads in the service there is neither.

import { focused, tell } from "../dom.js";
import { isOn } from "../features.js";
import { addStyles } from "../styles.js";
import { refusal } from "../words.js";
import { makeThreadList } from "./list.js";
import { makePanel } from "./panel.js";
import css from "./threads.css";

/** @import { ChatClient, Message } from "@campanile/client" */
/**
 * `extend` gives a second field and list of messages what the first ones have.
 * @typedef {import("../extras.js").Chat & { extend: (parts: any) => void, withExtras: (use: (extras: any) => void) => void,
 *   catchUp: import("../reading/catch-up.js").CatchUp }} Chat
 */

addStyles(css);

/** @param {ChatClient} client @param {Chat} chat */
export function makeThreads(client, chat) {
  const { at, open, opened, only, catchUp } = chat;
  const { counted: withMentions } = catchUp.mentions;
  const list = only
    ? undefined
    : makeThreadList(client, { beside: at("new"), dialog: at("dialog"), open, withMentions });
  /** Made for the first thread. @type {ReturnType<typeof makePanel> | undefined} */
  let panel;
  /** Of the thread in the panel. @type {string | undefined} */
  let id;
  /** The user has asked for the thread, perhaps before the service was there. @type {{ seq?: number } | undefined} */
  let entering;
  /** The message that the user came from. @type {HTMLElement | null | undefined} */
  let origin;

  function close() {
    open(opened.id());
    if (origin?.isConnected) origin.focus({ preventScroll: true });
  }

  function draw() {
    list?.draw();
    const conversation = opened.id();
    const thread = opened.thread();
    if (!thread) entering = undefined;
    const next =
      conversation && thread && client.hasThreads() ? client.conversationId({ conversation, thread }) : undefined;
    if (next !== id) {
      id = next;
      panel ??= makePanel(client, { ...chat, close });
      at("chat").classList.toggle("in-thread", Boolean(id));
      panel.show(id, entering?.seq);
    }
    if (!id || !panel) return;
    const { error } = client.getConversation(id);
    if (error && !client.getMessages(id).loading) {
      tell(refusal(error));
      return close();
    }
    panel.draw();
    if (entering) panel.enter(entering.seq);
    entering = undefined;
  }

  return {
    draw,
    openId: () => id,
    /** Puts the focus into the open thread. @param {number} [seq] */
    enter(seq) {
      if (!panel?.node.contains(focused())) origin = focused()?.closest(".message");
      entering = { seq };
      draw();
    },
    /** @param {Message} message */
    canBeginAt: (message) => isOn(client, "threads") && client.hasThreads() && !message.threadless && !message.onlyTo,
    /** @param {Message} message */
    openAt: ({ conversation, seq }) => open({ conversation, thread: seq }),
    /** The thread's field, if this element is in the thread. @param {Node} node */
    composeAt: (node) => (panel?.node.contains(node) ? panel.compose : undefined),
    /** Whether files that are dropped or pasted are for the thread. @param {Event} event */
    takes: (event) => Boolean(panel?.takes(event)),
  };
}
