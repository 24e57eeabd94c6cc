// People: listing, finding, inviting and adding them.

import { may } from "./api.js";
import { primary } from "./dialog.js";
import { badge, header, make, section, table } from "./dom.js";
import { deed, field } from "./forms.js";
import { paged } from "./paging.js";
import { addPerson } from "./people/add.js";
import { appChoice, apps, findPeople } from "./people/find.js";
import { firstLogin } from "./people/first-login.js";
import { inDoubt } from "./people/identities.js";
import { invitationList } from "./people/invitations.js";
import { inviteForm } from "./people/invite.js";
import { hasNotArrived, KINDS, lastSeen, personLabel } from "./people/label.js";
import { person } from "./people/person.js";
import { addSpreadsheet } from "./people/spreadsheet.js";
import * as setup from "./setup.js";
import { t } from "./words.js";

/** @typedef {import("./people/label.js").Person} Person */

export const title = () => t("People");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/users"];

/** @param {string} app @param {Person[]} users @param {string} none @param {(person: Person) => import("./dom.js").Child} action */
function list(app, users, none, action) {
  if (!users.length) return make("p", { className: "faint" }, none);
  const isHook = (/** @type {Person} */ { kind }) => Number(kind === "webhook");
  const rows = [...users]
    .sort((one, other) => isHook(one) - isHook(other))
    .map((one) => [
      personLabel(app, one, { address: false, marks: false }),
      one.mail_address,
      one.kind === "limited" ? badge(KINDS.limited, "warn") : KINDS[one.kind ?? "person"],
      one.active ? badge(t("active")) : badge(t("Deactivated"), "bad"),
      lastSeen(one),
      action(one),
    ]);
  return table(t("People"), [t("Name"), t("Email"), t("Role"), t("Status"), t("Last seen"), t("Actions")], rows);
}

/** @type {Record<string, [string, (person: Person) => boolean]>} */
const FILTERS = {
  all: [t("Everyone"), () => true],
  absent: [t("Never logged in"), (person) => hasNotArrived(person) && Boolean(person.active)],
  guests: [t("Guests"), ({ kind }) => kind === "limited"],
  deactivated: [t("Deactivated"), ({ active }) => !active],
};
const PAGE_USERS = 50;
/** Nodes do not filter, so one press reads up to this many pages. */
const FILTER_PAGES_MAX = 20;

/**
 * All users page by page, or the best matches of a text.
 * @param {string} app @param {string} text @param {string} filter @param {() => unknown} invited
 */
async function find(app, text, filter, invited) {
  /** "Show more" draws all rows again, and must not lose a password that was shown. @type {Map<string, HTMLElement | undefined>} */
  const actions = new Map();
  function action(/** @type {Person} */ person) {
    if (filter === "absent" && !actions.has(person.user)) actions.set(person.user, firstLogin(app, person, invited));
    return actions.get(person.user);
  }
  const [, isWanted] = FILTERS[filter];
  if (text.trim()) {
    const { users, more } = await findPeople(app, text);
    return [
      list(app, users.filter(isWanted), t("No people found."), action),
      more ? make("p", { className: "faint" }, t("There are more results. Refine your search.")) : "",
    ];
  }
  /** @type {Person[]} */
  const seen = [];
  async function read() {
    /** @type {Person[]} */
    const page = [];
    let more = true;
    for (let count = 0; more && count < FILTER_PAGES_MAX && page.filter(isWanted).length < PAGE_USERS; count++) {
      const found = await findPeople(app, "", PAGE_USERS, [...seen, ...page]);
      page.push(...found.users);
      more = found.more;
    }
    seen.push(...page);
    return { items: page.filter(isWanted), more };
  }
  return [
    await paged(read, (users) =>
      list(app, users, seen.length ? t("No people found.") : t("There are no users yet."), action),
    ),
  ];
}

/** @param {string[]} rest @param {() => Promise<void>} redraw */
export async function draw([chosen, user, wanted = ""], redraw) {
  if (chosen && user) return person(chosen, user, redraw);
  const all = await apps();
  const app = chosen || all[0];
  const found = make("div", { "aria-live": "polite" });
  /** @type {() => unknown} */
  const showInvitations = () => (invited ? invited.showList() : undefined);
  const show = async (text = "", filter = "all") =>
    found.replaceChildren(...(await find(app, text, filter, showInvitations)));
  const options = Object.entries(FILTERS).map(([name, [label]]) => [name, label]);
  const first = Object.hasOwn(FILTERS, wanted) ? wanted : "all";
  /** @type {HTMLFormElement} */
  const form = deed({ verb: t("Search"), plain: true, run: ({ text, filter }) => show(text, filter) }, [
    field(t("Name or email"), { name: "text", type: "search" }),
    field(t("Show"), { name: "filter", options, value: first, onchange: () => form.requestSubmit() }),
  ]);
  form.className = "search";
  // Invitations can be revoked while the list cannot be read.
  const showFirst = (/** @type {string} */ filter) =>
    show("", filter).catch((error) => found.replaceChildren(make("p", { className: "problem" }, error.message)));
  function showAll() {
    form.reset();
    return showFirst("all");
  }
  const [invited, firstSteps] = await Promise.all([
    may("GET", "/apps/{app}/invitations") && invitationList(app),
    setup.welcome(app),
    showFirst(first),
  ]);
  const inviting = invited && may("POST", "/apps/{app}/invitations") && inviteForm(app, invited.showList);
  const adding = may("POST", "/apps/{app}/users/import") ? [addSpreadsheet(app, showAll), addPerson(app, showAll)] : [];
  return [
    header(title(), { actions: [appChoice("people", all, app), ...adding, inviting && primary(inviting)] }),
    firstSteps,
    section(t("All people"), form, found),
    invited && section(t("Invitations"), invited.list),
    may("GET", "/apps/{app}/identity-check") && inDoubt(app),
  ].filter((one) => one instanceof Node);
}
