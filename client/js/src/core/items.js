// What the service keeps the same on all devices of the user: marks, folders, contacts, blocked users, and the user's profile.
// This is loaded beside the login.
import { askShelves } from "./rows.js";
import { stable } from "./stable.js";

/** @import { Arranged } from "./folders.js" */
/** @import { Store } from "./store.js" */

/** Asks what changed. After a restore from a backup, a version may be that of other changes. @param {Store} store */
export function sync(store) {
  const { epoch, synced } = store;
  /** In a listing from the beginning, what has not come again. @type {Store["removals"]} */
  let gone = new Map();
  /** @param {number} after */
  function page(after) {
    /** The answer may be older than these. @type {any[]} */
    const pushed = [];
    store.syncs.add(pushed);
    store.requests.ask({ type: "sync", after, limit: 200, list: true }, (answer) => {
      store.syncs.delete(pushed);
      if (!answer) return;
      // The service forgets old removals.
      if (!after || answer.reset) {
        for (const user of store.people.blocked) setBlocked(store, user, false);
        for (const { user } of store.people.contacts) setContact(store, user);
        gone = new Map(store.removals);
      }
      // The answer has all changes up to its version, so an older push would undo one.
      const items = answer.items.concat(pushed.filter(({ version }) => version > answer.version));
      for (const item of items) gone.delete(keyOf(item));
      keep(store, answer.more ? items : [...gone.values(), ...items]);
      if (answer.more) page(answer.version);
      else store.synced = { epoch, version: answer.version };
    });
  }
  page((synced.epoch === epoch && synced.version) || 0);
}

/** Without items, the service leaves it to the client to ask. @param {Store} store @param {any[]} items */
export function itemsChanged(store, items) {
  for (const pushed of store.syncs) pushed.push(...items);
  if (items.length) keep(store, items);
  else sync(store);
}

/** @param {any} item */
const keyOf = ({ item, conversation, id }) => item + (conversation ?? id);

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
function keep(store, items) {
  keepFolders(store, items);
  for (const { item, conversation, id } of items)
    if (conversation ?? id) store.removals.set(keyOf({ item, conversation, id }), { item, conversation, id });
  const missing = [];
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
    if ((pinned || unread) && !conversation.listed) missing.push(id);
  }
  // Pinned ones belong on top and marked ones look unread, however long nothing happened in them.
  store.list.ask(missing);
}

/** @param {Store} store @param {import("./list.js").Entry} conversation @param {Arranged} arranged */
function keepArrangement({ list }, conversation, arranged) {
  conversation.arranged = arranged;
  // Only the service knows whether those later events are answers.
  if (list.shelfOf(conversation) !== list.shelfOf({ ...conversation, answered: 0 })) list.look(conversation);
}

/** Takes the folders and arrangements among the user's items. @param {Store} store @param {any[]} items */
function keepFolders(store, items) {
  const { list } = store;
  const ours = items.filter(({ item }) => item === "folder" || item === "arrangement");
  if (!ours.length) return;
  const folders = new Map(list.folders.map((folder) => [folder.id, folder]));
  for (const { item, id, folder, conversation, arrangement } of ours) {
    if (item === "arrangement") keepArrangement(store, store.conversation(conversation), arrangement ?? {});
    else if (folder) folders.set(id, { id, name: folder.name, order: folder.order ?? 0 });
    else folders.delete(id);
  }
  askShelves(list);
  const sorted = [...folders.values()].sort((a, b) => a.order - b.order || (a.id < b.id ? -1 : 1));
  list.folders = stable(list.folders, sorted);
  store.version += 1;
  // An arrangement may name a folder that was removed, or whose item comes later.
  for (const conversation of list.all.values()) {
    if (!conversation.arranged) continue;
    const known = (conversation.arranged.folders ?? []).filter((id) => folders.has(id));
    list.update(conversation, { folders: stable(conversation.view.folders, known) });
  }
}
