// @ts-check
// Faces and names. A picture is shown only if it comes from this page's own host: any other host would learn who looks at whom, and when.

import { make } from "./dom.js";
import { language, t } from "./language.js";
import { ALL } from "./mentions.js";
import { initials, toneOf } from "./text.js";
import { DELETED_USER, SYSTEM } from "./words.js";

/** @import { ChatClient, Message, Standing } from "@campanile/client" */

export { SYSTEM };

/** A site may allow more hosts. site/site.js then replaces `allows`, and warns of those that were `asked` for before. */
export const otherOrigins = {
  asked: new Set(),
  /** @param {string} origin @returns {boolean} */
  allows(origin) {
    this.asked.add(origin);
    return false;
  },
};

/** @param {string} [address] */
function ownPicture(address) {
  if (!address) return undefined;
  try {
    const url = new URL(address, location.href);
    return url.origin === location.origin || url.protocol === "data:" || otherOrigins.allows(url.origin)
      ? url.href
      : undefined;
  } catch {
    return undefined;
  }
}

/**
 * A picture or coloured initials, with a dot for a user who is there. Names stand beside it, so it says nothing itself.
 * @param {string} id @param {string} name @param {string} [picture] @param {string} [presence]
 */
export function face(id, name, picture, presence) {
  const address = ownPicture(picture);
  const inner = address ? make("img", { src: address, alt: "", loading: "lazy" }) : initials(name);
  const dot = presence && presence !== "offline" && make("span", { className: `dot ${presence}` });
  // faces/uploaded.js finds it by its data.
  return make(
    "span",
    { className: `face tone-${toneOf(id)}`, "aria-hidden": "true", "data-owner": id, "data-avatar": picture },
    inner,
    dot,
  );
}

/** How a user is called: by the profile, else by the id. @param {ChatClient} client @param {string} user */
export function nameOf(client, user) {
  const name = client.getProfile(user)?.name || (user === SYSTEM ? t("Notices") : user);
  return name === DELETED_USER ? t("Deleted user") : name;
}

/** @param {ChatClient} client @param {string} [user] */
const standingOf = (client, user) => (user ? client.getStanding(user) : undefined);

/** @param {ChatClient} client @param {string} [user] */
export const isDeactivated = (client, user) => standingOf(client, user) === "deactivated";

/** @type {Record<string, string>} */
const STANDINGS = { deactivated: "Deactivated", limited: "Guest", app: "App" };

/** A name, with the mark of an account that is no colleague's. A long name is cut, and the mark never is. @param {Node} name @param {Standing} [standing] @returns {Node} */
export const marked = (name, standing) =>
  standing && STANDINGS[standing]
    ? make(
        "span",
        { className: "called" },
        name,
        " ",
        make("span", { className: `standing ${standing}` }, t(STANDINGS[standing])),
      )
    : name;

/** A user's name and mark. `name` is another element for the name. @param {ChatClient} client @param {string} [user] A group has none. */
export const personName = (client, user = "", name = isolated(nameOf(client, user))) =>
  marked(name, standingOf(client, user));

/** The same for whoever wrote a message, which may be the user. @param {ChatClient} client @param {string} user */
export const authorName = (client, user) => (user === client.user ? isolated(t("You")) : personName(client, user));

/** Name and mark, where there is only room for a text. @param {ChatClient} client @param {string} user */
export function personText(client, user) {
  const mark = STANDINGS[standingOf(client, user) ?? ""];
  return nameOf(client, user) + (mark ? ` (${t(mark)})` : "");
}

/** How a user is called in a sentence. "Notices" is the title of a chat, and cannot act. @param {ChatClient} client @param {string} user */
export const actorName = (client, user) =>
  user === SYSTEM && !client.getProfile(user)?.name ? t("The system") : nameOf(client, user);

/** unnamed.js puts the members' names here, for each state of a group without a name. @type {WeakMap<object, string | undefined>} */
export const groupTitles = new WeakMap();

/** How a conversation is called. Only members learn a group's name. @param {{ id?: string, peer?: string, title: string }} conversation */
export function titleIn(conversation) {
  const { id, peer, title } = conversation;
  if (peer === SYSTEM && title === SYSTEM) return t("Notices");
  if (id === `p:${peer}:${peer}`) return t("My notes");
  if (peer && title === DELETED_USER) return t("Deleted user");
  return !peer && title === id ? t("Group") : (groupTitles.get(conversation) ?? title);
}

/** Whom a message mentions, with their names. @param {ChatClient} client @param {{ mentions?: { users?: string[], all?: boolean } }} message */
export function mentioned(client, { mentions }) {
  const people = (mentions?.users ?? []).map((user) => ({ user, name: nameOf(client, user) }));
  return mentions?.all ? [...people, ALL] : people;
}

/** Everyone whose name a message or a change shows. @param {Partial<Message> & { event?: any }} item @returns {string[]} */
export function peopleIn({ event, from, forwardedFrom, mentions, answers, onlyTo = [], reactions = [] }) {
  const users = event
    ? [event.by, event.user, ...(event.users?.slice(0, 4) ?? [])]
    : [
        from,
        forwardedFrom,
        ...onlyTo,
        answers?.lastFrom,
        ...(mentions?.users ?? []),
        ...reactions.flatMap((one) => one.users),
      ];
  return users.filter(Boolean);
}

/** A name that does not turn the text around it, whatever way it is written. @param {unknown} name */
export const isolated = (name) => make("bdi", {}, name);

/** The parts of a sentence as nodes. @param {ChatClient} client @param {any[]} parts */
export function sentenceNodes(client, parts) {
  // In the other languages "you" would need another form of the verb than a name does.
  const isYou = (/** @type {string} */ user) => user === client.user && ["en", "zh"].includes(language);
  return parts.filter(Boolean).map((part, index) => {
    if (typeof part === "string") return part;
    const you = index && language === "en" ? "you" : t("You");
    if (part.user === undefined) return isolated(`“${part.name}”`);
    return isYou(part.user) ? isolated(you) : personName(client, part.user, isolated(actorName(client, part.user)));
  });
}
