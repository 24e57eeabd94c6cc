// @ts-check
// Who can be mentioned in the open group, also without a connection, and whether the user is a member of it.

import { makeFinder } from "./finder.js";
import { joinOffer } from "./joining.js";
import { findNamed, mentionedIn } from "./mentioning.js";
import { isOnline } from "./offline.js";
import { nameOf, SYSTEM } from "./people.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Mentioned } from "./mentioning.js" */
/** `isWhole`: the users are all of its members. @typedef {{ id?: string, users: Set<string>, count?: number, isAsked?: boolean, isWhole?: boolean }} Group */

/** The members of a larger group are also searched on the service. */
const PAGE = 500;
const FOUND = 6;
/** A message waits no longer for the search of its names. */
const WAIT_MS = 2_000;
/** Of so many recent groups, each with at most so many members, the members are read before they are needed. */
const RECENT = { groups: 20, members: 100 };

/**
 * Holds a group's first members, the authors that are shown, and those whom a search has found.
 * @param {ChatClient} client @param {Pick<import("./extras.js").Chat, "views" | "redraw" | "signal">} chat
 */
export function makeMembers(client, { views: { parts }, redraw, signal }) {
  /** Replaces the message field if the user is no member. @type {HTMLElement | undefined} */
  let offer;
  /** @type {Group} */
  let group = { users: new Set() };
  /** The members as they were read last, for mentions that are written without a connection. @type {Map<string, string[]>} */
  const kept = new Map();
  /** The recent groups, with the number of members for which they were read. @type {Map<string, number>} */
  const recent = new Map();
  let isKeeping = false;

  /** @param {string} id @returns {Promise<string[]>} */
  async function read(id) {
    /** @type {any} */
    const { members } = await client.request({ type: "members", group: id.slice(2), limit: PAGE });
    const users = members.map((/** @type {{ user: string }} */ { user }) => user);
    kept.set(id, users);
    client.loadProfiles(users);
    return users;
  }

  /** @param {typeof group} asked @param {string[]} users */
  function add(asked, users) {
    for (const user of users) asked.users.add(user);
    client.loadProfiles(users);
  }

  /** @param {string} id */
  async function load(id, asked = group) {
    asked.isAsked = true;
    const answer = await read(id).catch((error) => error);
    asked.isAsked = Array.isArray(answer);
    if (asked !== group || signal.aborted) return;
    if (asked.isAsked) {
      asked.isWhole = answer.length < PAGE;
      asked.users = new Set(asked.isWhole ? answer : [...answer, ...asked.users]);
    } else if (answer.name === "not_a_member") {
      offer?.remove();
      offer = /** @type {HTMLElement} */ (joinOffer(client, id));
      parts.composer.before(offer);
      parts.composer.hidden = true;
    } else return;
    redraw();
  }

  /** The shown events say who has come and gone since the members were read. */
  function all() {
    /** @type {any[]} */
    const items = group.id ? client.getMessages(group.id).items : [];
    for (const { from, body, event = {} } of items) {
      if (body && from !== SYSTEM && !group.isWhole) group.users.add(from);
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
  const needsSearch = () => (group.count ?? 0) > Math.min(group.users.size, PAGE);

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
        const users = kept.get(id ?? "");
        group = { id: kind === "group" ? id : undefined, users: new Set(users), isWhole: users?.length === members };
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
    /** One group after the other, so that nothing else is held up. */
    async keepRecent() {
      if (isKeeping || !isOnline(client)) return;
      isKeeping = true;
      const groups = client.getConversations().items.filter(({ kind }) => kind === "group");
      for (const { id, members } of groups.slice(0, RECENT.groups)) {
        if (signal.aborted || members > RECENT.members || id === group.id || recent.get(id) === members) continue;
        recent.set(id, members);
        await read(id).catch(() => isOnline(client) || recent.delete(id));
      }
      isKeeping = false;
    },
    /**
     * Whom a text for the open group mentions. If the service may know more, `search` renews the result, and never fails.
     * @param {string} text @param {string[]} [picked] @returns {(Mentioned & { search?: Promise<unknown> }) | undefined}
     */
    mentionedIn(text, picked = []) {
      const { id } = group;
      if (!id) return undefined;
      const people = [...new Set([...picked, ...all()])].map((user) => ({ user, name: nameOf(client, user) }));
      const canSearch = isOnline(client);
      // Names arrive later than the members.
      const isWhole = Boolean(group.isWhole) && (!canSearch || people.every(({ user }) => client.getProfile(user)));
      const result = mentionedIn(client, id, text, { people, picked, isWhole });
      if (!result.unsure.length || !canSearch) return result;
      const renewed = findNamed(client, id, result.unsure).then(
        (found) =>
          Object.assign(
            result,
            mentionedIn(client, id, text, { people: [...people, ...found], picked, isWhole: true }),
          ),
        () => {},
      );
      return Object.assign(result, {
        search: Promise.race([renewed, new Promise((done) => setTimeout(done, WAIT_MS))]),
      });
    },
  };
}
