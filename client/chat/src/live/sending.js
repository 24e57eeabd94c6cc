// @ts-check
// A live room's message field, and the line that answers what the user did.

import { icon, make } from "../dom.js";
import { t } from "../language.js";
import { refusal } from "../words.js";

/** The room shows so many characters of a viewer's message. */
export const TEXT_MOST = 500;

/** @param {any} error */
export function roomRefusal(error) {
  return error?.name === "banned" ? t("You are banned from this room.") : refusal(error);
}

export function makeNotice() {
  const node = make("p", { className: "outcome", role: "status" });
  /** @param {string} [sentence] @param {() => Promise<unknown>} [undo] */
  function say(sentence = "", undo) {
    const onclick = () => undo?.().then(() => say(), refuse);
    node.textContent = sentence;
    if (undo) node.append(" ", make("button", { className: "link", type: "button", onclick }, t("Undo")));
  }
  const refuse = (/** @type {unknown} */ error) => say(roomRefusal(error));
  return { node, say, refuse };
}

/**
 * A text stays in the field until the service has taken it.
 * @param {import("@campanile/client").LiveRoom} room
 * @param {{ notice: ReturnType<typeof makeNotice>, sent: () => void, placeholder?: string }} options
 */
export function makeField(room, { notice, sent, placeholder = t("Message") }) {
  const typing = { dir: "auto", maxLength: TEXT_MOST, autocomplete: "off", enterKeyHint: "send" };
  const input = make("input", { ...typing, placeholder, "aria-label": t("Message") });
  const button = make("button", { className: "send", "aria-label": t("Send") }, icon("send"));
  async function onsubmit(/** @type {Event} */ event) {
    event.preventDefault();
    const text = input.value;
    input.focus();
    if (!text.trim() || button.disabled) return;
    button.disabled = true;
    notice.say();
    const error = await room.send(text.trim()).catch((refused) => refused);
    button.disabled = false;
    // The user may have typed on meanwhile.
    const isTaken = !error || error.name === "held_for_review";
    if (isTaken && input.value.startsWith(text)) input.value = input.value.slice(text.length);
    if (!error) return sent();
    if (error.name !== "rate_limited") return notice.refuse(error);
    notice.say(t("Not sent: the room is busy. Try again in a moment."));
  }
  return make("form", { className: "field", onsubmit }, input, button);
}
