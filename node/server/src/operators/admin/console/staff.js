// Accounts of those who keep the service.

import { ask, get, may, who } from "./api.js";
import { dialogButton, primary } from "./dialog.js";
import { badge, header, make, section, table } from "./dom.js";
import { requiredRoles, resetFactors } from "./factor.js";
import { command, deed, field, quoted } from "./forms.js";
import { ago, t, time } from "./words.js";

export const title = () => t("Staff");
/** @type {[string, string]} */
export const needs = ["GET", "/staff"];

/** @type {[string, string][]} */
const ROLES = [
  ["operator", "Nodes, shards, backups and apps. No personal data."],
  ["security", "Incidents, detection rules and restrictions."],
  ["privacy", "Data requests and message retention."],
  ["auditor", "Read-only access, for audits."],
  ["app_admin", "One app: its users, reported messages, keys and settings."],
];
const DAY_MS = 86_400_000;

const ACCOUNT_NAME = /^[a-z0-9][a-z0-9._-]*$/;

/** `ines.novak` for "Inés Novak". @param {string} typed */
const accountName = (typed) =>
  typed
    .trim()
    .normalize("NFKD")
    .replace(/[\p{M}'’]/gu, "")
    .toLowerCase()
    .replace(/\s+/g, ".");

/** @param {string} typed */
function checkedName(typed) {
  const name = accountName(typed);
  if (ACCOUNT_NAME.test(name)) return name;
  throw new Error(t("Write the name with the letters a to z, digits, dots or dashes, such as “ines.novak”."));
}

/** @param {string[]} _rest @param {() => Promise<void>} redraw */
export async function draw(_rest, redraw) {
  const [all, policy] = await Promise.all([get("/staff"), get("/security/factors")]);
  const rows = all.map((/** @type {import("./api.js").Account} */ one) => {
    const revoke = {
      verb: t("Revoke"),
      danger: true,
      run: () => ask("DELETE", `/staff/${one.name}`),
      command: () => `campanile staff revoke ${one.name}`,
    };
    const remains = make("p", null, t("Its keys and webhooks keep working. Review them under Access."));
    const showRemains = async () => {
      const { entries } = await get("/access");
      const isLeft = (/** @type {any} */ entry) => entry.owner === one.name && entry.state === "owner_left";
      if (entries.some(isLeft)) location.hash = "#/access";
      else await redraw();
    };
    const hasFactor = policy.enrolled.includes(one.name);
    const mayReset = hasFactor && one.name !== who().name && may("DELETE", "/staff/{name}/factors");
    const reset = () => resetFactors(`/staff/${one.name}/factors`, `campanile staff factor reset ${one.name}`, redraw);
    return [
      one.name,
      make(
        "div",
        { className: "row" },
        one.roles.map((role) => badge(t(role))),
        one.app,
      ),
      one.seen_ms ? ago(one.seen_ms) : t("never"),
      one.expires_ms < Date.now() ? badge(t("expired"), "warn") : time(one.expires_ms),
      hasFactor ? [badge(t("enabled"), "good"), mayReset && reset()] : t("Off"),
      may("DELETE", "/staff/{name}") && dialogButton(t("Revoke"), deed(revoke, [remains], showRemains)),
    ];
  });
  const made = make("div", { "aria-live": "polite" });
  const ofApp = field(t("App to administer"), { name: "of_app", value: "main" });
  ofApp.hidden = true;
  const add = deed(
    {
      verb: t("Create account"),
      run: ({ name, of_app, days, ...roles }) =>
        ask("POST", "/staff", {
          name: checkedName(name),
          roles: ROLES.map(([role]) => role).filter((role) => roles[role]),
          lifetime_ms: Number(days) * DAY_MS,
          ...(roles.app_admin ? { of_app } : {}),
        }),
      command: ({ name, of_app, days, ...roles }) =>
        `campanile staff add ${quoted(accountName(name) || "NAME")} ${ROLES.filter(([role]) => roles[role])
          .map(([role]) => `--role ${role}`)
          .join(" ")}${roles.app_admin ? ` --app ${of_app}` : ""} --valid ${days}d`,
    },
    [
      make(
        "p",
        null,
        t(
          "Give each person their own account, so that the audit log shows who did what, and two-person approvals work.",
        ),
      ),
      make(
        "div",
        { className: "side" },
        field(t("Name"), { name: "name", required: true }, t("“Ines Novak” becomes the account ines.novak.")),
        field(t("Expires after (days)"), { name: "days", type: "number", min: 1, max: 365, value: 90 }),
      ),
      ...ROLES.map(([role, about]) => field(t(role), { name: role, type: "checkbox" }, t(about))),
      ofApp,
    ],
    async (result) => {
      const { name, token } = /** @type {{ name: string, token: string }} */ (result);
      await redraw();
      const shown = document.getElementById("made");
      shown?.replaceChildren(
        make(
          "p",
          { className: "secret" },
          t("The token for {name} is shown only once:", { name }),
          " ",
          make("code", null, token),
        ),
        make("p", null, t("Or log in with this link:")),
        command(`${location.origin}/#token=${token}`, t("Copy")),
      );
      shown?.scrollIntoView({ block: "center" });
    },
  );
  add.addEventListener("input", () => {
    ofApp.hidden = !new FormData(add).has("app_admin");
  });
  made.id = "made";
  /** @type {Node[]} */
  const nodes = [
    header(title(), { actions: [may("POST", "/staff") && primary(dialogButton(t("Add staff member"), add))] }),
    made,
  ];
  nodes.push(
    section(
      t("Accounts"),
      rows.length
        ? table(
            t("Accounts"),
            [t("Name"), t("Roles"), t("Last seen"), t("Expires"), t("Two-factor authentication"), t("Actions")],
            rows,
          )
        : make("p", { className: "faint" }, t("No staff accounts yet, apart from root.")),
      !may("POST", "/staff") && make("p", { className: "faint" }, t("Only the root account can add staff.")),
    ),
  );
  const roles = ROLES.map(([role]) => role);
  return [...nodes, requiredRoles(policy, roles, redraw)];
}
