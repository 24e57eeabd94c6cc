// @ts-check
// The members of a group. A press on one begins a private chat; the owner and the admins manage the others.

import { focused, iconButton, make, tell } from "../dom.js";
import { RANKS } from "../group-facts.js";
import { t } from "../language.js";
import { labelOf, personOf, personRow, toldApart } from "../person-row.js";
import { statusOf } from "../personal/status.js";
import { refusal } from "../words.js";

/** @import { ChatClient } from "@campanile/client" */
/** @typedef {{ user: string, role: string, nickname?: string }} Member */

const PAGE = 100;

/** What cannot be taken back takes two presses. @param {string} label @param {string} question @param {() => unknown} act */
export function twoSteps(label, question, act) {
  const button = make("button", { className: "danger", type: "button" }, label);
  button.onclick = () => {
    if (button.classList.contains("sure")) return act();
    button.classList.add("sure");
    button.textContent = question;
  };
  return button;
}

/** A ban, because after a kick the user could join again, or be added by any member. @param {ChatClient} client @param {string} group @param {string} user */
async function removeMember(client, group, user) {
  try {
    await client.request({ type: "ban", group, user });
  } catch (error) {
    const { name } = /** @type {Error} */ (error);
    if (name !== "limit_reached" && name !== "group_dissolved") throw error;
    await client.request({ type: "kick", group, user });
    if (name === "limit_reached") tell(t("Removed. The group has too many bans to keep this person out."));
  }
}

/** An admin who adds a removed member takes the removal back. @param {ChatClient} client @param {string} id @param {string} user */
export async function addMember(client, id, user) {
  try {
    await client.invite(id, [user]);
  } catch (error) {
    if (/** @type {Error} */ (error).name !== "banned" || client.getConversation(id).role === "member") throw error;
    await client.request({ type: "unban", group: id.slice(2), user });
    await client.invite(id, [user]);
  }
}

/**
 * @param {ChatClient} client @param {string} id the group's conversation
 * @param {((user: string) => void) | undefined} chatWith missing where the page shows this group alone
 */
export function memberList(client, id, chatWith) {
  const group = id.slice(2);
  const node = make("ul", { className: "people members", tabIndex: 0, "aria-label": t("Members") });
  /** @type {Member[]} */
  let members = [];
  let hasMore = false;
  /** Whose actions are shown. @type {string | undefined} */
  let managed;
  let drawn = "";
  /** A directory decides who is a member. */
  let isFixed = false;

  /** @param {Member[]} [before] the pages so far */
  async function load(before = []) {
    try {
      const answer = /** @type {any} */ (
        await client.request({ type: "members", group, after: before.at(-1)?.user, limit: PAGE })
      );
      members = [...before, ...answer.members];
      hasMore = answer.more;
      client.loadProfiles(
        members.slice(before.length).map(({ user }) => user),
        { fresh: true },
      );
      draw();
    } catch (error) {
      node.replaceChildren(make("li", {}, refusal(error)));
    }
  }

  /** @param {Promise<unknown>} request */
  async function change(request) {
    await request.catch((error) => tell(refusal(error)));
    managed = undefined;
    await load();
  }

  /** @param {Member} member @param {string} own the user's role */
  function actions({ user, role }, own) {
    const setRole = (/** @type {string} */ next) => () =>
      change(client.request({ type: "set_role", group, user, role: /** @type {any} */ (next) }));
    const isAdmin = role === "admin";
    const promote = { className: "quiet", type: "button", onclick: setRole(isAdmin ? "member" : "admin") };
    return make(
      "div",
      { className: "buttons" },
      own === "owner" && make("button", promote, t(isAdmin ? "Dismiss as admin" : "Make admin")),
      own === "owner" && twoSteps(t("Make owner"), t("Hand over the group?"), setRole("owner")),
      !isFixed && twoSteps(t("Remove"), t("Remove from the group?"), () => change(removeMember(client, group, user))),
    );
  }

  /** @param {Member & import("../person-row.js").Person} member @param {string} own the user's role */
  function row(member, own) {
    const { user, role } = member;
    const isOther = user !== client.user;
    const notes = [role !== "member" && t(role), !isOther && t("you"), statusOf(client, user)];
    const press = isOther && chatWith && { title: t("Begin a private chat"), onclick: () => chatWith(user) };
    const manage = t("Manage {name}", { name: labelOf(member) });
    const toggle = () => {
      managed = managed === user ? undefined : user;
      draw();
    };
    return make(
      "li",
      { "data-user": user },
      personRow(member, { note: notes.filter(Boolean).join(" · "), ...press }),
      RANKS[own] > RANKS[role] &&
        (!isFixed || own === "owner") &&
        iconButton("more", manage, { "aria-expanded": `${managed === user}`, onclick: toggle }),
      managed === user && actions(member, own),
    );
  }

  /** Names arrive later than the list. */
  function draw() {
    // The reason why there is no list stays.
    if (!members.length) return;
    const named = members.map((member) => {
      const person = personOf(client, member.user);
      return { ...member, ...person, name: member.nickname ?? person.name };
    });
    const { role } = client.getConversation(id);
    const shown = JSON.stringify([named, members.map(({ user }) => statusOf(client, user)), managed, role, isFixed]);
    if (shown === drawn) return;
    drawn = shown;
    const held = node.contains(focused()) && focused();
    named.sort((a, b) => RANKS[b.role] - RANKS[a.role] || a.name.localeCompare(b.name));
    const rows = toldApart(named).map((member) => row(member, role));
    const more = make("button", { className: "link", type: "button", onclick: () => load(members) }, t("Show more"));
    node.replaceChildren(...rows, hasMore ? make("li", {}, more) : "");
    if (!held) return;
    const same = rows.find((/** @type {HTMLElement} */ one) => one.dataset.user === held.closest("li")?.dataset.user);
    (same?.querySelector(held.matches(".person") ? ".person" : ".icon") ?? node).focus();
  }

  function fix() {
    isFixed = true;
    draw();
  }

  return { node, load, draw, fix };
}
