// @ts-check
// The pinned messages of one conversation, as they are now.

import { isOnline } from "../offline.js";

/** @import { ChatClient } from "@campanile/client" */
/** A message as the service sends it. @typedef {{ seq: number, from: string, body?: any, poll?: any, mentions?: any, only_to?: string[], expires_ms?: number }} Pin */

/** Timers take no longer times than some weeks. */
const WAIT_MS_MAX = 86_400_000;

/** Calls `changed` with them, the one that was pinned last first. Returns the end of it. @param {ChatClient} client @param {string} id @param {(pins: Pin[]) => void} changed */
export function watchPins(client, id, changed) {
  /** @type {Pin[]} */
  let pins = [];
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  let couldAsk = false;
  let isReading = false;
  let isDue = false;
  let hasEnded = false;

  /** A message expires on time, also without a connection. @param {Pin[]} next */
  function keep(next) {
    const left = (/** @type {Pin} */ pin) => (pin.expires_ms ? pin.expires_ms - client.getServiceTime() : Infinity);
    pins = next.filter((pin) => pin.body && left(pin) > 0);
    clearTimeout(timer);
    timer = setTimeout(() => keep(pins), Math.min(WAIT_MS_MAX, ...pins.map(left)));
    changed(pins);
  }

  /** One request at a time. An answer that a change has overtaken may have a recalled text, and is dropped. */
  async function read() {
    isDue = isReading;
    if (isReading) return;
    isReading = true;
    const answer = /** @type {any} */ (await client.request({ type: "pins", conversation: id }).catch(() => {}));
    isReading = false;
    if (hasEnded) return;
    if (isDue) read();
    else if (answer) keep(answer.events.toReversed());
  }

  function followConnection() {
    // A conversation that has not begun would be refused.
    const canAsk = isOnline(client) && Boolean(client.getConversation(id).head || client.getMessages(id).items[0]?.seq);
    const isNew = canAsk && !couldAsk;
    couldAsk = canAsk;
    if (isNew) read();
  }

  const ends = [
    client.subscribe(followConnection),
    client.on("outdated", ({ conversation, first, last, gone }) => {
      if (conversation !== id) return;
      const others = pins.filter(({ seq }) => seq < first || seq > last);
      if (gone) keep(others);
      // Most changes are edits of other messages, for which not every member of a large group should ask.
      const isUnrelated =
        others.length === pins.length && first === last && client.getMessage(id, first)?.pinned === false;
      if (isReading || !(gone || isUnrelated)) read();
    }),
  ];
  followConnection();
  return () => {
    hasEnded = true;
    clearTimeout(timer);
    for (const end of ends) end();
  };
}
