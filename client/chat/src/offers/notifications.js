// @ts-check
// Offers notifications after the first message, when the user is waiting for an answer.

import { tell } from "../dom.js";
import { t } from "../language.js";
import { deviceMemory } from "../memory.js";
import { reachOf } from "../notifications/settings.js";

/**
 * Once for each browser. Without a worker the login does not last here, or the site has not asked for notifications.
 * @param {import("../notifications/settings.js").Alerts} alerts @param {{ worker?: string }} element
 * @returns {import("./bar.js").Offer | undefined}
 */
export function notificationsOffer(alerts, { worker }) {
  const kept = deviceMemory("offers");
  const canWork = worker && navigator.serviceWorker && window.Notification && Notification.permission !== "denied";
  if (!canWork || kept.get("notifications")) return undefined;
  kept.set("notifications", true);
  // A browser that keeps nothing would ask after each message.
  if (!kept.get("notifications") || alerts.settings().notifications) return undefined;
  async function accept() {
    const isOn = await alerts.change("notifications", true);
    if (!isOn) tell(t("The browser does not let this page show notifications."));
    else tell(`${t("Notifications are on.")} ${await reachOf(alerts)}`);
  }
  return { question: t("Do you want to be notified of new messages?"), label: t("Notify me"), accept };
}
