// Who did what: records of all nodes, in plain words. Whom they are about is opened for a reason, which is on record.

import { ask, get, isPerson, may, part } from "./api.js";
import { curve } from "./charts.js";
import { dialogButton } from "./dialog.js";
import { header, make, section, tell, timeline } from "./dom.js";
import { deed, field, quoted, reason } from "./forms.js";
import { mayRead, minutes } from "./history.js";
import { gapWarnings } from "./logs/gaps.js";
import { sentence } from "./logs/sentences.js";
import { appField, apps, onePerson } from "./people/find.js";
import { counted, number, t, time } from "./words.js";

export const title = () => t("Audit log");
/** @type {[string, string]} */
export const needs = ["GET", "/security/records"];

const HOUR_MS = 3_600_000;
/** @type {[string, string][]} */
const PERIODS = [
  [String(HOUR_MS), "Last hour"],
  [String(24 * HOUR_MS), "Last 24 hours"],
  [String(7 * 24 * HOUR_MS), "Last 7 days"],
  [String(30 * 24 * HOUR_MS), "Last 30 days"],
  ["0", "All time"],
];

/** @type {[string, string][]} */
const LOGS = [
  ["login", "Logins"],
  ["usage", "User activity"],
  ["admin", "Staff activity"],
  ["incident", "Security alerts"],
];

/** Fields of the search, by their names. @typedef {Record<string, string>} Filter */

/** What stands in a sentence and can be searched for: a click on it does. @param {any} event @returns {[string, Filter][]} */
function targets(event) {
  const visit = /** @type {any} */ (Object.values(event)[0])?.visit;
  const by = event.administration?.by;
  /** @type {[string | undefined, Filter][]} */
  const all = [
    [visit?.user && `${visit.user} (${visit.app})`, { user: visit?.user, app: visit?.app }],
    [visit?.ip === "0.0.0.0" ? undefined : visit?.ip, { ip: visit?.ip }],
    [by?.startsWith("staff ") ? by.slice(6) : undefined, { staff: by?.slice(6) }],
  ];
  return all.flatMap(([text, filter]) => (text ? [[text, filter]] : []));
}

/** A sentence with its targets as buttons. @param {string} text @param {[string, Filter][]} all @param {(filter: Filter) => void} search @returns {import("./dom.js").Child[]} */
function linked(text, all, search) {
  const found = all.map(([target, filter]) => ({ at: text.indexOf(target), target, filter }));
  const first = found.filter(({ at }) => at >= 0).sort((one, other) => one.at - other.at)[0];
  if (!first) return [text];
  const { at, target, filter } = first;
  const button = make(
    "button",
    { type: "button", className: "link", title: t("Search for this"), onclick: () => search(filter) },
    target,
  );
  const others = all.filter(([other]) => other !== target);
  return [text.slice(0, at), button, ...linked(text.slice(at + target.length), others, search)];
}

/** @param {{ records: any[], gaps: any[] }} found @param {(filter: Filter) => void} search */
function list({ records, gaps }, search) {
  // The service itself asks again and again whether logins are recorded.
  const real = records.filter(({ event }) => event.login?.visit.app !== "campanile");
  // A change has two records, from before and after it. The first one is news only if the second is missing.
  const isBegun = (/** @type {any} */ { event }) => event.administration?.result === "asked";
  const ended = new Set(real.filter((one) => !isBegun(one)).map(({ event }) => event.administration?.act));
  const news = real.filter((one) => !isBegun(one) || !ended.has(one.event.administration.act));
  const lines = news.map(({ time_ms, node, log, event }) => {
    const what = sentence(event);
    const kind = LOGS.find(([name]) => name === log)?.[1];
    const more = ` · ${t("node {node}", { node })}`;
    const badge =
      kind &&
      make(
        "button",
        { type: "button", className: "link faint", title: t("Search for this"), onclick: () => search({ log }) },
        t(kind),
      );
    return {
      at: time_ms,
      when: time(time_ms),
      what: `${what}${more}`,
      shown: [...linked(what, targets(event), search), more, badge ? " · " : "", badge],
    };
  });
  const found = lines.length ? timeline(lines) : make("p", { className: "faint" }, t("No results."));
  return [...gapWarnings(gaps), found];
}

/** A person who has no account any more, or never had one, is searched for by the id. @param {string} app @param {string} text */
async function idOf(app, text) {
  try {
    return (await onePerson(app, text)).user;
  } catch (error) {
    if (/^[!-~]+$/.test(text.trim())) return text.trim();
    throw error;
  }
}

/** @param {Record<string, string>} values */
async function query({ user, app, ip, staff, log, period, reason }) {
  const since = Number(period) ? Date.now() - Number(period) : 0;
  const person = user && (await idOf(app, user));
  const all = {
    ip: ip.trim(),
    staff: staff.trim(),
    log,
    reason,
    since_ms: String(since),
    limit: "200",
    ...(person ? { user: person, app } : {}),
  };
  const given = Object.entries(all).filter(([, value]) => value);
  return given.map(([name, value]) => `${name}=${part(value)}`).join("&");
}

/** @param {Record<string, string>} values */
const command = ({ user, app, ip, log, reason }) =>
  [
    "campanile audit search --config FILE",
    user && `--user ${quoted(user)} --app ${quoted(app || "main")}`,
    ip && `--ip ${ip}`,
    log && `--log ${log}`,
    reason && `--reason ${quoted(reason)}`,
  ]
    .filter(Boolean)
    .join(" ");

/** @param {string[]} all @param {Record<string, string>} chosen */
const fields = (all, chosen) => [
  make(
    "div",
    { className: "side" },
    field(t("Person"), { name: "user", value: chosen.user ?? "" }, t("Name, email or user ID")),
    appField(all, chosen.app),
    field(t("IP address"), { name: "ip", placeholder: "203.0.113.9" }),
    field(t("Staff member"), { name: "staff" }),
    field(t("Type"), { name: "log", options: [["", t("All")], ...LOGS.map(([log, words]) => [log, t(words)])] }),
    field(t("Period"), {
      name: "period",
      options: PERIODS.map(([ms, words]) => [ms, t(words)]),
      value: String(24 * HOUR_MS),
    }),
  ),
  field(
    t("Reason"),
    { name: "reason", maxLength: 300 },
    t("Required to see who the records are about. It is logged with your name."),
  ),
];

/** How many logins were refused of late. */
async function refusals() {
  if (!mayRead() || !may("GET", "/status")) return [];
  const { peers } = await get("/status");
  const past = await minutes(peers.map((/** @type {{ node: number }} */ peer) => peer.node));
  const all = past.map((minute) => minute.refused_logins);
  const last = all.slice(-60).reduce((sum, one) => sum + one, 0);
  const words = t("{n} in the last hour", { n: number(last) });
  const label = t("Recent failed logins");
  const figure = make(
    "div",
    null,
    make("dt", { className: "unseen" }, label),
    make("dd", null, words, curve(all, label)),
  );
  return [section(t("Failed logins"), make("dl", { className: "figures wide" }, figure))];
}

/** Lets a colleague read the records of more people. */
const agreement = () =>
  deed(
    {
      verb: t("Approve"),
      run: ({ reader, reason }) => ask("POST", "/security/log/agree", { reader: reader.trim(), reason }),
      command: ({ reader, reason }) =>
        `campanile audit agree ${quoted(reader || "NAME")} --reason ${quoted(reason || "WHY")}`,
      done: t("Your colleague has extended access on this node for an hour."),
      empties: true,
    },
    [field(t("Staff member"), { name: "reader", required: true }), reason()],
  );

/** @param {string[]} rest `user`, an app and a user, if a link names one. */
export async function draw([, app, user]) {
  const [all, newest, refused] = await Promise.all([apps(), get("/security/records?limit=50"), refusals()]);
  const found = make("div", { "aria-live": "polite" });
  const form = deed(
    {
      verb: t("Search"),
      run: async (values) => {
        const answer = await get(`/security/records?${await query(values)}`);
        found.replaceChildren(...list(answer, search));
        // Perhaps it was no id, but a part of a name.
        if (!answer.records.length && values.user) await onePerson(values.app, values.user);
        tell(counted(answer.records.length, "{n} record", "{n} records"));
      },
      command,
    },
    fields(all, { ...(app ? { app } : {}), ...(user ? { user } : {}) }),
  );
  /** What the reader clicked on is searched for, if there is a reason. @param {Filter} filter */
  function search(filter) {
    for (const [name, value] of Object.entries(filter)) {
      const input = form.elements.namedItem(name);
      if (input && "value" in input) input.value = value;
    }
    const reason = /** @type {HTMLInputElement} */ (form.elements.namedItem("reason"));
    const isPersonal = "user" in filter || "ip" in filter;
    if (isPersonal && !reason.value) reason.focus();
    else form.requestSubmit();
    form.scrollIntoView({ block: "nearest" });
  }
  form.className = "wide";
  found.replaceChildren(...list(newest, search));
  const nodes = [header(title()), section(t("Search"), form), section(t("Records"), found), ...refused];
  if (isPerson() && may("POST", "/security/log/agree")) {
    const about = t(
      "Each staff member can view the records of up to 100 people an hour. For more, a colleague must approve it in the console of the same node.",
    );
    nodes.push(section(t("Extended access"), make("p", null, about), dialogButton(t("Approve"), agreement())));
  }
  return nodes;
}
