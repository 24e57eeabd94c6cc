// A record of the audit logs as a sentence.

import { number, span, t } from "../words.js";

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
  const parts = [visit.ip, network, device, visit.agent?.browser].filter(Boolean).join(", ");
  const isNew = visit.new_device ? ` ${t("on a new device")}` : "";
  return ` ${t("from {place}", { place: parts })}${isNew}`;
}

/** @param {any} event @returns {string} */
export function sentence(event) {
  const [kind, about] = Object.entries(event)[0];
  /** @type {any} */
  const it = about;
  switch (kind) {
    case "login":
      if (it.result === "accepted") return `${t("{who} logged in", { who: who(it.visit) })}${from(it.visit)}`;
      return `${t("{who} was not let in: {why}", { who: who(it.visit), why: it.result.refused.reason })}${from(it.visit)}`;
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
      return `${who(it.visit)}: ${t(it.operation)}${it.object ? ` ${it.object}` : ""}`;
    case "administration": {
      const by = it.by.startsWith("admin token") ? t("the root account") : it.by.replace(/^staff /, "");
      const result =
        it.result === "done"
          ? ""
          : it.result === "asked"
            ? ` (${t("begun")})`
            : ` (${t("refused")}: ${it.result.refused.name})`;
      return `${by}: ${t(it.verb)}${it.subject ? ` (${it.subject.trim()})` : ""}${result}`;
    }
    case "membership":
      return t("Node {node} is {state}", { node: it.node, state: t(it.state) });
    case "opened":
      return t("The node started, release {version}", it);
    case "gap":
      return t("{n} records are missing here", { n: number(it.count) });
    case "alert":
      return `${t("Rule {rule} found something", { rule: it.alert.rule })}: ${who(it.visit)}${from(it.visit)}`;
    case "claim_false":
      return t("The promise {claim} was not kept", it);
    default:
      return kind;
  }
}
