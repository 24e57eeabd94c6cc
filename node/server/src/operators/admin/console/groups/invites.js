// A group's invitation links.

import { ask, may } from "../api.js";
import { make, section, table } from "../dom.js";
import { deed, fold } from "../forms.js";
import { historyText, personLink } from "../people/find.js";
import { number, t, time } from "../words.js";

/** @typedef {{ invite: string, by: string, expires_ms: number, uses: number }} Invite */

/** A link without a limit counts down from twice this number. */
const MANY = 2 ** 31;

/** @param {import("./forms.js").ShownGroup} shown @param {Invite[]} invites */
export function invitesOf({ app, at, named, group, redraw }, invites) {
  /** @param {string} invite */
  function revoke(invite) {
    const action = {
      verb: t("Revoke the link"),
      danger: true,
      run: () => ask("DELETE", `${at}/invites/${invite}`),
      command: () => `campanile group revoke ${named} ${invite}`,
      done: t("Saved"),
    };
    return fold(t("Revoke"), deed(action, [make("p", null, t("Those who have joined by it stay."))], redraw));
  }
  const rows = invites.map(({ invite, by, expires_ms, uses }) => [
    personLink(app, { user: by }),
    time(expires_ms),
    uses > MANY ? t("no limit") : number(uses),
    may("DELETE", "/apps/{app}/groups/{group}/invites/{invite}") ? revoke(invite) : null,
  ]);
  return section(
    t("Invitation links"),
    rows.length > 0 && make("p", null, historyText(group)),
    rows.length
      ? table(t("Invitation links"), [t("Made by"), t("Until"), t("Uses left"), t("Actions")], rows)
      : make("p", { className: "faint" }, t("The group has no invitation link.")),
  );
}
