// The list as the offline copy has it, on its way into the store and out of it. Pure. Rows have no messages: only pages do.

/** @import { Act } from "../core/acts.js" */
/** @import { Entry } from "../core/list.js" */
/** @import { Store } from "../core/store.js" */
/** @typedef {ReturnType<typeof rowOf>} StoredRow */

/** A private conversation takes its title from the profile, which an erasure replaces. @param {Entry} conversation */
export function rowOf({ id, view, unread, marked, drafts }) {
  const { lastMessage, typing, draft, title, avatar, ...rest } = view;
  return { id, view: view.peer ? rest : { ...rest, title, avatar }, unread, marked, draft: drafts.saved.at(-1) ?? "" };
}

/** How far the user has read without a connection. @param {Act[]} acts @param {string} id */
const readIn = (acts, id) =>
  Math.max(0, ...acts.map(({ frame }) => (frame.type === "read" && frame.conversation === id ? frame.seq : 0)));

/** @param {Store} store @param {StoredRow} row @param {Act[]} acts What was done since. */
export function showRow(store, { id, view, unread, marked, draft }, acts) {
  const conversation = store.conversation(id);
  Object.assign(conversation, { unread, marked, arranged: { shelf: view.shelf, folders: view.folders } });
  store.list.update(conversation, { ...view, activeAt: Math.max(view.activeAt, conversation.view.activeAt) }, true);
  store.list.readUpTo(conversation, readIn(acts, id));
  const typed = acts.find(({ frame }) => "draft" in frame && frame.conversation === id);
  store.drafts.received(conversation, typed?.frame.draft ?? draft);
}

/** Its place and name stay until the service's line comes, but nothing that would count as newer than that. @param {Store} store @param {Entry} conversation */
export function yieldRow(store, conversation) {
  Object.assign(conversation, { last: undefined, arranged: undefined });
  store.list.update(conversation, { head: 0, read: readIn(store.acts.all, conversation.id), peerRead: 0 });
}

/** @param {Store} store @param {Entry} conversation */
export function removeRow(store, conversation) {
  const { id, view, pending } = conversation;
  Object.assign(conversation, { last: undefined, arranged: undefined, unread: 0, marked: false });
  store.drafts.received(conversation, "");
  const blank = { head: 0, read: 0, peerRead: 0, mentions: 0, pinned: false, mutedUntil: 0, folders: [] };
  store.list.update(conversation, { ...blank, title: view.peer ? view.title : id }, pending.length > 0);
}
