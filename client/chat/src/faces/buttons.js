// @ts-check
// The buttons that set and remove the user's picture or a group's.

import { make, tell } from "../dom.js";
import { t } from "../language.js";
import { accountOf } from "../own-account.js";
import { personOf, personRow } from "../person-row.js";
import { refusal } from "../words.js";

/** @import { ChatClient, Pictures } from "@campanile/client" */

/** @param {any} error @param {string} [group] */
function sentence(error, group) {
  if (error.name === "not_a_picture") return t("This file cannot be read as a picture. Choose a JPEG, PNG or WebP.");
  return refusal(error.name === "forbidden" && !group ? { name: "managed_by_directory" } : error);
}

/** @param {Pictures} pictures @param {string} [group] @param {HTMLElement} [other] A further button. */
export function pictureButtons(pictures, group, other) {
  const explain = (/** @type {unknown} */ error) => tell(sentence(error, group));
  // It stays out of the document, where the chat has the one for attachments.
  const field = make("input", { type: "file", accept: "image/*" });
  field.onchange = () => {
    const [file] = field.files;
    field.value = "";
    if (file) pictures.set(file, { group }).catch(explain);
  };
  /** @param {string} label @param {() => void} onclick */
  const link = (label, onclick) => make("button", { className: "quiet", type: "button", onclick }, label);
  const choose = link(t("Choose a picture"), () => field.click());
  const remove = link(t("Remove the picture"), () => {
    // This button goes with the picture.
    choose.focus();
    pictures.remove({ group }).catch(explain);
  });
  return make("div", { className: "buttons picture-buttons" }, choose, other, remove);
}

/** The user's face and name, up to date while the dialog shows them. @param {ChatClient} client @param {boolean} showsLogin */
export function ownFace(client, showsLogin) {
  const node = make("div", { className: "person large" });
  function draw() {
    const login = accountOf(client).mail_address ?? client.user;
    const person = { ...personOf(client, client.user), handle: showsLogin ? login : "" };
    if (node.dataset.drawn === JSON.stringify(person)) return;
    node.dataset.drawn = JSON.stringify(person);
    node.classList.toggle("pictured", Boolean(person.avatar));
    node.replaceChildren(...personRow(person).children);
  }
  const unsubscribe = client.subscribe(() => (node.closest("dialog[open]") ? draw() : unsubscribe()));
  draw();
  return node;
}
