// Adding people from a spreadsheet. The node reads it as `campanile user import` does, and nothing changes before the preview is accepted.

import { ask, part, saveAs } from "../api.js";
import { dialogButton } from "../dialog.js";
import { badge, make, table } from "../dom.js";
import { deed, field, fold, quoted } from "../forms.js";
import { said } from "../said.js";
import { counted, explained, listed, number, t } from "../words.js";
import { BATCH_ROWS, getsPassword, isWaiting, passwordFile, resultOf } from "./lists.js";

/** @typedef {{ row: number, text: string }} RowNote */
/** @typedef {{ separator: string, sheets: string[], columns: [string, string][], unused: string[] }} ListLayout */
/** @typedef {{ layout: ListLayout, users: import("./lists.js").ListRow[], problems: RowNote[], remarks: RowNote[] }} ListPreview */

const ROWS_SHOWN = 10;
/** The node's limit. A browser that is refused in the middle of an upload does not show why. */
const FILE_MIB = 4;

const RESULTS = {
  new: [t("new"), "good"],
  incomplete: [t("missing details will be added"), "warn"],
  kept: [t("already exists"), ""],
  created: [t("added"), "good"],
  completed: [t("missing details added"), "good"],
  failed: [t("not added"), "bad"],
};

/** @param {string} title @param {RowNote[]} all @param {string} className */
function notes(title, all, className) {
  const items = all.map(({ row, text }) => make("li", null, explained(t("Row {row}", { row }), said(text))));
  return all.length > 0 && make("div", { className }, make("h3", null, title), make("ul", null, items));
}

/** @param {ListPreview} list */
function report({ layout, users, problems, remarks }) {
  const columns = layout.columns.map(([name, title]) => `${title} → ${t(name)}`);
  const rows = users.map(({ row, result, listed: one }) => [
    row,
    one.user,
    one.name,
    one.mail_address,
    badge(RESULTS[result][0], RESULTS[result][1]),
  ]);
  const shared = users
    .filter(({ holder, result }) => holder && result !== "kept")
    .map(({ row }) => ({ row, text: t("Another account has this email too. Both will log in with their user IDs.") }));
  const headings = [t("Row"), t("User ID"), t("Full name"), t("Email"), t("Status")];
  const more = t("{n} more", { n: number(rows.length - ROWS_SHOWN) });
  return [
    make(
      "p",
      { className: "faint" },
      explained(t("Columns"), listed([...columns, ...layout.unused.map((title) => `${title} → ${t("ignored")}`)])),
    ),
    rows.length > 0 && table(t("People in the file"), headings, rows.slice(0, ROWS_SHOWN)),
    rows.length > ROWS_SHOWN && fold(more, table(more, headings, rows.slice(ROWS_SHOWN))),
    notes(t("These rows cannot be imported. Correct them, and preview the file again."), problems, "gaps"),
    notes(t("Skipped rows"), remarks, "effects"),
    notes(t("Rows with a shared email"), shared, "effects"),
  ].filter((one) => one instanceof Node);
}

/** @param {ListPreview} list */
function totals({ users, problems }) {
  const counts = Object.entries(RESULTS).map(([result, [words]]) => {
    const count = result === "failed" ? problems.length : users.filter((one) => one.result === result).length;
    return count ? explained(words, number(count)) : "";
  });
  return counts.filter(Boolean).join(" · ");
}

/** Sends the rows that wait. After an error, it can be called again. @param {string} app @param {ListPreview} list @param {() => void} progress */
async function send(app, { users, problems }, progress) {
  for (;;) {
    const batch = users.filter(isWaiting).slice(0, BATCH_ROWS);
    if (!batch.length) return;
    try {
      const { results } = await ask("POST", `/apps/${part(app)}/users/import`, {
        users: batch.map((one) => one.listed),
        must_change: batch.filter(getsPassword).map((one) => one.listed.user),
      });
      for (const [place, one] of batch.entries()) {
        one.result = resultOf(one, results[place]);
        if (one.result === "failed") problems.push({ row: one.row, text: results[place].problem.message });
      }
      if (batch.some(isWaiting)) throw new Error(said(results[batch.findIndex(isWaiting)].problem.message));
    } catch (error) {
      for (const one of batch) one.wasSent = true;
      throw new Error(t("The import stopped ({why}). Submit again to continue.", { why: Object(error).message }));
    } finally {
      progress();
    }
  }
}

/** @param {string} app @param {ListPreview} list @param {() => Promise<void>} changed */
function preview(app, list, changed) {
  const details = make("div", { className: "stack" }, report(list));
  const status = make("p", { role: "status", tabIndex: -1, className: "totals" }, totals(list));
  const waiting = list.users.filter(isWaiting).length;
  if (!waiting) return [details, status, make("p", null, t("There are no new people in this file."))];
  const hasPasswords = () => list.users.some(getsPassword);
  const save = () =>
    saveAs(new Blob([passwordFile(list.users, list.layout.separator)], { type: "text/csv" }), "passwords.csv");
  async function run() {
    // The file has all passwords before any account has one, so that a closed tab loses none.
    if (hasPasswords() && !list.users.some((one) => one.wasSent)) save();
    await send(app, list, () => status.replaceChildren(totals(list)));
    details.replaceChildren(...report(list));
    const again = make("button", { type: "button", className: "link", onclick: save }, t("Download again"));
    const advice = t(
      "Give each person their temporary password from passwords.csv, then delete the file. They must choose their own within 7 days.",
    );
    form.replaceWith(hasPasswords() ? make("p", { className: "secret" }, advice, " ", again) : "");
    status.focus();
  }
  const warning = make("p", null, t("User IDs cannot be changed later."));
  const form = deed({ verb: counted(waiting, "Add {n} person", "Add {n} people"), run }, [warning], changed);
  return [details, status, form];
}

/** @param {string} app @param {() => Promise<void>} changed */
export function addSpreadsheet(app, changed) {
  const shown = make("div", { className: "stack" });
  const sheets = make("div", null);
  /** @param {Record<string, string>} values @param {HTMLFormElement} form */
  async function run({ passwords, sheet }, form) {
    const file = /** @type {File} */ (new FormData(form).get("file"));
    shown.replaceChildren();
    if (file.size > FILE_MIB << 20)
      throw new Error(t("The file is larger than {n} MiB. Split it, or use the command.", { n: FILE_MIB }));
    // Browsers refuse to read a file that was saved after it was chosen.
    const bytes = await file.arrayBuffer().catch(() => {
      throw new Error(t("The file has changed. Choose it again."));
    });
    const query = `passwords=${Boolean(passwords)}${sheet ? `&sheet=${part(sheet)}` : ""}`;
    /** @type {ListPreview} */
    const list = await ask("POST", `/apps/${part(app)}/users/preview?${query}`, new Blob([bytes]));
    const options = list.layout.sheets.map((name) => [name, name]);
    if (options.length > 1) sheets.replaceChildren(field(t("Sheet"), { name: "sheet", options }));
    shown.replaceChildren(...preview(app, list, changed));
    shown.querySelector("p")?.setAttribute("tabindex", "-1");
    shown.querySelector("p")?.focus();
  }
  const command = (/** @type {Record<string, string>} */ { file, passwords, sheet }) =>
    `campanile user import --app ${app} ${quoted(file || "FILE")}${sheet ? ` --sheet ${quoted(sheet)}` : ""}${passwords ? " --passwords passwords.csv" : ""}`;
  const form = deed({ verb: t("Preview"), run, command }, [
    field(
      t("Spreadsheet"),
      { name: "file", type: "file", required: true, oninput: () => sheets.replaceChildren() },
      t(
        "Excel, OpenDocument or CSV, with a column of names, emails or user IDs. Existing accounts only get missing details.",
      ),
    ),
    sheets,
    field(t("Create and download temporary passwords"), { name: "passwords", type: "checkbox", checked: true }),
  ]);
  form.addEventListener("change", () => shown.replaceChildren());
  return dialogButton(t("Import from a spreadsheet"), form, shown);
}
