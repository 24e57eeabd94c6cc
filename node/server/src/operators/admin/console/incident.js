// One incident on one page: what happened, what is held back, what waits for whom, and everything there is to do about it.

import { get, may, part, scoped } from "./api.js";
import { badge, make, section, table } from "./dom.js";
import { concerned, decisions, duties, heldBack, moves, notes, tellPeople } from "./incident/actions.js";
import { history, words } from "./incident/history.js";
import { evidence, reports } from "./incident/reports.js";
import { about, level, titled } from "./incidents.js";
import { ago, counted, t, time } from "./words.js";

export const title = () => t("Incident");
/** @type {[string, string]} */
export const needs = ["GET", "/incidents/{id}"];
export const every = 3_000;

/** What rules found, in one sentence each. @param {any} view */
function alarms(view) {
  const said = new Set();
  for (const { line, words: told } of view.lines) {
    if (line.Alarm && told?.alert) said.add(words(told));
    if (line === "Note" && said.size === 0 && told?.text) said.add(told.text);
  }
  return make("ul", null, ...[...said].map((one) => make("li", null, one)));
}

/** @param {any} view */
function head(view) {
  const known = Math.max(view.subjects, concerned(view).users.length);
  const people = known
    ? counted(known, "{n} person is concerned", "{n} people are concerned")
    : t("no user is known to be concerned");
  const since = t("Noticed {ago} ({time})", { ago: ago(view.opened_ms), time: time(view.opened_ms) });
  return make(
    "section",
    { "aria-label": t("What it is") },
    make(
      "div",
      { className: "title" },
      make("h1", null, t("Incident {id}", { id: view.id })),
      level(view),
      badge(t(view.stage), view.contained_ms ? "good" : "warn"),
      view.statutory && badge(t("by the law level {level}", { level: view.statutory })),
      view.drill && badge(t("drill")),
    ),
    make("h2", null, titled(view)),
    about(view) && make("p", null, about(view)),
    alarms(view),
    make("p", { className: "faint" }, `${since} · ${people} · ${counted(view.alarms, "{n} alarm", "{n} alarms")}`),
    view.into && make("a", { href: `#/incidents/${view.into}` }, t("It is part of incident {id}", { id: view.into })),
  );
}

/** What playbooks did, in their order. @param {any} view */
function steps(view) {
  const rows = view.runs.flatMap((/** @type {any} */ run) =>
    run.steps.map((/** @type {any} */ step) => {
      const status = typeof step.status === "string" ? step.status : Object.values(step.status)[0];
      const kind = /** @type {Record<string, string>} */ ({
        done: "good",
        failed: "bad",
        undo_failed: "bad",
        asking: "warn",
      })[status];
      return [
        t(step.verb ?? step.id),
        badge(t(String(status)), kind),
        step.undo_ms && step.undo_ms > Date.now() ? t("until {time}", { time: time(step.undo_ms) }) : "",
      ];
    }),
  );
  return table(t("What Campanile did"), [t("What"), t("State"), t("Ends")], rows);
}

/** @param {string[]} rest @param {() => Promise<void>} redraw */
export async function draw([id], redraw) {
  const view = await get(scoped(`/incidents/${part(id)}`));
  const [held, drafts] = await Promise.all([
    may("GET", "/containments") ? get("/containments") : [],
    may("GET", "/incidents/{id}/drafts") ? get(`/incidents/${part(id)}/drafts`) : [],
  ]);
  const parts = [
    decisions(view, redraw),
    heldBack(view, held, redraw),
    duties(view, redraw),
    may("POST", "/incidents/{id}/notices") && tellPeople(view, drafts, redraw),
    may("GET", "/incidents/{id}/drafts") && reports(view, drafts, redraw),
    may("GET", "/incidents/{id}/evidence") && evidence(view),
    may("POST", "/incidents/{id}/move") && moves(view, redraw),
    may("POST", "/incidents/{id}/note") && notes(view, redraw),
  ];
  return [
    head(view),
    ...parts.filter((one) => one instanceof Node),
    view.runs.length > 0 && section(t("What Campanile did"), steps(view)),
    section(t("What happened"), history(view)),
  ].filter((one) => one instanceof Node);
}
