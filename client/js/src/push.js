/** @import { Engine } from "./engine.js" */
/** @import { PushOptions } from "./types.js" */

/** @param {Engine} engine @param {PushOptions} [options] */
export async function enablePush(engine, { serviceWorker, quiet, keepShown } = {}) {
  const { Notification, navigator, PushManager } = globalThis;
  if (!Notification || !PushManager || !navigator.serviceWorker) {
    throw engine.store.serviceError({
      name: "push_unsupported",
      message: "This browser has no notifications for this page.",
    });
  }
  // First: browsers ask only while they remember that somebody pressed a button.
  if (Notification.permission !== "granted" && (await Notification.requestPermission()) !== "granted") return false;
  const key = engine.pushKey;
  if (!key)
    throw engine.store.serviceError({
      name: "push_unavailable",
      message: "The service sends browsers no notifications.",
    });
  const registration = serviceWorker ?? (await navigator.serviceWorker.ready);
  if (!keepShown) closeWhenVisible(registration);
  const { pushManager } = registration;
  const options = { userVisibleOnly: true, applicationServerKey: key };
  const subscription = await pushManager.subscribe(options).catch(async (error) => {
    // One of an earlier key is in the way.
    const old = await pushManager.getSubscription();
    if (!old) throw error;
    await old.unsubscribe();
    return pushManager.subscribe(options);
  });
  const { endpoint: token, keys } = subscription.toJSON();
  await register(engine, { carrier: "web", token, keys, quiet });
  return true;
}

/** @type {WeakSet<ServiceWorkerRegistration>} */
const watched = new WeakSet();

/** What notifications say is on the page, too. @param {ServiceWorkerRegistration} registration */
function closeWhenVisible(registration) {
  const { document } = globalThis;
  const close = async () => {
    if (document?.visibilityState === "hidden") return;
    for (const shown of (await registration.getNotifications?.()) ?? []) shown.close();
  };
  void close();
  if (!watched.has(registration)) document?.addEventListener("visibilitychange", () => void close());
  watched.add(registration);
}

/** @param {Engine} engine @param {PushOptions} [options] */
export async function disablePush(engine, { serviceWorker } = {}) {
  await register(engine, undefined);
  const registration = serviceWorker ?? (await globalThis.navigator?.serviceWorker?.getRegistration());
  const subscription = await registration?.pushManager?.getSubscription();
  await subscription?.unsubscribe();
}

/** @param {Engine} engine @param {any} push */
const register = (engine, push) => engine.settled(() => engine.store.acts.ask({ type: "set_push", push }));
