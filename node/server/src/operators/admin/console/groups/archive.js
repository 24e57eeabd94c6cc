// @ts-check
// Archiving a group, restoring it, and deleting its messages.

import { ask, may } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make } from "../dom.js";
import { checkConfirmation, confirmation, deed, field } from "../forms.js";
import { describeRetention, retentionCommand, setRetention } from "../retention.js";
import { explained, t } from "../words.js";

/** @typedef {import("./forms.js").ShownGroup} ShownGroup */
/** @typedef {import("../retention.js").RetentionStatus} RetentionStatus */

/** The shortest retention that nodes accept. */
const DELETE_ALL = { max_age_ms: 1_000 };

/** Whether the group's own policy deletes every message at once. @param {RetentionStatus} [retention] */
export const deletesAll = (retention) => (retention?.own_policy?.max_age_ms ?? Infinity) <= DELETE_ALL.max_age_ms;

/** @param {ShownGroup} shown */
function archive({ at, named, redraw }) {
  const verb = t("Archive group");
  const effect = t(
    "Members can still read the group, but nobody can post in it. You can restore it later, but without its picture.",
  );
  const run = () => ask("DELETE", at);
  const command = () => `campanile group dissolve ${named}`;
  return dialogButton(verb, deed({ verb, run, command, done: t("Group archived") }, [make("p", null, effect)], redraw));
}

/** @param {ShownGroup} shown @param {RetentionStatus | undefined} retention */
function restore({ at, named, group, redraw }, retention) {
  const verb = t("Restore group");
  const emptied = deletesAll(retention) ? retention : undefined;
  /** @param {Record<string, string>} values */
  async function run({ listed }) {
    // First, so that no failure leaves an open group that deletes each new message.
    if (emptied) await setRetention(emptied);
    await ask("POST", `${at}/restore`);
    if (listed) await ask("PATCH", at, { change: { findable: true } });
  }
  const command = (/** @type {Record<string, string>} */ { listed }) =>
    [
      emptied && retentionCommand(emptied),
      `campanile group restore ${named}`,
      listed && `campanile group access ${named} listed`,
    ]
      .filter(Boolean)
      .join(" && ");
  const policy = emptied ? emptied.app_policy : (retention?.own_policy ?? retention?.app_policy);
  const effects = [
    t("Members can post in the group again. Its picture does not come back."),
    emptied && t("Deleted messages do not come back."),
    policy && explained(t("Message retention"), describeRetention(policy)),
  ].map((text) => text && make("p", null, text));
  const listing =
    group.join === "open" &&
    may("PATCH", "/apps/{app}/groups/{group}") &&
    field(
      t("Make it public"),
      { name: "listed", type: "checkbox" },
      t("Archiving took the group off the list of public groups."),
    );
  return dialogButton(verb, deed({ verb, run, command, done: t("Group restored") }, [...effects, listing], redraw));
}

/** @param {ShownGroup} shown @param {RetentionStatus} retention */
function remove({ at, named, group, redraw }, retention) {
  const verb = t("Delete group");
  let isArchived = group.dissolved;
  /** @param {Record<string, string>} values */
  async function run(values) {
    checkConfirmation(group.name, values);
    // First, for the same reason as in a restore.
    if (!isArchived) await ask("DELETE", at);
    isArchived = true;
    await setRetention(retention, DELETE_ALL);
  }
  const command = () =>
    `${group.dissolved ? "" : `campanile group dissolve ${named} && `}${retentionCommand(retention, DELETE_ALL)}`;
  const effect = t(
    "Archives the group, and deletes all its messages and files within a minute. This cannot be undone. Its name and members stay listed.",
  );
  const fields = [make("p", { className: "effects" }, effect), confirmation(group.name)];
  return dialogButton(verb, deed({ verb, danger: true, run, command, done: t("Group deleted") }, fields, redraw));
}

/** @param {ShownGroup} shown @param {RetentionStatus | undefined} retention */
export function archiveActions(shown, retention) {
  const mayArchive = may("DELETE", "/apps/{app}/groups/{group}");
  return [
    shown.group.dissolved
      ? may("POST", "/apps/{app}/groups/{group}/restore") && restore(shown, retention)
      : mayArchive && archive(shown),
    retention && !deletesAll(retention) && mayArchive && may("PUT", "/retention") && remove(shown, retention),
  ];
}
