// Adding one person, who gets a first password.

import { ask, part } from "../api.js";
import { make } from "../dom.js";
import { deed, field, fold, quoted } from "../forms.js";
import { said } from "../said.js";
import { t } from "../words.js";
import { called } from "./find.js";
import { firstPassword } from "./person.js";

/**
 * The node reads the form as a list of one row. So a person gets the same id and the same checks as in a spreadsheet.
 * @param {string} at @param {Record<string, string>} values
 */
async function preview(at, { user, name, address }) {
  const columns = Object.entries({ user, name, "mail address": address });
  const row = (/** @type {number} */ side) => columns.map((one) => `"${one[side].replaceAll('"', '""')}"`).join();
  const { users, problems } = await ask("POST", `${at}/users/preview`, new Blob([`${row(0)}\n${row(1)}\n`]));
  if (problems.length) throw new Error(said(problems[0].text.replace(' in a column "user"', "")));
  return users[0];
}

/** @param {string} app @param {() => Promise<void>} changed */
export function addPerson(app, changed) {
  const at = `/apps/${part(app)}`;
  const shown = make("div", { "aria-live": "polite" });
  /** The account that this form has made, but which has no password yet. The next press continues with it. */
  let unfinished = "";
  /** The two accounts of the last warning. Sharing an address takes away the holder's login by it, so it needs a second press. */
  let warned = "";
  /** @param {Record<string, string>} values @param {HTMLFormElement} form */
  async function run(values, form) {
    const { listed, result, holder } = await preview(at, values);
    if (holder && result !== "new") throw new Error(t("User {holder} has this mail address.", { holder }));
    if (holder && warned !== `${listed.user} ${holder}`) {
      warned = `${listed.user} ${holder}`;
      const warning = t("User {holder} has this mail address too. Both log in with their user ids.", { holder });
      throw new Error(`${warning} ${t("Press the button again to add the person anyway.")}`);
    }
    if (listed.user !== unfinished) {
      const exists = new Error(t("The user id {user} is taken. If this is another person, enter another id.", listed));
      if (result !== "new") throw exists;
      const [{ created, problem }] = (await ask("POST", `${at}/users/import`, { users: [listed] })).results;
      if (!created || problem) throw problem ? new Error(said(problem.message)) : exists;
      unfinished = listed.user;
    }
    const secret = firstPassword(await ask("POST", `${at}/users/${part(listed.user)}/password/reset`, {}));
    unfinished = "";
    secret.prepend(make("h3", null, t("{who} can log in", { who: called(listed) })));
    // Earlier passwords stay on the screen, because they cannot be shown again.
    shown.prepend(secret);
    form.querySelector("input")?.focus();
  }
  const command = (/** @type {Record<string, string>} */ { user, name, address }) =>
    `campanile user add --app ${app} ${quoted(user || "ID")}${name && ` --name ${quoted(name)}`}${address && ` --mail-address ${quoted(address)}`}`;
  const fields = make(
    "div",
    { className: "side" },
    field(t("Full name"), { name: "name", required: true, pattern: ".*\\S.*" }),
    field(t("Mail address"), { name: "address", inputMode: "email" }, t("Optional")),
    field(
      t("User id"),
      { name: "user", autocapitalize: "off" },
      t("If empty, it is made of the address or the name. It cannot be changed."),
    ),
  );
  const form = deed({ verb: t("Add the person"), run, command, empties: true }, [fields], changed);
  return fold(t("Add a person"), form, shown);
}
