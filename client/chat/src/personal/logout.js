// @ts-check
// A logout deletes what the device has not sent, so its button asks first if there may be such things.

import { make } from "../dom.js";
import { t } from "../language.js";
import { changesOf } from "../pending/pending.js";

/** @import { ChatClient } from "@campanile/client" */

/** Without a connection, drafts, threads and other tabs may have something too. @param {ChatClient} client */
function mayHaveUnsent(client) {
  if (client.getConnection().status === "recovering" || changesOf(client).length) return true;
  const items = client.getConversations().items.flatMap(({ id }) => client.getMessages(id).items);
  return items.some((item) => item.type === "message" && (item.status === "sending" || item.status === "failed"));
}

/** @param {ChatClient} client @param {() => unknown} logout */
export function logoutButton(client, logout) {
  const button = make("button", { className: "danger", type: "button" }, t("Log out"));
  const warning = make("p", { role: "alert" }, t("A logout deletes everything that this device has not sent yet."));
  button.onclick = () => {
    if (warning.isConnected || !mayHaveUnsent(client)) return logout();
    button.before(warning);
    button.classList.add("sure");
    button.textContent = t("Log out anyway");
    button.scrollIntoView({ block: "center" });
  };
  return button;
}
