// Links with which people make their own accounts.

import { ask, get, may, part } from "../api.js";
import { badge, make, section, table } from "../dom.js";
import { command, deed, field, fold, quoted } from "../forms.js";
import { groupPicker } from "../picker.js";
import { number, t, time } from "../words.js";
import { groupLink, historyText, personLink } from "./find.js";

const DAY_MS = 86_400_000;

/** A node that cannot read groups now gives only their ids. @typedef {{ group: string, name?: string, history?: string }} OpenedGroup */

/**
 * Names the groups of an invitation, and what its newcomers can read in each.
 * @param {OpenedGroup[]} groups @param {(group: OpenedGroup) => Node} named
 */
function groupList(groups, named) {
  const item = (/** @type {OpenedGroup} */ one) =>
    make("li", null, named(one), " ", one.history && make("small", null, historyText({ history: one.history })));
  return make("ul", { "aria-label": t("Groups that they join") }, groups.map(item));
}

/** @param {string} app @param {() => Promise<void>} changed */
function invite(app, changed) {
  const groups = groupPicker(app, t("Groups that they join"));
  const made = make("div", { "aria-live": "polite" });
  /** @param {Record<string, string>} values */
  async function run({ address, uses, days, limited, name }) {
    const mail = address.trim();
    const { link, expires_ms, leads_into } = await ask("POST", `/apps/${part(app)}/invitations`, {
      ...(mail ? { mail_address: mail } : { uses: Number(uses) }),
      name: name.trim(),
      limited: Boolean(limited),
      groups: groups.ids(),
      lifetime_ms: Number(days) * DAY_MS,
    });
    const until = time(expires_ms);
    const hint = mail
      ? t("The link was mailed to {mail}. It works until {until}.", { mail, until })
      : t("Pass this link on. It is shown this once, and works until {until}.", { until });
    made.prepend(
      make(
        "div",
        { className: "secret" },
        make("p", null, hint),
        command(link, t("Copy the link")),
        make(
          "p",
          null,
          limited ? t("It makes limited accounts.") : t("It makes ordinary accounts."),
          " ",
          leads_into.length ? t("It leads into these groups:") : t("It leads into no group."),
        ),
        // A link would lead away from the secret, which is not shown again.
        leads_into.length > 0 && groupList(leads_into, ({ group, name }) => make("b", null, name ?? group)),
      ),
    );
  }
  /** @param {Record<string, string>} values */
  const write = ({ address, uses, days, limited }) =>
    [
      `campanile invitation add --app ${app} --valid ${days}d`,
      address.trim() ? `--mail ${quoted(address.trim())}` : `--uses ${uses}`,
      ...(limited ? ["--limited"] : []),
      ...groups.ids().map((id) => `--group ${id}`),
    ].join(" ");
  const form = deed(
    { verb: t("Make the invitation"), run, command: write, empties: true },
    [
      make(
        "div",
        { className: "side" },
        field(t("Mail it to"), { name: "address", inputMode: "email" }, t("Optional. Then only this address gets in.")),
        field(t("Number of people"), {
          name: "uses",
          type: "number",
          min: 1,
          max: 1000,
          defaultValue: 1,
          required: true,
        }),
        field(t("Days in which it works"), {
          name: "days",
          type: "number",
          min: 1,
          max: 90,
          defaultValue: 7,
          required: true,
        }),
        field(t("Note for the list"), { name: "name" }, t("Optional")),
      ),
      field(
        t("For clients: limited accounts"),
        { name: "limited", type: "checkbox" },
        t("They find and reach only the members of their groups, and staff and bots."),
      ),
      groups.element,
    ],
    changed,
  );
  return groups.folded(t("Invite people"), form, made);
}

/** @param {string} app @param {string[]} accounts */
function accountLinks(app, accounts) {
  const links = accounts.map((user) => make("li", null, personLink(app, { user })));
  return accounts.length > 0 && fold(number(accounts.length), make("ul", null, links));
}

/** The invitations, or the open ones that lead into one group. @param {string} app @param {string} [group] */
async function invitationList(app, group) {
  const at = `/apps/${part(app)}/invitations`;
  const list = make("div", null);
  /** @param {any} one */
  function row({ invitation, name, by_mail, limited, leads_into, uses, expires_ms, made_by, accounts = [] }) {
    const revoke = {
      verb: t("Revoke the link"),
      danger: true,
      run: () => ask("DELETE", `${at}/${invitation}`),
      command: () => `campanile invitation revoke --app ${app} ${invitation}`,
    };
    return [
      make("span", null, name || t(by_mail ? "By mail" : "By link"), " ", limited && badge(t("limited"))),
      leads_into.length ? groupList(leads_into, ({ group, name }) => groupLink(app, group, name)) : t("no group"),
      made_by,
      accountLinks(app, accounts),
      time(expires_ms),
      number(uses),
      fold(t("Revoke"), deed(revoke, [make("p", null, t("Those who have joined by it stay."))], showList)),
    ];
  }
  /** @param {any} one */
  function endedRow({ name, by_mail, made_by, accounts }) {
    return [
      name || t(by_mail ? "By mail" : "By link"),
      "",
      made_by,
      accountLinks(app, accounts),
      t("has ended"),
      "",
      "",
    ];
  }
  async function showList() {
    const isWanted = (/** @type {{ leads_into: OpenedGroup[] }} */ { leads_into }) =>
      !group || leads_into.some((one) => one.group === group);
    const { invitations, ended = [] } = await get(at);
    const rows = [...invitations.filter(isWanted).map(row), ...(group ? [] : ended.map(endedRow))];
    const headings = [t("Name"), t("Groups"), t("Made by"), t("Came by it"), t("Until"), t("Uses left"), t("Actions")];
    list.replaceChildren(rows.length ? table(t("Invitations"), headings, rows) : "");
  }
  // The rest of the page stays within reach if this fails.
  await showList().catch((error) => list.replaceChildren(make("p", { className: "problem" }, error.message)));
  return { list, showList };
}

/** For the page of a group. @param {string} app @param {string} group */
export async function invitationsInto(app, group) {
  if (!may("GET", "/apps/{app}/invitations")) return undefined;
  const { list } = await invitationList(app, group);
  return list.childElementCount > 0 && section(t("Invitations of new people"), list);
}

/** @param {string} app */
export async function invitations(app) {
  if (!may("GET", "/apps/{app}/invitations")) return undefined;
  const { list, showList } = await invitationList(app);
  return section(t("Invitations"), may("POST", "/apps/{app}/invitations") && invite(app, showList), list);
}
