// An incident's history in sentences.

import { make, timeline } from "../dom.js";
import { categories, LEVELS } from "../incidents.js";
import { said } from "../said.js";
import { explained, listed, number, t, time } from "../words.js";

/** Nodes also write the note about an approval, under the officer's name. @param {any} one */
const isByNode = ({ by, words }) => by === "Machine" || words?.text?.startsWith("approved the text of the notice");

/** What was found or said in a line of the history, for people. @param {any} one @returns {string} */
export function words(one) {
  const told = one.words ?? {};
  if (told.text) return isByNode(one) ? said(told.text) : told.text;
  if (told.given) return said(told.given.note);
  if (told.muted) return told.muted.reason;
  if (!told.alert) return "";
  const { key, values, values_of } = told.alert;
  const where = key.map((/** @type {string[]} */ [field, value]) => `${t(field)} ${value}`).join(", ");
  const shown = listed(values.slice(0, 5));
  const more = values.length > 5 ? t(" and {n} more", { n: number(values.length - 5) }) : "";
  return values.length > 1 ? `${where} · ${explained(t(values_of ?? "values"), shown)}${more}` : where;
}

/** @param {any} view @param {string} playbook @param {number} step */
function step(view, playbook, step) {
  const run = view.runs.find((/** @type {any} */ one) => one.run === playbook);
  const known = run?.steps[step];
  return known ? t(known.verb ?? known.id) : `${playbook} ${step}`;
}

/** The state of a step, or why it was left out. @param {any} status @returns {string} */
export const statusName = (status) => (typeof status === "string" ? status : String(Object.values(status)[0]));

/** @param {string} id */
const category = (id) => categories().find(([one]) => one === id)?.[1] ?? id;

/** @param {any} view @param {string} id */
const duty = (view, id) => t(view.duties.find((/** @type {any} */ one) => one.id === id)?.title ?? id);

/** @param {any} view @param {any} line */
function sentence(view, line) {
  const [kind, about] = Object.entries(line)[0];
  /** @type {any} */
  const it = about;
  switch (kind) {
    case "Alarm":
      return it.rule === "declared" ? t("An incident was reported by staff") : t("Alert from rule {rule}", it);
    case "Moved":
      return t("Stage changed from {from} to {to}", { from: t(it.from), to: t(it.to) });
    case "Graded":
      return LEVELS[it.internal];
    case "Classified":
      return t("Category changed from {from} to {to}", { from: category(it.from), to: category(it.to) });
    case "LoweringAsked":
      return t("Level {level} was requested, and needs a second approval", { level: it.internal });
    case "LoweringRefused":
      return t("The level was not lowered");
    case "Took":
      return t("Incident {id} was merged into this one", { id: it.from });
    case "Merged":
      return t("Merged into incident {id}", { id: it.into });
    case "Owes":
      return t("Due by {time}: {duty}", { duty: duty(view, it.duty), time: time(it.due_ms) });
    case "Warned":
      return t("{percent} % of the time has passed: {duty}", { percent: it.percent, duty: duty(view, it.duty) });
    case "Fulfilled":
      return t("Done: {duty}", { duty: duty(view, it.duty) });
    case "RunStarted": {
      const title = view.runs.find((/** @type {any} */ one) => one.run === it.playbook)?.title;
      return t("Playbook started: {playbook}", { playbook: t(title || it.playbook) });
    }
    case "Answered":
      return `${step(view, it.playbook, it.step)} (${it.approve ? t("approved") : t("refused")})`;
    case "Step":
      return `${step(view, it.playbook, it.step)} (${t(statusName(it.status))})`;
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
    const note = !isByNode(one) && t("Note");
    const what = explained(one.line === "Note" ? note : sentence(view, one.line), words(one));
    const proofs = (one.evidence ?? []).map((/** @type {string} */ hash) => `SHA-256 ${hash}`);
    const by = one.by === "Machine" ? "Campanile" : String(Object.values(one.by)[0]);
    return {
      at: one.at_ms,
      when: time(one.at_ms),
      by,
      what: [what, ...proofs].join(),
      shown: [what, ...proofs.map((/** @type {string} */ proof) => make("code", { className: "proof" }, proof))],
    };
  });
  return timeline(lines.reverse());
}
