// @ts-check
// The offer to join a group, for a user who opened its address and is not a member. Following a link never joins a group.

import { make } from "./dom.js";
import { t } from "./language.js";
import { isLimited } from "./own-account.js";
import { refusal } from "./words.js";

/** The refusal of the user's own wish to join. @param {any} error */
export function joinRefusal(error) {
  if (error?.name === "banned") return t("You were removed from this group. An admin can add you again.");
  if (["forbidden", "not_a_member"].includes(error?.name)) return t("Ask a member to invite you.");
  return refusal(error);
}

/** It stands in place of the message field. @param {import("@campanile/client").ChatClient} client @param {string} id */
export function joinOffer(client, id) {
  const text = make("p", { role: "status" }, refusal({ name: "not_a_member" }));
  async function onclick() {
    try {
      /** @type {any} */
      const { seq } = await client.request({ type: "join", group: id.slice(2) });
      if (!seq) text.textContent = t("Request sent");
    } catch (error) {
      text.textContent = joinRefusal(error);
    }
  }
  const join = !isLimited(client) && make("button", { type: "button", onclick }, t("Join"));
  return make("div", { className: "buttons join-offer" }, text, join);
}
