// Makes a client's line. An app can draw and take messages without this code, so it is loaded beside the first paint.

/** @import { LineOptions } from "./line.js" */
import { Connector } from "./connector.js";
import { Login } from "./credentials.js";
import { Line } from "./line.js";

const DEVICE = "campanile/device";
/** Logouts that the service has not heard of, by account. */
const LOGOUTS = "campanile/logouts/";
/** `logout` waits no longer for them. */
const LOGOUT_MS = 3_000;

/** The same for everybody on this device. @param {import("./kept.js").Kept} kept @param {() => string} makeId */
async function deviceId(kept, makeId) {
  const known = await kept.queued(() => kept.storage.get(DEVICE));
  if (typeof known === "string") return known;
  const id = makeId();
  await kept.queued(() => kept.storage.set(DEVICE, id));
  return id;
}

/** What the user lets the app report about the device. @param {string[]} groups */
async function agreedFeatures(groups) {
  // Other groups have nothing that a browser knows, and everybody has C0 and C1.
  if (!/C[25]/.test(groups.join())) return undefined;
  // Without the code, the login succeeds all the same.
  return import("./device.js").then(({ deviceFeatures }) => deviceFeatures(groups)).catch(() => undefined);
}

/** @param {import("./types.js").ClientOptions} options */
function wayOf(options) {
  const { user, platform = "web", deviceName = "" } = options;
  const WebSocket = /** @type {typeof globalThis.WebSocket} */ (options.WebSocket ?? globalThis.WebSocket);
  /** @type {import("./protocol.js").Device} */
  const device = { id: "", platform, name: deviceName };
  // A class of the app's own may pin a certificate or use a proxy, and `fetch` would go around that.
  return {
    urls: [options.url].flat(),
    user,
    device,
    WebSocket,
    longPolling: options.longPolling ?? WebSocket === globalThis.WebSocket,
  };
}

/**
 * Tries each owed logout once.
 * @param {Pick<import("./engine.js").Engine, "kept" | "options">} engine
 */
export async function finishLogouts({ kept, options }) {
  const keys = await kept.queued(() => kept.storage.keys(LOGOUTS));
  if (!keys?.length) return;
  const code = await import("./logouts.js").catch(() => undefined);
  await code?.finishAll(keys, kept, Connector, wayOf(options));
}

/** Keeps what it takes to tell the service of a logout, and tries that. No password is kept. @param {import("./engine.js").Engine} engine */
export function oweLogout(engine) {
  const { options, kept, login = new Login(options, kept) } = engine;
  async function owe() {
    const auth = login.token ?? (await login.credentials());
    if (!auth || !("token" in auth || "stay" in auth)) return;
    const { urls, user, device } = wayOf(options);
    device.id = await deviceId(kept, engine.store.makeId);
    await kept.queued(() => kept.storage.set(LOGOUTS + kept.account, { urls, user, device, auth }));
    globalThis.addEventListener?.("online", () => finishLogouts(engine));
    await finishLogouts(engine);
  }
  return new Promise((resolve) => {
    setTimeout(resolve, LOGOUT_MS);
    owe().then(resolve, resolve);
  });
}

/**
 * @param {import("./engine.js").Engine} engine
 * @param {LineOptions["catchUp"]} catchUp
 * @param {(news: import("./connector.js").News) => void} tell
 */
export function dial(engine, catchUp, tell) {
  engine.login ??= new Login(engine.options, engine.kept);
  const { options, kept, login, account: name, tab } = engine;
  const { shareTabs = true } = options;
  const way = wayOf(options);
  const { device } = way;
  /** @type {LineOptions["link"]} */
  const link = {
    ...way,
    stay: options.stay ?? false,
    threads: options.threads,
    random: Math.random,
    positions: (epoch, now) => engine.store.getPositions(epoch, now),
    since: () => engine.since,
    async getCredentials() {
      await finishLogouts(engine);
      device.id ||= await deviceId(kept, engine.store.makeId);
      const agreed = await agreedFeatures(await kept.agreed());
      device.features = options.deviceFeatures ? { ...options.deviceFeatures, ...agreed } : agreed;
      return login.credentials();
    },
    answered(secret) {
      login.answered(secret);
      // The user is back: an old logout must not end this login.
      kept.queued(() => kept.storage.delete(LOGOUTS + name));
    },
  };
  // Only pages have tabs, and browsers before 2022 and pages without TLS have no locks.
  const locks = shareTabs && globalThis.document ? navigator.locks : undefined;
  /** @type {LineOptions["inherit"]} */
  const inherit = async (from) => {
    const { store } = engine;
    const entries = await kept.inherit(from);
    if (entries?.length && store === engine.store) engine.act(() => store.adopt(entries));
  };
  /** @type {LineOptions["take"]} */
  const take = (act) => engine.act(() => engine.store.acts.take([act]));
  const leave = () => engine.act(() => engine.store.tellCalls());
  return new Line({ name, tab, locks, link, heirless: () => kept.tabs(), inherit, take, catchUp, leave }, tell);
}
