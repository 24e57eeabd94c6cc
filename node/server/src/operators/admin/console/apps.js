// Apps: what there is of each, and how its programs connect.

import { ask, get, may, part, who } from "./api.js";
import { connections } from "./apps/connections.js";
import { reviews } from "./apps/reviews.js";
import { usage } from "./apps/usage.js";
import { badge, make, section, table } from "./dom.js";
import { deed, field, fold, quoted } from "./forms.js";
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
    make("h1", null, t("Apps")),
    section(
      t("All apps"),
      table(t("Apps"), [t("App"), t("Users"), t("Groups"), t("Status"), t("Created")], rows),
      may("POST", "/apps") && fold(t("Create app"), add),
    ),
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
  return fold(verb, make("p", null, words), deed({ verb, danger: !app.frozen, run, command }, [], redraw));
}

/** @param {string[]} rest @param {() => Promise<void>} redraw */
export async function draw([id], redraw) {
  const named = id ?? who().account?.app;
  if (!named) return all(redraw);
  const app = await get(`/apps/${part(named)}`);
  const linked = (/** @type {string} */ page, /** @type {string} */ text) =>
    may("GET", "/apps/{app}/users") ? make("a", { href: `#/${page}/${part(app.app)}` }, text) : text;
  const figures = [
    [linked("people", t("Users")), number(app.users)],
    [linked("groups", t("Groups")), number(app.groups)],
    [t("Created"), ago(app.created_ms)],
  ].map(([name, value]) => make("div", null, make("dt", null, name), make("dd", null, value)));
  const nodes = [
    make(
      "div",
      { className: "title" },
      make("h1", null, app.name),
      badge(app.frozen ? t("locked") : t("active"), app.frozen ? "bad" : "good"),
    ),
    section(
      t("Summary"),
      make("dl", { className: "figures" }, ...figures),
      may("PATCH", "/apps/{app}") && make("a", { href: `#/settings/${part(app.app)}` }, t("Change settings")),
    ),
    await usage(app.app),
  ];
  if (may("GET", "/apps/{app}/reviews")) nodes.push(await reviews(app.app, redraw));
  nodes.push(await connections(app, redraw));
  if (may("POST", "/apps/{app}/freeze")) nodes.push(section(t("Danger zone"), lock(app, redraw)));
  return nodes;
}
