// @ts-check
// What the tabs of the side panel show. Most of it is also in the dialog of the usual layout.

import { access } from "../dialogs/access.js";
import { groupParts, heading, ownSettings, peerStatus, pinRows } from "../dialogs/details.js";
import { groupInfo } from "../dialogs/group-info.js";
import { make } from "../dom.js";
import { isOn } from "../features.js";
import { mayPin } from "../group-facts.js";
import { t } from "../language.js";
import { blocking } from "../personal/blocking.js";
import { watchPins } from "../reading/pins.js";
import { contactChoice } from "../relations/contacts.js";
import { refusal } from "../words.js";
import { fileList } from "./file-list.js";

/** @import { ChatClient } from "@campanile/client" */
/** `signal` ends with the tab, and `renew` makes it anew. @typedef {import("./tools.js").Chat & { jumpTo: (seq: number) => void, renew: () => void }} Chat */
/** @typedef {{ nodes: any[], draw?: () => void }} Contents */

/** @param {ChatClient} client @param {string} id @param {Chat} chat @returns {{ name: string, label: string, make: () => Contents }[]} */
export function tabsOf(client, id, chat) {
  const tabs = [
    { name: "about", label: t("About"), contents: about, isThere: true },
    { name: "members", label: t("Members"), contents: members, isThere: !client.getConversation(id).peer },
    { name: "files", label: t("Files"), contents: fileList, isThere: true },
    { name: "pins", label: t("Pinned"), contents: pins, isThere: isOn(client, "pins") },
    { name: "settings", label: t("Settings"), contents: settings, isThere: true },
  ];
  return tabs
    .filter(({ isThere }) => isThere)
    .map(({ name, label, contents }) => ({ name, label, make: () => contents(client, id, chat) }));
}

/** @param {ChatClient} client @param {string} id @param {Chat} chat @returns {Contents} */
function about(client, id, { at, detailTools, renew }) {
  const { peer } = client.getConversation(id);
  const { node, draw } = heading(client, id);
  if (peer) return { nodes: [node, peerStatus(client, peer), contactChoice(client, peer)], draw };
  const dialog = at("dialog");
  function showDetails() {
    dialog.close();
    renew();
  }
  const { description, ways } = groupInfo(client, id, { ...detailTools, dialog, showDetails });
  return { nodes: [node, description, access(client, id, "member"), ways], draw };
}

/** @param {ChatClient} client @param {string} id @param {Chat} chat @returns {Contents} */
function members(client, id, { at, detailTools }) {
  const { owned, members, invite } = groupParts(client, at("dialog"), id, detailTools);
  let count = -1;
  function draw() {
    const now = client.getConversation(id).members;
    // A large group changes often, and the reader would lose the further pages.
    if (now !== count && (count < 0 || now <= 100)) members.load();
    count = now;
    members.draw();
  }
  return { nodes: [owned, invite, members.node], draw };
}

/** @param {ChatClient} client @param {string} id @param {Chat} chat @returns {Contents} */
function pins(client, id, { jumpTo, signal }) {
  const list = make("div");
  const hint = make("p", { className: "hint", role: "status" });
  const none = () =>
    mayPin(client, id)
      ? t("No pinned messages yet. Pin one in its menu.")
      : t("No pinned messages yet. Admins can pin them.");
  const fill = () =>
    pinRows(client, id, jumpTo).then(
      (rows) => {
        list.replaceChildren(...rows.toReversed());
        hint.textContent = rows.length ? "" : none();
      },
      // A conversation that has not begun is refused.
      (error) => hint.replaceChildren(client.getConversation(id).head ? refusal(error) : none()),
    );
  fill();
  let isFirst = true;
  const follow = () => {
    if (!isFirst) fill();
    isFirst = false;
  };
  signal.addEventListener("abort", watchPins(client, id, follow));
  return { nodes: [hint, list] };
}

/** @param {ChatClient} client @param {string} id @param {Chat} chat @returns {Contents} */
function settings(client, id, { at, detailTools }) {
  const { peer, role } = client.getConversation(id);
  const own = [make("h3", {}, t("Only for you")), ...ownSettings(client, id, detailTools)];
  if (peer) return { nodes: [own, blocking(client, at("dialog"), peer)] };
  const { settings, owned, leave } = groupParts(client, at("dialog"), id, detailTools);
  if (role === "member") return { nodes: [own, leave] };
  const { node, draw } = heading(client, id);
  const shared = [make("h3", {}, t("For all members")), node, settings, owned, access(client, id)];
  return { nodes: [own, leave, shared.flat()], draw };
}
