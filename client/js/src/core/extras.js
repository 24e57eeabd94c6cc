// The parts of the store that are loaded after the first paint.
import { forgetErased } from "./erased.js";
import { Overlay } from "./overlay.js";
import { askUntold } from "./untold.js";

/** At each change of the connection. @param {{ store: import("./store.js").Store, connection: { status: string } }} client */
export function extend({ store, connection }) {
  // Not sooner, so that it finds the messages of the offline copy.
  if (connection.status === "online") forgetErased(store);
  if (store.views !== store) return;
  store.views = new Overlay(store);
  store.askUntold = askUntold;
  if (store.acts.requests.length) store.version += 1;
}
