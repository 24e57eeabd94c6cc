// One incident on one page: what happened, what is held back, what waits for whom, and everything there is to do about it.

import { get, may, part, scoped } from "./api.js";
import { badge, header, make, section, table } from "./dom.js";
import { concerned, decisions, duties, falseAlarm, heldBack, moves, notes, tellPeople } from "./incident/actions.js";
import { history, statusName, words } from "./incident/history.js";
import { evidence, reports } from "./incident/reports.js";
import { about, level, titled } from "./incidents.js";
import { ago, counted, t, time } from "./words.js";

export const title = () => t("Incident");
/** @type {[string, string]} */
export const needs = ["GET", "/incidents/{id}"];
export const every = 3_000;

/** What rules found besides addresses and accounts, which the head names anyway. @param {any} view */
function alarms(view) {
  const isNamed = (/** @type {string} */ field) =>
    (field === "ip" && view.address_count > 0) || (field === "subject" && view.people_count > 0) || field === "app";
  const found = view.lines.filter((/** @type {any} */ { line, words: told }) => {
    if (!line.Alarm || !told?.alert) return false;
    const { key, values, values_of } = told.alert;
    return (
      !key.every((/** @type {string[]} */ [field]) => isNamed(field)) || (values.length > 1 && !isNamed(values_of))
    );
  });
  return make("ul", null, ...[...new Set(found.map(words))].map((one) => make("li", null, one)));
}

/** @param {any} view @param {() => Promise<void>} redraw */
function head(view, redraw) {
  const known = Math.max(view.subjects, concerned(view).users.length);
  const people = known ? counted(known, "{n} person affected", "{n} people affected") : t("no affected users known");
  const since = t("Detected {ago} ({time})", { ago: ago(view.opened_ms), time: time(view.opened_ms) });
  const top = header(t("Incident {id}", { id: view.id }), {
    back: ["#/incidents", t("Incidents")],
    badges: [
      level(view),
      badge(t(view.stage), view.contained_ms ? "good" : "warn"),
      view.statutory && badge(t("statutory level {level}", { level: view.statutory })),
      view.drill && badge(t("drill")),
    ],
    about: `${since} · ${people} · ${counted(view.alarms, "{n} alert", "{n} alerts")}`,
    actions: [
      may("GET", "/incidents/{id}/evidence") && evidence(view),
      may("POST", "/incidents/{id}/note") && notes(view, redraw),
      may("POST", "/incidents/{id}/move") && falseAlarm(view, redraw),
    ],
  });
  const summary = section(
    titled(view),
    about(view) && make("p", null, about(view)),
    alarms(view),
    view.into && make("a", { href: `#/incidents/${view.into}` }, t("Merged into incident {id}", { id: view.into })),
  );
  return [top, summary];
}

/** What playbooks did, in their order. @param {any} view */
function steps(view) {
  const rows = view.runs.flatMap((/** @type {any} */ run) =>
    run.steps.map((/** @type {any} */ step, /** @type {number} */ place) => {
      const status = statusName(step.status);
      const last = view.lines
        .filter(
          (/** @type {any} */ { line, words }) => words && line.Step?.playbook === run.run && line.Step.step === place,
        )
        .at(-1);
      const kind = /** @type {Record<string, string>} */ ({
        done: "good",
        failed: "bad",
        undo_failed: "bad",
        asking: "warn",
      })[status];
      return [
        t(step.verb ?? step.id),
        badge(t(status), kind),
        last ? words(last) : "",
        step.undo_ms && step.undo_ms > Date.now() ? time(step.undo_ms) : "",
      ];
    }),
  );
  return table(t("Automatic response"), [t("Action"), t("Status"), t("Result"), t("Expires")], rows);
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
    may("POST", "/incidents/{id}/notices") && tellPeople(view, redraw),
    may("GET", "/incidents/{id}/drafts") && reports(view, drafts, redraw),
    may("POST", "/incidents/{id}/move") && moves(view, redraw),
  ];
  return [
    ...head(view, redraw),
    ...parts.filter((one) => one instanceof Node),
    view.runs.length > 0 && section(t("Automatic response"), steps(view)),
    section(t("Timeline"), history(view)),
  ].filter((one) => one instanceof Node);
}
