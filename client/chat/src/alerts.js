// What tells of new messages while one looks elsewhere: a sound and notifications. Both are the user's choice.

import { isOn } from "./features.js";
import { t } from "./language.js";
import { deviceMemory } from "./memory.js";
import { inShort } from "./message.js";
import { nameOf } from "./people.js";
import { whereIs } from "./place.js";

const RING_LOCK_MS = 5_000;

/** `reminderIn(message)` is what a notice reminds of, if it is one. */
export function makeAlerts(client, { said, only, isOpen, open, reminderIn, signal }) {
  const memory = deviceMemory("alerts");
  /** For browsers that keep nothing. */
  const chosen = { sound: true, notifications: false };
  /** Another tab may have changed them. */
  const settings = () => ({ ...chosen, ...memory.get("settings") });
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

  function notify(id, title, body, tag = id) {
    try {
      const note = new Notification(title, { body, tag });
      note.onclick = () => {
        window.focus();
        open(id);
        note.close();
      };
    } catch {
      // Phones allow this only to apps that are installed.
    }
  }

  const end = client.on("message", (message) => {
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
    const { sound, notifications } = settings();
    if (sound && isOn(client, "sound") && navigator.userActivation?.hasBeenActive !== false)
      ringOnce(`${id} ${message.seq}`);
    if (looking || !notifications || Notification.permission !== "granted") return;
    const reminder = reminderIn(message);
    // The app's next message must not replace a reminder, or the notice that a scheduled message has failed.
    const tag = named && message.from === "system" ? `${id} ${message.seq}` : id;
    if (reminder) return notify(id, t("Reminder"), reminder, tag);
    notify(id, kind === "group" ? t("{name} in {title}", { name, title }) : name, inShort(client, message), tag);
  });

  signal.addEventListener("abort", () => {
    end();
    audio?.close();
  });

  return {
    settings,
    /** Returns whether it is so now: the browser asks the user before the first notification. */
    async change(name, on) {
      const allowed = name !== "notifications" || !on || (await Notification.requestPermission()) === "granted";
      chosen[name] = on && allowed;
      memory.set("settings", { ...settings(), [name]: chosen[name] });
      if (name === "sound" && on) ring();
      return chosen[name];
    },
  };
}
