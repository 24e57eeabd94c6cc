// A browser with a profile, tabs and a push service: what an installed page needs.
//
// Firefox subscribes at the test's push service and decrypts by itself. Chromium can subscribe only at Google, so there the test makes
// the subscription, decrypts what the node sends to it, and hands that to the service worker.

import { createDecipheriv, createECDH, hkdfSync, randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { launchProfile } from "../chromium.js";
import { launchFirefox } from "../firefox.js";
import { startPushService } from "../push-service.js";
import { PATIENCE_MS } from "./browser.js";
import { chromiumTab, firefoxTab, visitorAt } from "./visitor.js";

/** RFC 8291, with one record. */
function decrypt(body, pair, auth) {
  const sender = body.subarray(21, 86);
  const derive = (...values) => Buffer.from(hkdfSync("sha256", ...values));
  const info = Buffer.concat([Buffer.from("WebPush: info\0"), pair.getPublicKey(), sender]);
  const secret = derive(pair.computeSecret(sender), auth, info, 32);
  const part = (name, bytes) => derive(secret, body.subarray(0, 16), `Content-Encoding: ${name}\0`, bytes);
  const cipher = createDecipheriv("aes-128-gcm", part("aes128gcm", 16), part("nonce", 12));
  cipher.setAuthTag(body.subarray(-16));
  const padded = Buffer.concat([cipher.update(body.subarray(86, -16)), cipher.final()]);
  return padded.subarray(0, padded.lastIndexOf(2)).toString();
}

/** Runs in each page. A badge cannot be read back, so it is noted. */
function standIn({ host, keys }) {
  if (!window.ServiceWorkerRegistration) return;
  Object.defineProperty(ServiceWorkerRegistration.prototype, "pushManager", {
    get() {
      const endpoint = `http://${host}/${encodeURIComponent(this.scope)}`;
      const subscription = { toJSON: () => ({ endpoint, keys }), unsubscribe: () => localStorage.removeItem(endpoint) };
      return {
        getSubscription: async () => localStorage.getItem(endpoint) && subscription,
        async subscribe() {
          localStorage.setItem(endpoint, "subscribed");
          return subscription;
        },
      };
    },
  });
  navigator.setAppBadge = async (count) => localStorage.setItem("badge", count);
  navigator.clearAppBadge = () => navigator.setAppBadge(0);
}

export async function chromiumDevice(t, options) {
  // An installation leaves a launcher there.
  const home = await mkdtemp(join(tmpdir(), "chromium-"));
  const env = { PATH: process.env.PATH, HOME: home };
  const context = await launchProfile({ permissions: ["notifications"], ignoreHTTPSErrors: true, env, ...options });
  context.setDefaultTimeout(PATIENCE_MS);
  const devTools = await context.newCDPSession(context.pages()[0]);
  const ids = new Map();
  devTools.on("ServiceWorker.workerRegistrationUpdated", ({ registrations }) => {
    for (const { scopeURL, registrationId } of registrations) ids.set(scopeURL, registrationId);
  });
  await devTools.send("ServiceWorker.enable");
  const pair = createECDH("prime256v1");
  const auth = randomBytes(16);
  const keys = { p256dh: pair.generateKeys("base64url"), auth: auth.toString("base64url") };
  const push = await startPushService((body, channel) => {
    const scope = decodeURIComponent(channel);
    const to = { origin: new URL(scope).origin, registrationId: ids.get(scope) };
    // The test may have ended.
    devTools.send("ServiceWorker.deliverPushMessage", { ...to, data: decrypt(body, pair, auth) }).catch(() => {});
  });
  await context.addInitScript(standIn, { host: push.host, keys });
  t.after(async () => {
    push.close();
    await context.close();
    await rm(home, { recursive: true, force: true });
  });
  return {
    context,
    push,
    async tab(url) {
      const page = await context.newPage();
      await page.goto(url);
      return visitorAt({ ...chromiumTab(page), page, close: () => page.close() });
    },
    /** No program can click a notification, and only a real click may open a window. Returns the address that would open, if any. */
    click: (script, isOpen) =>
      context
        .serviceWorkers()
        .findLast((worker) => worker.url().endsWith(script))
        .evaluate(async (isOpen) => {
          self.clients.openWindow = (address) => Object.assign(opened, { address });
          // A loaded machine may take longer than the worker waits for its windows.
          self.wait ??= setTimeout;
          self.setTimeout = (act, ms) => isOpen || self.wait(act, ms);
          WindowClient.prototype.focus = () => {};
          const opened = {};
          const [notification] = await self.registration.getNotifications();
          const event = new NotificationEvent("notificationclick", { notification });
          await new Promise((waitUntil) => dispatchEvent(Object.assign(event, { waitUntil })));
          return opened.address;
        }, isOpen),
  };
}

export async function firefoxDevice(t) {
  const push = await startPushService();
  const { ask, close } = await launchFirefox(push.preferences);
  t.after(async () => {
    await close();
    push.close();
  });
  return {
    push,
    async tab(url) {
      const tab = visitorAt(await firefoxTab(ask));
      await tab.open(url);
      return tab;
    },
  };
}

/** Calls `act` with each service worker's registration of a tab's origin. */
const ofRegistrations = (tab, act) =>
  tab.run(`navigator.serviceWorker.getRegistrations().then((all) => Promise.all(all.map(${act})))`);

export async function notificationsAt(tab) {
  const read = async (one) =>
    (await navigator.locks.request("campanile-notifications", () => one.getNotifications())).map(
      ({ title, body, silent }) => `${title}: ${body}${silent ? " (silent)" : ""}`,
    );
  return (await ofRegistrations(tab, read)).flat().sort();
}

export const subscriptionsAt = async (tab) =>
  (await ofRegistrations(tab, async (one) => Boolean(await one.pushManager.getSubscription()))).filter(Boolean).length;
