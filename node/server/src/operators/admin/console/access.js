// Standing access: the keys, tokens, links, webhooks and providers that staff have set up.

import { ask, get, may, part, who } from "./api.js";
import { dialogButton } from "./dialog.js";
import { badge, header, make, section, table } from "./dom.js";
import { deed } from "./forms.js";
import { ago, t, time } from "./words.js";

/**
 * @typedef {object} AccessEntry
 * @property {string} entry
 * @property {string | null} app
 * @property {string} kind
 * @property {string} label
 * @property {"active" | "inactive" | "owner_left" | "needs_review"} state
 * @property {string} creator
 * @property {string} owner
 * @property {number | null} used_ms
 * @property {number | null} expires_ms
 * @property {[string, string] | null} end
 */

export const title = () => t("Access");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/access"];

/** @type {Record<string, string>} */
const KINDS = {
  setting: t("Server setting"),
  staff: t("Staff account"),
  join_token: t("Join token"),
  api_key: t("API key"),
  token_key: t("Token signing key"),
  provider: t("Single sign-on provider"),
  ldap: t("LDAP directory"),
  webhook: t("Outgoing webhook"),
  filter_hook: t("Filter hook"),
  push: t("Push service"),
  incoming_hook: t("Incoming webhook"),
  invitation: t("Invitation link"),
  user_logins: t("Logins of people"),
  guest_logins: t("Logins of guests"),
  export: t("Data export"),
};

/** @param {AccessEntry} entry */
const needsDecision = ({ state }) => state === "owner_left" || state === "needs_review";

/** @param {AccessEntry} entry */
const isLogins = ({ kind }) => kind.endsWith("_logins");

/** @param {AccessEntry} entry */
function status({ state }) {
  if (state === "owner_left") return badge(t("owner has left"), "bad");
  if (state === "needs_review") return badge(t("needs review"), "warn");
  return state === "active" ? badge(t("active"), "good") : badge(t("inactive"));
}

/** @param {string} name */
function person(name) {
  if (name === "unknown") return t("unknown");
  return name === "configuration" ? t("configuration file") : name;
}

/** @param {string} method @param {string} path */
const mayRequest = (method, path) =>
  who().may.some((one) => one.method === method && new RegExp(`^${one.path.replace(/\{\w+\}/g, "[^/]+")}$`).test(path));

/** @param {AccessEntry} one @param {() => Promise<void>} redraw */
function actions(one, redraw) {
  const { entry, app, kind, end } = one;
  const takeOver = {
    verb: isLogins(one) ? t("Mark as reviewed") : t("Take over"),
    run: () => ask("POST", `/apps/${part(app ?? "")}/access/${kind}/${entry.split("/").at(-1)}`),
    command: () => `campanile access take-over ${entry}`,
  };
  const advice = isLogins(one)
    ? t("Find these accounts in the audit log, under this staff member. Reset the passwords that are unchanged.")
    : t("It keeps working, and you become its owner. The former owner may still know its secret.");
  const mayTakeOver = app && (needsDecision(one) || one.owner === "unknown") && kind !== "incoming_hook";
  const ending = end && {
    verb: t("End access"),
    danger: true,
    run: () => ask(end[0], end[1].replace(/^\/v1/, "")),
    command: () => `campanile access end ${entry}`,
  };
  return [
    mayTakeOver &&
      may("POST", "/apps/{app}/access/{kind}/{id}") &&
      dialogButton(takeOver.verb, deed(takeOver, [make("p", null, advice)], redraw)),
    ending &&
      mayRequest(...end) &&
      dialogButton(ending.verb, deed(ending, [make("p", null, t("Everything that uses it stops at once."))], redraw)),
  ];
}

/** @param {string} heading @param {AccessEntry[]} entries @param {() => Promise<void>} redraw */
function entryTable(heading, entries, redraw) {
  const rows = entries.map((one) => [
    make("span", null, KINDS[one.kind] ?? one.kind, " ", make("code", null, one.entry.split("/").at(-1))),
    isLogins(one) ? t("Passwords, email addresses or identities that this staff member has set") : t(one.label),
    one.creator === one.owner ? person(one.creator) : `${person(one.creator)} → ${one.owner}`,
    one.used_ms ? ago(one.used_ms) : "–",
    one.expires_ms ? time(one.expires_ms) : t("never"),
    status(one),
    actions(one, redraw),
  ]);
  const headings = [t("Type"), t("Details"), t("Created by"), t("Last used"), t("Expires"), t("Status"), t("Actions")];
  return section(heading, table(heading, headings, rows));
}

/** @param {string[]} _rest @param {() => Promise<void>} redraw */
export async function draw(_rest, redraw) {
  const own = who().account?.app;
  /** @type {{ entries: AccessEntry[], silent: number[] }} */
  const { entries, silent } = await (own ? get(`/apps/${part(own)}/access`) : get("/access"));
  /** @param {AccessEntry} one */
  function heading(one) {
    const place = one.app ? t("App {app}", { app: one.app }) : t("Whole service");
    return needsDecision(one) ? t("Waiting for a decision: {place}", { place }) : place;
  }
  const sorted = [...entries.filter(needsDecision), ...entries.filter((one) => !needsDecision(one))];
  const tables = [...new Set(sorted.map(heading))].map((name) => {
    const under = sorted.filter((one) => heading(one) === name);
    return entryTable(name, under, redraw);
  });
  const warning = make("p", { className: "problem" }, t("Some nodes did not respond, so a last use may be later."));
  return [header(title()), ...(silent.length ? [warning] : []), ...tables];
}
