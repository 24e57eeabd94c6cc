// People: listing, finding, inviting and adding them.

import { may } from "./api.js";
import { make, section, table } from "./dom.js";
import { deed, field } from "./forms.js";
import { paged } from "./paging.js";
import { addPerson } from "./people/add.js";
import { appChoice, apps, findPeople } from "./people/find.js";
import { inDoubt } from "./people/identities.js";
import { invitationList } from "./people/invitations.js";
import { inviteForm } from "./people/invite.js";
import { personLabel } from "./people/label.js";
import { person } from "./people/person.js";
import { addSpreadsheet } from "./people/spreadsheet.js";
import * as setup from "./setup.js";
import { ago, t } from "./words.js";

/** @typedef {import("./people/label.js").Person} Person */

export const title = () => t("People");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/users"];

/** @param {string} app @param {Person[]} users @param {...import("./dom.js").Child} none */
function list(app, users, ...none) {
  if (!users.length) return make("p", { className: "faint" }, ...none);
  const isHook = (/** @type {Person} */ { kind }) => Number(kind === "webhook");
  const rows = [...users]
    .sort((one, other) => isHook(one) - isHook(other))
    .map((one) => [
      personLabel(app, one, { address: false }),
      one.mail_address,
      one.last_seen_ms ? ago(one.last_seen_ms) : "",
    ]);
  return table(t("People"), [t("Name"), t("Email"), t("Last seen")], rows);
}

/** All users page by page, or the best matches of a text. @param {string} app @param {string} text */
async function find(app, text) {
  if (text.trim()) {
    const { users, more } = await findPeople(app, text);
    return [
      list(app, users, t("No people found.")),
      more ? make("p", { className: "faint" }, t("There are more results. Refine your search.")) : "",
    ];
  }
  const read = async (/** @type {Person[]} */ before) => {
    const { users, more } = await findPeople(app, "", undefined, before);
    return { items: users, more };
  };
  const start = may(...setup.needs) && setup.setupLink(app);
  return [await paged(read, (users) => list(app, users, t("There are no users yet."), " ", start))];
}

/** The list may be long, so a button above it leads to the form below it. @param {HTMLDetailsElement} inviting */
function shortcut(inviting) {
  const onclick = () => {
    inviting.open = true;
    inviting.querySelector("textarea")?.focus();
  };
  return make("button", { className: "main", onclick }, t("Invite people"));
}

/** @param {string[]} rest @param {() => Promise<void>} redraw */
export async function draw([chosen, user], redraw) {
  if (chosen && user) return person(chosen, user, redraw);
  const all = await apps();
  const app = chosen || all[0];
  const found = make("div", { "aria-live": "polite" });
  const show = async (text = "") => found.replaceChildren(...(await find(app, text)));
  const form = deed({ verb: t("Search"), run: ({ text }) => show(text) }, [
    field(t("Name or email"), { name: "text", type: "search" }),
  ]);
  form.className = "search";
  // Invitations can be revoked while the list cannot be read.
  const showAll = () =>
    show().catch((error) => found.replaceChildren(make("p", { className: "problem" }, error.message)));
  const [invited] = await Promise.all([may("GET", "/apps/{app}/invitations") && invitationList(app), showAll()]);
  const inviting = invited && may("POST", "/apps/{app}/invitations") && inviteForm(app, invited.showList);
  return [
    make("div", { className: "title" }, make("h1", null, title()), inviting && shortcut(inviting)),
    appChoice("people", all, app),
    section(t("All people"), form, found),
    may("POST", "/apps/{app}/users/import") &&
      section(t("Add people"), inviting, addPerson(app, showAll), addSpreadsheet(app, showAll)),
    invited && section(t("Invitations"), invited.list),
    may("GET", "/apps/{app}/identity-check") && inDoubt(app),
  ].filter((one) => one instanceof Node);
}
