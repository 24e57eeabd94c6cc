// @ts-check
// No message moves a row of the compact list, so a button at each edge leads to unread conversations that are scrolled out of sight.

import { icon, make, set } from "../dom.js";
import { t } from "../language.js";

/** Returns what draws them. @param {HTMLElement} box */
export function makeUnreadBeyond(box) {
  /** @param {string} drawing @param {string} label */
  const button = (drawing, label) => make("button", { type: "button", hidden: true }, icon(drawing), label);
  const above = button("go-on", t("Unread above"));
  const below = button("down", t("Unread below"));
  box.before(make("div", { className: "beyond above" }, above));
  box.after(make("div", { className: "beyond below" }, below));

  /** @param {HTMLElement} node @param {number | undefined} middle */
  function lead(node, middle) {
    set(node, "hidden", middle === undefined);
    node.onclick = () => {
      box.focus({ preventScroll: true });
      box.scrollTop = (middle ?? 0) - box.clientHeight / 2;
    };
  }

  /** @param {number[]} middles Of the unread rows, in pixels and in order. */
  return function draw(middles) {
    const { scrollTop, clientHeight } = box;
    lead(
      above,
      middles.findLast((middle) => middle < scrollTop),
    );
    lead(
      below,
      middles.find((middle) => clientHeight && middle > scrollTop + clientHeight),
    );
  };
}
