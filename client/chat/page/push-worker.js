// @ts-check
// /push-worker.js: notifications while the chat is closed. It is part of the page's worker, and sites import it into theirs.

import { showNotifications } from "../../js/src/worker.js";
import { accountKey, recipients } from "../src/notifications/recipients.js";
import { addressOf, notificationOf } from "../src/notifications/wording.js";

/** @type {{ registration: ServiceWorkerRegistration, clients: any }} */
const { registration, clients } = /** @type {any} */ (globalThis);

const ownRecipient = async () => (await recipients().catch(() => [])).find(({ scope }) => scope === registration.scope);

/** Windows of other accounts do not answer, nor do frozen ones. */
const ANSWER_MS = 500;

/** A window that shows this account. @param {string} key @returns {Promise<any>} */
async function windowOf(key) {
  const windows = await clients.matchAll({ type: "window", includeUncontrolled: true });
  return new Promise((resolve) => {
    setTimeout(resolve, windows.length ? ANSWER_MS : 0);
    for (const window of windows) {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = () => resolve(window);
      window.postMessage({ key }, [port2]);
    }
  });
}

showNotifications({
  async notification(content) {
    const recipient = await ownRecipient();
    // It was on its way during a logout. Each push has to show something.
    if (!recipient) return { title: location.host, body: "", tag: "", data: {}, silent: true, renotify: false };
    const shown = (await registration.getNotifications()).map(({ data }) => data);
    return notificationOf(content, recipient, new Date(), shown);
  },
  async click(notified) {
    const recipient = await ownRecipient();
    if (!recipient) return;
    const key = accountKey(recipient);
    const open = await windowOf(key);
    open?.postMessage({ ...notified, key });
    await (open ? open.focus() : clients.openWindow(addressOf(notified, recipient)));
  },
});
