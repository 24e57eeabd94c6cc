// @ts-check
// Who may join a group, and what they read then. Every member sees it, so that nobody writes for more people than they think.

import { make, tell } from "../dom.js";
import { t } from "../language.js";
import { refusal } from "../words.js";
import { findableSwitch, joinRequests } from "./findable.js";

/** @import { ChatClient } from "@campanile/client" */
/** @typedef {{ [value: string]: string }} Options */

/** @returns {Options} */
const joinOptions = () => ({
  invite: t("Only people who are invited"),
  approval: t("People whom an admin lets in"),
  open: t("Everybody who knows its address"),
});

/** @returns {Options} */
const historyOptions = () => ({ all: t("All earlier messages too"), since_join: t("Only messages after they join") });

/** @param {Options} options @param {string} chosen @returns {HTMLSelectElement} */
export const select = (options, chosen) =>
  make(
    "select",
    {},
    Object.entries(options).map(([value, text]) => make("option", { value, selected: value === chosen }, text)),
  );

/**
 * @param {string} label @param {Options} options @param {string} value
 * @param {((value: string) => Promise<unknown>) | false} change false for those who may only see it
 */
function setting(label, options, value, change) {
  if (!change) return make("div", { className: "setting" }, make("small", {}, label), options[value]);
  const field = select(options, value);
  let held = value;
  field.onchange = async () => {
    const wanted = field.value;
    try {
      await change(wanted);
      held = wanted;
    } catch (error) {
      tell(refusal(error));
      field.value = held;
    }
  };
  return make("label", {}, label, field);
}

/** The access section of a group's details, for the user's role. @param {ChatClient} client @param {string} id */
export function access(client, id, role = client.getConversation(id).role) {
  const group = id.slice(2);
  const node = make("div", { className: "access", hidden: true });
  /** @param {any} frame @returns {Promise<any>} */
  const ask = (frame) => client.request({ group, ...frame });
  /** @param {object} change */
  const change = (change) => ask({ type: "change_group", change });

  async function fill() {
    const { findable = false, join, history, directory } = await ask({ type: "group" });
    const isOwner = role === "owner" && !directory;
    const isAdmin = role !== "member" && !directory;
    const finding = isOwner && findableSwitch(findable, join, change);
    /** @param {string} next */
    async function setJoin(next) {
      await change({ join: next });
      if (finding) await finding.follow(next);
    }
    node.append(
      setting(t("Who may join"), joinOptions(), join, isAdmin && setJoin),
      setting(t("What new members read"), historyOptions(), history, isOwner && ((next) => change({ history: next }))),
      ...(finding ? finding.nodes : []),
    );
    if (isAdmin && join === "approval") node.append(...(await joinRequests(client, group)));
  }
  fill()
    .catch((error) => tell(refusal(error)))
    .then(() => {
      node.hidden = !node.children.length;
    });
  return node;
}
