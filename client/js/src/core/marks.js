// What the service keeps the same on all devices of the user: marks of conversations, contacts, blocked users, and the user's profile.
import { keepFolders } from "./folders.js";

/** @import { Profile, Target } from "../types.js" */
/** @import { Done } from "./requests.js" */
/** @import { Store } from "./store.js" */

/** Asks what changed. @param {Store} store */
export function sync(store, after = 0) {
  /** The answer may be older than these. @type {any[]} */
  const pushed = [];
  store.syncs.add(pushed);
  store.requests.ask({ type: "sync", after, limit: 200, list: true }, (answer) => {
    store.syncs.delete(pushed);
    // The service forgets old removals.
    if (answer && !after) {
      for (const user of store.people.blocked) setBlocked(store, user, false);
      for (const { user } of store.people.contacts) setContact(store, user);
    }
    keep(store, answer?.items.concat(pushed) ?? []);
    if (answer?.more) sync(store, answer.version);
  });
}

/** @param {Store} store @param {string} user @param {boolean} on */
function setBlocked(store, user, on) {
  store.people.blocked = store.people.blocked.filter((one) => one !== user).concat(on ? user : []);
  store.version += 1;
}

/** @param {Store} store @param {string} user @param {any} [contact] */
function setContact(store, user, contact) {
  const others = store.people.contacts.filter((one) => one.user !== user);
  store.people.contacts = others.concat(contact ? { user, state: contact.state, text: contact.text ?? "" } : []);
  store.version += 1;
}

/** @param {Store} store @param {any[]} items */
export function keep(store, items) {
  keepFolders(store, items);
  let isMissing = false;
  for (const { item, conversation: id, marks, profile, user, since_ms, contact } of items) {
    if (item === "blocked") setBlocked(store, user, since_ms > 0);
    if (item === "contact") setContact(store, user, contact);
    if (item === "profile") store.people.know(store.user, profile);
    if (item !== "marks") continue;
    const conversation = store.conversation(id);
    const { pinned = false, muted_until_ms: mutedUntil = 0, unread = false, draft = "" } = marks ?? {};
    conversation.marked = unread;
    store.list.update(conversation, { pinned, mutedUntil });
    store.drafts.received(conversation, draft);
    isMissing ||= pinned && !conversation.listed;
  }
  // They belong on top, however long nothing happened in them.
  if (isMissing) store.list.whole();
}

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
