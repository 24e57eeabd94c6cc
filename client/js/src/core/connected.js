// @ts-check
// The parts of the store that only a connection needs. They are loaded with its code, beside the first paint.
import { Delivery } from "./delivery.js";
import { Uploads } from "./uploads.js";

/** @param {import("./store.js").Store} store */
export function addConnectionCode(store) {
  store.delivery ??= new Delivery(store);
  store.uploads ??= new Uploads(store);
}
