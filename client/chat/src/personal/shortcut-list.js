// @ts-check
// Where users learn the keys.

import { make } from "../dom.js";
import { t } from "../language.js";
import { tools } from "../writing/format-bar.js";
import { isApple } from "../writing/keys.js";

export function shortcutList() {
  const [control, alt] = isApple() ? ["⌘", "⌥"] : ["Ctrl", "Alt"];
  const rows = [
    [t("Search"), control, "K"],
    [t("Next unread conversation"), alt, "Shift", "↓"],
    [t("Previous unread conversation"), alt, "Shift", "↑"],
    [t("Menu of a conversation in the list"), "Shift", "F10"],
    [t("Send, or open a message's menu"), "Enter"],
    [t("New line"), "Shift", "Enter"],
    [t("Edit your last message"), "↑"],
    ...tools().flatMap(({ label, keys }) => (keys ? [[label, control, ...keys.split("+")]] : [])),
    [t("Close"), "Esc"],
    [t("Keyboard shortcuts"), control, "/"],
  ].map(([label, ...keys]) =>
    make(
      "div",
      {},
      make("dt", {}, label),
      make(
        "dd",
        { dir: "ltr" },
        keys.map((key) => make("kbd", {}, key)),
      ),
    ),
  );
  return make("dl", { className: "shortcuts" }, rows);
}
