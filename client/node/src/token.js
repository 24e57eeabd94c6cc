import { createPrivateKey, sign } from "node:crypto";
import { userId } from "./ids.js";

/** The service takes tokens that end at most a day ahead. */
const DAY_SECONDS = 86_400;
const USER = /^[!$()*+\-.0-9;=?A-Z[\\\]^_`a-z{|}~]{1,64}$/;
const USER_RULE = `a whole number, or a string of 1 to 64 ASCII characters, without spaces or any of "#%&',/:<>@`;
const GROUP = /^(g:)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
const GUEST_ROOMS = 16;
const APP = /^[a-z0-9_-]{1,64}$/;

/** An Ed25519 private key in PKCS#8 up to its 32 bytes; older ones are version 1 and have the public key behind them. */
const PKCS8_BEGINNING = Buffer.from("302e020100300506032b657004220420", "hex");

/**
 * Signs a token with which a user logs in: docs/build/log-in.md.
 *
 * @param {object} options
 * @param {string | Uint8Array} options.key The app's private key: the text of the PEM file that `campanile` made.
 * @param {string} options.app The app's id, such as `main`.
 * @param {string | number} options.user Who logs in. The first login makes the account.
 * @param {string} [options.kid] The key's id, if the app has several.
 * @param {number} [options.validForSeconds] An hour if it is missing, at most a day.
 * @param {string} [options.deviceJti] A unique name, for a token that only one device uses.
 * @param {boolean} [options.companion] Exempts the session from the app's login policy, as the MCP server needs.
 * @returns {string}
 */
export function signToken({ key, app, user, kid, validForSeconds, deviceJti, companion }) {
  user = userId(user);
  if (typeof user !== "string" || !USER.test(user))
    throw new TypeError(`user: ${JSON.stringify(user)} cannot be a user's id: expected ${USER_RULE}`);
  return signClaims({ sub: user, device_jti: deviceJti, companion }, { key, app, kid, validForSeconds });
}

/**
 * Signs a token with which any number of guests watch live rooms, without accounts.
 *
 * @param {object} options
 * @param {string | Uint8Array} options.key The app's private key.
 * @param {string} options.app
 * @param {string[]} options.watch The ids of 1 to 16 groups.
 * @param {string} [options.kid]
 * @param {number} [options.validForSeconds] An hour if it is missing, at most a day.
 * @returns {string}
 */
export function signGuestToken({ watch, ...options }) {
  const fits = Array.isArray(watch) && watch.length >= 1 && watch.length <= GUEST_ROOMS;
  if (!fits || !watch.every((group) => GROUP.test(group)))
    throw new TypeError(`watch: expected a list of 1 to ${GUEST_ROOMS} ids of groups`);
  return signClaims({ watch }, options);
}

/**
 * @param {object} bearer
 * @param {{ key: string | Uint8Array, app: string, kid?: string, validForSeconds?: number }} options
 */
function signClaims(bearer, { key, app, kid, validForSeconds = 3_600 }) {
  if (typeof app !== "string" || !APP.test(app))
    throw new TypeError(`app: ${JSON.stringify(app)} cannot be an app's id`);
  if (!(validForSeconds >= 1 && validForSeconds <= DAY_SECONDS)) {
    throw new RangeError("validForSeconds: from 1 to 86400, which is a day");
  }
  const now = Math.floor(Date.now() / 1_000);
  const header = { alg: "EdDSA", typ: "JWT", kid };
  const claims = { ...bearer, aud: app, iat: now, exp: now + Math.floor(validForSeconds) };
  const signed = `${encoded(header)}.${encoded(claims)}`;
  return `${signed}.${sign(null, Buffer.from(signed), privateKey(key)).toString("base64url")}`;
}

/** @param {object} part */
function encoded(part) {
  return Buffer.from(JSON.stringify(part)).toString("base64url");
}

/**
 * The key is taken out of its PEM by hand: OpenSSL refuses those that have the public key behind them. Environment
 * variables often hold `\n` as two characters, so these are line ends, too.
 *
 * @param {string | Uint8Array} pem
 */
function privateKey(pem) {
  const text = (typeof pem === "string" ? pem : Buffer.from(pem).toString()).replaceAll("\\n", "\n");
  const found = /-----BEGIN PRIVATE KEY-----([\sA-Za-z0-9+/=]+)-----END PRIVATE KEY-----/.exec(text);
  if (!found) throw new TypeError(`key: ${whatItIs(text)}`);
  const der = Buffer.from(found[1], "base64");
  const seed = der.subarray(16, 48);
  const isEd25519 = der.subarray(5, 16).equals(PKCS8_BEGINNING.subarray(5)) && seed.length === 32;
  if (!isEd25519) throw new TypeError("key: it is no Ed25519 key");
  return createPrivateKey({ key: Buffer.concat([PKCS8_BEGINNING, seed]), format: "der", type: "pkcs8" });
}

/** @param {string} text */
function whatItIs(text) {
  if (text.includes("PUBLIC KEY")) return "this is the public key; tokens are signed with the private one";
  if (text.includes("-----BEGIN")) return "expected -----BEGIN PRIVATE KEY-----, an Ed25519 key in PKCS#8";
  return "expected the text of a PEM file, not its name";
}
