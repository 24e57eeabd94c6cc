/** @import { Change } from "./types.js" */

/**
 * By the kind of event. `by` and `user` are names already.
 * @type {Record<string, (people: { by: string, user: string, users: string }, event: any) => string>}
 */
const SENTENCES = {
  group_created: ({ by }) => `${by} created the group`,
  joined: ({ by, users }, event) => (event.users.join() === event.by ? `${by} joined` : `${by} added ${users}`),
  left: ({ user }) => `${user} left`,
  kicked: ({ by, user }) => `${by} removed ${user}`,
  banned: ({ by, user }) => `${by} banned ${user}`,
  unbanned: ({ by, user }) => `${by} unbanned ${user}`,
  muted: ({ by, user }) => `${by} muted ${user}`,
  unmuted: ({ by, user }) => `${by} unmuted ${user}`,
  role_changed: ({ by, user }, { role }) => `${by} made ${user} ${ROLES[role] ?? role}`,
  nickname_changed: ({ user }, { nickname }) =>
    nickname ? `${user} is now called ${nickname}` : `${user} no longer has a nickname`,
  group_changed: ({ by }, { change }) =>
    change?.name ? `${by} named the group ${change.name}` : `${by} changed the group`,
  findable_changed: ({ by }, { findable }) =>
    `${by} ${findable ? "added the group to" : "removed the group from"} the search`,
  dissolved: ({ by }) => `${by} ended the group`,
};

/** @type {Record<string, string>} */
const ROLES = { owner: "the owner", admin: "an admin", member: "a member" };
/** More users are counted. */
const NAMED = 3;

/** @param {Change} change @param {(user: string) => string | undefined} [nameOf] */
export function describeChange(change, nameOf) {
  const event = /** @type {any} */ (change.event);
  const name = (user = "") => (user && nameOf?.(user)) || user;
  const { users = [] } = event;
  const names = users.length > NAMED + 1 ? users.slice(0, NAMED).map(name) : users.map(name);
  const last = users.length > names.length ? `${users.length - NAMED} others` : names.pop();
  const people = {
    by: name(event.by),
    user: name(event.user),
    users: names.length ? `${names.join(", ")} and ${last}` : last,
  };
  return SENTENCES[event.event]?.(people, event) ?? "";
}
