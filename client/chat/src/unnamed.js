// @ts-check
// Groups without a name of their own are shown under the names of their members.

import { t } from "./language.js";
import { isOnline } from "./offline.js";
import { groupTitles, nameOf } from "./people.js";
import { UNNAMED } from "./words.js";

/** @import { ChatClient, Conversation } from "@campanile/client" */

/** A row of the list names all other members of a group up to this size. */
const NAMED = 4;

/** @param {number} members @param {Date} now */
export const placeholderName = (members, now) => `Group of ${members} since ${now.toISOString().slice(0, 10)}`;

/** @param {Conversation} conversation */
export const isUnnamed = ({ peer, title }) => !peer && UNNAMED.test(title);

/** "Ana, Ben, Cy and 4 others". @param {string[]} names Some of the other members. @param {number} count All of them. */
export function membersTitle(names, count) {
  const sorted = names.toSorted((a, b) => a.localeCompare(b));
  const shown = count > NAMED ? sorted.slice(0, NAMED - 1) : sorted;
  const rest = count - shown.length;
  return shown.join(t(", ")) + (rest > 1 ? ` ${t("and {count} others", { count: rest })}` : "");
}

/** Returns what renews the titles. @param {ChatClient} client @param {Pick<import("./extras.js").Chat, "list" | "only" | "redraw">} chat */
export function makeUnnamedTitles(client, { list, only, redraw }) {
  /** Of the larger groups. @type {Map<string, { members: number, users?: string[] }>} */
  const asked = new Map();
  /** @type {readonly Conversation[] | undefined} */
  let listed;
  /** @type {Conversation[]} */
  let unnamed = [];

  /** @param {Conversation} conversation */
  async function ask({ id, members }) {
    const entry = { ...asked.get(id), members };
    asked.set(id, entry);
    /** @type {any} */
    const answer = await client.request({ type: "members", group: id.slice(2), limit: NAMED + 1 }).catch(() => {});
    if (!answer) return isOnline(client) || asked.delete(id);
    const users = answer.members.map((/** @type {{ user: string }} */ { user }) => user);
    entry.users = users.filter((/** @type {string} */ user) => user !== client.user);
    redraw();
  }

  /** @param {Conversation} conversation */
  function titleOf(conversation) {
    const { id, others, members } = conversation;
    if (members < 2) return undefined;
    if (!others && asked.get(id)?.members !== members && isOnline(client)) ask(conversation);
    const users = others ?? asked.get(id)?.users;
    if (!users?.length) return undefined;
    client.loadProfiles(users.filter((user) => !client.getProfile(user)));
    const names = users.map((user) => nameOf(client, user));
    return membersTitle(names, members - 1);
  }

  return function draw() {
    const { items } = client.getConversations();
    if (items !== listed) unnamed = items.filter(isUnnamed);
    listed = items;
    let isChanged = false;
    for (const conversation of unnamed) {
      const title = titleOf(conversation);
      isChanged ||= title !== groupTitles.get(conversation);
      groupTitles.set(conversation, title);
    }
    if (isChanged && !only) list.draw();
  };
}
