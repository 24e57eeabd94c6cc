// People: listing, finding and adding users, what people asked for about their data, and copies for staff and authorities.

import { get, may, scoped } from "./api.js";
import { setup } from "./apps/setup.js";
import { badge, make, section, table } from "./dom.js";
import { deed, field } from "./forms.js";
import { paged } from "./paging.js";
import { addPerson } from "./people/add.js";
import { copies } from "./people/copies.js";
import { appChoice, apps, findPeople, personLink } from "./people/find.js";
import { inDoubt } from "./people/identities.js";
import { invitations } from "./people/invitations.js";
import { person } from "./people/person.js";
import { requests } from "./people/requests.js";
import { addSpreadsheet } from "./people/spreadsheet.js";
import { ago, t } from "./words.js";

export const title = () => t("People");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/users"];

/** @param {string} app @param {import("./people/find.js").Found[]} users @param {string} none */
function list(app, users, none) {
  if (!users.length) return make("p", { className: "faint" }, none);
  const rows = users.map((one) => [
    personLink(app, one),
    one.active ? badge(t("active"), "good") : badge(t("deactivated"), "warn"),
    one.kind && one.kind !== "person" && t(one.kind),
    one.last_seen_ms ? ago(one.last_seen_ms) : "",
  ]);
  return table(t("People"), [t("Who"), t("State"), t("Kind"), t("Last seen")], rows);
}

/** All users page by page, or the best matches of a text. @param {string} app @param {string} text */
async function find(app, text) {
  if (text.trim()) {
    const { users, more } = await findPeople(app, text);
    return [
      list(app, users, t("No user was found.")),
      more ? make("p", { className: "faint" }, t("There are more. Enter more of the name.")) : "",
    ];
  }
  const read = async (/** @type {import("./people/find.js").Found | undefined} */ last) => {
    const { users, more } = await findPeople(app, "", undefined, last?.user);
    return { items: users, more };
  };
  return [await paged(read, (users) => list(app, users, t("There are no users yet.")))];
}

/** @param {string} app */
async function everybody(app) {
  const found = make("div", { "aria-live": "polite" });
  const show = async (text = "") => found.replaceChildren(...(await find(app, text)));
  const form = deed({ verb: t("Find"), run: ({ text }) => show(text) }, [
    field(t("Name, mail address or id"), { name: "text", type: "search" }),
  ]);
  form.className = "search";
  // Requests about personal data stay within reach while the list cannot be read.
  const showAll = () =>
    show().catch((error) => found.replaceChildren(make("p", { className: "problem" }, error.message)));
  const [steps, invited] = await Promise.all([setup(app), invitations(app), showAll()]);
  return [
    may("POST", "/apps/{app}/users/import") &&
      section(t("Add people"), addPerson(app, showAll), addSpreadsheet(app, showAll)),
    invited,
    section(t("Users"), form, found),
    ...steps,
  ];
}

/** @param {string[]} rest @param {() => Promise<void>} redraw */
export async function draw([app, user], redraw) {
  if (app && user) return person(app, user, redraw);
  const [all, open, disclosures] = await Promise.all([
    apps(),
    may("GET", "/privacy/requests") ? get(scoped("/privacy/requests")) : undefined,
    may("GET", "/disclosures") ? get("/disclosures") : undefined,
  ]);
  return [
    make("h1", null, t("People")),
    appChoice("people", all, app || all[0]),
    ...(await everybody(app || all[0])),
    may("GET", "/apps/{app}/identity-check") && inDoubt(all),
    open && section(t("Requests"), requests(open, redraw)),
    disclosures &&
      section(
        t("Copies for staff and authorities"),
        make("p", null, t("Staff cannot read messages. Two people together get a copy of what is needed.")),
        ...copies(disclosures, all, redraw),
      ),
  ].filter((one) => one instanceof Node);
}
