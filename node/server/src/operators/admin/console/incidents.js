// All incidents, and ways to declare one and to report a vulnerability.

import { ask, get, may, scoped } from "./api.js";
import { dialogButton, primary } from "./dialog.js";
import { badge, header, make, section, table } from "./dom.js";
import { deed, field, oneEffect, quoted, reason } from "./forms.js";
import { reportVulnerability } from "./vulnerability.js";
import { ago, counted, explained, listed, number, span, t } from "./words.js";

export const title = () => t("Incidents");
/** @type {[string, string]} */
export const needs = ["GET", "/incidents"];
export const every = 5_000;

/** @type {Record<string, string>} */
const COLOURS = { I: "bad", II: "bad", III: "warn", IV: "" };
/** @type {Record<string, string>} */
export const LEVELS = {
  I: t("Level I (critical)"),
  II: t("Level II (high)"),
  III: t("Level III (medium)"),
  IV: t("Level IV (low)"),
};
/** @param {any} incident */
export const level = (incident) => badge(LEVELS[incident.level], COLOURS[incident.level]);

/** @type {[string, string][]} */
const CATEGORIES = [
  ["DS", "Data security"],
  ["NA", "Network attack"],
  ["MW", "Malware"],
  ["IC", "Illegal content"],
  ["EF", "Equipment failure"],
  ["VO", "Violation of operating rules"],
  ["HZ", "Security weakness"],
  ["AB", "Abnormal behaviour"],
  ["FM", "Force majeure"],
  ["OT", "Other"],
];

export const categories = () => CATEGORIES.map(([id, name]) => [id, t(name)]);

/** Its title, with the name of the vulnerability if it is about one. @param {any} incident */
export const titled = ({ title, advisory }) => (advisory ? `${t(title)} (${advisory})` : t(title));

/** What is due first: a duty or a decision. @param {any} incident */
function due(incident) {
  if (!incident.due_ms) return "";
  const left = incident.due_ms - Date.now();
  return left < 0 ? badge(t("overdue by {span}", { span: span(-left) }), "bad") : t("in {span}", { span: span(left) });
}

/** The first names, and how many there are. @param {string[]} first @param {number} count */
const some = (first, count) =>
  listed(first) + (count > first.length ? ` ${t("and {n} more", { n: number(count - first.length) })}` : "");

/** Whom an incident is about, in a few words. @param {any} incident */
export function about({ addresses = [], address_count, people = [], people_count, app }) {
  const parts = [
    address_count > 0 &&
      explained(counted(address_count, "{n} IP address", "{n} IP addresses"), some(addresses, address_count)),
    people_count > 0 &&
      explained(counted(people_count, "{n} account name", "{n} account names"), some(people, people_count)),
    app && t("app {app}", { app }),
  ];
  return parts.filter(Boolean).join(" · ");
}

/** The most urgent first, then the newest. @param {any} one @param {any} other */
export const byUrgency = (one, other) =>
  (one.due_ms ?? Number.MAX_SAFE_INTEGER) - (other.due_ms ?? Number.MAX_SAFE_INTEGER) || other.id - one.id;

/** Makes several incidents one. @param {any[]} open @param {() => Promise<void>} redraw */
function merge(open, redraw) {
  const boxes = open.map((incident) =>
    field(
      `${incident.id}: ${titled(incident)}`,
      { name: `incident-${incident.id}`, type: "checkbox" },
      about(incident),
    ),
  );
  const chosen = (/** @type {Record<string, string>} */ values) =>
    Object.keys(values)
      .filter((name) => name.startsWith("incident-"))
      .map((name) => Number(name.slice("incident-".length)))
      .sort((one, other) => one - other);
  const run = async (/** @type {Record<string, string>} */ values) => {
    const [into, ...incidents] = chosen(values);
    if (!incidents.length) throw new Error(t("Select at least two incidents."));
    return ask("POST", `/incidents/${into}/take`, { incidents, reason: values.reason });
  };
  const command = (/** @type {Record<string, string>} */ values) => {
    const [into, ...incidents] = chosen(values);
    const others = incidents.length ? incidents : ["INCIDENT"];
    return others
      .map((one) => `campanile incident merge ${one} ${into ?? "INTO"} --reason ${quoted(values.reason || "WHY")}`)
      .join("; ");
  };
  return deed({ verb: t("Merge incidents"), run, command, done: t("Incidents merged") }, [...boxes, reason()], redraw);
}

/** @param {() => Promise<void>} redraw */
function declare(redraw) {
  const fields = [
    make(
      "div",
      { className: "side" },
      field(t("Category"), { name: "category", options: categories() }),
      field(t("Level"), { name: "level", options: Object.entries(LEVELS), value: "III" }),
      field(t("Affected app (optional)"), { name: "app" }),
      field(t("Number of people affected"), { name: "subjects", type: "number", min: 0 }),
    ),
    field(t("Description"), { name: "reason", rows: 3, required: true, maxLength: 500 }),
    field(t("This is a drill"), { name: "drill", type: "checkbox" }),
  ];
  const once = oneEffect();
  const run = (/** @type {Record<string, string>} */ { category, level, app, subjects, reason, drill }) =>
    once((id) =>
      ask("POST", "/incidents", {
        id,
        category,
        level,
        reason,
        drill: Boolean(drill),
        ...(app ? { app } : {}),
        ...(subjects ? { subjects: Number(subjects) } : {}),
      }),
    );
  const command = (/** @type {Record<string, string>} */ { category, level, app, subjects, reason, drill }) => {
    // The command declares no drills.
    if (drill) return `POST /v1/incidents {"drill": true, …}`;
    const words = [
      `campanile incident declare --category ${category} --level ${level}`,
      app && `--app ${quoted(app)}`,
      subjects && `--subjects ${subjects}`,
      `--reason ${quoted(reason || "WHY")}`,
    ];
    return words.filter(Boolean).join(" ");
  };
  return deed({ verb: t("Declare incident"), run, command, done: t("Incident recorded") }, fields, async (done) => {
    location.hash = `#/incidents/${/** @type {any} */ (done).incident.id}`;
    await redraw();
  });
}

/** @param {string[]} _rest @param {() => Promise<void>} redraw */
export async function draw(_rest, redraw) {
  const all = await get(scoped("/incidents?all=true&limit=200"));
  const isOver = (/** @type {any} */ one) => ["closed", "false_positive", "merged", "test"].includes(one.stage);
  const rows = (/** @type {any[]} */ incidents) =>
    table(
      t("Incidents"),
      [t("Incident"), t("Involves"), t("Level"), t("Stage"), t("Detected"), t("Next deadline"), t("Pending")],
      incidents.map((incident) => [
        make(
          "a",
          { href: may("GET", "/incidents/{id}") && `#/incidents/${incident.id}` },
          `${incident.id}: ${titled(incident)}`,
          incident.drill && ` (${t("drill")})`,
        ),
        about(incident) && make("small", null, about(incident)),
        level(incident),
        t(incident.stage),
        ago(incident.opened_ms),
        due(incident),
        incident.asking ? badge(counted(incident.asking, "{n} approval", "{n} approvals"), "warn") : "",
      ]),
    );
  const open = all.filter((/** @type {any} */ one) => !isOver(one)).sort(byUrgency);
  const over = all.filter(isOver);
  const real = open.filter((/** @type {any} */ one) => !one.drill);
  const actions = [
    real.length > 1 && may("POST", "/incidents/{id}/take") && dialogButton(t("Merge incidents"), merge(real, redraw)),
    may("POST", "/incidents/vulnerabilities") && dialogButton(t("Report vulnerability"), reportVulnerability(redraw)),
    may("POST", "/incidents") && primary(dialogButton(t("Declare incident"), declare(redraw))),
  ];
  return [
    header(title(), { actions }),
    section(t("Open"), open.length ? rows(open) : make("p", { className: "faint" }, t("No open incidents."))),
    ...(over.length ? [section(t("Closed"), rows(over))] : []),
  ];
}
