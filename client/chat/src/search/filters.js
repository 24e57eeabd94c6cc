// @ts-check
// The filters below the search field: person, conversation, time and files.

import { chooseConversation } from "../dialogs/choose-conversation.js";
import { show } from "../dialogs/dialogs.js";
import { peopleField } from "../dialogs/find-people.js";
import { icon, iconButton, make } from "../dom.js";
import { form } from "../forms.js";
import { locale, parts, t } from "../language.js";
import { isolated, marked } from "../people.js";
import { titleOf } from "../title-of.js";

/** @import { ChatClient, SearchQuery } from "@campanile/client" */
/** What a filter adds to the query, and what its button says then. @typedef {{ query: SearchQuery, label: any }} Filter */
/** @typedef {(filter: Filter) => void} Take */

/** @param {ChatClient} client @param {{ dialog: HTMLDialogElement, changed: () => void, end: () => void }} options */
export function makeFilters(client, { dialog, changed, end }) {
  /** @type {Map<HTMLElement, Filter>} */
  const chosen = new Map();
  /** @type {Map<HTMLElement, string>} */
  const names = new Map();

  /** @param {HTMLElement} chip @param {Filter} [filter] */
  function put(chip, filter) {
    if (filter) chosen.set(chip, filter);
    else chosen.delete(chip);
    chip.setAttribute("aria-pressed", `${Boolean(filter)}`);
    chip.replaceChildren(make("span", {}, filter?.label ?? names.get(chip)), filter ? icon("close") : "");
  }

  /** A press sets the filter, and the next one takes it away. @param {string} name @param {(take: Take) => void} choose */
  function makeChip(name, choose) {
    /** @param {Filter} [filter] */
    const take = (filter) => {
      dialog.close();
      put(chip, filter);
      changed();
    };
    const onclick = () => (chosen.has(chip) ? take() : choose(take));
    const chip = make("button", { className: "chip", type: "button", onclick });
    names.set(chip, name);
    put(chip);
    return chip;
  }

  /** @param {string} target @returns {Filter} */
  const inConversation = (target) => ({
    query: { target },
    label: parts("In {title}", { title: isolated(titleOf(client, target)) }),
  });
  const person = makeChip(t("Person"), (take) => choosePerson(client, dialog, take));
  const conversation = makeChip(t("Chat"), (take) =>
    chooseConversation(client, dialog, t("Messages in"), ({ id }) => take(inConversation(id))),
  );
  const time = makeChip(t("Date"), (take) => chooseDays(dialog, take));
  const files = makeChip(t("Files"), (take) => take({ query: { files: true }, label: t("Files") }));
  const node = make(
    "div",
    { className: "filters", role: "group", "aria-label": t("Filters"), hidden: true },
    make("div", {}, person, conversation, time, files),
    iconButton("close", t("End the search"), { onclick: end }),
  );

  return {
    node,
    isSet: () => chosen.size > 0,
    /** @returns {SearchQuery} */
    query: () => Object.assign({}, ...[...chosen.values()].map(({ query }) => query)),
    /** @param {string | undefined} id */
    narrowTo(id) {
      if (id) put(conversation, inConversation(id));
      changed();
    },
    clear() {
      for (const chip of names.keys()) put(chip);
      changed();
    },
  };
}

/** @param {string} label @param {() => void} onclick */
const quick = (label, onclick) => make("button", { className: "quiet", type: "button", onclick }, label);

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {Take} take */
function choosePerson(client, dialog, take) {
  const people = peopleField(client, {
    label: t("Person"),
    choose: (/** @type {import("../person-row.js").Person} */ { user, name, standing }) =>
      take({ query: { from: user }, label: parts("From {name}", { name: marked(isolated(name), standing) }) }),
  });
  const own = quick(t("From me"), () => take({ query: { from: client.user }, label: t("From me") }));
  show(dialog, t("Messages from"), people.nodes, make("div", { className: "buttons" }, own));
  people.field.focus();
}

/** When the day begins that is so many days after a date, in the user's zone. @param {Date} date */
const midnight = (date, days = 0) => new Date(date.getFullYear(), date.getMonth(), date.getDate() + days).getTime();

/** Both days belong to it. @param {string} first @param {string} last as date fields have them, or empty @returns {Filter} */
export function betweenDays(first, last) {
  // Without a time it would be a day of UTC.
  const [since, until] = (last && first > last ? [last, first] : [first, last]).map((day) =>
    day ? new Date(`${day}T12:00`) : undefined,
  );
  const query = { since: since && midnight(since), before: until && midnight(until, 1) };
  const format = new Intl.DateTimeFormat(locale, { dateStyle: "medium" });
  if (since && until) return { query, label: format.formatRange(since, until) };
  const day = format.format(since ?? until);
  return { query, label: since ? t("Since {day}", { day }) : t("Until {day}", { day }) };
}

/** @param {HTMLDialogElement} dialog @param {Take} take */
function chooseDays(dialog, take) {
  const recent = (/** @type {string} */ label, /** @type {number} */ days) =>
    quick(label, () => take({ query: { since: midnight(new Date(), 1 - days) }, label }));
  const [first, last] = [0, 1].map(() => make("input", { type: "date", min: "1970-01-02", max: "9999-12-31" }));
  const days = form(
    () => (first.value || last.value ? take(betweenDays(first.value, last.value)) : dialog.close()),
    t("Search"),
    make(
      "div",
      { className: "days" },
      make("label", {}, t("First day"), first),
      make("label", {}, t("Last day"), last),
    ),
  );
  const usual = [recent(t("Today"), 1), recent(t("Last 7 days"), 7), recent(t("Last 30 days"), 30)];
  show(dialog, t("Date"), make("div", { className: "buttons" }, usual), days);
  usual[0].focus();
}
