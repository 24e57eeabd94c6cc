// One person: the account and its devices, name and mail address, groups, and who has looked at the data.

import { ask, get, lacksMailServer, may, part, Refusal } from "../api.js";
import { blocksOf } from "../blocks.js";
import { dialogButton, primary } from "../dialog.js";
import { badge, header, make, section, setting, table } from "../dom.js";
import { resetFactors } from "../factor.js";
import { deed, field } from "../forms.js";
import { gapWarnings } from "../logs/gaps.js";
import { said } from "../said.js";
import { ago, explained, listed, t, time } from "../words.js";
import { erasure } from "./erasure.js";
import { isDirect, memberCounter, roleOf } from "./find.js";
import { firstLogin, firstPassword } from "./first-login.js";
import { identities } from "./identities.js";
import { argumentOf, KINDS, lastSeen, personLabel } from "./label.js";
import { isWaitingCopy, named, standing } from "./requests.js";

/** @typedef {() => Promise<void>} Redraw */
/** @typedef {{ app: string, user: string, at: string, person: import("./label.js").Person }} Whose */

/** Number of readings that the page shows. */
const READS_SHOWN = 20;

/** Whether this account may do something about a user. @param {string} method @param {string} [what] */
const mayUser = (method, what = "") => may(method, `/apps/{app}/users/{user}${what}`);

/** What this account may not read, or what is not there, is left out. @param {boolean} isAllowed @param {string} path */
const optional = (isAllowed, path) =>
  isAllowed
    ? get(path).catch((error) => {
        if (error instanceof Refusal && error.status === 404) return undefined;
        throw error;
      })
    : undefined;

/** The first password is shown this once. @param {Whose} whose @param {any} account */
function reset({ at, app, person }, account) {
  const shown = make("div", { "aria-live": "polite" });
  const byMail =
    account.has_mail_address &&
    !lacksMailServer() &&
    field(t("Also email the person a link to choose a new password"), { name: "mail", type: "checkbox" });
  const form = deed(
    {
      verb: t("Reset password"),
      run: ({ mail }) => ask("POST", `${at}/password/reset`, mail ? { mail: true } : {}),
      command: ({ mail }) => `campanile user reset --app ${app} ${argumentOf(person)}${mail ? " --mail" : ""}`,
      empties: true,
    },
    [
      make(
        "p",
        null,
        t(
          "Logs the person out everywhere, and creates a temporary password that they must replace at their next login.",
        ),
      ),
      byMail,
    ],
    (/** @type {any} */ result) =>
      shown.replaceChildren(
        // Staff who may not read messages gets no password.
        result.password ? firstPassword(result) : "",
        result.mailed ? make("p", null, t("The link was sent by email.")) : "",
        result.mail_problem
          ? make("p", { className: "effects" }, explained(t("The email was not sent"), said(result.mail_problem)))
          : "",
      ),
  );
  return dialogButton(t("Reset password"), form, shown);
}

/** @param {Whose} whose @param {any} account @param {any[]} joined The person's groups. @param {Redraw} redraw */
function logins(whose, account, joined, redraw) {
  const owned = joined.filter((group) => group.role === "owner" && !group.dissolved && !isDirect(group));
  const ownership =
    owned.length > 0 &&
    t("This person stays the owner of these groups until you transfer them: {groups}", {
      groups: listed(owned.map(({ name }) => name)),
    });
  const act = (
    /** @type {string} */ verb,
    /** @type {string} */ path,
    /** @type {string} */ words,
    /** @type {string | false} */ warning = false,
  ) =>
    deed(
      {
        verb,
        run: () => ask("POST", `${whose.at}/${path}`, {}),
        command: () => `campanile user ${path} --app ${whose.app} ${argumentOf(whose.person)}`,
      },
      [make("p", null, words), warning && make("p", { className: "effects" }, warning)],
      redraw,
    );
  const change = account.active
    ? act(
        t("Deactivate"),
        "deactivate",
        t("Logs the person out everywhere, and blocks new logins. Their messages and groups are kept."),
        ownership,
      )
    : act(t("Reactivate"), "activate", t("The person can log in again."));
  return [
    !account.directory && mayUser("POST", "/password/reset") && reset(whose, account),
    mayUser("POST", "/revoke-logins") &&
      dialogButton(
        t("Log out everywhere"),
        act(t("Log out everywhere"), "revoke-logins", t("Logs the person out on all devices. They can log in again.")),
      ),
    mayUser("POST", "/deactivate") && dialogButton(account.active ? t("Deactivate") : t("Reactivate"), change),
  ];
}

/** @param {Whose} whose @param {any} factors @param {Redraw} redraw */
function secondFactor({ at, app, person }, factors, redraw) {
  const isOn = factors.code || factors.passkeys.length > 0;
  const line = `campanile user reset-factors --app ${app} ${argumentOf(person)}`;
  const action = isOn && mayUser("DELETE", "/factors") && resetFactors(`${at}/factors`, line, redraw);
  return setting(t("Two-factor authentication"), isOn ? t("On") : t("Off"), action);
}

/** @param {Whose} whose @param {string} now @param {Redraw} redraw */
function kindForm({ at, app, person }, now, redraw) {
  const hints = {
    person: t("Can find colleagues, and create and join groups."),
    limited: t("Sees only their groups and the members of those. They keep their present groups and roles."),
    staff: t("Can write to everyone, and is not filtered. This gives no access to the console."),
    bot: t("A program that can write to everyone, and is not filtered."),
  };
  const choices = Object.entries(hints).map(([value, hint]) =>
    field(KINDS[value], { type: "radio", name: "kind", value, checked: value === now }, hint),
  );
  return deed(
    {
      verb: t("Save"),
      run: ({ kind }) => ask("PUT", `${at}/kind`, { kind }),
      command: ({ kind }) => `campanile user kind --app ${app} ${argumentOf(person)} ${kind}`,
      done: t("Saved"),
    },
    [
      make("fieldset", { className: "stack" }, make("legend", { className: "unseen" }, t("Role")), choices),
      make("p", null, t("To make someone an admin or a moderator, the root account adds them under Staff.")),
    ],
    redraw,
  );
}

/** @param {Whose} whose @param {any[]} all @param {Redraw} redraw */
function devices({ at }, all, redraw) {
  if (!all.length)
    return make("p", { className: "faint" }, t("No devices yet. They appear here when this person logs in."));
  const rows = all.map((device) => {
    const allow = deed(
      {
        verb: t("Allow again"),
        run: () => ask("POST", `${at}/allow-device`, { device: device.id }),
        command: () => `POST /v1${at}/allow-device {"device": "${device.id}"}`,
      },
      [],
      redraw,
    );
    const end = deed(
      {
        verb: t("Log out"),
        run: () => ask("POST", `${at}/revoke-logins`, { device: device.id, keep_out: true }),
        command: () => `POST /v1${at}/revoke-logins {"device": "${device.id}", "keep_out": true}`,
      },
      [make("p", null, t("The device cannot log in until you allow it again."))],
      redraw,
    );
    return [
      [device.name || device.platform || device.id, make("small", null, ` ${device.id}`)],
      device.logged_out ? badge(t("logged out"), "warn") : device.online ? badge(t("online"), "good") : t("offline"),
      device.place ?? "",
      ago(device.last_login_ms),
      device.logged_out
        ? mayUser("POST", "/allow-device") && dialogButton(t("Allow again"), allow)
        : mayUser("POST", "/revoke-logins") && dialogButton(t("Log out"), end),
    ];
  });
  return table(t("Devices"), [t("Device"), t("Status"), t("Location"), t("Last login"), t("Actions")], rows);
}

/** @param {Whose} whose @param {any} account @param {any} profile @param {any} factors @param {Redraw} redraw */
function details(whose, account, profile, factors, redraw) {
  const { at } = whose;
  const mayEdit = mayUser("PUT", "/profile");
  const mayChangeKind = mayUser("PUT", "/kind") && account.kind !== "webhook";
  const name = deed(
    {
      verb: t("Save"),
      // Everything else in the profile stays as it is.
      run: ({ name }) => ask("PUT", `${at}/profile`, { ...profile, name }),
      command: () => `PUT /v1${at}/profile`,
      done: t("Saved"),
    },
    [field(t("Name"), { name: "name", value: profile?.name ?? "", maxLength: 128 })],
    redraw,
  );
  const mail = deed(
    {
      verb: t("Save"),
      run: ({ address }) => ask("PUT", `${at}/mail-address`, { address: address || null }),
      command: () => `PUT /v1${at}/mail-address`,
      done: t("Saved"),
    },
    [
      field(
        t("Email"),
        { name: "address", type: "email", maxLength: 254, value: account.mail_address ?? "" },
        t("Leave empty to remove it."),
      ),
    ],
    redraw,
  );
  const picture = deed(
    {
      verb: t("Remove profile picture"),
      run: () => ask("PUT", `${at}/profile`, { ...profile, avatar: "" }),
      command: () => `PUT /v1${at}/profile`,
      done: t("Saved"),
    },
    [],
    redraw,
  );
  return section(
    t("Profile"),
    setting(t("Name"), account.name || t("Not set"), mayEdit && dialogButton(t("Change name"), name)),
    setting(t("Email"), account.mail_address ?? t("Not set"), mayEdit && dialogButton(t("Change email"), mail)),
    setting(
      t("Role"),
      KINDS[account.kind],
      mayChangeKind && dialogButton(t("Change role"), kindForm(whose, account.kind, redraw)),
    ),
    mayEdit &&
      Boolean(profile?.avatar) &&
      setting(t("Profile picture"), "", dialogButton(t("Remove profile picture"), picture)),
    setting(t("Last seen"), lastSeen(account)),
    setting(t("Created"), time(account.created_ms)),
    factors && secondFactor(whose, factors, redraw),
  );
}

/** @param {Whose} whose @param {any[]} all */
async function groups({ app }, all) {
  const open = all.filter(({ dissolved }) => !dissolved);
  if (!open.length) return section(t("Groups"), make("p", { className: "faint" }, t("Not a member of any group.")));
  const count = await memberCounter(app);
  const owned = open.filter(({ role }) => role === "owner");
  const rows = [...owned, ...open.filter(({ role }) => role !== "owner")].map((group) => [
    make("a", { href: `#/groups/${part(app)}/${group.group}` }, group.name),
    roleOf(group),
    count(group),
  ]);
  return section(
    t("Groups"),
    owned.length > 0 && make("p", null, t("Before this person leaves, transfer the groups that they own.")),
    table(t("Groups"), [t("Group"), t("Role"), t("Members")], rows),
  );
}

/** @param {{ reads: any[], gaps: any[] }} found */
function readers({ reads, gaps }) {
  const rows = reads
    .slice(0, READS_SHOWN)
    .map((one) => [
      time(one.time_ms),
      one.by.startsWith("admin token") ? t("the root account") : one.by.replace(/^staff /, ""),
      t(one.verb),
      one.reason ?? "",
    ]);
  return section(
    t("Data access by staff"),
    ...gapWarnings(gaps),
    rows.length
      ? table(t("Data access by staff"), [t("Time"), t("Staff member"), t("Action"), t("Reason")], rows)
      : make("p", { className: "faint" }, gaps.length ? t("No results.") : t("No staff member has viewed it.")),
    reads.length > READS_SHOWN && make("p", { className: "faint" }, t("Older entries are not shown.")),
  );
}

/** @param {any} state @param {any[]} asked @param {any[]} open Of all users. @param {Whose} whose */
function data(state, asked, open, { app, user, person }) {
  const rows = asked.map((/** @type {any} */ one) => [
    named(one.right),
    standing(
      one,
      open.some((due) => due.user === user && due.request === one.request),
    ),
    time(one.steps[0]?.time_ms ?? one.due_ms),
  ]);
  return section(
    t("Data requests and erasure"),
    rows.length > 0 && table(t("Data requests"), [t("Request"), t("Status"), t("Created")], rows),
    state && erasure(state, app, person),
  );
}

/** @param {string} app @param {string} user @param {Redraw} redraw */
export async function person(app, user, redraw) {
  const at = `/apps/${part(app)}/users/${part(user)}`;
  const of = `${part(app)}/${part(user)}`;
  const account = await optional(true, at);
  const whose = { app, user, at, person: account ?? { user } };
  const there = Boolean(account);
  const [linked, factors, profile, known, joined, held, looked, state, asked] = await Promise.all([
    optional(there && mayUser("GET", "/identities"), `${at}/identities`),
    optional(there && mayUser("GET", "/factors"), `${at}/factors`),
    optional(there && mayUser("GET", "/profile"), `${at}/profile`),
    optional(there && mayUser("GET", "/devices"), `${at}/devices`),
    optional(there && mayUser("GET", "/groups"), `${at}/groups`),
    optional(may("GET", "/containments"), "/containments"),
    optional(may("GET", "/privacy/readers/{app}/{user}"), `/privacy/readers/${of}`),
    optional(may("GET", "/privacy/erasures/{app}/{user}"), `/privacy/erasures/${of}`),
    optional(may("GET", "/privacy/requests/{app}/{user}"), `/privacy/requests/${of}`),
  ]);
  // A copy that waits is among the open requests only while it is paused.
  const open = asked?.some(isWaitingCopy) ? await get(`/privacy/requests?app=${part(app)}`) : [];
  const title = account ? personLabel(app, account, { link: false, address: false }) : user;
  const facts = [
    explained(t("User ID"), user),
    explained(t("App"), app),
    ...(account ? [] : [t("Account not found.")]),
  ];
  const logs =
    may("GET", "/security/records") &&
    make("a", { className: "plain", href: `#/logs/user/${of}` }, t("View in audit log"));
  const first = account && firstLogin(app, account);
  return [
    header(title, {
      back: [`#/people/${part(app)}`, t("All people")],
      about: facts.join(" · "),
      actions: [
        logs,
        ...(account ? logins(whose, account, joined?.groups ?? [], redraw) : []),
        first && primary(first),
      ],
    }),
    account && details(whose, account, profile, factors, redraw),
    joined && (await groups(whose, joined.groups)),
    known && section(t("Devices"), devices(whose, known.devices, redraw)),
    linked && identities(whose, linked, redraw),
    held && blocksOf(held, ({ app: its, user: whom }) => its === app && whom === user, `account_locked/${of}`, redraw),
    looked && readers(looked),
    (state || asked) && data(state, asked ?? [], open, whose),
  ].filter((one) => one instanceof Node);
}
