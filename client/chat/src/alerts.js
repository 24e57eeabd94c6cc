// What tells of new messages while one looks elsewhere: a sound and notifications. Both are the user's choice.

import { whenMissed } from "./calls/missed.js";
import { isOn } from "./features.js";
import { t } from "./language.js";
import { deviceMemory } from "./memory.js";
import { inShort } from "./message.js";
import { isQuiet } from "./notifications/quiet.js";
import { makeShown } from "./notifications/shown.js";
import { makeSubscription } from "./notifications/subscription.js";
import { nameOf } from "./people.js";
import { whereIs } from "./place.js";

const RING_LOCK_MS = 5_000;

function makeBell(client, signal) {
  let audio;

  /** Two short tones of a bell. There is no file to load. */
  function ring() {
    audio ??= new AudioContext();
    for (const [pitch, delay] of [
      [880, 0],
      [1320, 0.09],
    ]) {
      const at = audio.currentTime + delay;
      const [tone, volume] = [audio.createOscillator(), audio.createGain()];
      tone.frequency.value = pitch;
      volume.gain.setValueAtTime(0.08, at);
      volume.gain.exponentialRampToValueAtTime(0.0001, at + 0.5);
      tone.connect(volume).connect(audio.destination);
      tone.start(at);
      tone.stop(at + 0.5);
    }
  }

  /** Each tab gets the message. The first one to take its lock rings, and keeps the lock until the others have asked. */
  function ringOnce(message) {
    if (!navigator.locks) return ring();
    const hold = () => new Promise((resolve) => setTimeout(resolve, RING_LOCK_MS));
    navigator.locks
      .request(`campanile-ring ${client.user} ${message}`, { ifAvailable: true }, (lock) => {
        if (!lock) return;
        ring();
        return hold();
      })
      .catch(() => {});
  }

  signal.addEventListener("abort", () => audio?.close());
  return { ring, ringOnce };
}

/** `reminderIn(message)` is what a notice reminds of, if it is one. */
export function makeAlerts(client, { said, only, isOpen, account, reminderIn, signal }) {
  const memory = deviceMemory("alerts");
  /** For browsers that keep nothing. */
  const chosen = { sound: true, notifications: false };
  /** Another tab may have changed them. @returns {import("./notifications/subscription.js").AlertSettings} */
  function settings() {
    const all = { ...chosen, ...memory.get("settings") };
    return {
      ...all,
      sound: all.sound && isOn(client, "sound"),
      notifications: all.notifications && window.Notification?.permission === "granted",
    };
  }
  const show = (notified) => notified.conversation && account.element.open(whereIs(client, notified), notified.seq);
  const { worker } = account.element;
  const script = worker && navigator.serviceWorker && new URL(worker, document.baseURI).href;
  const push = script ? makeSubscription(client, { script, account, settings, show, signal }) : undefined;
  const registration = () => push?.registration();
  const shown = makeShown(client, { registration, hasBadge: account.isWholePage, show, signal });
  push?.state().then(shown.tidySoon);
  const { ring, ringOnce } = makeBell(client, signal);

  async function announce(message) {
    if (only && message.conversation !== only) return;
    const looking = !document.hidden && document.hasFocus();
    const { id, title, kind, mutedUntil } = client.getConversation(whereIs(client, message));
    const name = nameOf(client, message.from);
    if (looking && isOpen(id)) {
      said.textContent = `${name}: ${inShort(client, message)}`;
      return;
    }
    const named = message.mentions?.all || message.mentions?.users.includes(client.user);
    if (mutedUntil > Date.now() && !named) return;
    const { sound, notifications, quiet } = settings();
    const isQuietNow = isQuiet(quiet, new Date());
    const data = { conversation: message.conversation, thread: message.thread, seq: message.seq };
    if ((isQuietNow && !named) || (await shown.has(data))) return;
    const silent = isQuietNow || !sound;
    if (!silent && navigator.userActivation?.hasBeenActive !== false) ringOnce(`${id} ${message.seq}`);
    if (looking || !notifications) return;
    const reminder = reminderIn(message);
    // The app's next message must not replace a reminder, or the notice that a scheduled message has failed.
    const tag = named && message.from === "system" ? `${id} ${message.seq}` : message.conversation;
    const heading = reminder ? t("Reminder") : kind === "group" ? t("{name} in {title}", { name, title }) : name;
    // Phones refuse this without a service worker.
    shown.add(heading, { body: reminder || inShort(client, message), tag, data, silent }).catch(() => {});
  }

  const end = client.on("message", (message) =>
    message.call ? whenMissed(client, message, announce, signal) : announce(message),
  );
  signal.addEventListener("abort", end);

  return {
    settings,
    /** Notifies of a call until the signal `until`. Returns whether it may be heard: the choice of a sound is about messages only. */
    ring({ conversation, peer }, body, until) {
      const { notifications, quiet } = settings();
      // A push has the same tag, so its notification ends here, too.
      const tag = `call:${conversation}`;
      until.addEventListener("abort", () => shown.close(tag));
      if (client.getConversation(conversation).mutedUntil > Date.now() || isQuiet(quiet, new Date())) return false;
      const silent = !isOn(client, "sound");
      const options = { body, tag, silent, data: { conversation }, requireInteraction: true };
      if (notifications && (document.hidden || !document.hasFocus()))
        shown.add(nameOf(client, peer), options).catch(() => {});
      return !silent;
    },
    /** Whether notifications arrive while the page is closed, or why not. */
    reach: async () => push?.state() ?? (account.isWholePage && !worker ? "notStaying" : "noWorker"),
    /** Returns whether it is so now: the browser asks the user before the first notification. */
    async change(name, on) {
      const allowed = name !== "notifications" || !on || (await Notification.requestPermission()) === "granted";
      chosen[name] = allowed && on;
      memory.set("settings", { ...settings(), [name]: chosen[name] });
      if (name === "sound" && on) ring();
      push?.renew();
      return chosen[name];
    },
  };
}
