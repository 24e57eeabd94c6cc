// For an app's service worker: shows what the service tells while the app is closed.
/** @import { PushContent, WorkerOptions } from "./worker.js" */

/**
 * @typedef {{ registration: ServiceWorkerRegistration, navigator: Navigator, clients: any,
 *   addEventListener(name: string, listener: (event: any) => void): void }} Worker_
 */

const worker = /** @type {Worker_} */ (/** @type {unknown} */ (globalThis));

/** @param {WorkerOptions} [options] */
export function showNotifications({ url = () => "/", threadUrl, notification = () => ({}), click } = {}) {
  worker.addEventListener("push", (event) => {
    const content = contentOf(event);
    const { conversation, thread, seq } = content;
    const answerUrl = conversation && thread && threadUrl?.({ conversation, thread, seq });
    const usual = answerUrl ? { data: { answerUrl } } : {};
    const handle = async () => receive(content, { ...usual, ...(await notification(content)) });
    // Chromium loses track of a notification if the list is read while that one is being shown.
    event.waitUntil(worker.navigator?.locks?.request("campanile-notifications", handle) ?? handle());
  });
  worker.addEventListener("notificationclick", (event) => {
    event.notification.close();
    const { data } = event.notification;
    event.waitUntil(click ? click(data) : open(new URL(data?.answerUrl ?? url(data), worker.registration.scope).href));
  });
}

/** @param {{ data?: PushMessageData }} event @returns {PushContent} */
function contentOf(event) {
  try {
    return event.data?.json() ?? { type: "message" };
  } catch {
    return { type: "message" };
  }
}

/**
 * Each push shows something: Safari withdraws the permission from pages that show nothing.
 * @param {PushContent} content @param {NotificationOptions & { title?: string }} wanted
 */
async function receive(content, wanted) {
  await show(content, wanted);
  const { type, conversation, unread, call } = content;
  if (call ? call.state !== "ringing" : type === "recalled") await close((tag) => tag === `call:${conversation}`);
  // What was read on another device since the last push.
  if (unread) await close((tag) => tag !== conversation && /^[pg]:/.test(tag) && !unread.includes(tag));
}

/** @param {PushContent} content */
export function notificationOf({ type, conversation, from, name, group, text, quiet, later_id, call }) {
  const author = name ?? from;
  const silent = quiet === true || (type !== "message" && type !== "test");
  // A message must not take the place of a call that rings. The end of one that was taken must not hide an unread message.
  const isApart = call && (call.state === "ringing" || quiet);
  return {
    title: author && group ? `${author} in ${group}` : (author ?? group ?? "Chat"),
    body: text ?? (type === "test" ? "Notifications work." : "New message"),
    // One for each conversation or reminder: the next takes its place, and makes a sound again.
    tag: later_id ?? conversation,
    renotify: conversation !== undefined && !silent,
    silent,
    data: conversation,
    ...(isApart && { tag: `call:${conversation}`, requireInteraction: !quiet }),
  };
}

/** @param {PushContent} content @param {NotificationOptions & { title?: string }} wanted */
async function show(content, { title, ...options }) {
  const { title: usualTitle, ...usual } = notificationOf(content);
  await worker.registration.showNotification(title ?? usualTitle, { ...usual, ...options });
  if (content.badge !== undefined) await worker.navigator.setAppBadge?.(content.badge).catch(() => {});
}

/** @param {(tag: string) => boolean} isOld */
async function close(isOld) {
  for (const shown of await worker.registration.getNotifications()) if (isOld(shown.tag)) shown.close();
}

/** @param {string} address */
async function open(address) {
  const windows = await worker.clients.matchAll({ type: "window", includeUncontrolled: true });
  const there = windows.find((/** @type {{ url: string }} */ { url }) => url === address);
  await (there ? there.focus() : worker.clients.openWindow(address));
}
