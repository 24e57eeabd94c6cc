// @ts-check
// The filters below the search field: person, conversation, time and files.

import { makeAccessMarks } from "../dialogs/access-marks.js";
import { show } from "../dialogs/dialogs.js";
import { peopleField, targetOf } from "../dialogs/find-people.js";
import { icon, iconButton, make } from "../dom.js";
import { form } from "../forms.js";
import { locale, parts, t } from "../language.js";
import { isolated, marked } from "../people.js";
import { midnight } from "../schedule/times.js";
import { titleOf } from "../title-of.js";

/** @import { ChatClient, SearchQuery } from "@campanile/client" */
/** @import { Person } from "../person-row.js" */
/** @import { Word } from "./words.js" */
/** What a filter adds to the query, what its button says then, and the `words` if it was typed. @typedef {{ query: SearchQuery, label: any, words?: Word[] }} Filter */
/** @typedef {(filter: Filter) => void} Take */

/** @param {ChatClient} client @param {string} target @returns {Filter} */
export const inConversation = (client, target) => ({
  query: { target },
  label: parts("In {title}", { title: isolated(titleOf(client, target)) }),
});

/** @param {ChatClient} client @param {Person} person @returns {Filter} */
export const fromPerson = (client, { user, name, standing }) => ({
  query: { from: user },
  label: user === client.user ? t("From me") : parts("From {name}", { name: marked(isolated(name), standing) }),
});

/** @returns {Filter} */
export const withFiles = () => ({ query: { files: true }, label: t("Files") });

/**
 * `erase` takes words out of the search field.
 * @param {ChatClient} client @param {{ dialog: HTMLDialogElement, changed: () => void, erase: (words: Word[]) => void, end: () => void }} options
 */
export function makeFilters(client, { dialog, changed, erase, end }) {
  /** By the key of the chip. @type {Record<string, Filter>} */
  let chosen = {};
  /** They take the place of those that were chosen. @type {Record<string, Filter>} */
  let typed = {};
  /** @type {(() => void)[]} */
  const drawers = [];
  const all = () => ({ ...chosen, ...typed });

  /** A press sets the filter, and the next one takes it away. @param {string} key @param {string} name @param {(take: Take) => void} choose */
  function makeChip(key, name, choose) {
    /** @param {Filter} filter */
    function take(filter) {
      dialog.close();
      chosen[key] = filter;
      changed();
    }
    function onclick() {
      if (!all()[key]) return choose(take);
      erase(typed[key]?.words ?? []);
      delete chosen[key];
      changed();
    }
    const chip = make("button", { className: "chip", type: "button", onclick });
    /** @type {string | undefined} */
    let drawn;
    drawers.push(() => {
      const filter = all()[key];
      const now = JSON.stringify(filter?.query ?? {});
      if (now === drawn) return;
      drawn = now;
      chip.setAttribute("aria-pressed", `${Boolean(filter)}`);
      chip.replaceChildren(make("span", {}, filter?.label ?? name), filter ? icon("close") : "");
    });
    return chip;
  }

  const person = makeChip("person", t("Person"), (take) => choosePerson(client, dialog, take));
  const conversation = makeChip("conversation", t("Chat"), (take) => chooseConversation(client, dialog, take));
  const time = makeChip("time", t("Date"), (take) => chooseDays(dialog, take));
  const files = makeChip("files", t("Files"), (take) => take(withFiles()));
  const node = make(
    "div",
    { className: "filters", role: "group", "aria-label": t("Filters"), hidden: true },
    make("div", {}, person, conversation, time, files),
    iconButton("close", t("End the search"), { onclick: end }),
  );

  return {
    node,
    isSet: () => Object.keys(all()).length > 0,
    /** @returns {SearchQuery} */
    query: () => Object.assign({}, ...Object.values(all()).map(({ query }) => query)),
    /** @param {Record<string, Filter>} filters Those that the words in the field stand for. */
    draw(filters) {
      typed = filters;
      for (const draw of drawers) draw();
    },
    /** @param {string | undefined} id */
    narrowTo(id) {
      if (id) {
        erase(typed.conversation?.words ?? []);
        chosen.conversation = inConversation(client, id);
      }
      changed();
    },
    clear() {
      chosen = {};
      changed();
    },
  };
}

/** @param {string} label @param {() => void} onclick */
const quick = (label, onclick) => make("button", { className: "quiet", type: "button", onclick }, label);

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {Take} take */
function choosePerson(client, dialog, take) {
  const choose = (/** @type {Person} */ person) => take(fromPerson(client, person));
  const people = peopleField(client, { label: t("Person"), choose });
  const own = quick(t("From me"), () => choose({ user: client.user, name: "" }));
  show(dialog, t("Messages from"), people.nodes, make("div", { className: "buttons" }, own));
  people.field.focus();
}

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {Take} take */
function chooseConversation(client, dialog, take) {
  const picker = peopleField(client, {
    label: t("Search conversations"),
    conversations: { offers: () => true, marksOf: makeAccessMarks(client).marksOf },
    choose: (person) => take(inConversation(client, client.conversationId(targetOf(person)))),
  });
  show(dialog, t("Messages in"), picker.nodes);
  picker.field.focus();
}

/** Both days belong to it. @param {string} first @param {string} last as date fields have them, or empty @returns {Filter} */
export function betweenDays(first, last) {
  // Without a time it would be a day of UTC.
  const [since, until] = (last && first > last ? [last, first] : [first, last]).map((day) =>
    day ? new Date(`${day}T12:00`) : undefined,
  );
  const query = { since: since && midnight(since.getTime()), before: until && midnight(until.getTime(), 1) };
  const format = new Intl.DateTimeFormat(locale, { dateStyle: "medium" });
  if (since && until) return { query, label: format.formatRange(since, until) };
  const day = format.format(since ?? until);
  return { query, label: since ? t("Since {day}", { day }) : t("Until {day}", { day }) };
}

/** @param {HTMLDialogElement} dialog @param {Take} take */
function chooseDays(dialog, take) {
  const recent = (/** @type {string} */ label, /** @type {number} */ days) =>
    quick(label, () => take({ query: { since: midnight(Date.now(), 1 - days) }, label }));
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
