// @ts-check
// The first login of a person who has an account already. Without a mail server, an invitation link would create a second one.

import { ask, lacksMailServer, may, part } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make } from "../dom.js";
import { command, deed } from "../forms.js";
import { said } from "../said.js";
import { t, time } from "../words.js";
import { findPeople } from "./find.js";
import { argumentOf, called, hasNotArrived, nameOf } from "./label.js";

/** @typedef {import("./label.js").Person} Person */

/** @param {any} answer Of a reset. @param {string} [heading] */
export const firstPassword = ({ password, until_ms, link }, heading) =>
  make(
    "div",
    { className: "secret" },
    heading && make("p", null, make("b", null, heading)),
    make("p", null, t("This temporary password is shown only once, and expires on {time}:", { time: time(until_ms) })),
    command(password, t("Copy")),
    link && make("p", null, t("Or use this link to choose a password directly:")),
    link && command(link, t("Copy")),
  );

/** A directory's people log in through it. @param {Person} person */
export const needsFirstLogin = (person) => hasNotArrived(person) && Boolean(person.active) && !person.directory;

/** @param {string} address @param {{ mail_waits?: string }} invitation */
export const sentText = (address, { mail_waits }) =>
  mail_waits
    ? t("The email to {address} is queued ({why}).", { address, why: said(mail_waits) })
    : t("Invitation sent to {address}.", { address });

/** The form gives way to the password. @param {string} app @param {Person} person @param {string} about */
function passwordForm(app, person, about) {
  const { user } = person;
  const name = nameOf(person);
  async function run() {
    // The page may be old, and a reset would lock out somebody who has arrived since.
    const { users } = await findPeople(app, user, 10);
    if (!users.some((one) => one.user === user && needsFirstLogin(one)))
      throw new Error(t("{name} no longer needs a temporary password. Reload the page.", { name }));
    const reset = await ask("POST", `/apps/${part(app)}/users/${part(user)}/password/reset`, {});
    const shown = firstPassword(
      reset,
      t("{name} can now log in as {login}", { name, login: await loginOf(app, person) }),
    );
    shown.tabIndex = -1;
    form.replaceWith(shown);
    shown.focus();
  }
  /** @type {HTMLFormElement} */
  const form = deed(
    {
      verb: t("Create temporary password"),
      run,
      command: () => `campanile user reset --app ${app} ${argumentOf(person)}`,
    },
    [make("p", null, about, " ", person.has_password && t("It replaces the password that the account has now."))],
  );
  return form;
}

/** Of several accounts with one address, only one logs in with it. @param {string} app @param {Person} person */
async function loginOf(app, { user, mail_address }) {
  const holders = mail_address ? await holdersOf(app, mail_address).catch(() => []) : [];
  return mail_address && holders.length === 1 ? mail_address : user;
}

/** The accounts that have an address. @param {string} app @param {string} address */
export async function holdersOf(app, address) {
  const { users } = await findPeople(app, address, 10);
  return users.filter(({ mail_address }) => mail_address?.toLowerCase() === address.toLowerCase());
}

/** For people whom an invitation could not reach. @param {string} app @param {Person[]} people */
export const passwordOffers = (app, people) =>
  make(
    "div",
    { className: "notice" },
    make(
      "p",
      { className: "effects" },
      t(
        "These people already have accounts, and were not invited. Give each a temporary password, so that they keep their messages. Their roles and groups stay as they are.",
      ),
    ),
    people.map((person) => passwordForm(app, person, called(person))),
  );

/** @param {string} app @param {Person} person @param {string} address @param {() => unknown} [invited] */
function emailForm(app, person, address, invited) {
  async function run() {
    const terms = { mail_address: address, limited: person.kind === "limited" };
    const invitation = await ask("POST", `/apps/${part(app)}/invitations`, terms).catch((error) => {
      if (error.problem?.name !== "account_exists") throw error;
      throw new Error(t("An invitation cannot open this account. Create a temporary password instead."));
    });
    const shown = make("p", { className: "secret", tabIndex: -1 }, sentText(address, invitation));
    form.replaceWith(shown);
    shown.focus();
  }
  /** @type {HTMLFormElement} */
  const form = deed(
    { verb: t("Send invitation"), run },
    [make("p", null, t("Email an invitation to {address}.", { address }))],
    invited,
  );
  return form;
}

/** The action for a person who has never logged in. @param {string} app @param {Person} person @param {() => unknown} [invited] */
export function firstLogin(app, person, invited) {
  if (!needsFirstLogin(person) || !may("POST", "/apps/{app}/invitations")) return undefined;
  return dialogButton(
    t("Set up login"),
    make("p", null, t("The person gets this account, with its messages and groups.")),
    // An invitation opens only an account without a password.
    person.mail_address &&
      !person.has_password &&
      !lacksMailServer() &&
      emailForm(app, person, person.mail_address, invited),
    passwordForm(app, person, t("A temporary password needs no mail server. You hand it over yourself.")),
  );
}
