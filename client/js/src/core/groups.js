// Groups that the user makes, invites to and leaves.
import { groupOf } from "./ids.js";

/** @import { Store } from "./store.js" */

/** @param {Store} store @param {string} name @param {(string | number)[]} members @param {Record<string, unknown>} [options] */
export function createGroup(store, name, members, options) {
  const group = store.makeId();
  return store.acts.ask({ type: "create_group", group, name, members, ...options }, `g:${group}`);
}

/** @param {Store} store @param {string} group @param {(string | number)[]} users */
export const invite = (store, group, users) => store.acts.ask({ type: "invite", group: groupOf(group), users });

/** @param {Store} store @param {string} group */
export const leave = (store, group) => store.acts.ask({ type: "leave", group: groupOf(group) });
