// The rows of a previewed spreadsheet: their batches, their results, and the file of their passwords.

/**
 * @typedef {object} ListRow
 * @property {number} row
 * @property {"new" | "incomplete" | "kept" | "created" | "completed" | "failed"} result As `campanile user import --json` names it.
 * @property {{ user: string, name?: string, mail_address?: string, password?: string }} listed
 * @property {boolean} password_made
 * @property {string} [holder] The account that has the mail address already.
 * @property {boolean} [wasSent] An earlier attempt may have succeeded.
 */

/** Passwords take long to hash. Small batches show progress, and fit into a request with the longest values. */
export const BATCH_ROWS = 8;

/** @param {ListRow} row */
export const isWaiting = ({ result }) => result === "new" || result === "incomplete";

/**
 * @param {ListRow} row @param {{ created: boolean, problem?: { name: string, retryable: boolean } }} answer
 * @returns {ListRow["result"]}
 */
export function resultOf({ result, wasSent }, { created, problem }) {
  if (problem && problem.name !== "account_exists") return problem.retryable ? result : "failed";
  if (created) return "created";
  if (result === "incomplete") return "completed";
  return wasSent ? "created" : "kept";
}

/** @param {ListRow} row */
export const getsPassword = (row) => row.password_made && row.result !== "kept" && row.result !== "failed";

/** The same columns as in the command's file. @param {ListRow[]} rows @param {string} separator */
export function passwordFile(rows, separator) {
  // Spreadsheets run a text that begins like a formula.
  const cell = (text = "") => `"${text.replace(/^[=+\-@\t\r]/, "'$&").replaceAll('"', '""')}"`;
  const lines = rows
    .filter(getsPassword)
    .map(({ listed }) => [listed.user, listed.name, listed.mail_address, listed.password].map(cell));
  return `\ufeff${[["user", "name", "mail address", "password"], ...lines].map((line) => `${line.join(separator)}\n`).join("")}`;
}
