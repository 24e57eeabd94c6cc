// @ts-check
// Settings: an app's name and first groups, and what its people may do.

import { get, may, part } from "./api.js";
import { settings } from "./apps/settings.js";
import { teamSettings } from "./apps/team.js";
import { at, header, section } from "./dom.js";
import { appChoice, apps } from "./people/find.js";
import { readRetention, retentionSetting } from "./retention.js";
import * as setup from "./setup.js";
import { t } from "./words.js";

export const title = () => t("Settings");
/** @type {[string, string]} */
export const needs = ["PATCH", "/apps/{app}"];

/** Saving a dialog must not discard what was entered in the page's form. @param {HTMLFormElement} form @param {() => Promise<void>} redraw */
async function keepingInput(form, redraw) {
  const { hash } = location;
  await redraw();
  if (location.hash === hash) at("main").querySelector("form.page")?.replaceWith(form);
}

/** @param {string[]} rest @param {() => Promise<void>} redraw */
export async function draw([chosen], redraw) {
  const all = await apps();
  const id = chosen || all[0];
  const [app, push, retention] = await Promise.all([
    get(`/apps/${part(id)}`),
    get(`/apps/${part(id)}/push`),
    readRetention(id),
  ]);
  // The settings of a team decide who gets into its groups, so operators cannot change them.
  const hasTeam = may(...setup.needs);
  const form = settings(app, hasTeam, redraw);
  const redrawAround = () => keepingInput(form, redraw);
  return [
    header(title(), { actions: [appChoice("settings", all, id), hasTeam && setup.setupLink(id, "plain")] }),
    hasTeam && teamSettings(id, app.settings.team, push, redrawAround),
    retention && section(t("Messages"), retentionSetting(retention, id, redrawAround)),
    form,
  ].filter((one) => one instanceof Node);
}
