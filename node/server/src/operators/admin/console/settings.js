// @ts-check
// Settings: an app's name and first groups, and what its people may do.

import { get, may, part } from "./api.js";
import { settings } from "./apps/settings.js";
import { teamSettings } from "./apps/team.js";
import { header, section } from "./dom.js";
import { appChoice, apps } from "./people/find.js";
import { readRetention, retentionSetting } from "./retention.js";
import * as setup from "./setup.js";
import { t } from "./words.js";

export const title = () => t("Settings");
/** @type {[string, string]} */
export const needs = ["PATCH", "/apps/{app}"];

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
  return [
    header(title(), { actions: [appChoice("settings", all, id), hasTeam && setup.setupLink(id, "plain")] }),
    hasTeam && teamSettings(id, app.settings.team, push, redraw),
    retention && section(t("Messages"), retentionSetting(retention, id, redraw)),
    settings(app, hasTeam, redraw),
  ].filter((one) => one instanceof Node);
}
