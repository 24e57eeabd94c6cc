// What the privacy policy promises, and whether every node keeps it now.

import { get, may, part, save } from "./api.js";
import { dialogButton, primary } from "./dialog.js";
import { badge, header, make, section, table } from "./dom.js";
import { command, deed, field } from "./forms.js";
import { said } from "./said.js";
import { counted, t } from "./words.js";

export const title = () => t("Compliance");
/** @type {[string, string]} */
export const needs = ["GET", "/privacy/claims"];

const DAY_MS = 86_400_000;

/** `2026-12-24`, here and now. @param {number} ms */
const day = (ms) => new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 10);

/** The first moment of a day, or of the one after it. @param {string} text @param {number} [later] */
const start = (text, later = 0) => {
  const [year, month, date] = text.split("-").map(Number);
  return new Date(year, month - 1, date + later).getTime();
};

/** A signed pack of what happened from one day to another. */
function evidence() {
  const hash = make("div", { role: "status" });
  const form = deed(
    {
      verb: t("Download evidence"),
      run: async ({ since, until, reader }) => {
        const readers = reader ? `&for=${part(reader.trim())}` : "";
        const name = `evidence-${since}-${until}.tar.gz${reader ? ".age" : ""}`;
        const period = `since_ms=${start(since)}&until_ms=${start(until, 1)}`;
        const headers = await save("GET", `/evidence?${period}${readers}`, name);
        const missing = headers.get("x-evidence-missing");
        hash.replaceChildren(
          make("p", { className: "faint" }, `SHA-256 ${headers.get("x-evidence-sha256")}`),
          missing ? make("p", { className: "problem" }, t("Not included: {what}", { what: missing })) : "",
          command(`campanile evidence verify ${name.replace(/\.age$/, "")}`),
        );
      },
      command: ({ since, until, reader }) =>
        `campanile policy evidence --config FILE --since ${since} --until ${until} --to evidence.tar.gz${
          reader ? `.age --for ${reader}` : ""
        }`,
    },
    [
      make(
        "div",
        { className: "side" },
        field(t("From"), { name: "since", type: "date", required: true, value: day(Date.now() - 365 * DAY_MS) }),
        field(t("To"), { name: "until", type: "date", required: true, value: day(Date.now()) }),
      ),
      field(
        t("Recipient's public key"),
        { name: "reader", pattern: "\\s*age1[a-z0-9]{20,}\\s*", placeholder: "age1…" },
        t("An encryption key that starts with “age1”. Without one, the file is not encrypted."),
      ),
    ],
  );
  return dialogButton(
    t("Download evidence"),
    make(
      "p",
      null,
      t(
        "One signed file with these checks, the ISO/IEC 27001 and GB/T 22239 controls and their proofs, the period's incidents and staff activity, and the signed logs of all nodes. The recipient can verify it offline.",
      ),
    ),
    form,
    hash,
  );
}

/** What all nodes say of a promise together: one that breaks it is enough. @param {{ node: number, holds: boolean | null }[]} seen */
function verdict(seen) {
  if (seen.some((one) => one.holds === false)) return "failing";
  return seen.some((one) => one.holds) ? "passing" : "no data yet";
}

/** @type {Record<string, string>} */
const COLOURS = { failing: "bad", passing: "good" };

export async function draw() {
  const status = await get("/status");
  const nodes = status.peers.map((/** @type {any} */ peer) => peer.node);
  const asked = nodes.map((/** @type {number} */ node) => get(`/nodes/${node}/claims`).catch(() => undefined));
  /** @type {(any[] | undefined)[]} */
  const answers = await Promise.all(asked);
  const silent = nodes.filter((/** @type {number} */ _, /** @type {number} */ place) => !answers[place]);
  const first = answers.find(Boolean) ?? [];
  /** @type {Record<string, number>} */
  const counts = { failing: 0, passing: 0, "no data yet": 0 };
  const rows = first.map(({ claim, promise }) => {
    const seen = answers.flatMap((claims, place) =>
      (claims ?? []).filter((one) => one.claim === claim).map((one) => ({ node: nodes[place], ...one })),
    );
    const state = verdict(seen);
    counts[state]++;
    const not = seen.filter((one) => one.holds === false);
    const shown = not[0] ?? seen.find((one) => one.holds) ?? seen[0];
    const where = not.length ? ` ${t("node {node}", { node: not.map((one) => one.node).join(", ") })}` : "";
    return [badge(t(state), COLOURS[state]), t(promise), [said(shown.evidence), make("small", null, where)]];
  });
  const unseen = counts["no data yet"];
  const kind = counts.failing ? "bad" : silent.length ? "warn" : "good";
  const words = counts.failing
    ? counted(counts.failing, "{n} check is failing.", "{n} checks are failing.")
    : counted(counts.passing, "{n} check is passing.", "{n} checks are passing.");
  const open =
    unseen > 0 &&
    counted(
      unseen,
      "{n} check has no data yet, because its feature is unused or not set up.",
      "{n} checks have no data yet, because their features are unused or not set up.",
    );
  return [
    header(title(), { actions: [may("GET", "/evidence") && primary(evidence())] }),
    make(
      "section",
      { className: `verdict ${kind}`, "aria-label": t("Summary") },
      make("p", null, words),
      open && make("p", null, open),
      make(
        "p",
        null,
        silent.length
          ? t("Nodes that did not respond: {nodes}", { nodes: silent.join(", ") })
          : t("All nodes were checked just now."),
      ),
    ),
    section(
      t("Privacy policy commitments"),
      table(t("Compliance"), [t("Status"), t("Commitment"), t("Evidence")], rows),
    ),
  ].filter((one) => one instanceof Node);
}
