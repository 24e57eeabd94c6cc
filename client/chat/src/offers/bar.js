// @ts-check
// A question above the message field. It takes no focus, and who ignores it writes on as before.

import { isPhone } from "../compose.js";
import { make } from "../dom.js";
import { t } from "../language.js";

/** @typedef {{ question: string, label: string, accept: () => unknown }} Offer */

/**
 * Returns what is called after each message of the user. It shows the first offer that is due, and one at a time.
 * @param {Pick<import("../extras.js").Chat, "at" | "compose">} chat @param {(() => Offer | undefined)[]} sources
 */
export function makeOffers({ at, compose }, sources) {
  // It is there from the start, so that screen readers say what appears in it.
  const bar = make("div", { id: "offer", className: "buttons", "aria-live": "polite" });
  at("compose").prepend(bar);

  /** @param {string} className @param {string} label @param {() => unknown} [act] */
  function answer(className, label, act) {
    function onclick() {
      bar.replaceChildren();
      if (!isPhone()) compose.focus();
      act?.();
    }
    return make("button", { className, type: "button", onclick }, label);
  }

  return function wrote() {
    for (const source of sources) {
      const offer = !bar.firstChild && source();
      if (offer)
        bar.append(
          make("p", {}, offer.question),
          answer("quiet", offer.label, offer.accept),
          answer("link", t("No, thanks")),
        );
    }
  };
}
