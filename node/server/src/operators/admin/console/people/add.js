// Adding one person, who gets a first password.

import { ask, part } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make } from "../dom.js";
import { deed, field, quoted } from "../forms.js";
import { said } from "../said.js";
import { t } from "../words.js";
import { firstPassword } from "./first-login.js";
import { called, handleOf, lookUp, nameOf } from "./label.js";

/**
 * The node reads the form as a list of one row. So a person gets the same id and the same checks as in a spreadsheet.
 * @param {string} at @param {Record<string, string>} values
 */
export async function preview(at, { user, name, address }) {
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
    const taken = holder && t("{name} already has this email.", { name: called(await lookUp(app, { user: holder })) });
    if (holder && result !== "new") throw new Error(taken);
    if (holder && warned !== `${listed.user} ${holder}`) {
      warned = `${listed.user} ${holder}`;
      throw new Error(`${taken} ${t("Submit again to add the person anyway. Both will log in with their user IDs.")}`);
    }
    if (listed.user !== unfinished) {
      const exists = new Error(
        t("The user ID {user} is taken. If this is a different person, enter another ID.", listed),
      );
      if (result !== "new") throw exists;
      const [{ created, problem }] = (await ask("POST", `${at}/users/import`, { users: [listed] })).results;
      if (!created || problem) throw problem ? new Error(said(problem.message)) : exists;
      unfinished = listed.user;
    }
    const reset = await ask("POST", `${at}/users/${part(listed.user)}/password/reset`, {});
    unfinished = "";
    const login = holder ? listed.user : handleOf(listed);
    // Earlier passwords stay on the screen, because they cannot be shown again.
    shown.prepend(firstPassword(reset, t("{name} can now log in as {login}", { name: nameOf(listed), login })));
    form.querySelector("input")?.focus();
  }
  const command = (/** @type {Record<string, string>} */ { user, name, address }) =>
    `campanile user add --app ${app} ${quoted(user || "ID")}${name && ` --name ${quoted(name)}`}${address && ` --mail-address ${quoted(address)}`}`;
  const fields = make(
    "div",
    { className: "side" },
    field(t("Full name"), { name: "name", required: true, pattern: ".*\\S.*" }),
    field(t("Email"), { name: "address", inputMode: "email" }, t("Optional")),
    field(
      t("User ID"),
      { name: "user", autocapitalize: "off" },
      t("Optional. Derived from the email or name, and cannot be changed later."),
    ),
  );
  const form = deed({ verb: t("Create account"), run, command, empties: true }, [fields], changed);
  return dialogButton(t("Create account"), form, shown);
}
