// @ts-check
// The people whom the user has blocked, in the chat and in the page for one's own data.

import { focused, make, tell } from "../dom.js";
import { t } from "../language.js";
import { personLines, personOf, withHandle } from "../person-row.js";
import { refusal } from "../words.js";

/** @import { ChatClient } from "@campanile/client" */

/** @param {ChatClient} client */
export const blockedBy = (client) => client.getBlocked();

/** @param {ChatClient} client @param {string} user @param {string} name */
export function unblockButton(client, user, name) {
  const onclick = () => client.request({ type: "unblock", user }).catch((error) => tell(refusal(error)));
  const label = `${t("Unblock")}: ${name}`;
  return make("button", { className: "quiet", type: "button", "aria-label": label, onclick }, t("Unblock"));
}

export const blockingHint = () =>
  make("small", {}, t("Blocked people cannot write to you in private. You still see their messages in groups."));

/** It follows the client for as long as it is in the page. @param {ChatClient} client */
export function blockedList(client) {
  const list = make("ul", { className: "blocked", tabIndex: -1 });
  let drawn = "";
  function draw() {
    const people = blockedBy(client).map((user) => withHandle(personOf(client, user)));
    if (JSON.stringify(people) === drawn) return;
    drawn = JSON.stringify(people);
    client.loadProfiles(people.map(({ user }) => user));
    if (list.contains(focused())) list.focus();
    const rows = people.map((one) => make("li", {}, personLines(one), unblockButton(client, one.user, one.name)));
    list.replaceChildren(...(rows.length ? rows : [make("li", {}, t("You have blocked nobody."))]));
  }
  draw();
  const unsubscribe = client.subscribe(() => (list.isConnected ? draw() : unsubscribe()));
  return [blockingHint(), list];
}
