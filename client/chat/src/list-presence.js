// @ts-check
// Follows the presence of the people whose rows are on the screen, once the list rests.

import { isDeactivated } from "./people.js";

const REST_MS = 150;

/** Returns what takes those people. @param {import("@campanile/client").ChatClient} client @param {AbortSignal} signal */
export function makePresenceWatch(client, signal) {
  let watched = "";
  let endWatch = () => {};
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  signal.addEventListener("abort", () => {
    clearTimeout(timer);
    endWatch();
  });
  /** @type {string[]} */
  let returned = [];

  /** No event tells that an account was reactivated, but its user comes online. @param {string[]} peers */
  function renewReturned(peers) {
    const before = returned;
    returned = peers.filter(
      (peer) => isDeactivated(client, peer) && /online|away/.test(client.getPresence(peer)?.state ?? ""),
    );
    const users = returned.filter((peer) => !before.includes(peer));
    if (users.length) client.loadProfiles(users, { fresh: true });
  }

  /** The new ones first: who is in both stays known. @param {string[]} peers */
  return function watch(peers) {
    renewReturned(peers);
    const wanted = peers.toSorted().join(" ");
    if (wanted === watched) return;
    watched = wanted;
    clearTimeout(timer);
    timer = setTimeout(() => {
      const end = endWatch;
      endWatch = client.watchPresence(peers);
      end();
    }, REST_MS);
  };
}
