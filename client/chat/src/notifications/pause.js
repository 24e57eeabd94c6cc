// @ts-check
// A pause of all notifications, on all of the user's devices. Its end is a field of the profile, which the service obeys too.

import { focused, icon, make, set, tell } from "../dom.js";
import { t } from "../language.js";
import { changeFields, serviceTime } from "../personal/profile-fields.js";
import { dueText, HOUR_MS, minutesText, morningAfter } from "../schedule/times.js";
import { clock, dayOf } from "../time.js";
import { refusal } from "../words.js";

/** @import { ChatClient } from "@campanile/client" */

/** The end of the pause, or 0 if there is none now. @param {ChatClient} client */
export function pausedUntil(client) {
  const until = Number(client.getProfile(client.user)?.fields?.notifications_paused_until_ms);
  return until > serviceTime(client) ? until : 0;
}

/** @param {ChatClient} client @param {number} until 0 resumes. */
const pause = (client, until) =>
  changeFields(client, { notifications_paused_until_ms: until ? `${Math.round(until)}` : "" }).catch((error) =>
    tell(refusal(error)),
  );

/** @param {ChatClient} client */
function pauseText(client) {
  const until = pausedUntil(client);
  const now = serviceTime(client);
  if (!until) return "";
  const time = dayOf(until) === dayOf(now) ? clock(until) : dueText(until, now);
  return t("Notifications are paused until {time}.", { time });
}

/** The line that tells of a pause, and ends it. @param {ChatClient} client */
function makePausedLine(client) {
  const text = make("span");
  const resume = make("button", { className: "link", type: "button", onclick: () => pause(client, 0) }, t("Resume"));
  const node = make("p", { className: "paused", hidden: true }, icon("muted"), text, resume);
  function draw() {
    set(text, "textContent", pauseText(client));
    set(node, "hidden", !text.textContent);
  }
  return { node, resume, draw };
}

/** Above the list, so that a pause is not forgotten. Returns what draws it. @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function showPause(client, { at }) {
  const { node, draw } = makePausedLine(client);
  at("search").parentNode.before(node);
  return draw;
}

/** For the user's settings. @param {ChatClient} client */
export function pauseChoices(client) {
  /** @param {string} label @param {(now: number) => number} end */
  const choice = (label, end) =>
    make(
      "button",
      { className: "quiet", type: "button", onclick: () => pause(client, end(serviceTime(client))) },
      label,
    );
  const buttons = [
    choice(minutesText(30), (now) => now + HOUR_MS / 2),
    choice(minutesText(120), (now) => now + 2 * HOUR_MS),
    choice(t("Until tomorrow"), (now) => morningAfter(now, 1)),
  ];
  const label = t("Pause notifications on all devices");
  const line = makePausedLine(client);
  const choices = make("div", { className: "buttons" }, buttons);
  const node = make("div", { className: "pause", role: "group", "aria-label": label }, label, choices, line.node);
  function draw() {
    const hadFocus = node.contains(focused());
    const wasHidden = line.node.hidden;
    line.draw();
    if (hadFocus && wasHidden !== line.node.hidden) (wasHidden ? line.resume : buttons[0]).focus();
  }
  draw();
  const unsubscribe = client.subscribe(() => (node.closest("dialog[open]") ? draw() : unsubscribe()));
  return node;
}
