// @ts-check
// Whom this browser notifies while the chat is closed. A push does not name its recipient, so each account has a service worker's
// registration to itself. Pages write here, and workers read.

/**
 * @typedef {object} Recipient
 * @property {string} scope Of its registration.
 * @property {string} service
 * @property {string} app
 * @property {string} user
 * @property {string} page What a click opens.
 * @property {boolean} isWholePage It is the node's own page, not a site's.
 * @property {Record<string, string>} words In the user's language.
 * @property {string} language
 * @property {boolean} sound
 * @property {import("./quiet.js").Hours} [quiet]
 */
/** The `data` of a notification. @typedef {{ conversation?: string, thread?: number, seq?: number }} Notified */

const STORE = "recipients";
/** In the scope of a registration that serves no page. */
export const PUSH_SCOPE = "campanile-push/";

/** @param {Pick<Recipient, "service" | "app" | "user">} account */
export const accountKey = ({ service, app, user }) => `${service} ${app} ${user}`;

/** @template Value @param {(store: IDBObjectStore) => IDBRequest<Value>} ask @returns {Promise<Value>} */
const inStore = (ask) =>
  new Promise((resolve, reject) => {
    const opening = indexedDB.open("campanile-push");
    opening.onupgradeneeded = () => opening.result.createObjectStore(STORE, { keyPath: "scope" });
    opening.onerror = () => reject(opening.error);
    opening.onsuccess = () => {
      const transaction = opening.result.transaction(STORE, "readwrite");
      const request = ask(transaction.objectStore(STORE));
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = () => reject(transaction.error);
      opening.result.close();
    };
  });

/** @returns {Promise<Recipient[]>} */
export const recipients = () => inStore((store) => store.getAll());

/** @param {Recipient} recipient */
export const keepRecipient = (recipient) => inStore((store) => store.put(recipient));

/** `getRegistration` would also return that of a wider scope. @param {string} scope */
export const registrationAt = async (scope) =>
  (await navigator.serviceWorker.getRegistrations()).find((one) => one.scope === scope);

/** Ends their notifications, also without a network. @param {(recipient: Recipient) => boolean} isGone */
export async function forgetRecipients(isGone) {
  for (const { scope, isWholePage } of (await recipients()).filter(isGone)) {
    if (isWholePage) navigator.clearAppBadge?.().catch(() => {});
    const registration = await registrationAt(scope);
    for (const shown of (await registration?.getNotifications()) ?? []) shown.close();
    await (await registration?.pushManager?.getSubscription())?.unsubscribe();
    if (scope.includes(PUSH_SCOPE)) await registration?.unregister();
    // Last, so that the next visit finishes what a closed tab has left.
    await inStore((store) => store.delete(scope));
  }
}

/** Registers a worker, and waits until it is installed. @param {string} script @param {string} [scope] */
export async function activeWorker(script, scope) {
  const registration = await navigator.serviceWorker.register(script, { scope });
  const worker = registration.installing ?? registration.waiting;
  while (!registration.active) {
    if (!worker || worker.state === "redundant") throw new Error(`${script} could not be installed`);
    await new Promise((resolve) => worker.addEventListener("statechange", resolve, { once: true }));
  }
  return registration;
}
