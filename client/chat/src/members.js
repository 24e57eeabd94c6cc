// @ts-check
// Who can be mentioned in the open group, and whether the user is a member of it.

import { makeFinder } from "./finder.js";
import { joinOffer } from "./joining.js";
import { searchUnknown } from "./mentions.js";
import { isOnline } from "./offline.js";
import { SYSTEM } from "./people.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Person } from "./mentions.js" */

/** The members of a larger group are also searched on the service. */
const PAGE = 500;
const FOUND = 6;

/**
 * Holds a group's first members, the authors that are shown, and those whom a search has found.
 * @param {ChatClient} client @param {Pick<import("./extras.js").Chat, "views" | "redraw" | "signal">} chat
 */
export function makeMembers(client, { views: { parts }, redraw, signal }) {
  /** Replaces the message field if the user is no member. @type {HTMLElement | undefined} */
  let offer;
  /** @type {{ id?: string, users: Set<string>, count?: number, isAsked?: boolean }} */
  let group = { users: new Set() };

  /** @param {typeof group} asked @param {string[]} users */
  function add(asked, users) {
    for (const user of users) asked.users.add(user);
    client.loadProfiles(users);
  }

  /** @param {string} id */
  async function load(id, asked = group) {
    asked.isAsked = true;
    /** @type {any} */
    const answer = await client.request({ type: "members", group: id.slice(2), limit: PAGE }).catch((error) => error);
    asked.isAsked = Boolean(answer.members);
    if (asked !== group || signal.aborted) return;
    if (answer.name === "not_a_member") {
      offer?.remove();
      offer = /** @type {HTMLElement} */ (joinOffer(client, id));
      parts.composer.before(offer);
      parts.composer.hidden = true;
      redraw();
    }
    add(asked, answer.members?.map((/** @type {{ user: string }} */ { user }) => user) ?? []);
  }

  /** The shown events say who has come and gone since the members were read. */
  function all() {
    /** @type {any[]} */
    const items = group.id ? client.getMessages(group.id).items : [];
    for (const { from, body, event = {} } of items) {
      if (body && from !== SYSTEM) group.users.add(from);
      if (event.event === "joined") for (const user of event.users) group.users.add(user);
      if (/^(left|kicked|banned)$/.test(event.event)) group.users.delete(event.user);
    }
    return [...group.users];
  }

  /** @param {string} text @returns {Promise<any>} */
  async function findMembers(text, asked = group) {
    /** @type {any} */
    const frame = { type: "find_people", group: asked.id?.slice(2), text, limit: FOUND };
    /** @type {any} */
    const answer = await client.request(frame);
    add(
      asked,
      answer.people.map((/** @type {{ user: string }} */ { user }) => user),
    );
  }
  /** Of the newest search. The store does not change if it has the profiles already. @type {(() => void) | undefined} */
  let answered;
  const find = makeFinder(
    client,
    () => answered?.(),
    (_, text) => findMembers(text),
  );
  const needsSearch = () => (group.count ?? 0) > Math.min(group.users.size, PAGE) && client.supports("memberSearch");

  return {
    all,
    isOutside: () => Boolean(offer),
    /** @param {string | undefined} id The open conversation. */
    draw(id) {
      const { kind, members = 0 } = id ? client.getConversation(id) : {};
      if (id !== group.id) {
        find("");
        offer?.remove();
        offer = undefined;
        group = { id: kind === "group" ? id : undefined, users: new Set() };
      }
      if (!group.id || members === group.count || !isOnline(client)) return;
      group.count = members;
      if (group.isAsked) all();
      else load(group.id);
    },
    /** Adds the members whose names fit, unless all are known. @param {string} text @param {() => void} [done] */
    search(text, done) {
      if (!needsSearch()) return;
      // An empty text is answered at once, and brings nobody.
      answered = text ? done : undefined;
      find(text);
    },
    /** Searches the names in a text, unless all members are known. @param {string} text @param {() => Person[]} known */
    findUnknown: (text, known) => (needsSearch() ? searchUnknown(client, group.id, text, known) : undefined),
  };
}
