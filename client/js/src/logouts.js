// Tells the service of a logout that could not be sent. Until then the login lasts there, and the device gets its notifications.

/** @import { Connector } from "./connector.js" */
/** @import { Credentials, Device } from "./core/link-types.js" */
/** @typedef {{ urls: string[], user: string, device: Device, auth: Credentials }} Owed */
/** @typedef {{ WebSocket: typeof WebSocket, longPolling: boolean }} Way */

const ATTEMPT_MS = 10_000;
/** The login is still good after these refusals. */
const FOR_A_WHILE = /^(connected_again|app_frozen|account_locked|address_blocked)$/;

/** Two attempts of one device would end each other's connection. @type {Map<string, Promise<unknown>>} */
const running = new Map();

/**
 * It waits only for this account's logout, which would end a new login on this device. The class is handed in, so that bundlers
 * leave it with the rest of the connection.
 * @param {string[]} keys @param {import("./kept.js").Kept} kept @param {typeof Connector} Connection @param {Way} way
 */
export async function finishAll(keys, kept, Connection, way) {
  const attempts = keys.map((key) => finish(key, kept, Connection, way));
  await attempts[keys.findIndex((key) => key.endsWith(`/${kept.account}`))];
}

/**
 * @param {string} key @param {import("./kept.js").Kept} kept @param {typeof Connector} Connection @param {Way} way
 */
function finish(key, kept, Connection, way) {
  async function attempt() {
    const owed = /** @type {Owed | undefined} */ (await kept.queued(() => kept.storage.get(key)));
    if (owed && (await logOut(owed, Connection, way))) await kept.queued(() => kept.storage.delete(key));
  }
  const locks = globalThis.document && navigator.locks;
  // Sandboxed frames are refused locks.
  const alone = () => locks?.request(key, attempt).catch(attempt) ?? attempt();
  const done = (running.get(key) ?? Promise.resolve()).then(alone).catch(() => {});
  running.set(key, done);
  return done;
}

/**
 * Resolves to whether the matter is closed: the service has heard of it, or takes this login no more.
 * @param {Owed} owed @param {typeof Connector} Connection @param {Way} way @returns {Promise<boolean>}
 */
function logOut({ auth, ...owed }, Connection, way) {
  return new Promise((resolve) => {
    const getCredentials = async () => auth;
    const idle = { random: Math.random, positions: () => ({}), since: () => undefined, answered() {} };
    let failures = 0;
    const connector = new Connection({ ...way, ...owed, ...idle, getCredentials, hasOneToken: true }, (news) => {
      if ("up" in news) connector.ask("", { type: "logout", id: 1 });
      else if ("answer" in news) end(news.answer.type !== "error");
      else if ("state" in news) {
        const { state } = news;
        if (state.status === "closed") end(!FOR_A_WHILE.test(state.refusal?.name ?? ""));
        else if ("retryAt" in state && ++failures >= owed.urls.length) end(false);
      }
    });
    const timer = setTimeout(() => end(false), ATTEMPT_MS);
    /** @param {boolean} isClosed */
    function end(isClosed) {
      clearTimeout(timer);
      connector.drop();
      resolve(isClosed);
    }
    connector.start();
  });
}
