// What tells of new messages while one looks elsewhere: a sound and notifications. Both are the user's choice.

import { whenMissed } from "./calls/missed.js";
import { isOn } from "./features.js";
import { language } from "./language.js";
import { accountName, deviceMemory } from "./memory.js";
import { inShort } from "./message.js";
import { notifies } from "./notifications/levels.js";
import { pausedUntil } from "./notifications/pause.js";
import { isQuiet } from "./notifications/quiet.js";
import { makeShown } from "./notifications/shown.js";
import { makeSubscription, notificationWords } from "./notifications/subscription.js";
import { notificationOf } from "./notifications/wording.js";
import { personText, titleIn } from "./people.js";
import { whereIs } from "./place.js";

const LOCK_MS = 5_000;

/** Each tab gets the message. The first one to take this lock acts, and keeps the lock until the others have asked. */
function inOneTab(name, act) {
  if (!navigator.locks) return act();
  const hold = () => new Promise((resolve) => setTimeout(resolve, LOCK_MS));
  navigator.locks
    .request(name, { ifAvailable: true }, (lock) => {
      if (!lock) return;
      act();
      return hold();
    })
    .catch(() => {});
}

function makeBell(signal) {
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

  signal.addEventListener("abort", () => audio?.close());
  return ring;
}

/** `reminderIn(message)` is what a notice reminds of, if it is one. */
export function makeAlerts(client, { said, only, isOpen, account, reminderIn, renewTitles, signal }) {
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
  const ring = makeBell(signal);

  /** Shows what a push with this content would show. */
  function notify(content, more) {
    const { service, isWholePage } = account;
    const recipient = { ...settings(), words: notificationWords(), language, service, isWholePage };
    const notification = notificationOf(
      { type: "message", name: personText(client, content.from), ...content },
      recipient,
      new Date(),
    );
    // Phones refuse this without a service worker.
    shown.add({ ...notification, ...more }).catch(() => {});
  }

  async function announce(message) {
    if (only && message.conversation !== only) return;
    const looking = !document.hidden && document.hasFocus();
    const { id, kind, mutedUntil } = client.getConversation(whereIs(client, message));
    if (looking && isOpen(id)) {
      said.textContent = `${personText(client, message.from)}: ${inShort(client, message)}`;
      return;
    }
    const named = message.mentions?.all || message.mentions?.users.includes(client.user);
    if (pausedUntil(client) || !notifies(mutedUntil, named, Date.now())) return;
    const { sound, notifications, quiet } = settings();
    const isQuietNow = isQuiet(quiet, new Date());
    const data = { conversation: message.conversation, thread: message.thread, seq: message.seq };
    if ((isQuietNow && !named) || (await shown.has(data))) return;
    const once = `${accountName(client)} ${id} ${message.seq}`;
    if (sound && !isQuietNow && navigator.userActivation?.hasBeenActive !== false)
      inOneTab(`campanile-ring ${once}`, ring);
    if (looking || !notifications) return;
    // The message has changed its conversation, which is not drawn yet.
    renewTitles();
    const content = {
      ...data,
      from: message.from,
      group: kind === "group" ? titleIn(client.getConversation(message.conversation)) : undefined,
      text: inShort(client, message),
      call: message.call,
      reminder: reminderIn(message),
      // The app's next message must not replace a reminder, or the notice that a scheduled message has failed.
      later_id: named && message.from === "system" ? `${id} ${message.seq}` : undefined,
    };
    inOneTab(`campanile-notify ${once}`, () => notify(content));
  }

  const end = client.on("message", (message) =>
    message.call ? whenMissed(client, message, announce, signal) : announce(message),
  );
  signal.addEventListener("abort", end);

  return {
    settings,
    /** Notifies of a call until the signal `until`. Returns whether it may be heard: the choice of a sound is about messages only. */
    ring({ conversation, peer, video }, until) {
      const { notifications, quiet } = settings();
      // A push has the same tag, so its notification ends here, too.
      until.addEventListener("abort", () => shown.close(`call:${conversation}`));
      const isMuted = client.getConversation(conversation).mutedUntil > Date.now();
      if (isMuted || pausedUntil(client) || isQuiet(quiet, new Date())) return false;
      const silent = !isOn(client, "sound");
      const content = { conversation, from: peer, call: { state: "ringing", video } };
      // Each tab shows the call, and only the first notification may sound.
      if (notifications && (document.hidden || !document.hasFocus())) notify(content, { silent, renotify: false });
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
