// Reports that an officer hands in, and what proves an incident.

import { ask, get, save } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make, section, tell } from "../dom.js";
import { deed, field, fillWhenOpened, fold, oneEffect } from "../forms.js";
import { language, languageName, t, time } from "../words.js";

/** Lines where an officer has to add words. @param {string[] | undefined} gaps @param {string} lang Of the text. */
export function missing(gaps, lang) {
  if (!gaps?.length) return "";
  const lines = gaps.map((gap) => make("li", null, gap));
  return make(
    "div",
    { className: "gaps" },
    make("b", null, t("Replace the placeholders in these lines:")),
    make("ul", { lang }, ...lines),
  );
}

/** @typedef {{ name: string, made_ms: number }} Draft Its name is the form and the language: `gdpr33.en`. */

/** One entry for each form, which opens in the reader's language. @param {Draft[]} drafts @param {(draft: Draft) => HTMLDetailsElement} editor */
function byForm(drafts, editor) {
  const formOf = (/** @type {Draft} */ { name }) => name.split(".")[0];
  const isOwn = (/** @type {Draft} */ { name }) => Number(name.endsWith(`.${language}`));
  return [...new Set(drafts.map(formOf))].map((form) => {
    const own = drafts.filter((draft) => formOf(draft) === form).sort((one, other) => isOwn(other) - isOwn(one));
    const editors = own.map(editor);
    const entry = dialogButton(form === "review" ? t("Post-incident review") : t(form), ...editors);
    // The page is not drawn anew while anything in it is open.
    entry.addEventListener("open", () => editors[0].toggleAttribute("open", true));
    entry.querySelector("dialog")?.addEventListener("close", () => {
      for (const one of editors) one.open = false;
    });
    return entry;
  });
}

/** @param {any} view @param {Draft[]} drafts @param {() => Promise<void>} redraw */
export function reports(view, drafts, redraw) {
  const one = (/** @type {Draft} */ { name, made_ms }) => {
    const [, lang] = name.split(".");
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
          open.replaceChildren(missing(saved.gaps, lang));
        },
        command: () => `campanile incident drafts ${view.id} ${name} --edit FILE`,
      },
      [subject, body],
      // The dialog stays open, because it lists the placeholders that are left.
      () => tell(t("Saved")),
    );
    const part = fold(
      t("{language} version", { language: languageName(lang) }),
      make(
        "p",
        { className: "faint" },
        t("Drafted {time}. Reports are never submitted automatically.", { time: time(made_ms) }),
      ),
      open,
      form,
    );
    fillWhenOpened(part, async () => {
      const [head, text] = [subject, body].map(
        (label) => /** @type {HTMLInputElement} */ (label.querySelector("input, textarea")),
      );
      const draft = await get(`/incidents/${view.id}/drafts/${name}`);
      [head.value, text.value] = [draft.subject, draft.body];
      open.replaceChildren(missing(draft.gaps, lang));
    });
    return part;
  };
  const once = oneEffect();
  const draftAll = deed(
    {
      verb: t("Create all drafts"),
      run: () =>
        once((id) =>
          ask("POST", `/incidents/${view.id}/notices`, {
            id,
            action: "report.draft",
            args: { forms: ["all"] },
          }),
        ),
      command: () => `POST /v1/incidents/${view.id}/notices {"action": "report.draft", …}`,
      done: t("Drafts created"),
    },
    [],
    redraw,
  );
  const about = make("p", null, t("Opening, creating or saving a draft sends nothing."));
  return section(t("Report drafts"), about, make("div", { className: "row" }, byForm(drafts, one)), draftAll);
}

/** @param {any} view */
export function evidence(view) {
  const hash = make("p", { className: "faint", role: "status" });
  const form = deed(
    {
      verb: t("Download evidence"),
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
        t("Recipient's public key"),
        { name: "reader", pattern: "age1[a-z0-9]{20,}", placeholder: "age1…" },
        t("An encryption key that starts with “age1”. Without one, the file is not encrypted."),
      ),
    ],
  );
  const verify = t(
    "The file contains the timeline, the records of all nodes, and proofs. The recipient can verify it offline:",
  );
  return dialogButton(
    t("Download evidence"),
    make("p", null, verify, " ", make("code", null, `campanile evidence verify incident-${view.id}.tar.gz`)),
    form,
    hash,
  );
}
