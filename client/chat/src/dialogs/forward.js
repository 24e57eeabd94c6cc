// Sends a message once more, to another conversation.

import { tell } from "../dom.js";
import { t } from "../language.js";
import { refusal } from "../words.js";
import { chooseConversation } from "./choose-conversation.js";

/** Asks to whom. */
export function forward(client, dialog, message) {
  async function send({ id, title }) {
    dialog.close();
    tell(t("Forwarded to “{title}”.", { title }));
    const { status, error } = await client.forward(id, message);
    if (status === "refused") tell(`${t("“{title}” did not get it.", { title })} ${refusal(error)}`);
  }

  chooseConversation(client, dialog, t("Forward to"), send);
}
