// Sends a message once more, to another conversation.

import { make, tell } from "../dom.js";
import { t } from "../language.js";
import { face, isolated } from "../people.js";
import { fold } from "../text.js";
import { refusal } from "../words.js";
import { show } from "./dialogs.js";

const MOST = 50;

/** Asks to whom. */
export function forward(client, dialog, message) {
  const { items } = client.getConversations();
  const search = make("input", {
    type: "search",
    placeholder: t("Search"),
    "aria-label": t("Search conversations"),
    autocomplete: "off",
    dir: "auto",
  });
  const list = make("ul", { className: "people choose" });

  async function send({ id, title }) {
    dialog.close();
    tell(t("Forwarded to “{title}”.", { title }));
    const { status, error } = await client.forward(id, message);
    if (status === "refused") tell(`${t("“{title}” did not get it.", { title })} ${refusal(error)}`);
  }

  function draw() {
    const wanted = fold(search.value);
    const found = items.filter(({ title, peer }) => fold(`${title}\n${peer ?? ""}`).includes(wanted));
    const rows = found.slice(0, MOST).map((conversation) => {
      const { id, peer, title, avatar } = conversation;
      const button = make("button", { className: "person", type: "button", onclick: () => send(conversation) });
      button.append(face(peer ?? id, title, avatar), isolated(title));
      return make("li", {}, button);
    });
    list.replaceChildren(...(rows.length ? rows : [make("li", { className: "hint" }, t("No person or group found."))]));
  }

  search.addEventListener("input", draw);
  search.addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    list.querySelector("button")?.click();
  });
  draw();
  show(dialog, t("Forward to"), search, list);
  search.focus();
}
