// What people asked for about their data, and the answers.

import { ask, get, may, part } from "../api.js";
import { dialogButton } from "../dialog.js";
import { badge, make, table } from "../dom.js";
import { deed, field, fillWhenOpened, quoted } from "../forms.js";
import { span, t } from "../words.js";
import { personLabel } from "./label.js";

/** What a user asks for. @param {any} right */
export const named = (right) => t(typeof right === "string" ? right : Object.keys(right)[0]);

/** A copy for the user that is granted and not fetched yet. @param {any} request */
export const isWaitingCopy = ({ right, state }) => right === "access" && ["verified", "running"].includes(state);

/**
 * The state of a request. A copy that waits needs nothing from staff, unless copies are paused.
 * @param {any} request @param {boolean} isPaused
 */
export function standing(request, isPaused) {
  if (!isWaitingCopy(request)) return t(request.state);
  return isPaused ? t("on hold while data exports are paused") : t("ready for the user to download");
}

/** In the user's own words, if there are some. @param {any} right */
const said = (right) =>
  typeof right === "object"
    ? Object.values(right)
        .filter((words) => typeof words === "string")
        .join(" ")
    : "";

/** @param {any} request @param {() => Promise<void>} redraw */
function answer({ app, user, request, state }, redraw) {
  const next =
    /** @type {Record<string, string[]>} */ ({
      received: ["verified", "refused"],
      verified: ["running", "delivered", "refused"],
      running: ["delivered", "refused"],
      delivered: ["closed"],
      refused: ["closed"],
    })[state] ?? [];
  return deed(
    {
      verb: t("Respond"),
      run: ({ to, reason }) =>
        ask("PUT", `/privacy/requests/${part(app)}/${part(user)}/${request}`, { state: to, reason }),
      command: ({ to, reason }) =>
        `campanile privacy answer --app ${app} ${quoted(user)} ${request} ${to} --reason ${quoted(reason || "WHY")}`,
    },
    [
      field(t("New status"), { name: "to", options: next.map((one) => [one, t(one)]) }),
      field(t("Message to the user"), { name: "reason", rows: 2 }),
    ],
    redraw,
  );
}

/** Makes what a user asked to correct, and answers. @param {any} request @param {() => Promise<void>} redraw */
function correct({ app, user, request }, redraw) {
  const at = `/privacy/requests/${part(app)}/${part(user)}/${request}`;
  const name = field(t("Name"), { name: "name", maxLength: 128 });
  const mail = field(t("Email"), { name: "mail", type: "email", maxLength: 254 });
  const inputs = [name, mail].map((label) => /** @type {HTMLInputElement} */ (label.querySelector("input")));
  let known = { name: "", mail: "" };
  const form = deed(
    {
      verb: t("Save and respond"),
      run: ({ name, mail, reason }) =>
        ask("POST", `${at}/correct`, {
          ...(name !== known.name ? { name } : {}),
          ...(mail !== known.mail ? { mail_address: mail } : {}),
          ...(reason ? { reason } : {}),
        }),
      command: () => `POST /v1${at}/correct`,
      done: t("Corrected"),
    },
    [make("div", { className: "side" }, name, mail), field(t("Message to the user"), { name: "reason", rows: 2 })],
    redraw,
  );
  const shown = dialogButton(t("Correct data"), form);
  fillWhenOpened(shown, async () => {
    const found = await get(`${at}/person`);
    known = { name: found.name ?? "", mail: found.mail_address ?? "" };
    [inputs[0].value, inputs[1].value] = [known.name, known.mail];
  });
  return shown;
}

/** The requests that staff has to answer. Nodes list a copy that waits only while it is paused. @param {any[]} open @param {() => Promise<void>} redraw */
export function requests(open, redraw) {
  if (!open.length) return make("p", { className: "faint" }, t("No open requests."));
  const rows = open.map((one) => {
    const left = one.due_ms - Date.now();
    const kind = left < 0 ? "bad" : left < 3 * 86_400_000 ? "warn" : "";
    const isCorrection = typeof one.right === "object" && "correction" in one.right;
    return [
      personLabel(one.app, { user: one.user }),
      badge(left < 0 ? t("overdue by {span}", { span: span(-left) }) : t("{span} left", { span: span(left) }), kind),
      one.app,
      [named(one.right), said(one.right) && make("p", { className: "faint" }, said(one.right))],
      standing(one, true),
      [
        isCorrection && may("POST", "/privacy/requests/{app}/{user}/{request}/correct") && correct(one, redraw),
        may("PUT", "/privacy/requests/{app}/{user}/{request}") && dialogButton(t("Respond"), answer(one, redraw)),
      ],
    ];
  });
  return table(
    t("Data requests"),
    [t("Person"), t("Deadline"), t("App"), t("Request"), t("Status"), t("Actions")],
    rows,
  );
}
