// @ts-check
// Puts one conversation away or into folders: in its details, and in the menu at its row.

import { show } from "../dialogs/dialogs.js";
import { make, tell } from "../dom.js";
import { choice } from "../forms.js";
import { t } from "../language.js";
import { isolated, titleIn } from "../people.js";
import { refusal } from "../words.js";
import { newFolderForm } from "./manage.js";
import { markItems } from "./marks.js";
import { makeRowMenu } from "./row-menu.js";

/** @import { ChatClient, Shelf } from "@campanile/client" */

/** @param {ChatClient} client @param {Pick<import("../extras.js").Chat, "at" | "signal"> & import("./marks.js").Opening} chat */
export function makeArranging(client, { at, open, opened, catchUp, signal }) {
  const dialog = at("dialog");

  /** A conversation that has not begun has no place in the list. @param {string} id */
  const isListed = (id) => client.getConversations().items.some((one) => one.id === id);

  /** @param {string} id @param {Shelf} shelf */
  async function move(id, shelf) {
    const { mutedUntil } = client.getConversation(id);
    const title = titleIn(client.getConversation(id));
    dialog.close();
    if (shelf !== "main" && opened.id() === id) open(undefined);
    try {
      await client.arrange(id, { shelf });
    } catch (error) {
      return tell(refusal(error));
    }
    if (shelf === "main") return tell(t("“{title}” is back in the list.", { title }));
    const isArchived = shelf === "archive";
    const where = t(isArchived ? "“{title}” is in the archive." : "“{title}” is hidden.", { title });
    tell(mutedUntil > Date.now() ? where : `${where} ${t("A new message brings it back.")}`);
  }

  /** @param {string} id */
  function moves(id) {
    /** @type {{ to: Shelf, drawing: string, label: string }[]} */
    const all = [
      { to: "main", drawing: "go-on", label: t("Back to the list") },
      { to: "archive", drawing: "archive", label: t("Move to the archive") },
      { to: "hidden", drawing: "hidden", label: t("Hide from all lists") },
    ];
    return all
      .filter(({ to }) => to !== client.getConversation(id).shelf)
      .map(({ to, ...look }) => ({ ...look, act: () => move(id, to) }));
  }

  /** @param {string} id @param {string} folder @param {boolean} isIn @param {string[]} [before] */
  function file(id, folder, isIn, before = client.getConversation(id).folders) {
    const others = before.filter((one) => one !== folder);
    return client.arrange(id, { folders: isIn ? [...others, folder] : others });
  }

  /** @param {string} id */
  function newFolder(id) {
    const fields = newFolderForm(client, (folder) => file(id, folder, true).then(() => dialog.close()));
    show(dialog, t("New folder"), fields);
    fields.elements[0].focus();
  }

  /** @param {string} id @returns {import("./row-menu.js").Item[]} */
  const menuItems = (id) => [
    ...moves(id),
    ...client.getFolders().map(({ id: folder, name }) => {
      const checked = client.getConversation(id).folders.includes(folder);
      const act = () => file(id, folder, !checked).catch((error) => tell(refusal(error)));
      return { drawing: "folder", label: name, checked, act };
    }),
    { drawing: "plus", label: t("New folder"), act: () => newFolder(id) },
  ];
  makeRowMenu({ at, signal }, (id) =>
    isListed(id)
      ? [...markItems(client, id, { open, opened, catchUp }), ...(client.supports("folders") ? menuItems(id) : [])]
      : [],
  );

  /** The part of a conversation's details. @param {string} id */
  return function section(id) {
    if (!client.supports("folders") || !isListed(id)) return undefined;
    const folders = client.getFolders();
    // By the boxes: the client does not know yet of a press a moment ago.
    const ticked = () => folders.filter((_, place) => boxes[place].firstChild.checked).map((folder) => folder.id);
    /** @type {any[]} */
    const boxes = folders.map((folder) =>
      choice(isolated(folder.name), client.getConversation(id).folders.includes(folder.id), (on) =>
        file(id, folder.id, on, ticked()),
      ),
    );
    const buttons = [...moves(id), { label: t("New folder"), act: () => newFolder(id) }].map(({ label, act }) =>
      make("button", { className: "quiet", type: "button", onclick: act }, label),
    );
    return make(
      "div",
      { className: "arranging" },
      boxes.length > 0 && [make("h3", {}, t("Folders")), ...boxes],
      make("div", { className: "buttons" }, buttons),
    );
  };
}
