// One person: the account and its devices, name and mail address, groups, and who has looked at the data.

import { ask, get, may, part, Refusal } from "../api.js";
import { blocksOf } from "../blocks.js";
import { badge, make, section, table } from "../dom.js";
import { resetFactors } from "../factor.js";
import { command, deed, field, fold, quoted } from "../forms.js";
import { gapWarnings } from "../logs/gaps.js";
import { ago, t, time } from "../words.js";
import { erasure } from "./erasure.js";
import { identities } from "./identities.js";
import { isWaitingCopy, named, standing } from "./requests.js";

/** @typedef {() => Promise<void>} Redraw */
/** @typedef {{ app: string, user: string, at: string }} Whose */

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

/** @param {any} answer Of a reset. */
export const firstPassword = ({ password, until_ms, link }) =>
  make(
    "div",
    { className: "secret" },
    make("p", null, t("The first password. It is shown this once, and good until {time}:", { time: time(until_ms) })),
    command(password, t("Copy")),
    link && make("p", null, t("Or this link, with which the person chooses a password at once:")),
    link && command(link, t("Copy")),
  );

/** The first password is shown this once. @param {Whose} whose @param {any} account */
function reset({ at, app, user }, account) {
  const shown = make("div", { "aria-live": "polite" });
  const byMail = account.has_mail_address && field(t("Send the link by mail, too"), { name: "mail", type: "checkbox" });
  const form = deed(
    {
      verb: t("Reset the password"),
      run: ({ mail }) => ask("POST", `${at}/password/reset`, mail ? { mail: true } : {}),
      command: () => `campanile user reset --app ${app} ${quoted(user)}`,
      empties: true,
    },
    [
      make("p", null, t("Every session ends. The person gets a first password, and has to choose a new one with it.")),
      byMail,
    ],
    // Staff who may not read messages gets no password.
    (/** @type {any} */ result) =>
      shown.replaceChildren(
        result.password
          ? firstPassword(result)
          : make("p", null, result.mail_problem ?? t("The link was sent by mail.")),
      ),
  );
  return fold(t("Reset the password"), form, shown);
}

/** @param {Whose} whose @param {any} account @param {Redraw} redraw */
function logins(whose, account, redraw) {
  const act = (/** @type {string} */ verb, /** @type {string} */ path, /** @type {string} */ words) =>
    deed(
      {
        verb,
        run: () => ask("POST", `${whose.at}/${path}`, {}),
        command: () => `campanile user ${path} --app ${whose.app} ${quoted(whose.user)}`,
      },
      [make("p", null, words)],
      redraw,
    );
  const change = account.active
    ? act(
        t("Deactivate"),
        "deactivate",
        t("The person cannot log in any more, and every session ends. Messages and groups stay."),
      )
    : act(t("Activate"), "activate", t("The person can log in again."));
  return [
    !account.directory && mayUser("POST", "/password/reset") && reset(whose, account),
    mayUser("POST", "/revoke-logins") &&
      fold(
        t("Log out everywhere"),
        act(
          t("Log out everywhere"),
          "revoke-logins",
          t("Every session ends on all devices. The person can log in again."),
        ),
      ),
    mayUser("POST", "/deactivate") && fold(account.active ? t("Deactivate") : t("Activate"), change),
  ];
}

/** @param {Whose} whose @param {any} factors @param {Redraw} redraw */
function secondFactor({ at, app, user }, factors, redraw) {
  if (!factors?.code && !factors?.passkeys.length) return [];
  const line = `campanile user reset-factors --app ${app} ${quoted(user)}`;
  return [
    make("p", null, t("This person has a second factor.")),
    mayUser("DELETE", "/factors") && resetFactors(`${at}/factors`, line, redraw),
  ];
}

/** @param {Whose} whose @param {any[]} all @param {Redraw} redraw */
function devices({ at }, all, redraw) {
  if (!all.length) return make("p", { className: "faint" }, t("No device has logged in yet."));
  const rows = all.map((device) => {
    const allow = deed(
      {
        verb: t("Let it in again"),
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
      [make("p", null, t("A lost device stays out until it is let in again."))],
      redraw,
    );
    return [
      [device.name || device.platform || device.id, make("small", null, ` ${device.id}`)],
      device.logged_out
        ? badge(t("logged out"), "warn")
        : device.online
          ? badge(t("connected"), "good")
          : t("not connected"),
      device.place ?? "",
      ago(device.last_login_ms),
      device.logged_out
        ? mayUser("POST", "/allow-device") && fold(t("Let it in again"), allow)
        : mayUser("POST", "/revoke-logins") && fold(t("Log out"), end),
    ];
  });
  return table(t("Devices"), [t("Device"), t("State"), t("Where"), t("Last login"), ""], rows);
}

/** @param {Whose} whose @param {any} account @param {any} profile @param {Redraw} redraw */
function details({ at }, account, profile, redraw) {
  if (!mayUser("PUT", "/profile")) return null;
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
        t("Mail address"),
        { name: "address", type: "email", maxLength: 254 },
        account.has_mail_address
          ? t("There is one, which the console does not show. A new one replaces it, and an empty one deletes it.")
          : t("There is none yet."),
      ),
    ],
    redraw,
  );
  const picture = deed(
    {
      verb: t("Remove the picture"),
      run: () => ask("PUT", `${at}/profile`, { ...profile, avatar: "" }),
      command: () => `PUT /v1${at}/profile`,
      done: t("Saved"),
    },
    [],
    redraw,
  );
  return section(
    t("Name and mail address"),
    fold(t("Correct the name"), name),
    fold(t("Change the mail address"), mail),
    Boolean(profile?.avatar) && fold(t("Remove the picture"), picture),
  );
}

/** @param {Whose} whose @param {any[]} all */
function groups({ app }, all) {
  const open = all.filter(({ dissolved }) => !dissolved);
  if (!open.length) return section(t("Groups"), make("p", { className: "faint" }, t("The person is in no group.")));
  const owned = open.filter(({ role }) => role === "owner");
  const rows = [...owned, ...open.filter(({ role }) => role !== "owner")].map((group) => [
    make("a", { href: `#/groups/${part(app)}/${group.group}` }, group.name),
    group.role === "owner" ? badge(t("owner"), "warn") : t(group.role),
    String(group.members),
  ]);
  return section(
    t("Groups"),
    owned.length > 0 && make("p", null, t("When a user leaves, give the groups they own to other members.")),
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
    t("Who has looked at this person's data"),
    ...gapWarnings(gaps),
    rows.length
      ? table(t("Who has looked"), [t("When"), t("Who"), t("What"), t("Why")], rows)
      : make("p", { className: "faint" }, gaps.length ? t("Nothing was found.") : t("No staff member has.")),
    reads.length > READS_SHOWN && make("p", { className: "faint" }, t("There are more.")),
  );
}

/** @param {any} state @param {any[]} asked @param {any[]} open Of all users. @param {Whose} whose */
function data(state, asked, open, { app, user }) {
  const rows = asked.map((/** @type {any} */ one) => [
    named(one.right),
    standing(
      one,
      open.some((due) => due.user === user && due.request === one.request),
    ),
    time(one.steps[0]?.time_ms ?? one.due_ms),
  ]);
  return section(
    t("Requests and erasure"),
    rows.length > 0 && table(t("Requests"), [t("What"), t("State"), t("Since")], rows),
    state && erasure(state, app, user),
  );
}

/** @param {string} app @param {string} user @param {Redraw} redraw */
export async function person(app, user, redraw) {
  const whose = { app, user, at: `/apps/${part(app)}/users/${part(user)}` };
  const of = `${part(app)}/${part(user)}`;
  const account = await optional(true, whose.at);
  const there = Boolean(account);
  const [linked, factors, profile, known, joined, held, looked, state, asked] = await Promise.all([
    optional(there && mayUser("GET", "/identities"), `${whose.at}/identities`),
    optional(there && mayUser("GET", "/factors"), `${whose.at}/factors`),
    optional(there && mayUser("GET", "/profile"), `${whose.at}/profile`),
    optional(there && mayUser("GET", "/devices"), `${whose.at}/devices`),
    optional(there && mayUser("GET", "/groups"), `${whose.at}/groups`),
    optional(may("GET", "/containments"), "/containments"),
    optional(may("GET", "/privacy/readers/{app}/{user}"), `/privacy/readers/${of}`),
    optional(may("GET", "/privacy/erasures/{app}/{user}"), `/privacy/erasures/${of}`),
    optional(may("GET", "/privacy/requests/{app}/{user}"), `/privacy/requests/${of}`),
  ]);
  // A copy that waits is among the open requests only while it is paused.
  const open = asked?.some(isWaitingCopy) ? await get(`/privacy/requests?app=${part(app)}`) : [];
  const title = make(
    "div",
    { className: "title" },
    make("h1", null, account?.name ?? user),
    account && badge(account.active ? t("active") : t("deactivated"), account.active ? "good" : "warn"),
  );
  const seen = account?.last_seen_ms ? t("last seen {ago}", { ago: ago(account.last_seen_ms) }) : "";
  const facts = [user, app, account ? seen : t("There is no such account.")].filter(Boolean).join(" · ");
  const logs = may("GET", "/security/records") && make("a", { href: `#/logs/user/${of}` }, t("What the logs have"));
  return [
    make("a", { href: "#/people" }, t("All people")),
    title,
    make("p", { className: "faint" }, facts),
    logs,
    held && blocksOf(held, ({ app: its, user: whom }) => its === app && whom === user, `account_locked/${of}`, redraw),
    account && section(t("Login"), secondFactor(whose, factors, redraw), ...logins(whose, account, redraw).flat()),
    linked && identities(whose, linked, redraw),
    known && section(t("Devices"), devices(whose, known.devices, redraw)),
    account && details(whose, account, profile, redraw),
    joined && groups(whose, joined.groups),
    looked && readers(looked),
    (state || asked) && data(state, asked ?? [], open, whose),
  ].filter((one) => one instanceof Node);
}
