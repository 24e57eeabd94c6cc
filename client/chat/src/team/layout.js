// @ts-check
// The layout for teams. A chat with layout="team" waits for this module, so it has only what the first paint shows. tools.js has the rest.

import { PATHS } from "../icons.js";
import { MENU_PATHS } from "../menu-icons.js";
import { addStyles } from "../styles.js";
import { makeGroupMarks } from "./group-marks.js";
import css from "./layout.css";
import { inOrder, makeArrange } from "./list.js";
import { markImports, withoutBubble } from "./messages.js";

/** @import { ChatClient, Conversation, Message } from "@campanile/client" */
/** @typedef {ReturnType<typeof withLayout>} TeamClient */

Object.assign(PATHS, MENU_PATHS, {
  people: "M9 5a3.3 3.3 0 1 0 .01 0M3 19a6 4.8 0 0 1 12 0M15.5 5.2a3.3 3.3 0 0 1 0 6.2M17.5 14.6c2 .7 3.5 2.3 3.5 4.4",
  react: "M19.8 11.5a8.2 8.2 0 1 1-7.3-7.3M8.3 14.3a4 4 0 0 0 6.8 0M9 9.8v.8M14.4 9.8v.8M19 2.5v5M16.5 5h5",
});
addStyles(css);

/**
 * The layout travels with the chat's client, which every part has at hand.
 * @param {ChatClient} client @param {ReturnType<typeof import("../views.js").makeViews>} views @param {AbortSignal} signal
 */
export function withLayout(client, { chat, parts, at }, signal) {
  for (const root of [chat, ...Object.values(parts)]) root.classList.add("team");
  const marks = makeGroupMarks(client, signal);
  const layout = {
    marks,
    arrange: makeArrange(client, at("conversations"), marks),
    /** @param {readonly Conversation[]} conversations */
    inOrder: (conversations) => inOrder(client, conversations),
    /** @param {Message} message @param {HTMLElement[]} nodes @param {boolean} grouped */
    message: (message, nodes, grouped) => withoutBubble(client, message, nodes, grouped),
    /** Rows of messages have come, gone or changed. @param {string} id @param {HTMLElement} list */
    placed: (id, list) => markImports(list, client.getMessages(id)),
  };
  return { ...client, layout };
}
