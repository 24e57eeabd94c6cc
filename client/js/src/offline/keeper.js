// Brings the offline copy from the storage and back, from `connect` until the connection has ended for good.
import { OfflineCopy } from "./copy.js";

/** @import { Engine } from "../engine.js" */

/** @param {Engine} engine @param {AbortSignal} signal */
export function keepCopy(engine, signal) {
  const { store, kept, options } = engine;
  const { app = "main", getToken, password, ticket } = options;
  const isNew = !store.copy;
  store.copy ??= new OfflineCopy(store);
  const { copy } = store;
  const act = (/** @type {() => void} */ action) => signal.aborted || engine.act(action);
  if (isNew && engine.connection.status === "online") {
    const source = { app: engine.connection.app, epoch: store.epoch, clockOffsetMs: engine.serviceTime() - Date.now() };
    act(() => copy.up(source, []));
  }

  let isQueued = false;
  function save() {
    if (isQueued) return;
    isQueued = true;
    const wasOnline = store.online;
    kept.queued(async () => {
      isQueued = false;
      const record = copy.record();
      const name = kept.copies + app;
      if (!record) return kept.storage.delete(name);
      // A client that this one does not hear of may have logged the user out.
      if (wasOnline || (await kept.storage.keys(name)).length) await kept.sealed?.set(name, record);
    });
  }

  /** @param {() => boolean} isStill whether this tab has its turn */
  async function load(isStill) {
    // A password proves nothing until the service has seen it.
    const mayRead = getToken || !store.list.loading || (!password && !ticket && (await kept.secret(app)));
    /** @type {any} */
    const record = mayRead ? await kept.queued(async () => kept.sealed?.get(kept.copies + app)) : undefined;
    const acts = (await kept.allActs()) ?? [];
    act(() => {
      copy.isWriter = isStill() && Boolean(kept.sealed);
      try {
        copy.load(record?.source.app === engine.account?.app ? record : undefined, acts);
      } catch {
        // A storage that encrypts by itself may return a damaged record.
        copy.clear();
      }
      copy.reviewSoon();
    });
  }

  const review = () => act(() => copy.reviewSoon());
  const flush = () => act(() => copy.flush());
  const stopWriting = () => {
    copy.isWriter = false;
  };
  engine.handlers.set("copy", new Set([save]));
  engine.listeners.add(review);
  globalThis.document?.addEventListener("visibilitychange", flush, { signal });
  signal.addEventListener("abort", () => {
    engine.listeners.delete(review);
    engine.act(() => copy.flush());
    stopWriting();
  });
  takeTurns(kept.copies + app, load, stopWriting, signal);
}

/**
 * The turn is with the tab that the user opened or looked at last, because others may be frozen.
 * @param {string} name @param {(isStill: () => boolean) => void} begin @param {() => void} end @param {AbortSignal} signal
 */
function takeTurns(name, begin, end, signal) {
  const locks = globalThis.document && navigator.locks;
  if (!locks) return begin(() => true);
  const ended = new Promise((resolve) => signal.addEventListener("abort", resolve));
  let hasTurn = false;
  let waiting = new AbortController();
  /** @param {LockOptions} how */
  function stand(how) {
    let wasGranted = false;
    const hold = () => {
      wasGranted = true;
      hasTurn = true;
      begin(() => hasTurn);
      return ended;
    };
    locks.request(name, how, hold).catch(() => {
      if (!wasGranted) return;
      hasTurn = false;
      end();
      waiting = new AbortController();
      stand({ signal: waiting.signal });
    });
  }
  function steal() {
    if (hasTurn) return;
    hasTurn = true;
    waiting.abort();
    stand({ steal: true });
  }
  addEventListener("focus", steal, { signal });
  document.addEventListener("visibilitychange", () => document.hidden || steal(), { signal });
  steal();
}
