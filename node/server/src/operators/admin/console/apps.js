// Apps: what there is of each, and how its programs connect.

import { ask, get, may, part, who } from "./api.js";
import { connections } from "./apps/connections.js";
import { usage } from "./apps/usage.js";
import { dialogButton, primary } from "./dialog.js";
import { badge, header, make, section, table } from "./dom.js";
import { deed, field, quoted } from "./forms.js";
import { readRetention, retentionSetting } from "./retention.js";
import { ago, number, t, time } from "./words.js";

export const title = () => t("Apps");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}"];

/** @param {() => Promise<void>} redraw */
async function all(redraw) {
  const apps = await get("/apps");
  const rows = apps.map((/** @type {any} */ one) => [
    make("a", { href: `#/apps/${part(one.app)}` }, one.name, one.name !== one.app && ` (${one.app})`),
    number(one.users),
    number(one.groups),
    one.frozen ? badge(t("locked"), "bad") : badge(t("active"), "good"),
    time(one.created_ms),
  ]);
  const add = deed(
    {
      verb: t("Create app"),
      run: ({ app, name }) => ask("POST", "/apps", { app, name: name || app }),
      command: ({ app, name }) => `campanile app create ${app || "ID"}${name ? ` --name ${quoted(name)}` : ""}`,
    },
    [
      make(
        "div",
        { className: "side" },
        field(
          t("ID"),
          { name: "app", required: true, pattern: "[a-z0-9][a-z0-9._\\-]*" },
          t("Lowercase letters and digits"),
        ),
        field(t("Name"), { name: "name" }),
      ),
    ],
    redraw,
  );
  return [
    header(title(), { actions: [may("POST", "/apps") && primary(dialogButton(t("Create app"), add))] }),
    section(t("All apps"), table(t("Apps"), [t("App"), t("Users"), t("Groups"), t("Status"), t("Created")], rows)),
  ];
}

/** @param {any} app @param {() => Promise<void>} redraw */
function lock(app, redraw) {
  const words = app.frozen
    ? t("People can log in again immediately.")
    : t("All users are logged out, and cannot log in until you unlock the app. Nothing is deleted.");
  const verb = app.frozen ? t("Unlock app") : t("Lock app and log everyone out");
  const run = () => ask(app.frozen ? "DELETE" : "POST", `/apps/${part(app.app)}/freeze`);
  const command = () => `campanile app ${app.frozen ? "thaw" : "freeze"} ${app.app}`;
  return dialogButton(verb, make("p", null, words), deed({ verb, danger: !app.frozen, run, command }, [], redraw));
}

/** @param {string[]} rest @param {() => Promise<void>} redraw */
export async function draw([id], redraw) {
  const named = id ?? who().account?.app;
  if (!named) return all(redraw);
  const [app, retention] = await Promise.all([get(`/apps/${part(named)}`), readRetention(named)]);
  const linked = (/** @type {string} */ page, /** @type {string} */ text) =>
    may("GET", "/apps/{app}/users") ? make("a", { href: `#/${page}/${part(app.app)}` }, text) : text;
  const figures = [
    [linked("people", t("Users")), number(app.users)],
    [linked("groups", t("Groups")), number(app.groups)],
    [t("Created"), ago(app.created_ms)],
  ].map(([name, value]) => make("div", null, make("dt", null, name), make("dd", null, value)));
  /** @param {string} page @param {string} text */
  const link = (page, text) => make("a", { className: "plain", href: `#/${page}/${part(app.app)}` }, text);
  return [
    header(app.name, {
      back: who().account?.app ? undefined : ["#/apps", t("All apps")],
      badges: [badge(app.frozen ? t("locked") : t("active"), app.frozen ? "bad" : "good")],
      actions: [
        may("GET", "/apps/{app}/reviews") && link("reports", t("Reports")),
        may("PATCH", "/apps/{app}") && link("settings", t("Change settings")),
        may("POST", "/apps/{app}/freeze") && lock(app, redraw),
      ],
    }),
    section(t("Summary"), make("dl", { className: "figures" }, ...figures)),
    usage(app.app),
    retention && section(t("Messages"), retentionSetting(retention, app.app, redraw)),
    ...(await connections(app, redraw)),
  ].filter((one) => one instanceof Node);
}
