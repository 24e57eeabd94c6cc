// The links with which people make their own accounts.

import { ask, get, may, part } from "../api.js";
import { dialogButton } from "../dialog.js";
import { badge, make, section, table } from "../dom.js";
import { deed, fold } from "../forms.js";
import { paged } from "../paging.js";
import { number, t, time } from "../words.js";
import { groupLink } from "./find.js";
import { groupList } from "./invite.js";
import { personLabel } from "./label.js";

/** @typedef {import("./invite.js").OpenedGroup} OpenedGroup */

const ACCOUNTS_AT_ONCE = 25;

/** Each search for a person is recorded, so there is none before the list is opened. @param {string} app @param {string[]} accounts */
function accountLinks(app, accounts) {
  if (!accounts.length) return null;
  const read = async (/** @type {string[]} */ { length }) => ({
    items: accounts.slice(length, length + ACCOUNTS_AT_ONCE),
    more: length + ACCOUNTS_AT_ONCE < accounts.length,
  });
  const draw = (/** @type {string[]} */ users) =>
    make(
      "ul",
      null,
      users.map((user) => make("li", null, personLabel(app, { user }))),
    );
  const shown = fold(number(accounts.length));
  shown.addEventListener("open", async () => shown.append(await paged(read, draw)), { once: true });
  return shown;
}

/** The invitations, or the open ones that lead into one group. @param {string} app @param {string} [group] */
export async function invitationList(app, group) {
  const at = `/apps/${part(app)}/invitations`;
  const list = make("div", null);
  /** @param {any} one */
  function row({ invitation, name, by_mail, limited, leads_into, uses, expires_ms, made_by, accounts = [] }) {
    const revoke = {
      verb: t("Revoke link"),
      danger: true,
      run: () => ask("DELETE", `${at}/${invitation}`),
      command: () => `campanile invitation revoke --app ${app} ${invitation}`,
    };
    return [
      make(
        "span",
        null,
        name || (by_mail ? t("Email invitation") : t("Invitation link")),
        " ",
        limited && badge(t("Guest"), "warn"),
      ),
      leads_into.length ? groupList(leads_into, ({ group, name }) => groupLink(app, group, name)) : t("None"),
      made_by,
      accountLinks(app, accounts),
      time(expires_ms),
      number(uses),
      may("DELETE", "/apps/{app}/invitations/{invitation}") &&
        dialogButton(
          t("Revoke"),
          deed(revoke, [make("p", null, t("People who have already joined keep their access."))], showList),
        ),
    ];
  }
  /** @param {any} one */
  function endedRow({ name, by_mail, made_by, accounts }) {
    return [
      name || (by_mail ? t("Email invitation") : t("Invitation link")),
      "",
      made_by,
      accountLinks(app, accounts),
      t("expired or used up"),
      "",
      "",
    ];
  }
  async function showList() {
    const isWanted = (/** @type {{ leads_into: OpenedGroup[] }} */ { leads_into }) =>
      !group || leads_into.some((one) => one.group === group);
    const { invitations, ended = [] } = await get(at);
    const rows = [...invitations.filter(isWanted).map(row), ...(group ? [] : ended.map(endedRow))];
    const headings = [
      t("Invitation"),
      t("Groups"),
      t("Created by"),
      t("Joined"),
      t("Expires"),
      t("Uses left"),
      t("Actions"),
    ];
    const none = group ? "" : make("p", { className: "faint" }, t("No pending invitations."));
    list.replaceChildren(rows.length ? table(t("Invitations"), headings, rows) : none);
  }
  // The rest of the page stays within reach if this fails.
  await showList().catch((error) => list.replaceChildren(make("p", { className: "problem" }, error.message)));
  return { list, showList };
}

/** For the page of a group. @param {string} app @param {string} group */
export async function invitationsInto(app, group) {
  if (!may("GET", "/apps/{app}/invitations")) return undefined;
  const { list } = await invitationList(app, group);
  return list.childElementCount > 0 && section(t("Invitations for new people"), list);
}
