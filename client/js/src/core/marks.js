// Changes the marks of conversations, and the user's profile.

/** @import { Profile, Target } from "../types.js" */
/** @import { Store } from "./store.js" */

/** @param {Store} store @param {Target} target @param {{ pinned?: boolean, mutedUntil?: number, unread?: boolean }} marks */
export const mark = (store, target, { pinned, mutedUntil, unread }) =>
  store.acts.change("mark", target, { pinned, muted_until_ms: mutedUntil, unread });

/** `profile` is what the pending request shows. The tab that sends it applies `changes` anew. @param {Store} store @param {Partial<Profile>} changes */
export const setProfile = (store, changes) =>
  store.acts.ask({ type: "set_profile", profile: { ...store.getProfile(store.user), ...changes }, changes });
