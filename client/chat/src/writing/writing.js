// @ts-check
// What the field can do beyond plain typing: formats, pasted links, and the line about the message that is answered or edited.

import { focused, icon, iconButton, make, set } from "../dom.js";
import { isOn } from "../features.js";
import { isFile } from "../files/about.js";
import { parts, t } from "../language.js";
import { audience, inShort } from "../message.js";
import { personName } from "../people.js";
import { addStyles } from "../styles.js";
import { makeEditLast } from "./edit-last.js";
import { latestText, saveEdit } from "./edits.js";
import { replaceIn, selectedIn } from "./field.js";
import { makeFormatBar } from "./format-bar.js";
import { openFence } from "./formats.js";
import { makeFit } from "./height.js";
import { keepReplies } from "./kept-replies.js";
import { isApple } from "./keys.js";
import { offerToAdd } from "./outsiders.js";
import { pasted } from "./pasted.js";
import { offerAsFile } from "./too-long.js";
import css from "./writing.css";

/** @import { ChatClient, Message } from "@campanile/client" */
/** @typedef {{ answers?: Message, edits?: Message }} Purpose */
/** @typedef {{ field: HTMLTextAreaElement, about: HTMLElement, desk: () => Purpose, edit: (message: Message) => void, stop: () => void,
 *   attach: (files: File[]) => void, change: (desk: object) => void }} Composer */

addStyles(css);

/** Of a file that is its caption. @param {ChatClient} client @param {Message} message */
export function canEdit(client, { type, from, seq, body, poll, call, time, onlyTo }) {
  const hasText = body?.kind === "text" || body?.kind === "action" || isFile(body);
  // The clock is an estimate, so a new message may seem to be from the future.
  const isTooOld = Math.max(client.getServiceTime() - time, 1) > client.getEditWindow();
  return (
    isOn(client, "editing") &&
    type === "message" &&
    from === client.user &&
    Boolean(seq) &&
    hasText &&
    !poll &&
    !call &&
    !onlyTo &&
    !isTooOld
  );
}

/** @param {ChatClient} client @param {Composer} composer */
export function makeWriting(client, composer) {
  const { field, about, desk, edit, stop } = composer;
  const drawOffer = offerAsFile(client, composer);
  const keepReply = keepReplies(client, composer);
  const hint = make("p", { className: "hint in-code", "aria-live": "polite" });
  field.parentElement?.before(hint);
  const drawBar = isOn(client, "formatting") ? makeFormatBar(field) : undefined;
  const isInCode = () => openFence(field.value.slice(0, field.selectionStart));
  const fit = makeFit(field);
  const isIdle = () => !field.value && !desk().edits && focused() === field;
  const editLast = makeEditLast(client, { isIdle, canEdit: (message) => canEdit(client, message), edit });

  function draw() {
    drawBar?.();
    drawOffer();
    drawPurpose(client, about, desk(), stop);
    const keys = isApple() ? "⌘+Enter" : "Ctrl+Enter";
    set(hint, "textContent", isInCode() ? t("In a code block, Enter is a new line. {keys} sends.", { keys }) : "");
  }

  // Not all browsers tell of a field's selection in a shadow root.
  for (const name of ["selectionchange", "select", "keyup", "click"]) field.addEventListener(name, draw);
  field.addEventListener("paste", (event) => {
    const read = (/** @type {string} */ type) => event.clipboardData?.getData(type).replace(/\r\n?/g, "\n") ?? "";
    const plain = read("text/plain");
    const text = pasted({ plain, html: read("text/html") }, selectedIn(field));
    if (text === plain) return;
    event.preventDefault();
    replaceIn(field, { text });
  });

  return {
    /** @param {string} id */
    draw(id) {
      keepReply(id);
      fit(id);
      draw();
      editLast.draw(id);
    },
    sent: offerToAdd.bind(null, client, field),
    latestText: latestText.bind(null, client),
    saveEdit: saveEdit.bind(null, client),
    insert: (/** @type {string} */ text) => replaceIn(field, { text }),
    /** Returns true for an Enter that must not send. @param {KeyboardEvent} event @param {string} id */
    pressed(event, id) {
      const { edits, answers } = desk();
      if (event.key === "Escape" && (edits || answers)) {
        event.preventDefault();
        // One stray key must not turn what was written for some into a message for all.
        const hasContent = field.value || field.form?.querySelector(".tray li");
        if (edits || !(answers?.onlyTo && hasContent)) stop();
      } else if (event.key === "ArrowUp" && !field.value && !edits && editLast.press(id)) event.preventDefault();
      if (event.key !== "Enter" || !isInCode()) return false;
      if (!event.ctrlKey && !event.metaKey) return true;
      // Without its end, the block would be shown as backticks.
      const { length } = field.value;
      const fence = openFence(field.value);
      if (fence) replaceIn(field, { text: `\n${fence}`, start: length, end: length });
      return false;
    },
  };
}

/** @param {ChatClient} client @param {HTMLElement} about @param {Purpose} purpose @param {() => void} stop */
function drawPurpose(client, about, { edits, answers }, stop) {
  const message = edits ?? answers;
  set(about, "hidden", !message);
  const drawn = `${Boolean(edits)} ${message?.id} ${message?.type}`;
  if (about.dataset.id === drawn) return;
  about.dataset.id = drawn;
  if (!message) return about.replaceChildren();
  const name = message.from === client.user ? t("yourself") : personName(client, message.from);
  const head = edits ? [t("Edit your message")] : parts("Answer to {name}", { name });
  const said = message.type ? inShort(client, message) : t("An earlier message");
  about.replaceChildren(
    icon(edits ? "edit" : "answer"),
    make("div", {}, make("b", {}, head), make("span", { dir: "auto" }, said), audience(client, message)),
    iconButton("close", t(edits ? "End editing" : "End answering"), { title: "Escape", onclick: stop }),
  );
}
