// Makes a client's line. An app can draw and take messages without this code, so it is loaded beside the first paint.

/** @import { LineOptions } from "./line.js" */
import { AccountFinder } from "./account.js";
import { Connector } from "./connector.js";
import { addConnectionCode } from "./core/connected.js";
import { Login } from "./credentials.js";
import { Line } from "./line.js";
import { Tabs } from "./tabs.js";

const DRAFT_PAUSE_MS = 4_000;
const DEVICE = "campanile/device";
/** Logouts that the service has not heard of, by account. */
const LOGOUTS = "campanile/logouts/";

// At once, because a logout may come without a network. No connection waits for it, unless a logout is owed.
export const logouts = import("./logouts.js").then(
  (code) => code.makeLogouts(LOGOUTS, Connector, deviceId, wayOf),
  () => undefined,
);

/** The same for everybody on this device. @param {import("./kept.js").Kept} kept @param {() => string} makeId */
async function deviceId(kept, makeId) {
  const known = await kept.queued(() => kept.storage.get(DEVICE));
  if (typeof known === "string") return known;
  const id = makeId();
  await kept.queued(() => kept.storage.set(DEVICE, id));
  return id;
}

/** What the user lets the app report about the device. @param {import("./kept.js").Kept} kept */
async function agreedFeatures(kept) {
  const groups = /** @type {string[]} */ (await kept.queued(() => kept.storage.get(kept.consent)));
  // Other groups have nothing that a browser knows, and everybody has C0 and C1.
  if (!/C[25]/.test(String(groups))) return undefined;
  // Without the code, the login succeeds all the same.
  return import("./device.js").then(({ deviceFeatures }) => deviceFeatures(groups)).catch(() => undefined);
}

/** @param {import("./types.js").ClientOptions} options */
function wayOf(options) {
  const { platform = "web", deviceName = "" } = options;
  const WebSocket = /** @type {typeof globalThis.WebSocket} */ (options.WebSocket ?? globalThis.WebSocket);
  /** @type {import("./protocol.js").Device} */
  const device = { id: "", platform, name: deviceName };
  // A class of the app's own may pin a certificate or use a proxy, and `fetch` would go around that.
  return {
    urls: [options.url].flat(),
    user: `${options.user}`,
    device,
    WebSocket,
    longPolling: options.longPolling ?? WebSocket === globalThis.WebSocket,
  };
}

/** @typedef {typeof deviceId} DeviceId @typedef {typeof wayOf} WayOf */

/** Tries each owed logout once. @param {import("./logouts.js").Debtor} engine */
export async function finishLogouts(engine) {
  const { kept } = engine;
  const keys = await kept.queued(() => kept.storage.keys(LOGOUTS));
  if (keys?.length) await (await logouts)?.finishAll(engine, keys);
}

/** @param {import("./engine.js").Engine} engine */
export function finderOf(engine) {
  engine.finder ??= new AccountFinder(engine);
  const { finder, options, kept } = engine;
  engine.login ??= new Login({ ...options, getToken: options.getToken && (() => finder.take()) }, kept);
  return finder;
}

/**
 * Until the app is known, the line is this tab's alone. It only asks for tokens, with the usual pauses, and is then replaced.
 * @param {import("./engine.js").Engine} engine
 * @param {(news: import("./connector.js").News) => void} tell
 */
export function dial(engine, tell) {
  const finder = finderOf(engine);
  addConnectionCode(engine.store);
  if (globalThis.document) engine.store.drafts.pauseMs = DRAFT_PAUSE_MS;
  const { options, kept, login, account } = engine;
  const isKnown = () => !options.getToken || finder.isConfirmed || Boolean(locks && options.app && engine.account);
  const { shareTabs = true } = options;
  // Only pages have tabs, and browsers before 2022 and pages without TLS have no locks.
  const locks = shareTabs && globalThis.document ? navigator.locks : undefined;
  const isTemporary = !isKnown();
  const name = isTemporary && account ? engine.store.makeId() : kept.account;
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
      if (isTemporary) {
        const token = finder.peek();
        await finder.find();
        if (!isKnown()) await token;
        if (engine.tabs === tabs) engine.dial();
        return undefined;
      }
      await finishLogouts(engine);
      device.id ||= await deviceId(kept, engine.store.makeId);
      const agreed = await agreedFeatures(kept);
      device.features = options.deviceFeatures ? { ...options.deviceFeatures, ...agreed } : agreed;
      return login?.credentials();
    },
    answered(secret) {
      login?.answered(secret);
      if (secret !== null) finder.places.claim();
      // The user is back: an old logout must not end this login.
      kept.queued(() => kept.storage.delete(LOGOUTS + name));
    },
  };
  const line = new Line(
    {
      name,
      tab: engine.store.makeId(),
      locks,
      link,
      hear: (note) => tabs.hear(note),
      // The next line would begin an upload again.
      leads: (isSender) => tabs.leads(isSender && !isTemporary),
      catchUp: (wasAway) => tabs.catchUp(wasAway),
      tick: () => engine.act(() => engine.store.tick()),
      leave: () => engine.act(() => engine.store.tellCalls()),
      hide: () => engine.act(() => engine.store.drafts.up()),
      loggedOut: async () => (await logouts)?.complete(engine),
    },
    tell,
  );
  if (isTemporary && locks && globalThis.BroadcastChannel)
    line.followLogouts(`${engine.shortName}:?`, () => engine.account?.app ?? options.app ?? "");
  const tabs = new Tabs(engine, line);
  engine.tabs = tabs;
  return line;
}
