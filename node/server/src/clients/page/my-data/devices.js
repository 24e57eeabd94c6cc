// Where the user is logged in. A device that is logged out here stays out until the user lets it in again.

import { setStaying } from "#chat/account.js";
import { at, make } from "#chat/dom.js";
import { answerLine, run } from "#chat/forms.js";
import { t } from "#chat/language.js";
import { leaveProvider } from "#chat/login/providers.js";
import { forgetUser } from "#chat/memory.js";
import { dayName } from "#chat/time.js";
import { filled, section, service } from "./visit.js";

/** @typedef {import("./visit.js").Visit} Visit */

/** This one first, then those that are online, then the latest. @param {any} one @param {any} other */
const byUse = (one, other) =>
  Number(other.this ?? false) - Number(one.this ?? false) ||
  Number(other.online ?? false) - Number(one.online ?? false) ||
  other.last_login_ms - one.last_login_ms;

/** @param {any} device */
export const nameOfDevice = ({ name, platform }) => name || platform;

/** "Munich, Germany · online now". @param {any} device */
function about({ place, online, logged_out: isOut, last_login_ms: time }) {
  const day = dayName(time, Date.now());
  const use = isOut ? t("logged out") : online ? t("online now") : t("last login: {day}", { day });
  return [place, use].filter(Boolean).join(" · ");
}

/** @param {Visit} visit */
export function devices(visit) {
  const list = make("ul", {}, make("li", {}, t("Loading…")));
  const others = make("button", { className: "quiet", type: "button", hidden: true }, t("Log out all other devices"));
  const line = answerLine();
  /** @type {string | undefined} */
  let own;

  async function draw() {
    const { devices: all } = await visit.ask({ type: "devices" });
    own = all.find((/** @type {any} */ one) => one.this)?.id;
    list.replaceChildren(...all.toSorted(byUse).map(row));
    others.hidden = !own || all.every((/** @type {any} */ one) => one.this || one.logged_out);
  }

  /** @param {any} device */
  function row(device) {
    const name = nameOfDevice(device);
    const button = make(
      "button",
      { className: "quiet", type: "button" },
      t(device.logged_out ? "Allow again" : "Log out"),
    );
    button.setAttribute("aria-label", `${button.textContent}: ${name}`);
    button.onclick = () => run(button, line, () => (device.this ? leave() : turn(device, name)));
    const words = make(
      "div",
      {},
      make("strong", {}, name),
      device.this && make("span", { className: "tag" }, t("this device")),
      make("small", {}, about(device)),
    );
    return make("li", { "data-id": device.id }, words, button);
  }

  /** @param {any} device @param {string} name */
  async function turn({ id, logged_out: isOut }, name) {
    await visit.ask(isOut ? { type: "allow_device", device: id } : { type: "revoke_logins", which: { device: id } });
    await draw();
    // The row is a new one. What happened, and the next step, are where one looks.
    const here = list.querySelector(`[data-id="${CSS.escape(id)}"]`);
    here?.append(...line.nodes);
    here?.querySelector("button").focus();
    return isOut
      ? t("“{name}” can log in again.", { name })
      : t("“{name}” was logged out. It can't log in until you allow it again.", { name });
  }

  async function leave() {
    setStaying(visit.login, false);
    await visit.client.logout();
    forgetUser(visit.login.user);
    const { app, provider } = visit.login;
    const problem = provider ? await leaveProvider({ service, app }, provider) : "";
    if (problem) at("problem").textContent = problem;
    else if (problem !== undefined) location.replace("./");
  }

  others.onclick = () =>
    run(others, line, async () => {
      await visit.ask({ type: "revoke_logins", which: { others: own } });
      list.after(...line.nodes);
      await draw();
      if (visit.login.provider) return t("All other devices are logged out.");
      return t("All other devices are logged out. They need your password to log in again.");
    });
  filled(list, draw);
  return section(t("Your devices"), list, line.nodes, others);
}
