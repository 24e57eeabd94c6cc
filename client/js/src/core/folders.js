// Where the user keeps conversations: in the main list, in the archive or hidden, and in folders. The same on all devices.
import { stable } from "./stable.js";

/** @import { Arrangement, ListFilter, Shelf, Target } from "../types.js" */
/** @import { Store } from "./store.js" */
/** As the service has it. @typedef {{ shelf?: Shelf, returns_after?: number, folders?: string[] }} Arranged */

const PAGE = 500;

/** The service does not rewrite an arrangement when a message brings the conversation back. @param {import("./list.js").Entry} conversation */
export function shelfOf({ arranged, last, answered }) {
  const { shelf = "main", returns_after = Infinity } = arranged ?? {};
  return Math.max(last?.seq ?? 0, answered) > returns_after ? "main" : shelf;
}

/** @param {Store} store @param {import("./list.js").Entry} conversation @param {Arranged} arranged */
function keepArrangement({ list }, conversation, arranged) {
  conversation.arranged = arranged;
  // Only the service knows whether those later events are answers.
  if (shelfOf(conversation) !== shelfOf({ ...conversation, answered: 0 })) list.look(conversation);
}

/** Takes the folders and arrangements among the user's items. @param {Store} store @param {any[]} items */
export function keepFolders(store, items) {
  const { list } = store;
  const ours = items.filter(({ item }) => item === "folder" || item === "arrangement");
  if (!ours.length) return;
  const folders = new Map(list.folders.map((folder) => [folder.id, folder]));
  for (const { item, id, folder, conversation, arrangement } of ours) {
    if (item === "arrangement") keepArrangement(store, store.conversation(conversation), arrangement ?? {});
    else if (folder) folders.set(id, { id, name: folder.name, order: folder.order ?? 0 });
    else folders.delete(id);
  }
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

/** @param {Store} store @param {Target} target @param {Arrangement} arrangement */
export function arrange(store, target, { shelf, stay, folders }) {
  const { view, held = 0 } = store.find(target);
  const returns = shelf && shelf !== "main" && !(stay ?? view.mutedUntil > store.now);
  const returns_after = returns ? Math.max(view.head, held) : undefined;
  return store.acts.change("arrange", target, { shelf, returns_after, folders });
}

/** @param {Store} store @param {{ id?: string, name: string, order?: number }} folder */
export function setFolder(store, { id = store.makeId(), name, order }) {
  const { folders } = store.list;
  const usual = folders.find((folder) => folder.id === id)?.order ?? (folders[folders.length - 1]?.order ?? 0) + 1;
  return store.acts.ask({ type: "set_folder", folder: id, name, order: order ?? usual }, id);
}

/** Adds all conversations of a shelf or a folder to the list, however old they are. @param {Store} store @param {ListFilter} filter */
export function loadConversations(store, filter) {
  const { id, settle } = store.promise();
  /** @param {string} [cursor] */
  const load = (cursor) =>
    store.requests.ask({ type: "recent_conversations", ...filter, cursor, limit: PAGE }, (answer, error) => {
      for (const item of answer?.items ?? []) store.list.take(item);
      if (answer?.cursor) return load(answer.cursor);
      // What is unread in them was counted among the conversations that are not here.
      store.list.total();
      settle(undefined, error);
    });
  if (store.list.hasMore || store.list.loading) load();
  else settle();
  return id;
}
