// Changes the marks of conversations, and the user's profile.

/** @import { Profile, Target } from "../types.js" */
/** @import { Done } from "./requests.js" */
/** @import { Store } from "./store.js" */

/** @param {Store} store @param {Target} target @param {{ pinned?: boolean, mutedUntil?: number, unread?: boolean }} marks */
export const mark = (store, target, { pinned, mutedUntil, unread }) =>
  store.acts.change("mark", target, { pinned, muted_until_ms: mutedUntil, unread });

/** `profile` is for a tab of an older release, which sends the frame as it is. @param {Store} store @param {Partial<Profile>} changes */
export const setProfile = (store, changes) =>
  store.acts.ask({ type: "set_profile", profile: { ...store.getProfile(store.user), ...changes }, changes });

/**
 * The service replaces the whole, so what is to stay is read first.
 * @param {Store} store @param {Partial<Profile>} changes @param {(frame: any, done: Done) => void} ask @param {Done} done
 */
export function sendProfile(store, changes, ask, done) {
  ask({ type: "profiles", users: [store.user] }, (answer, error, refusal) => {
    if (error) return done(answer, error, refusal);
    const { name = "", avatar = "", fields = {} } = answer.profiles[0] ?? {};
    const profile = { name, avatar, fields, ...changes };
    ask({ type: "set_profile", profile }, (answer, error, refusal) => {
      if (!error) store.people.know(store.user, profile);
      done(answer, error, refusal);
    });
  });
}
