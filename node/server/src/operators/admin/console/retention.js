// @ts-check
// How long the messages of an app or a group are kept.

import { ask, get, may, part } from "./api.js";
import { dialogButton, labelled } from "./dialog.js";
import { make, setting } from "./dom.js";
import { checkConfirmation, confirmation, deed, field } from "./forms.js";
import { counted, explained, listed, span, t } from "./words.js";

/** @typedef {{ max_age_ms?: number | null, max_count?: number | null }} RetentionPolicy */
/** @typedef {{ app: string, conversation?: string, app_policy: RetentionPolicy, own_policy?: RetentionPolicy, oldest_seq?: number, head?: number }} RetentionStatus */

const DAY_MS = 86_400_000;
const DAYS_MAX = 36_500;

/** Nothing, if this account may not read it. @param {string} app @param {string} [group] @returns {Promise<RetentionStatus | undefined>} */
export const readRetention = async (app, group) =>
  may("GET", "/retention") ? get(`/retention?app=${part(app)}${group ? `&conversation=g:${group}` : ""}`) : undefined;

/** Without a policy, a group follows its app. @param {RetentionStatus} status @param {RetentionPolicy} [policy] */
export const setRetention = ({ app, conversation }, policy) => ask("PUT", "/retention", { app, conversation, policy });

/** @param {RetentionStatus} status @param {RetentionPolicy} [policy] */
export function retentionCommand({ app, conversation }, policy) {
  const age = policy?.max_age_ms;
  const limits = [
    age && `--max-age ${age % DAY_MS ? `${Math.round(age / 1_000)}s` : `${age / DAY_MS}d`}`,
    policy?.max_count && `--max-count ${policy.max_count}`,
  ].filter(Boolean);
  const how = policy ? limits.join(" ") || "--keep-for-ever" : "--inherit";
  return `campanile retention set --app ${app}${conversation ? ` --conversation ${conversation}` : ""} ${how}`;
}

/** @param {RetentionPolicy} policy */
export const isLimited = ({ max_age_ms, max_count }) => Boolean(max_age_ms || max_count);

/** @param {RetentionPolicy} policy */
export function describeRetention({ max_age_ms, max_count }) {
  const limits = [
    ...(max_age_ms ? [t("Deleted after {span}", { span: span(max_age_ms) })] : []),
    ...(max_count
      ? [counted(max_count, "At most {n} message per conversation", "At most {n} messages per conversation")]
      : []),
  ];
  return listed(limits) || t("Kept forever");
}

/** @param {Record<string, string>} values @returns {RetentionPolicy | undefined} */
function chosenPolicy({ keep, days, count }) {
  if (keep === "inherit") return undefined;
  if (keep === "forever") return {};
  return {
    max_age_ms: Number(days) ? Math.round(Number(days) * DAY_MS) : null,
    max_count: count ? Number(count) : null,
  };
}

/** @param {RetentionStatus} status @param {string} name To type as a confirmation. @param {() => Promise<void>} redraw */
function retentionForm(status, name, redraw) {
  const own = status.conversation ? status.own_policy : status.app_policy;
  const now = own ? (isLimited(own) ? "limit" : "forever") : "inherit";
  /** @param {string} value @param {string} label @param {string} [hint] */
  const choice = (value, label, hint) =>
    field(label, { type: "radio", name: "keep", value, checked: value === now }, hint);
  const days = own?.max_age_ms ? own.max_age_ms / DAY_MS : "";
  const limit = { type: "number", placeholder: t("No limit") };
  const limits = make(
    "fieldset",
    { className: "side" },
    field(t("Delete after (days)"), { ...limit, name: "days", min: 0, max: DAYS_MAX, step: "any", value: days }),
    field(
      t("Max messages per conversation"),
      { ...limit, name: "count", min: 1, value: own?.max_count ?? "" },
      t("Edits, reactions and changes of members count too."),
    ),
  );
  const warning = t(
    "Older messages and their files are deleted within a minute, also existing ones. This cannot be undone.",
  );
  const sure = make(
    "fieldset",
    { className: "stack" },
    make("p", { className: "effects" }, warning),
    confirmation(name),
  );
  /** @param {Record<string, string>} values */
  function run(values) {
    const policy = chosenPolicy(values);
    if (values.keep === "limit" && !isLimited(policy ?? {}))
      throw new Error(t("Enter a number of days or of messages."));
    if (!sure.disabled) checkConfirmation(name, values);
    return setRetention(status, policy);
  }
  const command = (/** @type {Record<string, string>} */ values) => retentionCommand(status, chosenPolicy(values));
  const choices = make(
    "fieldset",
    { className: "stack" },
    make("legend", { className: "unseen" }, t("Message retention")),
    status.conversation && choice("inherit", t("Same as the app"), describeRetention(status.app_policy)),
    choice("forever", t("Keep messages forever")),
    choice("limit", t("Delete old messages")),
  );
  const scope = !status.conversation && make("p", null, t("Groups with their own retention are not affected."));
  const form = deed({ verb: t("Save"), run, command, done: t("Saved") }, [scope, choices, limits, sure], redraw);
  function adjust() {
    const keep = new FormData(form).get("keep");
    limits.hidden = limits.disabled = keep !== "limit";
    // The app's policy may be stricter than the one that the group gives up.
    const deletes = keep === "limit" || (keep === "inherit" && now !== "inherit" && isLimited(status.app_policy));
    sure.hidden = sure.disabled = !deletes;
  }
  // Before the command is written, which reads only enabled fields.
  form.addEventListener("input", adjust, { capture: true });
  adjust();
  return form;
}

/** @param {RetentionStatus} status @param {string} name Of the app or the group. @param {() => Promise<void>} redraw */
export function retentionSetting(status, name, redraw) {
  const { conversation, own_policy, app_policy } = status;
  const words = explained(
    conversation && !own_policy && t("Same as the app"),
    describeRetention(own_policy ?? app_policy),
  );
  const title = t("Message retention");
  const change =
    may("PUT", "/retention") && labelled(t("Change"), dialogButton(title, retentionForm(status, name, redraw)));
  return setting(title, words, change);
}
