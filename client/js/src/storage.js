/** @import { KeyValueStorage } from "./types.js" */
/**
 * `noteNow` keeps a change before it returns, until the key is written again. Without a value the key is to be deleted.
 * @typedef {KeyValueStorage & { noteNow?: (key: string, value: unknown) => void }} NotingStorage
 */

/**
 * Keeps values as long as the page or program lives.
 * @returns {KeyValueStorage}
 */
export function memoryStorage() {
  /** @type {Map<string, unknown>} */
  const values = new Map();
  return {
    get: async (key) => values.get(key),
    set: async (key, value) => void values.set(key, value),
    delete: async (key) => void values.delete(key),
    keys: async (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)),
  };
}

/**
 * Keeps values in the browser. Where that is forbidden, as in some private windows, its promises reject.
 * @param {IDBFactory} factory
 * @returns {NotingStorage}
 */
export function browserStorage(factory) {
  /** A page that is left loses a transaction that waits behind another one. So it notes its last changes in `localStorage`. */
  const NOTES = "campanile-left/";
  /** @template Value @param {(notes: Storage) => Value} access */
  const withNotes = (access) => {
    try {
      return access(localStorage);
    } catch {
      // Workers have none, and it may be full or forbidden.
    }
  };

  /** @type {Promise<IDBDatabase> | undefined} */
  let opening;

  /** @template Value @param {IDBRequest<Value>} request @returns {Promise<Value>} */
  const result = (request) =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error);
    });

  const open = () => {
    const request = factory.open("campanile", 1);
    request.onupgradeneeded = () => request.result.createObjectStore("values");
    return result(request).then((database) => {
      // Browsers close it when its files are cleared away: the next access opens it anew.
      database.onclose = () => {
        opening = undefined;
      };
      return database;
    });
  };

  /** @template Value @param {IDBTransactionMode} mode @param {(values: IDBObjectStore) => IDBRequest<Value>} access */
  const use = async (mode, access) => {
    opening ??= open();
    const database = await opening;
    const transaction = database.transaction("values", mode);
    const request = access(transaction.objectStore("values"));
    // Otherwise the browser undoes the write if the user leaves the page before its result.
    transaction.commit?.();
    // A full disk shows only at the end of the transaction.
    await new Promise((resolve, reject) => {
      transaction.oncomplete = resolve;
      transaction.onabort = () => reject(transaction.error);
    });
    return request.result;
  };

  /** @type {{ changes: ((values: IDBObjectStore) => IDBRequest<any>)[], done?: Promise<unknown> } | undefined} */
  let batch;
  /**
   * Changes of one moment share a transaction. Of several, the browser drops all but the first if the user leaves the page.
   * @param {(values: IDBObjectStore) => IDBRequest<any>} change
   */
  const write = async (change) => {
    batch ??= { changes: [] };
    const own = batch;
    let refusal;
    own.changes.push((values) => {
      try {
        return change(values);
      } catch (error) {
        // A value that cannot be cloned fails alone.
        refusal = error;
        return values.count("");
      }
    });
    // The others of this moment join it meanwhile.
    await own;
    batch = undefined;
    own.done ??= use("readwrite", (values) => own.changes.map((one) => one(values))[0]);
    await own.done;
    if (refusal) throw refusal;
  };

  /** @param {string} key @param {Parameters<typeof write>[0]} change */
  const replace = (key, change) => write(change).finally(() => withNotes((notes) => notes.removeItem(NOTES + key)));
  const remove = (/** @type {string} */ key) => replace(key, (values) => values.delete(key));

  return {
    async get(key) {
      const note = withNotes((notes) => notes.getItem(NOTES + key));
      return note ? JSON.parse(note) || remove(key) : use("readonly", (values) => values.get(key));
    },
    set: (key, value) => replace(key, (values) => values.put(value, key)),
    delete: remove,
    keys: async (prefix) => {
      const range = IDBKeyRange.bound(prefix, `${prefix}\uffff`);
      const noted = (withNotes(Object.keys) ?? []).filter((name) => name.startsWith(NOTES + prefix));
      const stored = /** @type {string[]} */ (await use("readonly", (values) => values.getAllKeys(range)));
      return [...new Set([...stored, ...noted.map((name) => name.slice(NOTES.length))])];
    },
    noteNow: (key, value) => withNotes((notes) => notes.setItem(NOTES + key, JSON.stringify(value || null))),
  };
}
