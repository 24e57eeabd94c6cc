// @ts-check
// Answers that are still being written, and the button that stops one: docs/build/agents.md.

import { createStreams } from "@campanile/client";
import { make, tell } from "./dom.js";
import { t } from "./language.js";
import { refusal } from "./words.js";

/** @import { ChatClient, StreamedMessage } from "@campanile/client" */

/** @param {ChatClient} client @param {() => void} changed @param {AbortSignal} signal */
export function makeStreams(client, changed, signal) {
  const streams = createStreams(client);
  signal.addEventListener("abort", streams.subscribe(changed));
  return {
    /** @param {string} conversation */
    of(conversation) {
      streams.select(conversation);
      return streams.get().items;
    },
    /** The button has a row of its own: the answer's row is drawn again between a press and its release. @param {HTMLElement} row @param {StreamedMessage} answer */
    drawStop(row, { id, stopping }) {
      const onclick = () => {
        /** @type {HTMLElement} */ (row.previousElementSibling).focus({ preventScroll: true });
        streams.stop(id).catch((error) => tell(refusal(error)));
      };
      const label = t(stopping ? "Stopping…" : "Stop the answer");
      row.className = "stop-answer";
      row.replaceChildren(make("button", { className: "choice", type: "button", disabled: stopping, onclick }, label));
    },
  };
}
