// @ts-check
// A call among the messages.

import { icon, make, tell } from "../dom.js";
import { lengthText } from "../files/labels.js";
import { t } from "../language.js";
import { callLabel, isMissed } from "../message.js";
import { refusal } from "../words.js";

/** @import { CallRecord, ChatClient, Message } from "@campanile/client" */

/** @type {Record<string, string>} */
const STATES = {
  ringing: "Ringing…",
  active: "In progress",
  completed: "Call ended",
  lost: "The connection was lost.",
  missed: "No answer",
  cancelled: "Cancelled",
  declined: "Declined",
  busy: "Busy",
};

/** @param {string} [state] of a call, or the reason for its end */
export const stateText = (state = "") => t(STATES[state] ?? STATES.completed);

/** Returns what gives the card of a call. @param {ChatClient} client @param {ReturnType<typeof import("./calls.js").makeCalls>} calls */
export function makeCallCards(client, calls) {
  /** @type {WeakMap<CallRecord, HTMLElement>} */
  const cards = new WeakMap();
  /** @param {string} label @param {() => void} onclick */
  const button = (label, onclick) => make("button", { className: "link", type: "button", onclick }, label);

  /** @param {Message} message @param {CallRecord} call */
  function card(message, { state, video, reason, duration }) {
    const { conversation, seq = 0, from } = message;
    const missed = isMissed(client, message);
    // The call may be on another device, or in a tab that has crashed.
    const end = () => client.request({ type: "end_call", conversation, seq }).catch((error) => tell(refusal(error)));
    return make(
      "div",
      { className: missed ? "call-card missed" : "call-card" },
      icon(video ? "film" : "phone"),
      make(
        "div",
        {},
        make("b", {}, callLabel(client, message)),
        !missed && make("small", {}, duration === undefined ? stateText(reason ?? state) : lengthText(duration)),
        // The length alone would suggest a conversation, but the devices may never have reached each other.
        reason === "lost" && make("small", {}, stateText(reason)),
        missed && calls && button(t(video ? "Call back with video" : "Call back"), () => calls.start(from, video)),
        state === "active" && calls && button(t("End the call"), end),
      ),
    );
  }

  return (/** @type {Message} */ message) => {
    const { call, body } = message;
    if (!call || !body) return undefined;
    if (!cards.has(call)) cards.set(call, card(message, call));
    return cards.get(call);
  };
}
