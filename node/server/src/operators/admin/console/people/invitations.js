// Links with which people make their own accounts.

import { ask, get, may, part } from "../api.js";
import { badge, make, section, table } from "../dom.js";
import { command, deed, field, fold, quoted } from "../forms.js";
import { groupChoice } from "../groups/choice.js";
import { number, t, time } from "../words.js";

const DAY_MS = 86_400_000;

/** @param {string} app @param {() => Promise<void>} changed */
function invite(app, changed) {
  const groups = groupChoice(app, t("Groups that they join"));
  const made = make("div", { "aria-live": "polite" });
  /** @param {Record<string, string>} values */
  async function run({ address, uses, days, limited, name }) {
    const mail = address.trim();
    const { link, expires_ms } = await ask("POST", `/apps/${part(app)}/invitations`, {
      ...(mail ? { mail_address: mail } : { uses: Number(uses) }),
      name: name.trim(),
      limited: Boolean(limited),
      groups: groups.chosen(),
      lifetime_ms: Number(days) * DAY_MS,
    });
    const until = time(expires_ms);
    const hint = mail
      ? t("The link was mailed to {mail}. It works until {until}.", { mail, until })
      : t("Pass this link on. It is shown this once, and works until {until}.", { until });
    made.prepend(make("div", { className: "secret" }, make("p", null, hint), command(link, t("Copy the link"))));
  }
  /** @param {Record<string, string>} values */
  const write = ({ address, uses, days, limited }) =>
    [
      `campanile invitation add --app ${app} --valid ${days}d`,
      address.trim() ? `--mail ${quoted(address.trim())}` : `--uses ${uses}`,
      ...(limited ? ["--limited"] : []),
      ...groups.chosen().map((id) => `--group ${id}`),
    ].join(" ");
  const form = deed(
    { verb: t("Make the invitation"), run, command: write },
    [
      make(
        "div",
        { className: "side" },
        field(t("Mail it to"), { name: "address", inputMode: "email" }, t("Optional. Then only this address gets in.")),
        field(t("Number of people"), { name: "uses", type: "number", min: 1, max: 1000, value: 1, required: true }),
        field(t("Days in which it works"), { name: "days", type: "number", min: 1, max: 90, value: 7, required: true }),
        field(t("Note for the list"), { name: "name" }, t("Optional")),
      ),
      field(
        t("For clients: limited accounts"),
        { name: "limited", type: "checkbox" },
        t("They find and reach only the members of their groups, and staff and bots."),
      ),
      groups.shown,
    ],
    changed,
  );
  return groups.loadWhenOpened(fold(t("Invite people"), form, made));
}

/** @param {string} app */
export async function invitations(app) {
  if (!may("GET", "/apps/{app}/invitations")) return undefined;
  const at = `/apps/${part(app)}/invitations`;
  const list = make("div", null);
  /** @param {any} one */
  function row({ invitation, name, by_mail, limited, uses, expires_ms }) {
    const revoke = {
      verb: t("Revoke the link"),
      danger: true,
      run: () => ask("DELETE", `${at}/${invitation}`),
      command: () => `campanile invitation revoke --app ${app} ${invitation}`,
    };
    return [
      make("span", null, name || t(by_mail ? "By mail" : "By link"), " ", limited && badge(t("limited"))),
      time(expires_ms),
      number(uses),
      fold(t("Revoke"), deed(revoke, [make("p", null, t("Those who have joined by it stay."))], showList)),
    ];
  }
  async function showList() {
    const rows = (await get(at)).invitations.map(row);
    const headings = [t("Name"), t("Until"), t("Uses left"), t("Actions")];
    list.replaceChildren(rows.length ? table(t("Invitations"), headings, rows) : "");
  }
  // Requests about personal data, on the same page, stay within reach if this fails.
  await showList().catch((error) => list.replaceChildren(make("p", { className: "problem" }, error.message)));
  return section(t("Invitations"), may("POST", "/apps/{app}/invitations") && invite(app, showList), list);
}
