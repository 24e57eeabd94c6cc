// @ts-check
// What has a dialog that waits for its answer, or builds on what the service has now, is refused while there is no connection.

/** @import { ChatClient } from "@campanile/client" */

/** `request` is among them, so a new kind of request is refused without being named here. */
const NEED_A_CONNECTION = /** @type {const} */ ([
  "request",
  "report",
  "arrange",
  "setFolder",
  "removeFolder",
  "setProfile",
  "changePassword",
  "createGroup",
  "invite",
  "leave",
]);

export const OFFLINE = { name: "offline" };

/** @param {ChatClient} client */
export const isOnline = (client) => client.getConnection().status === "online";

/**
 * The client for menus and dialogs. `unanswered` has the calls that are on their way: without a connection they go on only in this tab.
 * @param {ChatClient} client @param {Set<Promise<unknown>>} unanswered @returns {ChatClient}
 */
export function refusingOffline(client, unanswered) {
  const guarded = NEED_A_CONNECTION.map((name) => [
    name,
    async (/** @type {unknown[]} */ ...values) => {
      // A page that has just been opened usually has its connection in a moment.
      if (!isOnline(client) && client.getConnection().status !== "connecting") throw OFFLINE;
      const call = Promise.resolve(Reflect.apply(client[name], client, values));
      unanswered.add(call);
      return call.finally(() => unanswered.delete(call));
    },
  ]);
  return { ...client, ...Object.fromEntries(guarded) };
}
