// Reports that an officer hands in, and what proves an incident.

import { ask, get, save } from "../api.js";
import { make, section } from "../dom.js";
import { deed, field, fold, oneEffect } from "../forms.js";
import { t, time } from "../words.js";

/** Lines where an officer has to add words. @param {string[] | undefined} gaps */
export function missing(gaps) {
  if (!gaps?.length) return make("p", null);
  const lines = gaps.map((gap) => make("li", null, gap));
  return make("div", { className: "problem" }, t("Words are missing here:"), make("ul", null, ...lines));
}

/** @param {any} view @param {{ name: string, made_ms: number }[]} drafts @param {() => Promise<void>} redraw */
export function reports(view, drafts, redraw) {
  const one = (/** @type {{ name: string, made_ms: number }} */ { name, made_ms }) => {
    const [subject, body] = [
      field(t("Subject"), { name: "subject", required: true }),
      field(t("Text"), { name: "body", rows: 14, required: true }),
    ];
    const open = make("div", null);
    const form = deed(
      {
        verb: t("Save"),
        run: async ({ subject, body }) => {
          const saved = await ask("PUT", `/incidents/${view.id}/drafts/${name}`, { subject, body });
          open.replaceChildren(missing(saved.gaps));
        },
        command: () => `campanile incident drafts ${view.id} ${name} --edit FILE`,
        done: t("Saved"),
      },
      [subject, body],
    );
    const [kind] = name.split(".");
    const part = fold(
      `${kind === "review" ? t("Review") : t(kind)} (${name.split(".")[1]})`,
      make("p", { className: "faint" }, t("Drafted {time}. Nothing is handed in by itself.", { time: time(made_ms) })),
      open,
      form,
    );
    part.addEventListener("toggle", async () => {
      const [head, text] = [subject, body].map(
        (label) => /** @type {HTMLInputElement} */ (label.querySelector("input, textarea")),
      );
      if (!part.open || head.value) return;
      const draft = await get(`/incidents/${view.id}/drafts/${name}`);
      [head.value, text.value] = [draft.subject, draft.body];
      open.replaceChildren(missing(draft.gaps));
    });
    return part;
  };
  const once = oneEffect();
  const draftAll = deed(
    {
      verb: t("Draft all reports"),
      run: () =>
        once((id) =>
          ask("POST", `/incidents/${view.id}/notices`, {
            id,
            action: "report.draft",
            args: { forms: ["all"] },
          }),
        ),
      command: () => `POST /v1/incidents/${view.id}/notices {"action": "report.draft", …}`,
      done: t("The drafts are there."),
    },
    [],
    redraw,
  );
  return section(t("Reports"), ...drafts.map(one), draftAll);
}

/** @param {any} view */
export function evidence(view) {
  const hash = make("p", { className: "faint", role: "status" });
  const form = deed(
    {
      verb: t("Download the evidence"),
      run: async ({ reader }) => {
        const query = reader ? `?for=${encodeURIComponent(reader)}` : "";
        const name = `incident-${view.id}.tar.gz${reader ? ".age" : ""}`;
        const headers = await save("GET", `/incidents/${view.id}/evidence${query}`, name);
        hash.textContent = `SHA-256 ${headers.get("x-evidence-sha256")}`;
      },
      command: ({ reader }) => `campanile incident export ${view.id}${reader ? ` --for ${reader}` : ""}`,
    },
    [
      field(
        t("Who is to open it"),
        { name: "reader", pattern: "age1[a-z0-9]{20,}", placeholder: "age1…" },
        t("A public key of age. Without one, everybody who has the file."),
      ),
    ],
  );
  const verify = t(
    "It holds what happened, the records of all nodes, and proofs. The recipient verifies it without this service:",
  );
  return section(
    t("Evidence"),
    make("p", null, verify, " ", make("code", null, `campanile evidence verify incident-${view.id}.tar.gz`)),
    form,
    hash,
  );
}
