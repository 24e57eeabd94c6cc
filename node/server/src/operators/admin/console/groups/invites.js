// A group's invitation links.

import { ask, may } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make, section, table } from "../dom.js";
import { deed } from "../forms.js";
import { historyText } from "../people/find.js";
import { personLabel } from "../people/label.js";
import { number, t, time } from "../words.js";

/** @typedef {{ invite: string, by: string, expires_ms: number, uses: number }} Invite */

/** A link without a limit counts down from twice this number. */
const MANY = 2 ** 31;

/** @param {import("./forms.js").ShownGroup} shown @param {Invite[]} invites */
export function invitesOf({ app, at, named, group, redraw }, invites) {
  /** @param {string} invite */
  function revoke(invite) {
    const action = {
      verb: t("Revoke link"),
      danger: true,
      run: () => ask("DELETE", `${at}/invites/${invite}`),
      command: () => `campanile group revoke ${named} ${invite}`,
      done: t("Saved"),
    };
    return dialogButton(
      t("Revoke"),
      deed(action, [make("p", null, t("People who have already joined keep their access."))], redraw),
    );
  }
  const rows = invites.map(({ invite, by, expires_ms, uses }) => [
    personLabel(app, { user: by }),
    time(expires_ms),
    uses > MANY ? t("unlimited") : number(uses),
    may("DELETE", "/apps/{app}/groups/{group}/invites/{invite}") ? revoke(invite) : null,
  ]);
  return section(
    t("Invitation links"),
    rows.length > 0 && make("p", null, historyText(group)),
    rows.length
      ? table(t("Invitation links"), [t("Created by"), t("Expires"), t("Uses left"), t("Actions")], rows)
      : make("p", { className: "faint" }, t("No invitation links.")),
  );
}
