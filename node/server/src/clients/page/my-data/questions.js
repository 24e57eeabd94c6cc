// Unusual acts in the account: the user says whether it was them. Nothing is done to the account before a "no".

import { make } from "#chat/dom.js";
import { answerLine, run } from "#chat/forms.js";
import { t } from "#chat/language.js";
import { inFull } from "#chat/time.js";
import { unusualActs } from "#chat/unusual.js";
import { nameOfDevice } from "./devices.js";

/** @typedef {import("./visit.js").Visit} Visit */

/** @type {Record<string, string>} */
const ACTS = {
  login: "A device logged in with your account.",
  devices_logged_out: "A device logged out your other devices.",
  password_changed: "Your password was changed.",
  data_requested: "Someone requested a data export or an email change.",
};

/**
 * `password` is where a new one is set: the next step after a "no".
 * @param {Visit} visit @param {any} password @param {boolean} isManaged a directory has the password
 */
export function questions(visit, password, isManaged) {
  const box = make("div", { id: "questions", hidden: true });

  async function draw() {
    const { questions: all, devices } = await unusualActs(visit.client);
    if (!all.length) return;
    box.replaceChildren(...all.map((one) => card(one, devices)));
    box.hidden = false;
  }

  /** @param {any} question @param {any[]} devices */
  function card({ id, kind, time_ms: time, device, place }, devices) {
    const line = answerLine();
    const known = devices.find((one) => one.id === device);
    const facts = [inFull(time), known && nameOfDevice(known), place].filter(Boolean).join(" · ");
    /** @param {string} text @param {boolean} mine @param {string} className */
    const answer = (text, mine, className) => {
      const button = make("button", { className, type: "button" }, text);
      button.onclick = () =>
        run(button, line, async () => {
          await visit.ask({ type: "answer_login_question", question: id, mine });
          buttons.hidden = true;
          if (mine) return t("Thanks. No further action is needed.");
          if (isManaged) return t("That device was logged out. Now change your work account's password.");
          password?.scrollIntoView({ block: "center" });
          password?.querySelector("input:not([hidden])").focus({ preventScroll: true });
          return t("That device is logged out. Now set a new password, so that the old one stops working.");
        });
      return button;
    };
    const buttons = make(
      "div",
      { className: "buttons" },
      answer(t("Yes, it was me"), true, "quiet"),
      answer(t("No, it wasn't me"), false, "danger"),
    );
    const title = make("h2", {}, t("Was it you?"));
    return make(
      "section",
      { className: "sheet ask" },
      title,
      t(ACTS[kind] ?? ACTS.login),
      make("small", {}, facts),
      buttons,
      line.nodes,
    );
  }

  // Without an answer nothing is asked: this is no reason to hide the rest of the page.
  draw().catch(() => {});
  return box;
}
