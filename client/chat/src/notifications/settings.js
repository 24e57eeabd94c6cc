// @ts-check
// The user's choice of sound, notifications and quiet hours.

import { make, tell } from "../dom.js";
import { choice } from "../forms.js";
import { t } from "../language.js";

/** @typedef {ReturnType<typeof import("../alerts.js").makeAlerts>} Alerts */

const NIGHT = { from: 22 * 60, to: 7 * 60 };
const MINUTE_MS = 60_000;

/** @type {Record<string, string>} */
const REACH = {
  on: "Also while this page is closed.",
  waiting: "There is no connection.",
  unavailable: "Only while this page is open. The people who run this chat have not switched on push notifications.",
  failed: "Only while this page is open. This browser could not set up push notifications.",
  notStaying: "Only while this page is open, because you do not stay logged in here.",
  noWorker: "Only while this page is open.",
};

/** Says whether notifications come while the page is closed. @param {Alerts} alerts */
export async function reachOf(alerts) {
  const sentence = REACH[await alerts.reach()];
  return sentence && alerts.settings().notifications ? t(sentence) : "";
}

/** @param {Alerts} alerts */
function notifications(alerts) {
  // Only Safari has `standalone`.
  if (!("Notification" in window))
    return (
      Reflect.get(navigator, "standalone") === false &&
      make("small", {}, t("For notifications, add this page to your Home Screen and open it there."))
    );
  const reach = make("small", { role: "status" });
  async function drawReach() {
    reach.textContent = "";
    reach.textContent = await reachOf(alerts);
  }
  drawReach();
  const box = choice(t("Show notifications"), alerts.settings().notifications, async (on) => {
    const now = await alerts.change("notifications", on);
    if (on && !now) tell(t("The browser does not let this page show notifications."));
    drawReach();
    return now;
  });
  return make("div", { className: "explained" }, box, reach);
}

/** @param {Alerts} alerts */
function quietHours(alerts) {
  const { quiet } = alerts.settings();
  const hours = quiet ?? NIGHT;
  const [from, to] = [hours.from, hours.to].map((minutes) =>
    make("input", { type: "time", valueAsNumber: minutes * MINUTE_MS, onchange: save }),
  );
  const problem = make("p", { className: "problem", role: "alert" });
  const times = make(
    "div",
    { className: "hours", hidden: !quiet },
    make("label", {}, t("Quiet from"), from),
    make("label", {}, t("Quiet until"), to),
    problem,
    make("small", {}, t("No sounds on this device. Only mentions and reminders are shown.")),
  );
  function save() {
    const isValid = from.value && to.value && from.value !== to.value;
    problem.textContent = isValid ? "" : t("Choose two different times.");
    if (isValid) alerts.change("quiet", { from: from.valueAsNumber / MINUTE_MS, to: to.valueAsNumber / MINUTE_MS });
  }
  const box = choice(t("Quiet hours"), Boolean(quiet), (on) => {
    times.hidden = !on;
    if (on) save();
    else alerts.change("quiet", undefined);
  });
  return make("div", { className: "explained" }, box, times);
}

/** @param {Alerts} alerts */
export const alertChoices = (alerts) => [
  choice(t("Play a sound"), alerts.settings().sound, (on) => alerts.change("sound", on)),
  notifications(alerts),
  quietHours(alerts),
];
