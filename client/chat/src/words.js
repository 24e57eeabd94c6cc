// Sentences for people: what a refusal means, and what happened in a group. A person's name is {user}, for the page to isolate.

import { parts, t } from "./language.js";

/** The service has this in place of the id and the name of an erased user. */
export const DELETED_USER = "deleted-user";

/** The app itself, which sends reminders. It is no person, and has a name only if the app gave it one. */
export const SYSTEM = "system";

/** The stored name of a group without one, as the importer gives it. No erasure changes a name, so it has no people in it. */
export const UNNAMED = /^Group of \d+( since \d{4}-\d\d-\d\d)?$/;

/** @type {Record<string, string>} */
const REFUSALS = {
  offline: "This needs a connection. Try again when it is back.",
  not_a_member: "You are not a member of this conversation.",
  reload_needed: "This did not load. Check the connection, or reload the page.",
  logged_out: "You logged out.",
};

/** The sentence for a login that waits for an LDAP directory, if that is the reason. @param {string} [reason] */
export function directoryOutage(reason) {
  const name = /directory (\S+) does not answer/.exec(reason ?? "")?.[1];
  return name && t("{name} cannot be reached. Try again in a moment.", { name });
}

/** An app's filter hook may give a reason for the sender. The service's own reasons begin like this. */
const SERVICE_REASON = /^the app /;
/** The service's sentence is English, and repeats that nothing was sent. */
const VIRUS = /^The file has a virus/;

/**
 * What a person needs to know of a refusal. The error's own message is for programmers, so an error without a sentence shows only its
 * number, for whoever is asked for help.
 * @param {any} error @returns {string}
 */
export function refusal(error) {
  if (error?.name === "message_refused" && VIRUS.test(error.message)) return t("The file has a virus.");
  if (error?.name === "message_refused" && error.message && !SERVICE_REASON.test(error.message)) return error.message;
  if (Object.hasOwn(REFUSALS, error?.name)) return t(REFUSALS[error.name]);
  return `${t("Something went wrong. Try again.")}${error?.code ? ` (${error.code})` : ""}`;
}

/** For refusals.js. @param {Record<string, string>} more */
export const addRefusals = (more) => Object.assign(REFUSALS, more);

/** @param {string} user */
const person = (user) => ({ user });

/** "bob, carol and 3 others", as pieces. @param {string[]} users */
function people(users) {
  const shown = users.length > 4 ? users.slice(0, 3) : users;
  const last = users.length > 4 ? t("{count} others", { count: users.length - 3 }) : undefined;
  const names = [...shown.map(person), ...(last ? [last] : [])];
  return names.flatMap((name, index) => [index ? t(index === names.length - 1 ? " and " : ", ") : "", name]);
}

/** @type {Record<string, string>} */
const ROLES = { owner: "the owner", admin: "an admin", member: "a member" };

/** Changes of messages show at the message, not as a line of their own. */
const SILENT = new Set(["edited", "recalled", "reacted", "pinned", "unpinned", "expired", "hidden"]);

/**
 * The parts of a sentence about a change of a group: texts and {user}. Undefined if there is nothing to say.
 * @param {any} event @returns {any[] | undefined}
 */
export function changeParts(event) {
  const by = event.by && person(event.by);
  const user = event.user && person(event.user);
  const name = { name: event.name ?? event.nickname ?? event.change?.name };
  switch (event.event) {
    case "group_created":
      return parts(UNNAMED.test(event.name) ? "{by} created the group" : "{by} created the group {name}", { by, name });
    case "joined":
      if (event.users.length === 1 && event.users[0] === event.by) return parts("{by} joined", { by });
      // Nobody added them: they came by an invitation, or the group takes all newcomers.
      if (event.by === SYSTEM)
        return parts(event.users.length > 1 ? "{people} joined" : "{by} joined", {
          by: people(event.users),
          people: people(event.users),
        });
      return parts("{by} added {people}", { by, people: people(event.users) });
    case "left":
      return parts("{user} left", { user });
    case "kicked":
      return parts("{by} removed {user}", { by, user });
    case "banned":
      return parts("{by} banned {user}", { by, user });
    case "unbanned":
      return parts("{by} lifted the ban of {user}", { by, user });
    case "muted":
      return parts("{by} muted {user}", { by, user });
    case "unmuted":
      return parts("{by} let {user} write again", { by, user });
    case "role_changed":
      return parts("{by} made {user} {role}", { by, user, role: t(ROLES[event.role] ?? event.role) });
    case "nickname_changed":
      // An erased nickname looks like one that was given up.
      if (event.user === DELETED_USER) return undefined;
      return event.nickname
        ? parts("{user} is now called {name}", { user, name })
        : parts("{user} has no other name any more", { user });
    case "group_changed":
      // The chat sets it when it makes a group.
      if (event.change?.attribute?.key === "@pins") return undefined;
      // Restoring an archived group also comes as this change.
      if (event.change?.mute_all !== undefined)
        return [t(event.change.mute_all ? "Only admins can write now" : "Everyone can write again")];
      if (event.change?.join) return parts("{by} changed who may join", { by });
      if (event.change?.history) return parts("{by} changed what new members read", { by });
      return event.change?.name
        ? parts("{by} named the group {name}", { by, name })
        : parts("{by} changed the group's settings", { by });
    case "findable_changed":
      return event.findable
        ? parts("{by} added the group to the search", { by })
        : parts("{by} removed the group from the search", { by });
    case "dissolved":
      return parts("{by} ended the group", { by });
    default:
      return SILENT.has(event.event) ? undefined : [t("Something happened that a newer page can show")];
  }
}
