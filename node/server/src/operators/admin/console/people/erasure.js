// The erasure of a user, with its certificate.

import { ask, may, part, saveAs } from "../api.js";
import { make } from "../dom.js";
import { deed, field, fold, quoted } from "../forms.js";
import { t, time } from "../words.js";

/** @param {any} state @param {string} app @param {string} user @returns {HTMLElement} */
export function erasure(state, app, user) {
  const words = {
    none: t("There is no request to erase {user}.", { user }),
    waiting: t("{user} is to be erased. Until {time} that can be taken back.", {
      user,
      time: time(state.keep_until_ms ?? 0),
    }),
    held: t("{user} is to be erased, but the data is held for a court.", { user }),
    begun: t("{user} is being erased.", { user }),
    erased: t("{user} is erased.", { user }),
  };
  const nodes = [make("p", null, words[/** @type {keyof typeof words} */ (state.stage)])];
  if (state.certificate) {
    const file = () =>
      saveAs(
        new Blob([state.certificate], { type: "application/jwt" }),
        `erasure-${state.commitment.slice(0, 12)}.jwt`,
      );
    nodes.push(
      make(
        "p",
        null,
        make("button", { type: "button", className: "plain", onclick: file }, t("Download the certificate")),
      ),
    );
  }
  const at = `/privacy/erasures/${part(app)}/${part(user)}`;
  const shown = make("div", { className: "card" }, ...nodes);
  const again = (/** @type {any} */ next) => shown.replaceWith(erasure(next, app, user));
  if (state.stage === "none" && may("POST", "/privacy/erasures/{app}/{user}")) {
    const sure = field(t("Write {user} to be sure", { user }), {
      name: "sure",
      required: true,
      pattern: user.replace(/[^\w]/g, "\\$&"),
    });
    const command = () => `campanile user erase --app ${app} ${quoted(user)}`;
    shown.append(
      fold(t("Erase"), deed({ verb: t("Erase"), danger: true, run: () => ask("POST", at), command }, [sure], again)),
    );
  }
  if (state.stage === "waiting" && may("DELETE", "/privacy/erasures/{app}/{user}")) {
    shown.append(
      deed(
        {
          verb: t("Keep {user}", { user }),
          run: () => ask("DELETE", at),
          command: () => `campanile user keep --app ${app} ${quoted(user)}`,
        },
        [],
        again,
      ),
    );
  }
  return shown;
}
