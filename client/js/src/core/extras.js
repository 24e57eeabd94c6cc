// The parts of the store that are loaded after the first paint.
import { forgetErased } from "./erased.js";
import * as items from "./items.js";
import { Overlay } from "./overlay.js";
import * as rows from "./rows.js";
import { askUntold } from "./untold.js";

/** @param {import("./store.js").Store} store */
export function addLateCode(store) {
  store.lateCode = { ...items, ...rows };
  for (const action of store.lateActions.splice(0)) action(store.lateCode);
}

/** At each change of the connection. @param {{ store: import("./store.js").Store, connection: { status: string } }} client */
export function extend({ store, connection }) {
  // Not sooner, so that it finds the messages of the offline copy.
  if (connection.status === "online") forgetErased(store);
  if (store.views !== store) return;
  store.views = new Overlay(store);
  store.askUntold = askUntold;
  addLateCode(store);
  if (store.acts.requests.length) store.version += 1;
}
