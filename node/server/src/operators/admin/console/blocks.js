// Everything that is held back now, and a way to hold something back by hand.

import { ask, get, may } from "./api.js";
import { dialogButton, primary } from "./dialog.js";
import { header, make, section, table } from "./dom.js";
import { deed, field, quoted, reason } from "./forms.js";
import { blockOptions, held, openEnd, unblock } from "./incident/actions.js";
import { appField, apps, findGroups, groupLink, isSame, onePerson } from "./people/find.js";
import { personLabel } from "./people/label.js";
import { said } from "./said.js";
import { ago, listed, span, t, time } from "./words.js";

export const title = () => t("Restrictions");
/** @type {[string, string]} */
export const needs = ["GET", "/containments"];

/** @typedef {() => Promise<void>} Redraw */
/** @typedef {"net" | "user" | "group" | "app" | "link"} Target */

const HOUR_MS = 3_600_000;

/** What one holds back: its name in the API, the sentence, and the kind of target. @type {[string, string, Target][]} */
const KINDS = [
  ["net_blocked", "Block an IP address", "net"],
  ["net_challenged", "Slow down logins from an IP address", "net"],
  ["net_throttled", "Rate-limit an IP address", "net"],
  ["account_locked", "Lock an account", "user"],
  ["account_muted", "Mute an account (read-only)", "user"],
  ["account_throttled", "Rate-limit an account", "user"],
  ["group_quarantined", "Quarantine a group", "group"],
  ["group_slowed", "Put a group in slow mode", "group"],
  ["link_blocked", "Block links to a site", "link"],
  ["app_closed", "Block all logins to an app", "app"],
  ["app_read_only", "Make an app read-only", "app"],
];

/** @type {Record<Target, [string, string]>} */
const TARGETS = {
  net: ["IP address or range", "203.0.113.9"],
  user: ["Name, email or user ID", ""],
  group: ["Group name or ID", ""],
  link: ["Host name", "evil.example"],
  app: ["", ""],
};

/** @type {[number, string][]} */
const TIMES = [
  [HOUR_MS, "1 hour"],
  [24 * HOUR_MS, "1 day"],
  [7 * 24 * HOUR_MS, "1 week"],
  [30 * 24 * HOUR_MS, "30 days"],
];

/** @param {string} kind */
const known = (kind) => KINDS.find(([name]) => name === kind) ?? KINDS[0];

/** One group, by its name or id. @param {string} app @param {string} text */
async function oneGroup(app, text) {
  const wanted = text.trim();
  const { groups } = await findGroups(app, wanted);
  const exact = groups.filter(({ group, name }) => isSame(group, wanted) || isSame(name, wanted));
  if (exact.length === 1) return exact[0];
  if (!groups.length) throw new Error(t("No group found: {name}", { name: wanted }));
  const found = groups.map(({ group, name }) => `${name} (${group})`).join(", ");
  throw new Error(t("Which group do you mean? Enter its ID: {groups}", { groups: found }));
}

/** What is held back, as the API names it. @param {string} kind @param {string} app @param {string} text */
async function target(kind, app, text) {
  const [, , what] = known(kind);
  if (what === "net")
    return { net: text.includes("/") ? text.trim() : `${text.trim()}/${text.includes(":") ? 128 : 32}` };
  if (what === "link") return { app, host: text.trim() };
  if (what === "user") return { app, user: (await onePerson(app, text)).user };
  if (what === "app") return { app };
  const conversation = `g:${(await oneGroup(app, text)).group}`;
  return kind === "group_slowed" ? { app, conversation, interval_ms: 10_000 } : { app, conversation };
}

/** @param {Record<string, string>} values */
const command = ({ kind, app, text, for_ms, reason }) =>
  `campanile security block ${blockOptions(kind, app, text)} --for ${Number(for_ms) / HOUR_MS}h --reason ${quoted(reason || "WHY")}`;

/** @param {string[]} all @param {string[]} chosen Kind, app and target, if a link names them. @param {Redraw} redraw */
function holdBack(all, [kind = KINDS[0][0], app, ...rest], redraw) {
  const text = field("", { name: "text", required: true, value: rest.join("/") });
  const label = /** @type {HTMLElement} */ (text.querySelector("span"));
  const input = /** @type {HTMLInputElement} */ (text.querySelector("input"));
  const scope = appField(all, app && all.includes(app) ? app : undefined);
  const adjust = (/** @type {string} */ kind) => {
    const [words, example] = TARGETS[known(kind)[2]];
    text.hidden = input.disabled = !words;
    label.textContent = words && t(words);
    input.placeholder = example;
    if (all.length > 1) scope.hidden = known(kind)[2] === "net";
  };
  const form = deed(
    {
      verb: t("Restrict"),
      run: async ({ kind, app, text, for_ms, reason }) => {
        const what = { [kind]: await target(kind, app, text ?? "") };
        const { changed } = await ask("POST", "/containments", { what, for_ms: Number(for_ms), reason });
        if (!changed) throw new Error(t("This restriction already applies for at least that long."));
      },
      command,
      done: t("Restriction added"),
    },
    [
      make(
        "div",
        { className: "side" },
        field(t("Action"), { name: "kind", options: KINDS.map(([name, words]) => [name, t(words)]), value: kind }),
        scope,
        text,
        field(t("Duration"), { name: "for_ms", options: TIMES.map(([ms, words]) => [String(ms), t(words)]) }),
      ),
      reason(),
    ],
    async () => {
      if (location.hash !== "#/blocks") location.hash = "#/blocks";
      else await redraw();
    },
  );
  form.addEventListener("input", () => adjust(String(new FormData(form).get("kind"))));
  adjust(kind);
  return form;
}

/** Who did it, and why: a person says so, a playbook belongs to an incident. @param {any} block */
function author({ by, reason }) {
  const id = /^incident (\d+),/.exec(by)?.[1];
  if (id) return ["Campanile", make("a", { href: `#/incidents/${id}` }, t("Incident {id}", { id }))];
  return [by.startsWith("admin token") ? t("the root account") : by.replace(/^staff /, ""), reason];
}

/** @param {any} block */
function whom({ what, name }) {
  const [, about] = /** @type {[string, any]} */ (Object.entries(what)[0]);
  if (about.app && about.user) return personLabel(about.app, { user: about.user, name });
  const group = /^g:(.+)/.exec(about.conversation ?? "")?.[1];
  if (group) return groupLink(about.app, group, name);
  return held(what)[1];
}

/** One line for each address, person or group and its reason, however many things are held back. @param {any[]} all @param {Redraw} redraw */
export function blocks(all, redraw) {
  /** @type {Map<string, any[]>} */
  const groups = new Map();
  for (const one of all) {
    const key = [held(one.what)[1], one.by.split(",")[0], one.by.startsWith("incident") || one.reason].join();
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }
  const rows = [...groups.values()].map((own) => {
    const since = Math.min(...own.map(({ since_ms }) => since_ms));
    const until = Math.max(...own.map(({ until_ms }) => until_ms));
    const measures = own.map(({ what }) => what);
    const [who, why] = author(own[0]);
    const end = {
      verb: t("Lift restriction"),
      run: async () => {
        for (const { what } of own) await ask("POST", "/containments/release", { what });
      },
      command: () => own.map(({ what }) => unblock(what)).join("; "),
      done: t("Restriction lifted"),
    };
    return [
      whom(own[0]),
      listed(own.map(({ what }) => held(what)[0])),
      why,
      who,
      make("span", { title: time(since) }, ago(since)),
      openEnd(measures, until) ??
        make("span", { title: time(until) }, t("in {span}", { span: span(Math.max(0, until - Date.now())) })),
      may("POST", "/containments/release") && dialogButton(t("Lift restriction"), deed(end, [], redraw)),
    ];
  });
  return table(
    t("Restrictions"),
    [t("Target"), t("Restriction"), t("Reason"), t("Added by"), t("Added"), t("Expires"), t("Actions")],
    rows,
  );
}

/**
 * What is held back of one person or group, and a link to hold something back.
 * @param {any[]} all @param {(about: any) => boolean} isAbout @param {string} chosen @param {Redraw} redraw
 */
export function blocksOf(all, isAbout, chosen, redraw) {
  const own = all.filter(({ what }) => isAbout(Object.values(what)[0]));
  const add =
    may("POST", "/containments") &&
    make("a", { className: "action plain", href: `#/blocks/${chosen}` }, t("Add restriction"));
  if (!own.length && !add) return null;
  const shown = own.length ? blocks(own, redraw) : make("p", { className: "faint" }, t("No restrictions."));
  return section(t("Restrictions"), shown, add);
}

/** One rule by its id, or all rules about a kind of attack. @param {string} rule */
const ruleName = (rule) => t(`attack.${rule}`).replace(/^attack\./, "");

/** Whom rules believe, because an alarm was false. @param {any[]} mutes @param {Redraw} redraw */
function believed(mutes, redraw) {
  const rows = mutes.map(({ rule, value, owner, reason, until_ms }) => {
    const end = {
      verb: t("Unmute alerts"),
      run: () => ask("POST", "/security/mutes/end", { rule, ...(value ? { value } : {}) }),
      command: () => `campanile security unmute ${rule}${value ? ` --value ${quoted(value)}` : ""}`,
    };
    return [
      value ?? t("everyone"),
      ruleName(rule),
      reason.startsWith("incident ") ? said(reason) : reason,
      owner,
      time(until_ms),
      may("POST", "/security/mutes/end") && dialogButton(t("Unmute alerts"), deed(end, [], redraw)),
    ];
  });
  return section(
    t("Muted alerts"),
    make("p", null, t("These raise no alerts, because staff marked an incident as a false alarm.")),
    table(t("Muted alerts"), [t("Target"), t("Rule"), t("Reason"), t("Added by"), t("Expires"), t("Actions")], rows),
  );
}

/** @param {string[]} chosen @param {Redraw} redraw */
export async function draw(chosen, redraw) {
  const [all, rules, known] = await Promise.all([
    get("/containments"),
    may("GET", "/security/rules") ? get("/security/rules") : { mutes: [] },
    may("POST", "/containments") ? apps() : [],
  ]);
  const newest = [...all].sort((one, other) => other.since_ms - one.since_ms);
  const add = known.length > 0 && primary(dialogButton(t("Add restriction"), holdBack(known, chosen, redraw)));
  if (add && chosen.length) add.dataset.open = "";
  return [
    header(title(), { actions: [add] }),
    section(
      t("Active"),
      all.length ? blocks(newest, redraw) : make("p", { className: "faint" }, t("No restrictions.")),
    ),
    rules.mutes.length > 0 && believed(rules.mutes, redraw),
  ].filter((one) => one instanceof Node);
}
