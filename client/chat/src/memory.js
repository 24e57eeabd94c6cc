// @ts-check
// What the browser keeps for the chat, beside what the client stores.

/** @import { ChatClient } from "@campanile/client" */

/** What a tab keeps over a reload. Two tabs may be two users. @param {string} owner */
export const memory = (owner) => keptIn(() => sessionStorage, owner);

/** What holds for this device, in all tabs and after they are closed. @param {string} topic */
export const deviceMemory = (topic) => keptIn(() => localStorage, `/${topic}`);

/** @param {string} owner */
const lasting = (owner) => deviceMemory(`user/${owner}`);

/** Undefined until the app is known. @param {ChatClient} client */
export function accountName(client) {
  const account = client.getAccount();
  return account && `${account.user}:${account.app}/${account.service}`;
}

/**
 * What is kept for one account until the logout. What is set before the app is known waits for that.
 * @param {ChatClient} client @param {string} topic Empty, or with a leading slash. @param {typeof memory} [place] `memory` for this tab alone
 */
export function userMemory(client, topic, place = lasting) {
  const released = place(client.user + topic);
  const early = new Map();
  /** It never changes: a view may write while it closes. @type {typeof released | undefined} */
  let kept;
  function open() {
    const owner = !kept && accountName(client);
    if (owner) {
      kept = place(owner + topic);
      for (const [name, value] of early) if (value) kept.set(name, value);
    }
    return kept ?? early;
  }
  return {
    /** @param {string} name @returns {any} */
    get(name) {
      const own = open();
      // Released kits named only the user. The first account that asks takes the value.
      const left = kept && client.getAccount() && released.get(name);
      if (left) {
        released.set(name, null);
        own.set(name, own.get(name) ?? left);
      }
      return own.get(name);
    },
    /** @param {string} name @param {unknown} value */
    set: (name, value) => void open().set(name, value),
  };
}

/** Removes what tells of a user who has logged out. @param {string} user */
export function forgetUser(user, app = "main") {
  for (const owner of [user, `${user}:${app}`]) for (const place of [memory, lasting]) place(owner).clear();
  deviceMemory("emoji").clear();
}

/** @param {() => Storage} storage @param {string} owner */
function keptIn(storage, owner) {
  const prefix = `campanile/${owner}/`;
  /** @param {(storage: Storage) => any} act */
  function withStorage(act) {
    try {
      return act(storage());
    } catch {
      // Browsers may refuse storage to frames of other sites. The chat works without it.
      return null;
    }
  }
  return {
    /** @param {string} name @returns {any} */
    get: (name) => withStorage((storage) => JSON.parse(storage.getItem(prefix + name) ?? "null")),
    /** @param {string} name @param {unknown} value */
    set: (name, value) => withStorage((storage) => storage.setItem(prefix + name, JSON.stringify(value ?? null))),
    clear: () =>
      withStorage((storage) => {
        for (const key of Object.keys(storage)) if (key.startsWith(prefix)) storage.removeItem(key);
      }),
  };
}
