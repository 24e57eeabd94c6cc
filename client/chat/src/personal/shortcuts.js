// @ts-check
// Keys that lead to unread conversations, and to the list of all keys.

import { show } from "../dialogs/dialogs.js";
import { focused, tell } from "../dom.js";
import { nextUnread } from "../folders/parts.js";
import { t } from "../language.js";
import { isOnline } from "../offline.js";
import { isApple } from "../writing/keys.js";
import { shortcutList } from "./shortcut-list.js";

/** @param {import("@campanile/client").ChatClient} client @param {import("../extras.js").Chat & { catchUp: import("../reading/catch-up.js").CatchUp }} chat */
export function listenForShortcuts(client, { at, open, opened, isOurs, catchUp, signal }) {
  /** @param {1 | -1} step */
  async function openUnread(step) {
    const from = opened.id();
    for (let known = -1; !signal.aborted && opened.id() === from; ) {
      const { hasMore } = client.getConversations();
      const items = catchUp.mentions.listed();
      const next = nextUnread(/** @type {any} */ (client).layout?.inOrder(items) ?? items, from, step, Date.now());
      if (next) return open(next.id);
      if (!hasMore || items.length === known || !client.getUnread().messages || !isOnline(client))
        return tell(t("No other conversation is unread."));
      known = items.length;
      await client.loadMoreConversations().catch(() => {});
    }
  }

  /** @param {KeyboardEvent} event */
  function pressed(event) {
    const { key, altKey, shiftKey } = event;
    const control = event.ctrlKey || event.metaKey;
    if (!(control || altKey) || !isOurs(event) || at("chat").querySelector("dialog[open]")) return;
    // On a Mac these keys select text, if there is any.
    const isStep = altKey && shiftKey && !control && !(isApple() && focused()?.value);
    // Many keyboards need Shift for the slash. Where it is Shift+7, it makes a numbered list in the message field.
    const isFormat = event.code === "Digit7" && focused()?.localName === "textarea";
    if (key === "/" && !altKey && !isFormat) show(at("dialog"), t("Keyboard shortcuts"), shortcutList());
    else if (isStep && key === "ArrowDown") openUnread(1);
    else if (isStep && key === "ArrowUp") openUnread(-1);
    else return;
    event.preventDefault();
    event.stopPropagation();
  }
  // Before the field and the list, which have their own use for the arrows.
  document.addEventListener("keydown", pressed, { capture: true, signal });
}
