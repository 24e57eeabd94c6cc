/** @import { KeyValueStorage } from "@campanile/client" */
import {
  accessSync,
  constants,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";

/**
 * Keeps the device's id and the login's secret. Each key has a file, because several MCP clients may run at once.
 * @param {string} directory
 * @returns {KeyValueStorage}
 */
export function storageIn(directory) {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  // The client goes on without a storage that fails, so a login would only seem to last.
  accessSync(directory, constants.W_OK);
  const path = (/** @type {string} */ key) => join(directory, `${encodeURIComponent(key)}.json`);
  return {
    async get(key) {
      try {
        return JSON.parse(readFileSync(path(key), "utf8"));
      } catch {
        return undefined;
      }
    },
    async set(key, value) {
      const draft = `${path(key)}.${process.pid}`;
      writeFileSync(draft, JSON.stringify(value), { mode: 0o600 });
      renameSync(draft, path(key));
    },
    delete: async (key) => rmSync(path(key), { force: true }),
    keys: async (prefix) =>
      readdirSync(directory)
        .filter((name) => name.startsWith(encodeURIComponent(prefix)) && name.endsWith(".json"))
        .map((name) => decodeURIComponent(name.slice(0, -".json".length))),
  };
}

/**
 * The client deletes its secret before it tries a password. Here the files stay, so a login that fails changes nothing.
 * @param {KeyValueStorage} storage
 * @returns {KeyValueStorage}
 */
export function withoutDeleting(storage) {
  const hidden = new Set();
  return {
    ...storage,
    get: async (key) => (hidden.has(key) ? undefined : storage.get(key)),
    set(key, value) {
      hidden.delete(key);
      return storage.set(key, value);
    },
    delete: async (key) => void hidden.add(key),
  };
}
