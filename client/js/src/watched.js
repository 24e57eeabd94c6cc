// What the search, the later items and the saved messages share: a value that follows the service while it has listeners.

/** @import { ChatClient } from "./types.js" */

/** @param {ChatClient} client */
export const isOnline = (client) => client.getConnection().status === "online";

/** @param {ChatClient} client @param {any} frame @returns {Promise<any>} */
export const ask = (client, frame) => client.request(frame);

/**
 * `start` is called with the first listener, and returns what is to be called after the last one.
 * @template {object} Value @param {Value} initial @param {() => (() => void)[]} start
 */
export function watched(initial, start) {
  let value = initial;
  /** @type {Set<() => void>} */
  const listeners = new Set();
  /** @type {(() => void)[]} */
  let ends = [];
  return {
    get: () => value,
    isWatched: () => listeners.size > 0,
    /** @param {Partial<Value>} changes */
    set(changes) {
      const next = { ...value, ...changes };
      if (Object.entries(next).every(([name, field]) => field === value[/** @type {keyof Value} */ (name)])) return;
      value = next;
      // As with the client's own listeners, a mistake in one goes to the console, and stops nothing here.
      for (const listener of [...listeners]) (async () => listener())();
    },
    /** @param {() => void} listener */
    subscribe(listener) {
      const isFirst = !listeners.size;
      listeners.add(listener);
      if (isFirst) ends = start();
      return () => {
        if (listeners.delete(listener) && !listeners.size) for (const end of ends) end();
      };
    },
  };
}

/** Calls `changed` whenever `read` gives another value. @template Value @param {ChatClient} client @param {() => Value} read @param {(value: Value) => void} changed */
export function onChange(client, read, changed) {
  let known = read();
  return client.subscribe(() => {
    if (known === read()) return;
    known = read();
    changed(known);
  });
}

/** @param {import("./types.js").Outdated} range @param {{ conversation: string, seq?: number }} place */
export const covers = (range, { conversation, seq = 0 }) =>
  conversation === range.conversation && seq >= range.first && seq <= range.last;

/**
 * Returns what reads a list again. One reading runs at a time, and one that a change has overtaken is not shown.
 * @template Read @param {() => Promise<Read>} read @param {(read: Read) => void} show @param {(error: any) => void} refuse
 */
export function rereading(read, show, refuse) {
  let isRunning = false;
  let isDue = false;
  return async () => {
    isDue = true;
    if (isRunning) return;
    isRunning = true;
    while (isDue) {
      isDue = false;
      await read().then(
        (value) => isDue || show(value),
        (error) => isDue || refuse(error),
      );
    }
    isRunning = false;
  };
}

/** The items, without their copies of the messages that are gone. @template {{ conversation: string, seq?: number, message?: unknown }} Item @param {Item[]} items @param {import("./types.js").Outdated} range */
export const withoutGone = (items, range) =>
  items.map((item) => (range.gone && covers(range, item) ? { ...item, message: undefined } : item));
