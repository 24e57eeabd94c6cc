// What one can do with a message: by a click, a long press or the keyboard.

import { forward } from "./dialogs/forward.js";
import { report } from "./dialogs/report.js";
import { focused, icon, make, placeAt, tell } from "./dom.js";
import { isOn } from "./features.js";
import { isFile } from "./files/about.js";
import { save } from "./files/save.js";
import { mayPin } from "./group-facts.js";
import { direction, t } from "./language.js";
import { copyText } from "./reading/code.js";
import { hasReaders } from "./reading/readers.js";
import { showReaders } from "./reading/readers-dialog.js";
import { refusal } from "./words.js";
import { canEdit } from "./writing/writing.js";

const REACTIONS = ["👍", "❤️", "😂", "🎉", "😮", "😢", "🙏", "👀", "✅", "🔥", "👏"];

export function makeMenu(client, { menu, dialog, compose, pickEmoji, threads, moreActions }) {
  let back;

  /** `point` is where it was asked for; without it the menu stands at `source`. */
  function open(message, source, point) {
    back = source;
    menu.replaceChildren(reactionRow(message), ...(source.matches(".add-reaction") ? [] : actions(message)));
    if (!menu.querySelector("button")) return;
    menu.showPopover();
    const from = source.getBoundingClientRect();
    placeAt(menu, point ?? { x: from.left, y: Math.min(from.bottom, innerHeight) });
    menu.querySelector("button").focus({ preventScroll: true });
  }

  function close(focus = back) {
    menu.hidePopover();
    focus?.focus?.({ preventScroll: true });
  }

  const run = (promise) => promise.catch((error) => tell(refusal(error)));

  function reactionRow(message) {
    if (!isOn(client, "reactions")) return make("div", { hidden: true });
    const mine = new Set(message.reactions.filter((one) => one.mine).map((one) => one.reaction));
    const buttons = REACTIONS.map((reaction) => {
      const on = !mine.has(reaction);
      const act = () => {
        close();
        run(client.react(message.conversation, message.seq, reaction, on));
      };
      return make(
        "button",
        {
          role: "menuitemcheckbox",
          "aria-checked": `${!on}`,
          "aria-label": t("React with {reaction}", { reaction }),
          tabIndex: -1,
          onclick: act,
        },
        reaction,
      );
    });
    const other = () => {
      close();
      pickEmoji(back, (sign) => run(client.react(message.conversation, message.seq, sign, true)));
    };
    const more = make(
      "button",
      { role: "menuitem", "aria-label": t("More emoji"), tabIndex: -1, onclick: other },
      icon("plus"),
    );
    return make("div", { className: "reactions", role: "group", "aria-label": t("React") }, buttons, more);
  }

  /** The team layout also has them at the message itself. `source` tells whether that is in a thread. */
  function replies(message, source) {
    if (client.getConversation(message.conversation).readOnly) return [];
    const inThread = threads.composeAt(source);
    return [
      isOn(client, "replies") && {
        drawing: "answer",
        label: t("Answer"),
        act: () => (inThread ?? compose).answer(message),
      },
      !inThread &&
        threads.canBeginAt(message) && {
          drawing: "thread",
          label: t("Answer in a thread"),
          act: () => threads.openAt(message),
        },
    ].filter(Boolean);
  }

  const closingItem = ({ drawing, label, act }) =>
    item(drawing, label, () => {
      close();
      act();
    });

  /** The style sheet hides the line of an empty group. */
  function actions(message) {
    const { conversation, seq, body, call } = message;
    const text = isFile(body) ? body.text : !call && message.text;
    const { kind, role } = client.getConversation(conversation);
    const field = threads.composeAt(back) ?? compose;
    return [
      ...replies(message, back).map(closingItem),
      !call &&
        !message.onlyTo &&
        isOn(client, "forwarding") &&
        item("forward", t("Forward"), () => {
          close(null);
          forward(client, dialog, message);
        }),
      make("hr"),
      isFile(body) &&
        item("download", t("Download"), () => {
          close();
          save(client, message);
        }),
      canEdit(client, message) &&
        item("edit", t(isFile(body) ? "Edit the caption" : "Edit"), () => {
          close(null);
          field.edit(message);
        }),
      text &&
        item("copy", t("Copy text"), () => {
          close();
          copyText(text);
        }),
      isOn(client, "details") &&
        hasReaders(client, message) &&
        item("read", t("Read by"), () => {
          close();
          showReaders(client, dialog, message);
        }),
      make("hr"),
      ...moreActions(message).map(closingItem),
      mayPin(client, conversation) &&
        !call &&
        isOn(client, "pins") &&
        item("pin", t(message.pinned ? "Unpin" : "Pin"), () => {
          close();
          run(client.pin(conversation, seq, !message.pinned));
        }),
      make("hr"),
      message.from !== client.user &&
        isOn(client, "reports") &&
        item("failed", t("Report"), () => {
          close();
          report(client, dialog, message);
        }),
      (message.from === client.user || (kind === "group" && role !== "member")) &&
        isOn(client, "deleting") &&
        !client.keepsMessages() &&
        remove(conversation, seq),
    ].filter(Boolean);
  }

  /** Nothing brings it back, so it takes two steps. */
  function remove(conversation, seq) {
    const button = item("delete", t("Delete"), () => {
      if (!button.classList.contains("sure")) {
        button.classList.add("sure");
        button.lastChild.textContent = t("Delete for everybody?");
        return;
      }
      close();
      run(client.recall(conversation, seq));
    });
    button.className = "destructive";
    return button;
  }

  const item = (drawing, label, onclick) =>
    make("button", { role: "menuitem", tabIndex: -1, onclick }, icon(drawing), make("span", {}, label));

  menu.addEventListener("keydown", (event) => {
    const all = [...menu.querySelectorAll("button")];
    const from = all.indexOf(focused());
    const inRow = menu.firstChild.children.length;
    const ahead = direction() === "rtl" ? -1 : 1;
    const steps = {
      ArrowRight: from + ahead,
      ArrowLeft: from - ahead,
      ArrowDown: from < inRow ? inRow : from + 1,
      ArrowUp: inRow && from === inRow ? 0 : from - 1,
      Home: 0,
      End: all.length - 1,
    };
    if (event.key in steps) all[(steps[event.key] + all.length) % all.length].focus();
    else if (event.key === "Escape" || event.key === "Tab") close();
    else return;
    event.preventDefault();
    event.stopPropagation();
  });

  return { open, replies };
}
