// Tells the service of a logout that could not be sent. Until then the login lasts there, and the device gets its notifications.

/** @import { Connector } from "./connector.js" */
/** @import { Credentials, Device } from "./core/link-types.js" */
/** @import { Engine } from "./engine.js" */
/** Without `auth` it waits for a token of its user. @typedef {{ urls: string[], user: string, device: Device, auth?: Credentials }} Owed */
/** @typedef {Pick<Engine, "kept" | "options"> & Partial<Engine>} Debtor */
/** @typedef {{ WebSocket: typeof WebSocket, longPolling: boolean }} Way */

/** `logout` waits no longer for the service. */
const LOGOUT_MS = 3_000;
const ATTEMPT_MS = 10_000;
/** The login is still good after these refusals. */
const FOR_A_WHILE = /^(connected_again|app_frozen|account_locked|address_blocked)$/;

/** Two attempts of one device would end each other's connection. @type {Map<string, Promise<unknown>>} */
const running = new Map();

/**
 * These are handed in, so that bundlers leave them with the rest of the connection.
 * @param {string} prefix Of the keys in the storage. @param {typeof Connector} Connection
 * @param {import("./dial.js").DeviceId} deviceId @param {import("./dial.js").WayOf} wayOf
 */
export function makeLogouts(prefix, Connection, deviceId, wayOf) {
  /**
   * Keeps what it takes to tell the service of a logout, unless its answer comes in time. No password is kept. Returns what is left to do
   * once the user is forgotten.
   * @param {Engine} engine @param {Promise<unknown>} answer Undefined if there is none.
   */
  async function owe(engine, answer) {
    const { options, kept, store } = engine;
    // Nothing is left to end there, and a login could end the session of the other device.
    const isReplaced = () => "error" in engine.connection && engine.connection.error?.name === "logged_in_elsewhere";
    if (engine.isForgotten || isReplaced()) return undefined;
    const key = prefix + kept.account;
    const auth = options.getToken ? engine.login?.token : await engine.login?.credentials();
    const { urls, user, device } = wayOf(options);
    const isPossible = (options.getToken && engine.account) || (auth && "stay" in auth);
    if (isPossible) device.id = await deviceId(kept, store.makeId);
    async function keep() {
      // Another tab may be adding its token to the one that is there.
      if (!isPossible || (!auth && (await kept.storage.get(key)))) return;
      await kept.storage.set(key, { urls, user, device, auth });
    }
    await kept.queued(keep);

    const endsAt = Date.now() + LOGOUT_MS;
    if ((await atMostUntil(endsAt, answer)) || isReplaced()) {
      await kept.queued(() => kept.storage.delete(key));
      return undefined;
    }
    return async () => {
      // A login that was on its way may have deleted it.
      await kept.queued(keep);
      await atMostUntil(endsAt, complete(engine));
    };
  }

  /** Tries the logout of this client's user, now and whenever the page is online again. @param {Engine} engine */
  async function complete(engine) {
    const { kept, options, login } = engine;
    const key = prefix + kept.account;
    if (!(await kept.queued(() => kept.storage.get(key)))) return;
    const attempt = () => finish(key, kept, Connection, wayOf(options));
    globalThis.addEventListener?.("online", attempt);
    await addToken(key, kept, async () => login?.token ?? login?.credentials()).catch(() => {});
    await attempt();
  }

  /**
   * It waits only for this account's logout, which would end a new login on this device.
   * @param {Debtor} engine @param {string[]} keys
   */
  async function finishAll({ kept, options, login, shortName, host }, keys) {
    const own = prefix + kept.account;
    const attempt = (/** @type {string} */ key) => finish(key, kept, Connection, wayOf(options));
    for (const key of keys.filter((one) => one !== own)) {
      const done = attempt(key);
      // A released client may have left this account's logout there.
      if (key === prefix + shortName || key === `${prefix}campanile/${host}/${options.user}`) await done;
    }
    if (!keys.includes(own)) return;
    await addToken(own, kept, async () => login?.credentials());
    await attempt(own);
  }

  return { owe, spread, complete, finishAll };
}

/** @param {number} time @param {Promise<unknown>} promise */
function atMostUntil(time, promise) {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, Math.max(time - Date.now(), 0));
    promise.then(resolve).then(() => clearTimeout(timer));
  });
}

/** To a logout that has none. @param {string} key @param {Engine["kept"]} kept @param {() => Promise<Credentials | undefined>} get */
async function addToken(key, kept, get) {
  const read = () => /** @type {Promise<Owed | undefined>} */ (kept.storage.get(key));
  if ((await kept.queued(read))?.auth) return;
  const auth = await get();
  await kept.queued(async () => {
    const owed = await read();
    if (owed && auth && "token" in auth) await kept.storage.set(key, { ...owed, auth });
  });
}

/**
 * @param {string} key @param {import("./kept.js").Kept} kept @param {typeof Connector} Connection @param {Way} way
 */
function finish(key, kept, Connection, way) {
  async function attempt() {
    const owed = /** @type {Owed | undefined} */ (await kept.queued(() => kept.storage.get(key)));
    if (owed?.auth && (await logOut(owed, Connection, way))) await kept.queued(() => kept.storage.delete(key));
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
    const connector = new Connection(
      { ...way, ...owed, ...idle, getCredentials, hasOneToken: true, toLogOut: true },
      (news) => {
        if ("up" in news) connector.ask("", { type: "logout", id: 1 });
        else if ("answer" in news) end(news.answer.type !== "error");
        else if ("state" in news) {
          const { state } = news;
          if (state.status === "closed") end(!FOR_A_WHILE.test(state.refusal?.name ?? ""));
          else if ("retryAt" in state && ++failures >= owed.urls.length) end(false);
        }
      },
    );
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

/**
 * Takes a logout where its line does not lead: to and from tabs without a token. If its app is unknown, it is for all.
 * @param {Engine} engine @param {import("./core/link-types.js").Refused} end
 */
async function spread(engine, end) {
  const { account, kept, options, finder, shortName } = engine;
  if (!finder) return;
  /** @param {string} name @param {object} note */
  function post(name, note) {
    if (!globalThis.document || !navigator.locks || options.shareTabs === false) return;
    const channel = new BroadcastChannel(name);
    channel.postMessage(note);
    channel.close();
  }
  const isAlone = (await finder.places.owners()).every(({ app }) => app === account?.app);
  const apps = account && [account.app, options.app || account.app, ...(isAlone ? [""] : [])];
  const others = [shortName, ...(await finder.places.names())].filter(
    (name) => !apps || apps.some((app) => name.startsWith(`${shortName}:?${encodeURIComponent(app)}?`)),
  );
  // The app may have connected again.
  if (!engine.isForgotten) return;
  post(`${shortName}:?`, { end, apps });
  if (options.getToken && !finder.isConfirmed) for (const name of [kept.account, ...others]) post(name, { end });
  for (const name of others) await engine.keptAt(name).forget();
}
