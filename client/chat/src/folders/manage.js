// @ts-check
// The dialog in which folders are made, renamed, ordered and removed.

import { show } from "../dialogs/dialogs.js";
import { textField } from "../dialogs/text-field.js";
import { focused, icon, iconButton, make, tell } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { refusal } from "../words.js";

/** @import { ChatClient, Folder } from "@campanile/client" */

/** As the service has it: docs/reference/limits.md. */
const NAME_BYTES_MAX = 128;

/** @param {Promise<unknown>} promise */
const told = (promise) => promise.catch((error) => tell(refusal(error)));

/** `made` gets the id of the new folder. @param {ChatClient} client @param {(id: string) => unknown} [made] */
export function newFolderForm(client, made) {
  const label = t("New folder");
  const name = textField(NAME_BYTES_MAX, {
    required: true,
    pattern: ".*\\S.*",
    placeholder: label,
    "aria-label": label,
  });
  async function add() {
    const id = await client.setFolder({ name: name.value.trim() });
    name.value = "";
    await made?.(id);
  }
  return Object.assign(form(add, t("Add"), name), { className: "row new-folder" });
}

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {{ showHidden: () => void }} list */
export function manageFolders(client, dialog, { showHidden }) {
  const list = make("ul", { className: "folder-list", "aria-label": t("Folders") });
  const adding = newFolderForm(client);
  /** By the folders' ids. They stay, so that a name can be typed while another change arrives. @type {Map<string, ReturnType<typeof folderRow>>} */
  let rows = new Map();
  /** @type {Folder[] | undefined} */
  let drawn;

  function draw() {
    const folders = client.getFolders();
    if (folders === drawn) return;
    drawn = folders;
    const held = list.contains(focused()) && focused();
    rows = new Map(folders.map((folder) => [folder.id, rows.get(folder.id) ?? folderRow(client, folder)]));
    for (const [place, folder] of folders.entries()) rows.get(folder.id)?.draw(folder, place);
    const nodes = [...rows.values()].map(({ node }) => node);
    list.hidden = !nodes.length;
    if (nodes.length === list.children.length && nodes.every((node, place) => node === list.children[place])) return;
    list.replaceChildren(...nodes);
    if (held) (held.isConnected && !held.disabled ? held : adding.elements[0]).focus();
  }

  const toHidden = make("button", { type: "button" }, make("span", {}, t("Hidden conversations")), icon("next"));
  toHidden.onclick = () => {
    dialog.close();
    showHidden();
  };
  draw();
  show(dialog, t("Folders"), list, adding, make("div", { className: "ways" }, toHidden));
  const unsubscribe = client.subscribe(() => (list.isConnected && dialog.open ? draw() : unsubscribe()));
}

/** @param {ChatClient} client @param {Folder} first */
function folderRow(client, { id }) {
  const name = textField(NAME_BYTES_MAX, { "aria-label": t("Name of the folder") });
  name.onchange = () => {
    name.value = name.value.trim() || name.defaultValue;
    if (name.reportValidity()) told(client.setFolder({ id, name: name.value }));
  };
  const up = iconButton("go-on", "", { onclick: () => told(moveUp(client, id)) });
  const remove = iconButton("delete", "");
  // Its conversations stay, but which ones it had is lost.
  remove.onclick = () => (remove.classList.toggle("sure") ? label() : told(client.removeFolder(id)));
  remove.onblur = () => {
    remove.classList.remove("sure");
    label();
  };
  function label() {
    const values = { name: name.defaultValue };
    const isSure = remove.classList.contains("sure");
    up.title = t("Move “{name}” up", values);
    remove.title = isSure ? t("Remove “{name}”?", values) : t("Remove the folder “{name}”", values);
    for (const button of [up, remove]) button.setAttribute("aria-label", button.title);
  }
  return {
    node: make("li", {}, name, up, remove),
    /** @param {Folder} folder @param {number} place */
    draw(folder, place) {
      name.defaultValue = folder.name;
      if (focused() !== name) name.value = folder.name;
      up.disabled = place === 0;
      label();
    },
  };
}

/** Other apps may have given several folders the same `order`, so all are numbered anew. @param {ChatClient} client @param {string} id */
function moveUp(client, id) {
  const folders = [...client.getFolders()];
  const place = folders.findIndex((folder) => folder.id === id);
  folders.splice(place - 1, 0, ...folders.splice(place, 1));
  return Promise.all(
    folders.map((folder, index) => folder.order !== index + 1 && client.setFolder({ ...folder, order: index + 1 })),
  );
}
