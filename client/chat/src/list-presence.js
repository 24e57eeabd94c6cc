// @ts-check
// Follows the presence of the people whose rows are on the screen, once the list rests.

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
  /** The new ones first: who is in both stays known. @param {string[]} peers */
  return function watch(peers) {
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
