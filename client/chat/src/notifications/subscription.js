// @ts-check
// Keeps an account's Web Push as the user has chosen it.

import { language, t } from "../language.js";
import { inUtc } from "./quiet.js";
import { accountKey, activeWorker, forgetRecipients, keepRecipient, PUSH_SCOPE, recipients } from "./recipients.js";
import { SITE_LINK } from "./wording.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Notified, Recipient } from "./recipients.js" */
/** @typedef {{ sound: boolean, notifications: boolean, quiet?: import("./quiet.js").Hours }} AlertSettings */
/** `unavailable`: the operator has not switched it on. `waiting`: for a connection. @typedef {"on" | "off" | "waiting" | "unavailable" | "failed"} PushState */

/** The clocks may have changed, or the time zone. */
const RENEW_MS = 3_600_000;
const LOGGED_OUT = ["logged_out", "device_logged_out", "account_erasing", "user_erased"];

/** What notifications say, in the user's language. A service worker has no translations of its own. */
export const notificationWords = () => ({
  authorInGroup: t("{name} in {title}", { name: "{name}", title: "{title}" }),
  chat: t("Chat"),
  system: t("Notices"),
  message: t("New message"),
  inGroup: t("New message in a group"),
  recalled: t("This message was deleted"),
  expired: t("This message has expired"),
  reminder: t("Reminder"),
  unsent: t("A scheduled message was not sent."),
  voiceCall: t("Incoming voice call"),
  videoCall: t("Incoming video call"),
  missedCall: t("Missed call"),
  call: t("Call"),
  test: t("Notifications work."),
});

/** Returns the account's registration, and leaves there what its worker needs. @param {string} script @param {Omit<Recipient, "scope">} recipient */
async function claim(script, recipient) {
  const { service, isWholePage } = recipient;
  const all = await recipients();
  // Only the page's own worker can set the installed app's badge, so the first account gets that one.
  const isFirst = isWholePage && !all.some((one) => one.scope === service);
  const free = isFirst ? service : new URL(`${PUSH_SCOPE}${crypto.randomUUID()}/`, script).href;
  const scope = all.find((one) => accountKey(one) === accountKey(recipient))?.scope ?? free;
  const registration = await activeWorker(scope === service ? `${service}worker.js` : script, scope);
  await keepRecipient({ ...recipient, scope });
  return registration;
}

/** A click on a notification arrives from the worker, or in a site's address. @param {Parameters<typeof accountKey>[0]} who @param {(notified: Notified) => void} show @param {AbortSignal} signal */
function takeClicks(who, show, signal) {
  /** The worker first asks who shows the account. @param {MessageEvent} event */
  function hear({ data, ports: [answer] }) {
    if (data?.key !== accountKey(who)) return;
    if (answer) answer.postMessage(true);
    else show(data);
  }
  navigator.serviceWorker.addEventListener("message", hear, { signal });
  const link = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  if (!link[SITE_LINK] || (link.app && who.app && link.app !== who.app)) return;
  history.replaceState(history.state, "", location.pathname + location.search);
  show({ conversation: link[SITE_LINK], thread: Number(link.thread) || undefined, seq: Number(link.at) || undefined });
}

/**
 * @param {ChatClient} client
 * @param {{ script: string, account: any, settings: () => AlertSettings, show: (notified: Notified) => void, signal: AbortSignal }} options
 */
export function makeSubscription(client, { script, account, settings, show, signal }) {
  const isWholePage = Boolean(account.isWholePage);
  /** Undefined until the first token. */
  const findApp = () => (isWholePage ? account.app : client.getAccount()?.app);
  const who = { service: account.service, app: findApp(), user: client.user, isWholePage };
  /** Released kits have one registration for all apps. @param {Recipient} one */
  const isShared = (one) => !isWholePage && accountKey(one) === accountKey({ ...who, app: "" });
  const isOwn = (/** @type {Recipient} */ one) => accountKey(one) === accountKey(who) || isShared(one);
  /** @type {ServiceWorkerRegistration | undefined} */
  let registration;

  /** The browser's side, which needs no connection. Returns whether the service's side has to follow. */
  async function prepare() {
    const connection = client.getConnection();
    const isOut = connection.status === "closed" && LOGGED_OUT.includes(connection.error?.name ?? "");
    const { notifications, sound, quiet } = settings();
    const wasOn = (await recipients()).some(isOwn);
    // A site may log its user out without telling the chat. The next one must not get their notifications.
    if (!isWholePage) await forgetRecipients((one) => !one.isWholePage && one.user !== who.user);
    if (isOut || !notifications) {
      registration = undefined;
      await forgetRecipients(isOwn);
    } else if (connection.status !== "closed") {
      // Only with a connection can the account's own registration take over.
      if (connection.status === "online") await forgetRecipients(isShared);
      const page = isWholePage ? `${who.service}?app=${who.app}` : location.href.split("#")[0];
      registration = await claim(script, { ...who, page, words: notificationWords(), language, sound, quiet });
    }
    return wasOn || notifications;
  }

  /** @returns {Promise<PushState>} */
  async function apply() {
    if (who.app === undefined) return settings().notifications ? "waiting" : "off";
    try {
      if (!(await navigator.locks.request("campanile-push", prepare))) return "off";
      if (client.getConnection().status !== "online") return "waiting";
      if (!registration) return await client.request({ type: "set_push" }).then(() => "off");
      const quiet = inUtc(settings().quiet, new Date());
      return (await client.enablePush({ serviceWorker: registration, quiet, keepShown: true })) ? "on" : "off";
    } catch (/** @type {any} */ error) {
      if (error?.name === "push_unavailable") return "unavailable";
      console.warn(`Campanile: no notifications while this page is closed. Is ${script} a service worker?`, error);
      return "failed";
    }
  }

  let state = apply();
  let { status } = client.getConnection();
  function renew() {
    state = apply();
  }
  const timer = setInterval(renew, RENEW_MS);
  const unsubscribe = client.subscribe(() => {
    const before = status;
    status = client.getConnection().status;
    const isFound = who.app === undefined && findApp() !== undefined;
    if (isFound) {
      who.app = findApp();
      takeClicks(who, show, signal);
    }
    if (isFound || (status !== before && (status === "online" || status === "closed"))) renew();
  });
  signal.addEventListener("abort", () => {
    unsubscribe();
    clearInterval(timer);
    // A site may remove the chat in the moment of the logout.
    if (client.getConnection().status === "closed") renew();
  });
  if (who.app !== undefined) takeClicks(who, show, signal);
  return { renew, state: () => state, registration: () => registration };
}
