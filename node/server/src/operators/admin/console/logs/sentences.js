// A record of the audit logs as a sentence.

import { held } from "../incident/actions.js";
import { categories } from "../incidents.js";
import { said } from "../said.js";
import { explained, listed, number, span, t } from "../words.js";

/** Fields of an act whose values are words of the nodes. */
const TERMS = ["to", "action", "state", "role", "approve", "drill", "exploited"];

/** @param {string} name @param {string} value */
function fieldValue(name, value) {
  if (name.endsWith("_ms") && /^\d+$/.test(value)) return span(Number(value));
  if (TERMS.includes(name)) return t(value);
  if (name === "category") return categories().find(([id]) => id === value)?.[1] ?? value;
  try {
    if (name === "roles") return listed(JSON.parse(value).map((/** @type {string} */ role) => t(role)));
    if (name === "targets") return listed(JSON.parse(value));
    if (name === "what") return held(JSON.parse(value)).reverse().join(" ");
  } catch {
    // Records cut long values, and hide personal ones.
  }
  return value;
}

/** What an act was about: `incident=1 to=closed` in words. A reason comes last, and is any text. @param {string} subject */
function about(subject) {
  const fields = subject.trim().match(/reason=.*|\S.*?(?= +\w+=|$)/gs) ?? [];
  return fields.map((field) => {
    const [, name, value] = /^(\w+)=(.*)$/s.exec(field) ?? [];
    return name ? `${t(`field.${name}`).replace(/^field\./, "")} ${fieldValue(name, value)}` : field;
  });
}

/** @param {any} visit */
function who(visit) {
  if (!visit) return t("An unknown user");
  const name = visit.user
    ? `${visit.user} (${visit.app})`
    : visit.app
      ? t("A user of {app}", { app: visit.app })
      : t("An unknown user");
  return name;
}

/** From where, with what. @param {any} visit */
function from(visit) {
  if (!visit || visit.ip === "0.0.0.0") return "";
  const network =
    visit.network && [visit.network.city, visit.network.country, visit.network.isp].filter(Boolean).join(", ");
  const device = visit.device?.name || visit.device?.platform;
  // A page names its device after the browser.
  const browser = !device?.includes(visit.agent?.browser) && visit.agent?.browser;
  const parts = [visit.ip, network, device, browser].filter(Boolean).join(", ");
  const isNew = visit.new_device ? ` ${t("on a new device")}` : "";
  return ` ${t("from {place}", { place: parts })}${isNew}`;
}

/** @param {any} event @returns {string} */
export function sentence(event) {
  const [kind, it] = /** @type {[string, any]} */ (Object.entries(event)[0]);
  switch (kind) {
    case "login":
      if (it.result === "accepted") return `${t("{who} logged in", { who: who(it.visit) })}${from(it.visit)}`;
      return `${t("{who} failed to log in: {why}", { who: who(it.visit), why: said(it.result.refused.reason) })}${from(it.visit)}`;
    case "logout":
      return `${t("{who} logged out", { who: who(it.visit) })}${from(it.visit)}`;
    case "session_ended":
      return t("{who} was connected for {span}: {n} messages sent", {
        who: who(it.visit),
        span: span(it.duration_ms),
        n: number(it.counters.sends),
      });
    case "usage":
      return t("{who}: {n} requests of the kind {kind}", {
        who: who(it.visit),
        n: number(it.requests),
        kind: t(it.group),
      });
    case "act":
      return `${explained(who(it.visit), t(it.operation))}${it.object ? ` ${it.object}` : ""}`;
    case "administration": {
      const by = it.by.startsWith("admin token") ? t("the root account") : said(it.by.replace(/^staff /, ""));
      const result =
        it.result === "done"
          ? ""
          : it.result === "asked"
            ? ` (${t("begun")})`
            : ` (${t("refused")}: ${it.result.refused.name})`;
      const fields = listed(about(it.subject ?? ""));
      return `${explained(by, t(it.verb))}${fields && ` (${fields})`}${result}`;
    }
    case "membership":
      return t("Node {node} is {state}", { node: it.node, state: t(it.state) });
    case "opened":
      return t("Node started, version {version}", it);
    case "gap":
      return t("{n} records are missing here", { n: number(it.count) });
    case "alert":
      return `${explained(t("Rule {rule} raised an alert", { rule: it.alert.rule }), it.visit && who(it.visit))}${from(it.visit)}`;
    case "claim_false":
      return t("Compliance check {claim} failed", it);
    default:
      return kind;
  }
}
