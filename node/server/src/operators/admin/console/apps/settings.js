// What an app's people may do, and for how long.

import { ask, part } from "../api.js";
import { make, section } from "../dom.js";
import { deed, field } from "../forms.js";
import { t } from "../words.js";

const HOUR_MS = 3_600_000;
const MIB = 1_048_576;

/**
 * Name of the setting, its question, and its choices, or what its number counts in.
 * @type {[string, string, [string, string][] | number, string][]}
 */
const SETTINGS = [
  [
    "login_policy",
    "Devices per user",
    [
      ["several", "Multiple"],
      ["one_per_platform", "One per platform"],
      ["newest_wins", "Only the newest"],
    ],
    "login-policy",
  ],
  [
    "registration",
    "Account creation for single sign-on, LDAP and token logins",
    [
      ["first_login", "Automatic at first login"],
      ["app_only", "Only the app's backend"],
    ],
    "registration",
  ],
  [
    "strangers",
    "Who can start a direct message",
    [
      ["welcome", "Everyone"],
      ["may_ask", "Contacts (others can ask)"],
      ["refused", "Only contacts"],
    ],
    "strangers",
  ],
  [
    "profiles_by",
    "Who can edit profiles",
    [
      ["users", "Users edit their own"],
      ["app", "Only the app's backend"],
    ],
    "profiles-by",
  ],
  [
    "group_messages",
    "When a user is erased: their group messages (sent from now on)",
    [
      ["erased", "Delete"],
      ["unattributed", "Keep without the name"],
    ],
    "group-messages",
  ],
  ["recall_window_ms", "Time limit for deleting messages (hours)", HOUR_MS, "recall-window"],
  ["edit_window_ms", "Time limit for editing messages (hours)", HOUR_MS, "edit-window"],
  ["users_max", "Max users", 1, "users-max"],
  ["groups_max", "Max groups", 1, "groups-max"],
  ["group_members_max", "Max members per group", 1, "group-members-max"],
];

/** Name, question, the command line's option, and its words for yes and no. @type {[string, string, string, string, string][]} */
const SWITCHES = [
  ["inbox", "Let people message the app's system account, which your backend answers", "inbox", "open", "closed"],
  ["directory", "Let people find everyone by name, not only their contacts", "directory", "on", "off"],
  ["read_receipts", "Show read receipts", "read-receipts", "on", "off"],
  ["own_mail_address", "Let people change their own email", "own-mail-address", "on", "off"],
  ["password_reset", "Allow password reset by email", "password-reset", "on", "off"],
  ["require_factor", "Require two-factor authentication for password logins", "require-factor", "on", "off"],
  ["contacts_by_app", "Only your backend decides who can message whom", "contacts-by-app", "on", "off"],
  ["keep_messages", "Prevent people from editing, deleting or expiring messages", "keep-messages", "on", "off"],
];

/** The same for `settings.team`. @type {typeof SWITCHES} */
const TEAM_SWITCHES = [
  ["show_emails", "Show colleagues each other's email addresses", "show-emails", "on", "off"],
  [
    "direct_calls",
    "Connect colleagues' calls peer-to-peer, without a relay (reveals IP addresses)",
    "direct-calls",
    "on",
    "off",
  ],
  [
    "members_add_guests",
    "Let any member add guests to a group, not only its admins",
    "members-add-guests",
    "on",
    "off",
  ],
];

/** @param {any} app @param {boolean} hasTeam Whether this account may change `settings.team`. @param {() => Promise<void>} redraw */
export function settings(app, hasTeam, redraw) {
  const now = { ...app.settings.team, ...app.settings };
  const offered = hasTeam ? [...TEAM_SWITCHES, ...SWITCHES] : SWITCHES;
  const inputs = SETTINGS.map(([name, question, how]) =>
    Array.isArray(how)
      ? field(t(question), { name, options: how.map(([value, words]) => [value, t(words)]), value: now[name] })
      : field(t(question), { name, type: "number", min: 0, value: now[name] / how }),
  );
  const switches = offered.map(([name, words]) => field(t(words), { name, type: "checkbox", checked: now[name] }));
  const file = field(t("Max file size (MiB)"), {
    name: "file",
    type: "number",
    min: 0,
    value: now.files.file_bytes / MIB,
  });
  /** @param {Record<string, string>} values */
  const changed = (values) => {
    /** @type {{ change: object, option: string }[]} */
    const all = [];
    for (const [name, , how, option] of SETTINGS) {
      const value = Array.isArray(how) ? values[name] : Math.round(Number(values[name]) * how);
      const shown = how === HOUR_MS ? `${values[name]}h` : String(value).replaceAll("_", "-");
      if (value !== now[name]) all.push({ change: { [name]: value }, option: `--${option} ${shown}` });
    }
    for (const [name, , option, on, off] of offered) {
      const isOn = Boolean(values[name]);
      const change = TEAM_SWITCHES.some(([one]) => one === name) ? { team: { [name]: isOn } } : { [name]: isOn };
      if (isOn !== Boolean(now[name])) all.push({ change, option: `--${option} ${isOn ? on : off}` });
    }
    const bytes = Math.round(Number(values.file) * MIB);
    if (bytes !== now.files.file_bytes)
      all.push({ change: { files: { file_bytes: bytes } }, option: `--file-size ${values.file}MiB` });
    return all;
  };
  const form = deed(
    {
      verb: t("Save"),
      run: (values) => {
        const changes = changed(values).map(({ change }) => change);
        return changes.length ? ask("PATCH", `/apps/${part(app.app)}`, { changes }) : Promise.resolve();
      },
      command: (values) =>
        `campanile app set ${app.app} ${
          changed(values)
            .map(({ option }) => option)
            .join(" ") || "--help"
        }`,
      done: t("Saved"),
    },
    [...switches, make("div", { className: "side" }, ...inputs, file)],
    redraw,
  );
  return section(t("Permissions and limits"), form);
}
