// What the privacy policy promises, and whether every node keeps it now.

import { get, may, part, save } from "./api.js";
import { badge, make, section, table } from "./dom.js";
import { command, deed, field } from "./forms.js";
import { said } from "./said.js";
import { counted, t } from "./words.js";

export const title = () => t("Promises");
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
      verb: t("Download the evidence"),
      run: async ({ since, until, reader }) => {
        const readers = reader ? `&for=${part(reader.trim())}` : "";
        const name = `evidence-${since}-${until}.tar.gz${reader ? ".age" : ""}`;
        const period = `since_ms=${start(since)}&until_ms=${start(until, 1)}`;
        const headers = await save("GET", `/evidence?${period}${readers}`, name);
        const missing = headers.get("x-evidence-missing");
        hash.replaceChildren(
          make("p", { className: "faint" }, `SHA-256 ${headers.get("x-evidence-sha256")}`),
          missing ? make("p", { className: "problem" }, t("Missing in it: {what}", { what: missing })) : "",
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
        field(t("First day"), { name: "since", type: "date", required: true, value: day(Date.now() - 365 * DAY_MS) }),
        field(t("Last day"), { name: "until", type: "date", required: true, value: day(Date.now()) }),
      ),
      field(
        t("Who is to open it"),
        { name: "reader", pattern: "\\s*age1[a-z0-9]{20,}\\s*", placeholder: "age1…" },
        t("A public key for the encryption tool age. Without one, anyone who has the file can open it."),
      ),
    ],
  );
  return section(
    t("For an auditor"),
    make(
      "p",
      null,
      t(
        "One signed file: the promises, the controls of ISO/IEC 27001 and GB/T 22239 with their proofs, the incidents of the period, what staff did, and the signed logs of all nodes. The recipient verifies it without this service.",
      ),
    ),
    form,
    hash,
  );
}

/** What all nodes say of a promise together: one that breaks it is enough. @param {{ node: number, holds: boolean | null }[]} seen */
function verdict(seen) {
  if (seen.some((one) => one.holds === false)) return "broken";
  return seen.some((one) => one.holds) ? "kept" : "nothing to see yet";
}

/** @type {Record<string, string>} */
const COLOURS = { broken: "bad", kept: "good" };

export async function draw() {
  const status = await get("/status");
  const nodes = status.peers.map((/** @type {any} */ peer) => peer.node);
  const asked = nodes.map((/** @type {number} */ node) => get(`/nodes/${node}/claims`).catch(() => undefined));
  /** @type {(any[] | undefined)[]} */
  const answers = await Promise.all(asked);
  const silent = nodes.filter((/** @type {number} */ _, /** @type {number} */ place) => !answers[place]);
  const first = answers.find(Boolean) ?? [];
  /** @type {Record<string, number>} */
  const counts = { broken: 0, kept: 0, "nothing to see yet": 0 };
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
  const unseen = counts["nothing to see yet"];
  const kind = counts.broken ? "bad" : silent.length ? "warn" : "good";
  const words = counts.broken
    ? counted(counts.broken, "{n} promise is broken.", "{n} promises are broken.")
    : counted(counts.kept, "{n} promise is kept.", "{n} promises are kept.");
  const open =
    unseen > 0 &&
    counted(
      unseen,
      "Of {n} there is nothing to see yet: what it is about has not happened, or is not set up.",
      "Of {n} there is nothing to see yet: what they are about has not happened, or is not set up.",
    );
  return [
    make("h1", null, t("Promises")),
    make(
      "section",
      { className: `verdict ${kind}`, "aria-label": t("Verdict") },
      make("p", null, words),
      open && make("p", null, open),
      make(
        "p",
        null,
        silent.length
          ? t("Nodes that did not answer: {nodes}", { nodes: silent.join(", ") })
          : t("Every node was asked just now."),
      ),
    ),
    section(
      t("What the privacy policy promises"),
      table(t("Promises"), [t("State"), t("Promise"), t("Evidence")], rows),
    ),
    may("GET", "/evidence") && evidence(),
  ].filter((one) => one instanceof Node);
}
