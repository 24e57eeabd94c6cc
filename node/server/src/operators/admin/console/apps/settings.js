// What an app's people may do, and for how long.

import { ask, part, who } from "../api.js";
import { make, section } from "../dom.js";
import { deed, field, quoted } from "../forms.js";
import { t } from "../words.js";

const HOUR_MS = 3_600_000;
const MIB = 1_048_576;

/**
 * One setting: a switch, unless it has `choices`, a `unit` or `isText`.
 * @typedef {object} AppSetting
 * @property {string} name In the API.
 * @property {string} label
 * @property {string} [hint]
 * @property {"team" | "files"} [within] The part of the settings that has it.
 * @property {string} [option] Of the command, if it is not the name.
 * @property {[string, string]} [words] The command's words for on and off.
 * @property {Record<string, string>} [choices]
 * @property {[number, string]} [unit] What the number counts in, and the command's suffix for that.
 * @property {number} [max] In that unit.
 * @property {number} [unlimited] The value that an empty field stands for.
 * @property {boolean} [isText]
 * @property {boolean} [isQuota] Nodes do not let an app's admin change it.
 */

/** @type {[number, string]} */
const COUNT = [1, ""];
/** @type {[number, string]} */
const HOURS = [HOUR_MS, "h"];
/** @type {[number, string]} */
const MEBIBYTES = [MIB, "MiB"];

/** @type {[string, AppSetting[]][]} */
const GROUPS = [
  [
    t("Chat page"),
    [
      {
        name: "team_layout",
        label: t("Use the team layout"),
        hint: t("A compact list with sections, and messages at full width."),
      },
      {
        name: "read_before_joining",
        label: t("Let people read public groups before joining"),
        hint: t("Only groups that show new members their full history."),
      },
      { name: "read_receipts", label: t("Show read receipts") },
    ],
  ],
  [
    t("People and contacts"),
    [
      { name: "directory", label: t("Let people find everyone by name, not only their contacts") },
      { name: "show_emails", within: "team", label: t("Show colleagues each other's email addresses") },
      {
        name: "direct_calls",
        within: "team",
        label: t("Connect colleagues' calls peer-to-peer, without a relay (reveals IP addresses)"),
      },
      {
        name: "members_add_guests",
        within: "team",
        label: t("Let any member add guests to a group, not only its admins"),
      },
      { name: "own_mail_address", label: t("Let people change their own email") },
      {
        name: "strangers",
        label: t("Who can start a direct message"),
        choices: { welcome: t("Everyone"), may_ask: t("Contacts (others can ask)"), refused: t("Only contacts") },
      },
      {
        name: "profiles_by",
        label: t("Who can edit profiles"),
        choices: { users: t("Users edit their own"), app: t("Only the app's backend") },
      },
    ],
  ],
  [
    t("Login"),
    [
      { name: "password_reset", label: t("Allow password reset by email") },
      { name: "require_factor", label: t("Require two-factor authentication for password logins") },
      {
        name: "login_policy",
        label: t("Devices per user"),
        choices: { several: t("Multiple"), one_per_platform: t("One per platform"), newest_wins: t("Only the newest") },
      },
      {
        name: "registration",
        label: t("Account creation for single sign-on, LDAP and token logins"),
        choices: { first_login: t("Automatic at first login"), app_only: t("Only the app's backend") },
      },
    ],
  ],
  [
    t("Editing and deleting"),
    [
      { name: "keep_messages", label: t("Prevent people from editing, deleting or expiring messages") },
      {
        name: "edit_window_ms",
        option: "edit-window",
        label: t("Time limit for editing messages (hours)"),
        unit: HOURS,
        max: 24,
      },
      {
        name: "recall_window_ms",
        option: "recall-window",
        label: t("Time limit for deleting messages (hours)"),
        unit: HOURS,
        max: 48,
      },
      {
        name: "cooling_off_ms",
        option: "cooling-off",
        label: t("Time to cancel an erasure (days)"),
        unit: [24 * HOUR_MS, ""],
        max: 15,
      },
      {
        name: "group_messages",
        label: t("When a user is erased: their group messages (sent from now on)"),
        choices: { erased: t("Delete"), unattributed: t("Keep without the name") },
      },
    ],
  ],
  [
    t("Limits"),
    [
      { name: "users_max", isQuota: true, label: t("Max users"), unit: COUNT, unlimited: 100_000_000 },
      { name: "groups_max", isQuota: true, label: t("Max groups"), unit: COUNT, unlimited: 10_000_000 },
      {
        name: "group_members_max",
        isQuota: true,
        label: t("Max members per group"),
        hint: t("Each kind of group also has its own limit."),
        unit: COUNT,
        unlimited: 100_000,
      },
      {
        name: "file_bytes",
        isQuota: true,
        within: "files",
        option: "file-size",
        label: t("Max file size (MiB)"),
        unit: MEBIBYTES,
      },
      {
        name: "user_bytes",
        isQuota: true,
        within: "files",
        option: "files-per-user",
        label: t("File storage per user (MiB)"),
        unit: MEBIBYTES,
      },
      {
        name: "app_bytes",
        isQuota: true,
        within: "files",
        option: "files-of-app",
        label: t("File storage in total (MiB)"),
        unit: MEBIBYTES,
        unlimited: 0,
      },
    ],
  ],
  [
    t("For developers"),
    [
      {
        name: "inbox",
        words: ["open", "closed"],
        label: t("Let people message the app's system account, which your backend answers"),
      },
      { name: "contacts_by_app", label: t("Only your backend decides who can message whom") },
      { name: "case_sensitive_ids", label: t("Allow user IDs that differ only in capital letters") },
      { name: "name", label: t("App name"), isText: true },
      {
        name: "messages_per_second",
        isQuota: true,
        label: t("Max messages per second on each node"),
        hint: t("With 0, the node's configuration applies."),
        unit: COUNT,
      },
    ],
  ],
];

/** @param {AppSetting} setting @param {any} value */
function input({ name, label, hint, choices, unit, max, unlimited, isText, isQuota }, value) {
  if (choices) return field(label, { name, options: Object.entries(choices), value }, hint);
  if (isText) return field(label, { name, required: true, value }, hint);
  if (!unit) return field(label, { name, type: "checkbox", checked: value }, hint);
  const empty = unlimited === undefined ? { required: true } : { placeholder: t("No limit") };
  const readOnly = Boolean(isQuota && who().account?.app);
  const shown = value === unlimited ? "" : value / unit[0];
  return field(
    label,
    { name, type: "number", min: 0, max, step: unit === COUNT ? 1 : "any", value: shown, readOnly, ...empty },
    readOnly ? t("Only an operator or the root account can change this.") : hint,
  );
}

/** The value for the API, and for the command. @param {AppSetting} setting @param {string} [typed] @returns {[unknown, string]} */
function parsed({ choices, unit, unlimited, isText, words = ["on", "off"] }, typed = "") {
  if (choices) return [typed, typed.replaceAll("_", "-")];
  if (isText) return [typed, quoted(typed)];
  if (!unit) return [Boolean(typed), words[typed ? 0 : 1]];
  return typed ? [Math.round(Number(typed) * unit[0]), `${typed}${unit[1]}`] : [unlimited, String(unlimited ?? 0)];
}

/** @param {any} app @param {boolean} hasTeam Whether this account may change `settings.team`. @param {() => Promise<void>} redraw */
export function settings(app, hasTeam, redraw) {
  const all = { name: app.name, ...app.settings };
  const now = (/** @type {AppSetting} */ { name, within }) => (within ? all[within] : all)[name] ?? false;
  const isOffered = (/** @type {AppSetting} */ { within }) => hasTeam || within !== "team";
  /** @param {Record<string, string>} values */
  const changed = (values) =>
    GROUPS.flatMap(([, group]) => group.filter(isOffered)).flatMap((setting) => {
      const { name, within, option = name.replaceAll("_", "-") } = setting;
      const [value, word] = parsed(setting, values[name]);
      const change = within ? { [within]: { [name]: value } } : { [name]: value };
      return value === now(setting) ? [] : [{ change, option: `--${option} ${word}` }];
    });
  const sections = GROUPS.map(([heading, group]) =>
    section(
      heading,
      make(
        "div",
        { className: "preferences" },
        group.filter(isOffered).map((one) => input(one, now(one))),
      ),
    ),
  );
  /** @param {Record<string, string>} values */
  async function run(values) {
    const changes = changed(values).map(({ change }) => change);
    if (changes.length) await ask("PATCH", `/apps/${part(app.app)}`, { changes });
  }
  /** @param {Record<string, string>} values */
  function command(values) {
    const options = changed(values).map(({ option }) => option);
    return `campanile app set ${app.app} ${options.join(" ") || "--help"}`;
  }
  const form = deed({ verb: t("Save"), run, command, done: t("Saved") }, sections, redraw);
  form.className = "page";
  return form;
}
