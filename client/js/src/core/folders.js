// Where the user keeps conversations: in the main list, in the archive or hidden, and in folders. The same on all devices.

/** @import { Arrangement, Shelf, Target } from "../types.js" */
/** @import { Store } from "./store.js" */
/** As the service has it. @typedef {{ shelf?: Shelf, returns_after?: number | null, folders?: string[] }} Arranged */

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

/** @param {Store} store @param {import("../types.js").ListFilter} filter */
export function loadConversations(store, filter) {
  const { id, settle } = store.promise();
  store.extended(({ loadPart }) => loadPart(store, filter, settle));
  return id;
}
