// @ts-check
// Who wrote a message: a dialog that a press on the name or the picture opens.

import { show } from "../dialogs/dialogs.js";
import { make } from "../dom.js";
import { isOn } from "../features.js";
import { t } from "../language.js";
import { isDeactivated, SYSTEM } from "../people.js";
import { personOf, personRow, withHandle } from "../person-row.js";
import { statusOf } from "../personal/status.js";
import { DELETED_USER } from "../words.js";
import { contactChoice, following } from "./contacts.js";

/** @import { ChatClient, Message } from "@campanile/client" */
/** @import { Chat } from "../extras.js" */

/** @param {ChatClient} client @param {Chat} chat */
export function makePerson(client, { at, only, open }) {
  /** @param {string} user */
  const canShow = (user) => isOn(client, "details") && ![client.user, SYSTEM, DELETED_USER].includes(user);

  /** @param {string} user */
  function showPerson(user) {
    client.loadProfiles([user], { fresh: true });
    function contents() {
      const write = { className: "main", type: "button", onclick: () => open({ user }) };
      return [
        personRow(withHandle(personOf(client, user)), { className: "person large" }),
        make("p", { className: "description", dir: "auto" }, statusOf(client, user)),
        only || isDeactivated(client, user) ? "" : make("button", write, t("Write a message")),
      ];
    }
    const read = () => [client.getProfile(user), personOf(client, user)];
    const card = following(client, make("div", { className: "person-card" }), read, contents);
    show(at("dialog"), t("Details"), card, contactChoice(client, user));
  }

  return {
    /** For the messages of a conversation or a thread. @param {Pick<Chat, "at" | "opened">} parts */
    listen({ at, opened }) {
      const list = at("messages");
      list.classList.toggle("with-people", isOn(client, "details"));
      list.addEventListener("click", (/** @type {any} */ { target }) => {
        const id = target.closest(".from bdi, .message > .face")?.closest(".message").dataset.id;
        const item = id && client.getMessages(opened.id() ?? "").items.find((one) => one.id === id);
        if (item?.type === "message" && canShow(item.from)) showPerson(item.from);
      });
    },
    /** The keyboard's way is the message's menu. @param {Message} message */
    actions: ({ conversation, from }) =>
      conversation.startsWith("g:") && canShow(from)
        ? [{ drawing: "person", label: t("About the sender"), act: () => showPerson(from) }]
        : [],
  };
}
