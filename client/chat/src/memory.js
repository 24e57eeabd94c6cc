// @ts-check
// What a tab keeps over a reload. Two tabs may be two users.

/** @param {string} owner */
export function memory(owner) {
  const prefix = `campanile/${owner}/`;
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

/** @param {(storage: Storage) => any} act */
function withStorage(act) {
  try {
    return act(sessionStorage);
  } catch {
    // Browsers may refuse storage to frames of other sites. The chat works without it.
    return null;
  }
}
