// Copies of a person's data: for staff, for an authority that the law entitles, and for people who ask by letter.

import { ask, isPerson, may, save, who } from "../api.js";
import { dialogButton } from "../dialog.js";
import { badge, make, table } from "../dom.js";
import { deed, field, quoted, reason } from "../forms.js";
import { t } from "../words.js";
import { appField, onePerson } from "./find.js";
import { personLabel } from "./label.js";

const PARTS = ["profile", "contacts", "groups", "messages", "devices", "consents", "requests", "logins", "readers"];
const HOUR_MS = 3_600_000;

/** @param {any} one @param {() => Promise<void>} redraw */
function next(one, redraw) {
  // An export is too large for a browser, and an interrupted download costs its approval.
  if (one.export) {
    const verb = one.stage === "waits" ? "agree" : "fetch";
    return one.stage === "over" ? "" : make("code", null, `campanile export ${verb} ${one.number}`);
  }
  const at = `/disclosures/${one.number}`;
  const simple = (/** @type {string} */ verb, /** @type {string} */ what, /** @type {() => Promise<unknown>} */ run) =>
    deed({ verb, run, command: () => `campanile disclosure ${what} ${one.number}` }, [], redraw);
  const isMine = one.asked_by === who().name;
  if (one.stage === "waits" && !isMine && isPerson() && may("POST", "/disclosures/{number}/agree"))
    return simple(t("Approve"), "agree", () => ask("POST", `${at}/agree`));
  if (one.stage !== "open" || !may("POST", "/disclosures/{number}/copy")) return "";
  const isSealed = one.wanted?.readers?.length > 0;
  return simple(t("Download data"), "fetch", () =>
    save("POST", `${at}/copy?format=zip`, `copy-${one.number}.zip${isSealed ? ".age" : ""}`),
  );
}

/** @param {string} reader */
const readerKey = (reader) => make("code", { className: "proof" }, reader);

/** For whom the copy is. @param {any} wanted */
function recipient({ authority, for_person }) {
  if (authority) return t("{authority}, under {law}", { authority: authority.name, law: authority.law });
  return for_person ? t("the person") : t("staff");
}

/** @param {Record<string, string>} values */
function wanted({ app, reason, case: file, to, authority, law, reader, ...boxes }) {
  const parts = PARTS.filter((name) => boxes[name]);
  const common = { app, parts, reason, case: file, ...(reader ? { readers: [reader.trim()] } : {}) };
  if (to === "authority") return { ...common, authority: { name: authority, law } };
  return to === "person" ? { ...common, for_person: true } : common;
}

/** @param {Record<string, string>} values */
function command({ app, user, reason, case: file, to, authority, law, reader, ...boxes }) {
  const words = [
    "campanile disclosure ask",
    `--app ${app}`,
    quoted(user || "USER"),
    ...PARTS.filter((name) => boxes[name]).map((name) => `--part ${name}`),
    `--reason ${quoted(reason || "WHY")}`,
    `--case ${quoted(file || "CASE")}`,
    to === "authority" && `--authority ${quoted(authority || "NAME")} --law ${quoted(law || "LAW")}`,
    to === "person" && "--for-person",
    (reader || to === "authority") && `--for-reader ${reader || "age1…"}`,
  ];
  return words.filter(Boolean).join(" ");
}

/** @param {string[]} apps @param {() => Promise<void>} redraw */
function request(apps, redraw) {
  const authority = make(
    "fieldset",
    { className: "side", hidden: true, disabled: true },
    field(t("Authority"), { name: "authority", required: true, placeholder: t("District Court") }),
    field(t("Legal basis"), { name: "law", required: true, placeholder: "StPO 100j" }),
  );
  const key = field(
    t("Recipient's public key"),
    { name: "reader", pattern: "\\s*age1[a-z0-9]{20,}\\s*", placeholder: "age1…" },
    t("An age public key, as printed by age-keygen. Required for an authority."),
  );
  const form = deed(
    {
      verb: t("Request disclosure"),
      run: async (values) => {
        const { user } = await onePerson(values.app, values.user);
        return ask("POST", "/disclosures", { wanted: { ...wanted(values), user }, for_ms: HOUR_MS });
      },
      command,
      done: t("Requested. A second person must approve it."),
    },
    [
      field(t("Recipient"), {
        name: "to",
        options: [
          ["staff", t("staff")],
          ["authority", t("a court or another authority")],
          ["person", t("the person, on written request")],
        ],
      }),
      authority,
      make(
        "div",
        { className: "side" },
        appField(apps),
        field(t("Person"), { name: "user", required: true }, t("Name, email or user ID")),
        field(t("Case number"), { name: "case", required: true }, t("The ticket or court case")),
      ),
      make(
        "fieldset",
        { className: "row" },
        make("legend", null, t("Data to include (only what is needed)")),
        ...PARTS.map((name) => field(t(name), { name, type: "checkbox" })),
      ),
      reason(),
      key,
    ],
    redraw,
  );
  form.addEventListener("input", () => {
    const isOutside = new FormData(form).get("to") === "authority";
    authority.hidden = authority.disabled = !isOutside;
    const input = key.querySelector("input");
    if (input) input.required = isOutside;
  });
  return form;
}

/** @param {any[]} all @param {string[]} apps @param {() => Promise<void>} redraw @returns {Node[]} */
export function copies(all, apps, redraw) {
  const rows = all.slice(0, 50).map((one) => [
    String(one.number),
    one.wanted
      ? [
          personLabel(one.wanted.app, { user: one.wanted.user, name: one.name }),
          make("p", null, one.wanted.parts.map((/** @type {string} */ name) => t(name)).join(", ")),
        ]
      : one.export
        ? t("Export of the whole app {app}", { app: one.export.app })
        : "–",
    // The second person agrees to these keys, too.
    one.wanted
      ? [recipient(one.wanted), ...(one.wanted.readers ?? []).map(readerKey)]
      : one.export?.readers.map(readerKey),
    one.wanted ? `${one.wanted.reason} (${one.wanted.case})` : (one.export?.reason ?? ""),
    [one.asked_by, one.agreed_by].filter(Boolean).join(" + "),
    badge(t(one.stage), one.stage === "waits" ? "warn" : one.stage === "open" ? "good" : ""),
    next(one, redraw),
  ]);
  const list = rows.length
    ? table(
        t("Disclosures"),
        ["#", t("Data"), t("Recipient"), t("Reason"), t("Requested and approved by"), t("Status"), t("Actions")],
        rows,
      )
    : make("p", { className: "faint" }, t("No disclosures."));
  if (!may("POST", "/disclosures")) return [list];
  if (!isPerson())
    return [list, make("p", null, t("The root account cannot request disclosures. Use a personal staff account."))];
  return [list, dialogButton(t("Request disclosure"), request(apps, redraw))];
}
