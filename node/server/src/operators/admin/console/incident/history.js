// An incident's history in sentences.

import { timeline } from "../dom.js";
import { categories } from "../incidents.js";
import { number, t, time } from "../words.js";

/** What was found or said, for people. @param {any} told @returns {string} */
export function words(told) {
  const level = told.text?.match(/^People on call were told that the level is (I|II|III|IV) now$/)?.[1];
  if (level) return t("People on call were told that the level is {level} now", { level });
  if (told.text) return told.text;
  if (told.given) return told.given.note;
  if (told.muted) return told.muted.reason;
  if (!told.alert) return "";
  const { key, values, values_of } = told.alert;
  const where = key.map((/** @type {string[]} */ [field, value]) => `${t(field)} ${value}`).join(", ");
  const shown = values.slice(0, 5).join(", ");
  const more = values.length > 5 ? t(" and {n} more", { n: number(values.length - 5) }) : "";
  return values.length > 1 ? `${where}; ${t(values_of ?? "values")}: ${shown}${more}` : where;
}

/** @param {any} view @param {string} playbook @param {number} step */
function step(view, playbook, step) {
  const run = view.runs.find((/** @type {any} */ one) => one.run === playbook);
  const known = run?.steps[step];
  return known ? t(known.verb ?? known.id) : `${playbook} ${step}`;
}

/** @param {string} id */
const category = (id) => categories().find(([one]) => one === id)?.[1] ?? id;

/** @param {any} view @param {string} id */
const duty = (view, id) => t(view.duties.find((/** @type {any} */ one) => one.id === id)?.title ?? id);

/** @param {any} view @param {any} line */
function sentence(view, line) {
  if (line === "Note") return t("Note");
  const [kind, about] = Object.entries(line)[0];
  /** @type {any} */
  const it = about;
  switch (kind) {
    case "Alarm":
      return t("Alarm of rule {rule}", it);
    case "Moved":
      return t("From {from} to {to}", { from: t(it.from), to: t(it.to) });
    case "Graded":
      return t("Level {level}", { level: it.internal });
    case "Classified":
      return t("Kind {from} became {to}", { from: category(it.from), to: category(it.to) });
    case "LoweringAsked":
      return t("Level {level} was asked for: a second officer has to agree", { level: it.internal });
    case "LoweringRefused":
      return t("The level was not lowered");
    case "Took":
      return t("Incident {id} became part of it", { id: it.from });
    case "Merged":
      return t("It became part of incident {id}", { id: it.into });
    case "Owes":
      return t("{duty} is due by {time}", { duty: duty(view, it.duty), time: time(it.due_ms) });
    case "Warned":
      return t("{percent} % of the time for {duty} are over", { percent: it.percent, duty: duty(view, it.duty) });
    case "Fulfilled":
      return t("{duty} is done", { duty: duty(view, it.duty) });
    case "RunStarted":
      return t("The playbook {playbook} began", it);
    case "Answered":
      return `${step(view, it.playbook, it.step)}: ${it.approve ? t("approved") : t("refused")}`;
    case "Step":
      return `${step(view, it.playbook, it.step)}: ${t(typeof it.status === "string" ? it.status : String(Object.values(it.status)[0]))}`;
    default:
      return kind;
  }
}

/** That a step began is no news, nor an attempt that was not the last one. @param {any} one @param {any[]} later */
function isNews({ line }, later) {
  const { status, playbook, step } = line.Step ?? {};
  if (status === "failed")
    return !later.some(({ line: other }) => other.Step?.playbook === playbook && other.Step?.step === step);
  return !["waiting", "running", "undoing"].includes(status) && !status?.skipped;
}

/** @param {any} view */
export function history(view) {
  const told = view.lines.filter((/** @type {any} */ one, /** @type {number} */ place) =>
    isNews(one, view.lines.slice(place + 1)),
  );
  const lines = told.map((/** @type {any} */ one) => {
    const said = one.words && words(one.words);
    const proof = one.evidence?.length ? ` (SHA-256 ${one.evidence.join(", ")})` : "";
    const by = one.by === "Machine" ? "Campanile" : String(Object.values(one.by)[0]);
    return {
      at: one.at_ms,
      when: time(one.at_ms),
      by,
      what: `${sentence(view, one.line)}${said ? `: ${said}` : ""}${proof}`,
    };
  });
  return timeline(lines.reverse());
}
