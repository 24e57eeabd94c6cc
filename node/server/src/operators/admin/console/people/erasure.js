// The erasure of a user, with its certificate.

import { ask, may, part, saveAs } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make } from "../dom.js";
import { checkConfirmation, confirmation, deed } from "../forms.js";
import { t, time } from "../words.js";
import { argumentOf, handleOf, nameOf } from "./label.js";

/** @param {any} state @param {string} app @param {import("./label.js").Person} person @returns {HTMLElement} */
export function erasure(state, app, person) {
  const user = nameOf(person);
  const words = {
    none: t("No erasure is scheduled for {user}.", { user }),
    waiting: t("{user} is scheduled for erasure. You can cancel it until {time}.", {
      user,
      time: time(state.keep_until_ms ?? 0),
    }),
    held: t("{user} is scheduled for erasure, but the data is under legal hold.", { user }),
    begun: t("{user} is being erased.", { user }),
    erased: t("{user} has been erased.", { user }),
  };
  const nodes = [make("p", null, words[/** @type {keyof typeof words} */ (state.stage)])];
  if (state.certificate) {
    const file = () =>
      saveAs(
        new Blob([state.certificate], { type: "application/jwt" }),
        `erasure-${state.commitment.slice(0, 12)}.jwt`,
      );
    nodes.push(
      make("p", null, make("button", { type: "button", className: "plain", onclick: file }, t("Download certificate"))),
    );
  }
  const at = `/privacy/erasures/${part(app)}/${part(person.user)}`;
  const shown = make("div", { className: "stack" }, ...nodes);
  const again = (/** @type {any} */ next) => shown.replaceWith(erasure(next, app, person));
  if (state.stage === "none" && may("POST", "/privacy/erasures/{app}/{user}")) {
    const name = handleOf(person);
    const warning = make(
      "p",
      null,
      t("This deletes the account and its data. To keep the data, deactivate the account instead."),
    );
    const run = (/** @type {Record<string, string>} */ values) => {
      checkConfirmation(name, values);
      return ask("POST", at);
    };
    const command = () => `campanile user erase --app ${app} ${argumentOf(person)}`;
    shown.append(
      dialogButton(
        t("Erase account"),
        deed({ verb: t("Erase account"), danger: true, run, command }, [warning, confirmation(name)], again),
      ),
    );
  }
  if (state.stage === "waiting" && may("DELETE", "/privacy/erasures/{app}/{user}")) {
    shown.append(
      deed(
        {
          verb: t("Cancel erasure of {user}", { user }),
          run: () => ask("DELETE", at),
          command: () => `campanile user keep --app ${app} ${argumentOf(person)}`,
        },
        [],
        again,
      ),
    );
  }
  return shown;
}
