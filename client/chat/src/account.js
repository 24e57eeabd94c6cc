// Who uses this browser: whose login lasts on this device, and whom a link brings.

/** `provider`: where the user logged in, if not here. @typedef {{ user: string, app: string, provider?: { id: string, name: string } }} Account */

const KEY = "campanile/staying";
const MOST = 8;

/** Those who stay logged in here, the latest first. The client has their secrets, which are no passwords. @returns {Account[]} */
export function staying() {
  try {
    return JSON.parse(localStorage.getItem(KEY) ?? "[]");
  } catch {
    // Some private windows have no storage: there no login is kept.
    return [];
  }
}

/** @param {Account} one @param {Account} other */
const isSame = (one, other) => one.user === other.user && one.app === other.app;

/** With its provider, if its login lasts here. @param {Account} account */
export const stayingAs = (account) => staying().find((one) => isSame(one, account));

/** @param {Account} account */
export const stays = (account) => Boolean(stayingAs(account));

/** @param {Account} account @param {boolean} on */
export function setStaying({ user, app, provider }, on) {
  const account = { user, app, provider };
  const others = staying().filter((one) => !isSame(one, account));
  try {
    localStorage.setItem(KEY, JSON.stringify(on ? [account, ...others].slice(0, MOST) : others));
  } catch {
    // As above.
  }
}

/**
 * What stands behind `#`, which no server sees: `user=alice&password=…` from the office, `user=alice&reset=…` from a mail,
 * `user=alice&token=…` from an app, or `alice` in the demo.
 * `chat` is the open conversation, `thread` its open thread, and `at` a message to show. With `peer` or `group` the page shows that conversation alone.
 * `invite` and `name` are those of a link to a group. `invitation` and `address` are those of a link that makes an account.
 * @param {string} hash
 * @returns {{ user?: string, app?: string, password?: string, reset?: string, token?: string, chat?: string, thread?: string, at?: string, peer?: string, group?: string, invite?: string, name?: string, invitation?: string, address?: string }}
 */
export function broughtBy(hash) {
  const text = hash.replace(/^#/, "");
  const given = new URLSearchParams(text);
  if (["user", "chat", "peer", "group", "invite", "invitation"].some((name) => given.has(name)))
    return Object.fromEntries([...given].filter(([, value]) => value));
  try {
    return text && !text.includes("=") ? { user: decodeURIComponent(text) } : {};
  } catch {
    // Not one of ours.
    return {};
  }
}

/** @typedef {{ policy?: string, cooling_off_ms?: number, password_reset?: boolean }} AppNotice */

/** What this page has learned. @type {Map<string, AppNotice>} */
const notices = new Map();

/**
 * What may be known of an app before anybody has logged in: the address of its privacy policy, and how long a deletion can be taken back.
 * @param {string} app @param {string} [service] Its address with a slash at the end, if this page is not its own.
 * @returns {Promise<AppNotice>}
 */
export async function appNotice(app, service = "") {
  const known = notices.get(service + app);
  if (known) return known;
  try {
    const answer = await fetch(`${service}my-data/app?${new URLSearchParams({ app })}`);
    if (answer.ok) notices.set(service + app, await answer.json());
    return notices.get(service + app) ?? {};
  } catch {
    return {};
  }
}

/** Two people may use this browser, so the address says whose data is meant. @param {string} app @param {string} user */
export function myDataAddress(app, user) {
  const who = new URLSearchParams(app === "main" ? { user } : { user, app });
  return `my-data#${who}`;
}
