// Encrypts what a user has written or received, with AES-GCM and a key that scripts can use but not read.

/** @import { KeyValueStorage } from "../types.js" */
/** @typedef {{ version: 1, data?: Uint8Array<ArrayBuffer>, file?: Blob }} SealedValue */

const CIPHER = { name: "AES-GCM", length: 256 };
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** Of a file, which may be too large for the memory. */
const PART_BYTES = 4 << 20;

const encoded = (/** @type {string} */ text) => new TextEncoder().encode(text);

/** The result opens only under the same name. @param {CryptoKey} key @param {string} name @param {BufferSource} clear */
async function seal(key, name, clear) {
  const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
  const data = await crypto.subtle.encrypt({ ...CIPHER, iv, additionalData: encoded(name) }, key, clear);
  const bytes = new Uint8Array(NONCE_BYTES + data.byteLength);
  bytes.set(iv);
  bytes.set(new Uint8Array(data), NONCE_BYTES);
  return bytes;
}

/** @param {CryptoKey} key @param {string} name @param {ArrayBuffer | Uint8Array<ArrayBuffer>} bytes */
function open(key, name, bytes) {
  const how = { ...CIPHER, iv: bytes.slice(0, NONCE_BYTES), additionalData: encoded(name) };
  return crypto.subtle.decrypt(how, key, bytes.slice(NONCE_BYTES));
}

/** @param {Blob} file @param {number} size @param {(bytes: ArrayBuffer, place: number) => Promise<BlobPart>} change */
async function inParts(file, size, change) {
  const parts = [];
  for (let from = 0; from < file.size; from += size)
    parts.push(new Blob([await change(await file.slice(from, from + size).arrayBuffer(), from / size)]));
  return parts;
}

/** @param {CryptoKey} key @param {string} name @param {unknown} value @returns {Promise<SealedValue>} */
async function sealValue(key, name, value) {
  if (!(value instanceof Blob)) return { version: 1, data: await seal(key, name, encoded(JSON.stringify(value))) };
  const parts = await inParts(value, PART_BYTES, (bytes, place) => seal(key, `${name} ${place}`, bytes));
  return { ...(await sealValue(key, name, { type: value.type, size: value.size })), file: new Blob(parts) };
}

/** @param {CryptoKey} key @param {string} name @param {SealedValue} sealed */
async function openValue(key, name, { version, data, file }) {
  if (version !== 1 || !data) return undefined;
  const value = JSON.parse(new TextDecoder().decode(await open(key, name, data)));
  if (!file) return value;
  const size = NONCE_BYTES + PART_BYTES + TAG_BYTES;
  const whole = new Blob(await inParts(file, size, (bytes, place) => open(key, `${name} ${place}`, bytes)), value);
  return whole.size === value.size ? whole : undefined;
}

/** Whether this platform has keys, and this storage gives one back as it was. @param {KeyValueStorage} storage */
async function keepsKeys(storage) {
  if (!globalThis.crypto?.subtle) return false;
  const name = "campanile/key-test";
  if ((await storage.get(name)) instanceof CryptoKey) return true;
  await storage.set(name, await newKey());
  return (await storage.get(name)) instanceof CryptoKey;
}

const newKey = () => crypto.subtle.generateKey(CIPHER, false, ["encrypt", "decrypt"]);

/**
 * The storage with an account's messages, changes, files and copies encrypted. Nothing if that cannot be done here.
 * @param {KeyValueStorage} storage @param {string} account @returns {Promise<KeyValueStorage | undefined>}
 */
export async function sealedStorage(storage, account) {
  if (!storage.encrypted && !(await keepsKeys(storage).catch(() => false))) {
    console.warn(
      "Campanile: nothing is stored for reading offline. That needs HTTPS and IndexedDB, or a storage with `encrypted: true`.",
    );
    return undefined;
  }
  const sealed = storage.encrypted ? storage : encrypting(storage, account);
  return {
    get: (name) => sealed.get(name),
    keys: (prefix) => sealed.keys(prefix),
    delete: (name) => sealed.delete(name),
    set: (name, value) =>
      sealed.set(name, value).catch(async () => {
        // It is full. Unsent messages come first, and a copy that cannot be replaced may have texts that are gone.
        for (const copy of await storage.keys(`${account}/copy/`)) await storage.delete(copy);
        await sealed.set(name, value);
      }),
  };
}

/** @param {KeyValueStorage} storage @param {string} account @returns {KeyValueStorage} */
function encrypting(storage, account) {
  const folder = `${account}/sealed/`;
  const keyName = `${folder}key`;
  /** Apart from the values in clear. Nothing for a value that stays in clear. @param {string} name */
  function placeOf(name) {
    const rest = name.startsWith(`${account}/`) ? name.slice(account.length + 1) : "";
    if (rest.startsWith("copy/")) return name;
    return /^(outbox|acts|files)\//.test(rest) ? folder + rest : undefined;
  }
  // It is read each time, because a logout in another tab destroys it.
  async function storedKey() {
    const key = await storage.get(keyName);
    return key instanceof CryptoKey ? key : undefined;
  }
  async function makeKey() {
    const key = (await storedKey()) ?? (await newKey());
    await storage.set(keyName, key);
    return key;
  }
  return {
    async get(name) {
      const place = placeOf(name);
      const value = /** @type {SealedValue | undefined} */ (place && (await storage.get(place)));
      // A client without the option may have left it.
      if (!value) return storage.get(name);
      const key = await storedKey();
      return key && openValue(key, name, value).catch(() => undefined);
    },
    async set(name, value) {
      const place = placeOf(name);
      if (!place) return storage.set(name, value);
      const key = (await storedKey()) ?? (await (globalThis.navigator?.locks?.request(keyName, makeKey) ?? makeKey()));
      await storage.set(place, await sealValue(key, name, value));
    },
    async delete(name) {
      await Promise.all([...new Set([placeOf(name) ?? name, name])].map((one) => storage.delete(one)));
    },
    async keys(prefix) {
      const place = placeOf(prefix);
      const sealed = place ? (await storage.keys(place)).map((name) => prefix + name.slice(place.length)) : [];
      return [...new Set([...sealed, ...(await storage.keys(prefix))])];
    },
  };
}
