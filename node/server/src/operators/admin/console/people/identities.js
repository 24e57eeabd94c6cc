// The identities of one account, those that wait for it, and an administrator's decisions.

import { ask, get, may, part } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make, section, table } from "../dom.js";
import { deed, field, quoted } from "../forms.js";
import { t } from "../words.js";
import { onePerson } from "./find.js";
import { personLabel } from "./label.js";

/** @typedef {import("./person.js").Redraw} Redraw */
/** @typedef {import("./person.js").Whose} Whose */
/** @typedef {{ directory: string, id: string, scim: boolean, new?: boolean }} Link */

/** @returns {Record<string, string>} */
const reasons = () => ({
  created: t("Account creation"),
  id: t("Same ID"),
  address: t("Verified email"),
  take_over: t("Same name"),
  administrator: t("An admin"),
});

/** @returns {Record<string, string>} */
const doubts = () => ({
  unverified: t("The email is not verified."),
  domain: t("The email's domain is not registered for the directory."),
  name: t("Only a name or an unverified email matches."),
  several: t("Several accounts have this email."),
  other_identity: t("The account has another identity."),
  inactive: t("The account is deactivated."),
  password: t("The account has a password."),
  factor: t("Two-factor authentication is enabled."),
  unlinked: t("An admin unlinked this identity."),
});

/**
 * @param {string} verb @param {string} app @param {(values: Record<string, string>) => [string, Link]} read
 * @param {import("../dom.js").Child[]} fields @param {Redraw} redraw
 */
function linking(verb, app, read, fields, redraw) {
  /** @param {Record<string, string>} values */
  function run(values) {
    const [user, link] = read(values);
    return ask("POST", `/apps/${part(app)}/users/${part(user)}/identities/link`, link);
  }
  /** @param {Record<string, string>} values */
  function command(values) {
    const [user, link] = read(values);
    const identity = `--directory ${quoted(link.directory)} ${link.scim ? "--scim-id" : "--subject"} ${quoted(link.id)}`;
    return `campanile identity link --app ${app} ${quoted(user)} ${identity}${link.new ? " --new" : ""}`;
  }
  return dialogButton(verb, deed({ verb, run, command }, fields, redraw));
}

const warning = () =>
  make(
    "p",
    null,
    t("This person gets the account with all its messages. Its password is removed, and its sessions end."),
  );

/** @param {Whose} whose @param {any} one @param {boolean} mayLink @param {Redraw} redraw */
function waiting({ app, user }, one, mayLink, redraw) {
  const link = { directory: one.directory, id: one.id, scim: one.source === "scim" };
  const name = [one.login, one.address !== one.login && one.address].filter(Boolean).join(", ");
  const sentence = t("{name} may be the owner of this account. Check the ID {id} in {directory} before you decide.", {
    name,
    id: one.id,
    directory: one.directory,
  });
  const id = field(t("User ID for the new account"), { name: "user", required: true });
  return [
    make("p", { className: "problem" }, `${sentence} ${doubts()[one.doubt] ?? ""}`),
    mayLink &&
      make(
        "div",
        { className: "row" },
        linking(t("Same person: link"), app, () => [user, link], [warning()], redraw),
        linking(
          t("Different person: create account"),
          app,
          (values) => [values.user, { ...link, new: true }],
          [id],
          redraw,
        ),
      ),
  ];
}

/** @param {Whose} whose @param {boolean} hasScim @param {Redraw} redraw */
function unlinking({ app, user, at }, hasScim, redraw) {
  const verb = t("Unlink");
  const form = deed(
    {
      verb,
      danger: true,
      run: ({ scim }) => ask("POST", `${at}/identities/unlink`, { scim: Boolean(scim) }),
      command: ({ scim }) => `campanile identity unlink --app ${app} ${quoted(user)}${scim ? " --scim" : ""}`,
    },
    [
      make("p", null, t("The directory user loses access to this account, and is logged out.")),
      hasScim && field(t("Also unlink from SCIM"), { name: "scim", type: "checkbox" }),
    ],
    redraw,
  );
  return dialogButton(verb, form);
}

/** @param {Whose} whose @param {Redraw} redraw */
function joining({ app, user, at }, redraw) {
  const verb = t("Merge into another account");
  const form = deed(
    {
      verb,
      run: async ({ into }) => ask("POST", `${at}/identities/join`, { into: (await onePerson(app, into)).user }),
      command: ({ into }) => `campanile identity join --app ${app} ${quoted(user)} --into ${quoted(into)}`,
    },
    [
      make(
        "p",
        null,
        t("For an empty account created by mistake. Its identities move to the other account, and it is deactivated."),
      ),
      field(t("Account to keep"), { name: "into", required: true }, t("Name, email or user ID")),
    ],
    redraw,
  );
  return dialogButton(verb, form);
}

/** @param {Whose} whose @param {{ directory?: string, identities: any[], waiting: any[] }} account @param {Redraw} redraw */
export function identities(whose, account, redraw) {
  const mayLink = may("POST", "/apps/{app}/users/{user}/identities/link");
  const rows = account.identities.map((one) => [
    `${account.directory} · ${one.scim ? "SCIM" : t("Login")}`,
    make("code", null, one.id),
    one.login,
    reasons()[one.linked_by] ?? t("An earlier version"),
  ]);
  const fields = [
    warning(),
    field(t("Directory"), { name: "directory", required: true, value: account.directory ?? "" }),
    field(t("ID in the directory"), { name: "id", required: true }),
  ];
  /** @type {(values: Record<string, string>) => [string, Link]} */
  const typed = ({ directory, id }) => [whose.user, { directory: directory.trim(), id: id.trim(), scim: false }];
  const hasScim = account.identities.some((one) => one.scim);
  return section(
    t("Single sign-on and directory identities"),
    rows.length
      ? table(
          t("Single sign-on and directory identities"),
          [t("Directory"), t("ID in the directory"), t("Name"), t("Linked by")],
          rows,
        )
      : make("p", { className: "faint" }, t("Not linked to a directory or single sign-on.")),
    ...account.waiting.flatMap((one) => waiting(whose, one, mayLink, redraw)),
    mayLink && linking(t("Link a single sign-on identity"), whose.app, typed, fields, redraw),
    rows.length > 0 && may("POST", "/apps/{app}/users/{user}/identities/unlink") && unlinking(whose, hasScim, redraw),
    rows.length > 0 && mayLink && joining(whose, redraw),
  );
}

/** It reads all accounts of an app, so it runs on request. @param {string} app */
export function inDoubt(app) {
  const found = make("div", { "aria-live": "polite" });
  /** @param {{ kind: string, other?: string }} concern */
  function why({ kind, other = "" }) {
    if (kind === "twin") return [t("Same email or login name as"), " ", personLabel(app, { user: other })];
    return kind === "waiting"
      ? t("A directory user is waiting to be linked.")
      : t("An earlier version linked it by name only.");
  }
  async function run() {
    const concerns = await get(`/apps/${part(app)}/identity-check`);
    const rows = concerns.map((/** @type {any} */ one) => [
      personLabel(app, { user: one.user, name: one.name }),
      why(one.concern),
    ]);
    found.replaceChildren(
      rows.length
        ? table(t("Possible duplicates"), [t("Person"), t("Reason")], rows)
        : make("p", null, t("No possible duplicates found.")),
    );
  }
  return section(
    t("Possible duplicates"),
    deed({ verb: t("Find duplicates"), plain: true, run }, [
      make("p", null, t("Finds accounts that may belong to the same person in a directory or single sign-on.")),
    ]),
    found,
  );
}
