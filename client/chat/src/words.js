// Sentences for people: what a refusal means, and what happened in a group. A person's name is {user}, for the page to isolate.

import { parts, t } from "./language.js";

/** The service has this in place of the id and the name of an erased user. */
export const DELETED_USER = "deleted-user";

/** @type {Record<string, string>} */
const REFUSALS = {
  offline: "This needs a connection. Try again when it is back.",
  discarded: "It was taken back.",
  user_not_found: "There is no such user. Check the name.",
  not_accepted: "This person accepts no messages from you.",
  not_a_member: "You are not a member of this conversation.",
  forbidden: "Your role does not allow this.",
  limit_reached: "That is more than the service allows.",
  muted: "You may not write here now.",
  banned: "This person is banned from the group.",
  slow_mode: "This group is in slow mode. Wait a little before the next message.",
  group_dissolved: "This group has ended.",
  too_late: "This message is too old for that.",
  message_recalled: "This message was deleted.",
  event_not_found: "This message is no longer kept.",
  reload_needed: "This did not load. Check the connection, or reload the page.",
  logged_out: "You logged out.",
  rate_limited: "That was too much at once. Wait a little.",
  overloaded: "The service is busy. Try again.",
  unavailable: "The service cannot do this now. Try again.",
  outcome_unknown: "No answer came in time. Try again.",
  too_many_in_flight: "That was too much at once. Wait a little.",
  invalid_field: "This cannot be used. Check what you entered.",
  frame_too_large: "That is more than the service allows.",
  not_logged_in: "Please log in again.",
  predecessor_missing: "The message before this one was not sent.",
  message_refused: "This text is not allowed here.",
  held_for_review: "A moderator has to approve it.",
  storage_full: "The service has no room for anything new now. Try again later.",
  erasure_begun: "This account is deleted.",
  user_erased: "This account is deleted.",
  // Who is held back for the safety of the account or the app reads the cause, and what to do.
  account_muted: "You cannot write for a while, because of what was sent in your name.",
  account_read_only: "Nothing can be changed now, because of a security incident. You can still read everything.",
  app_read_only: "Nothing can be changed now, because of a security incident. You can still read everything.",
  group_quarantined: "Nobody can write in this group now, because of a security incident.",
  link_blocked: "Messages with this link are not sent, because it leads to a harmful page.",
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
      return parts("{by} created the group {name}", { by, name });
    case "joined":
      if (event.users.length === 1 && event.users[0] === event.by) return parts("{by} joined", { by });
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
