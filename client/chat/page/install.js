// @ts-check
// The page as an installed app, for those who stay logged in. Nobody else could use it offline, so they get no service worker.

import { stays } from "../src/account.js";
import { forgetRecipients } from "../src/notifications/recipients.js";

const UPDATE_MS = 3_600_000;

/** Browsers look for a new worker when a page is opened, but an installed app stays open for weeks. */
export function keepInstalled() {
  const update = () =>
    navigator.serviceWorker
      ?.register("worker.js")
      .then((registration) => (registration.installing ? undefined : registration.update()))
      // Without a network, or with a certificate that the browser does not trust, the page works as any other.
      .catch(() => {});
  update();
  setInterval(update, UPDATE_MS);
  addEventListener("online", update);
  document.addEventListener("visibilitychange", () => document.hidden || update());
}

/** Ends the notifications of those whose login here has ended. */
export const forgetLoggedOut = () => forgetRecipients((recipient) => recipient.isWholePage && !stays(recipient));
