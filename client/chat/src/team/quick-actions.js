// @ts-check
// React, Reply and Reply in thread, at the message that has the pointer or the focus. They are made only then, so they follow the
// user's rights, and a long conversation has no more elements for them.

import { iconButton, make } from "../dom.js";
import { isOn } from "../features.js";
import { t } from "../language.js";

/** @param {import("@campanile/client").ChatClient} client @param {import("./tools.js").Chat} chat */
export function offerQuickActions(client, { at, opened, threads, replies }) {
  /** @param {HTMLElement} row */
  function messageOf(row) {
    const id = threads.composeAt(row) ? threads.openId() : opened.id();
    const item = id && client.getMessages(id).items.find((one) => one.id === row.dataset.id);
    return item && item.type === "message" ? item : undefined;
  }

  /** @param {any} event */
  function offer({ target }) {
    // Only a message that is sent and not deleted has the button for the menu.
    const more = target.closest(".message")?.querySelector(":scope > .more");
    const message = more && messageOf(more.parentNode);
    if (!message) return;
    const actions = replies(message, more);
    const drawn = actions.map(({ drawing }) => drawing).join();
    const before = more.parentNode.querySelector(":scope > .quick");
    if (before?.dataset.drawn === drawn) return;
    before?.remove();
    const react = { className: "icon add-reaction", "data-act": "menu", "aria-haspopup": "menu" };
    const buttons = [
      isOn(client, "reactions") && iconButton("react", t("React"), react),
      ...actions.map(({ drawing, label, act }) => iconButton(drawing, label, { onclick: act })),
    ];
    more.before(make("div", { className: "quick", "data-drawn": drawn }, buttons));
  }

  // The thread is in the chat's own tree. A key renews the actions of a row that was drawn anew while it had the focus.
  for (const root of [at("conversation"), at("chat")])
    for (const name of ["pointerover", "focusin", "keydown"]) root.addEventListener(name, offer, { capture: true });
}
