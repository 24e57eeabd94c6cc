// @ts-check
// What the browser keeps for the chat, beside what the client stores.

/** What a tab keeps over a reload. Two tabs may be two users. @param {string} owner */
export const memory = (owner) => keptIn(() => sessionStorage, owner);

/** What holds for this device, in all tabs and after they are closed. @param {string} topic */
export const deviceMemory = (topic) => keptIn(() => localStorage, `/${topic}`);

/** What the device keeps for one user until the logout. @param {string} user */
export const userMemory = (user) => deviceMemory(`user/${user}`);

/** Removes what tells of a user who has logged out. @param {string} user */
export function forgetUser(user) {
  for (const kept of [memory(user), userMemory(user), deviceMemory("emoji")]) kept.clear();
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
