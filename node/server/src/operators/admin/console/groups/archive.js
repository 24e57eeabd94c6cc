// @ts-check
// Archiving a group, restoring it, and deleting its messages.

import { ask, may } from "../api.js";
import { dialogButton } from "../dialog.js";
import { badge, make } from "../dom.js";
import { checkConfirmation, confirmation, deed, field } from "../forms.js";
import { describeRetention, isLimited, retentionCommand, setRetention } from "../retention.js";
import { explained, t } from "../words.js";

/** @typedef {import("./forms.js").ShownGroup} ShownGroup */
/** @typedef {import("../retention.js").RetentionStatus} RetentionStatus */

/** The shortest retention that nodes accept. */
const DELETE_ALL = { max_age_ms: 1_000 };

/** Whether the group's own policy deletes every message at once. @param {RetentionStatus} [retention] */
export const deletesAll = (retention) => (retention?.own_policy?.max_age_ms ?? Infinity) <= DELETE_ALL.max_age_ms;

/** Deletion takes up to a minute, and a legal hold postpones it. @param {RetentionStatus} retention */
const hasMessages = ({ oldest_seq = 1, head = 0 }) => oldest_seq <= head;

/** @param {RetentionStatus} retention Of an archived group whose policy deletes every message. */
export const deletionBadge = (retention) =>
  hasMessages(retention) ? badge(t("Deletion pending"), "warn") : badge(t("Deleted"), "bad");

/** @param {ShownGroup} shown */
function archive({ at, named, group, redraw }) {
  const verb = t("Archive group");
  const effect = t(
    "Members can still read the group, but nobody can post in it. An app admin can restore it later, but without its picture.",
  );
  const run = () => ask("DELETE", at);
  const command = () => `campanile group dissolve ${named}`;
  const effects = [
    effect,
    group.findable &&
      t("This public group leaves the search. To bring it back, tick “Make it public” when you restore it."),
    group.join === "open" && t("If it is a live room, that ends, and restoring the group does not turn it on again."),
  ].map((text) => text && make("p", null, text));
  return dialogButton(verb, deed({ verb, run, command, done: t("Group archived") }, effects, redraw));
}

/** @param {ShownGroup} shown @param {RetentionStatus | undefined} retention */
function restore({ at, named, group, redraw }, retention) {
  const verb = t("Restore group");
  const emptied = deletesAll(retention) ? retention : undefined;
  const policyOf = (/** @type {string} */ forever) => (forever ? {} : undefined);
  /** @param {Record<string, string>} values */
  async function run({ listed, forever }) {
    // First, so that no failure leaves an open group that deletes each new message.
    if (emptied) await setRetention(emptied, policyOf(forever));
    await ask("POST", `${at}/restore`);
    if (listed) await ask("PATCH", at, { change: { findable: true } });
  }
  const command = (/** @type {Record<string, string>} */ { listed, forever }) =>
    [
      emptied && retentionCommand(emptied, policyOf(forever)),
      `campanile group restore ${named}`,
      listed && `campanile group access ${named} listed`,
    ]
      .filter(Boolean)
      .join(" && ");
  const policy = emptied ? emptied.app_policy : (retention?.own_policy ?? retention?.app_policy);
  const effects = [
    t("Members can post in the group again. Its picture does not come back."),
    group.join === "open" && t("If it was a live room, that stays off."),
    emptied && t("Deleted messages do not come back."),
    emptied && hasMessages(emptied) && t("Messages that are not deleted yet stay in the group."),
    policy && explained(t("Message retention"), emptied && t("Same as the app"), describeRetention(policy)),
  ].map((text) => text && make("p", null, text));
  // The app's policy would delete at once what an earlier policy of the group has kept.
  const keeping =
    emptied &&
    isLimited(emptied.app_policy) &&
    field(
      t("Keep messages forever"),
      { name: "forever", type: "checkbox" },
      t("If the group had its own retention, deleting the group removed it."),
    );
  const listing =
    group.join === "open" &&
    may("PATCH", "/apps/{app}/groups/{group}") &&
    field(
      t("Make it public"),
      { name: "listed", type: "checkbox" },
      t(
        "Tick this if the group was public before, because archiving does not remember that. Otherwise it comes back unlisted: it is not in the search, but colleagues who know its ID can join.",
      ),
    );
  const fields = [...effects, keeping, listing];
  return dialogButton(verb, deed({ verb, run, command, done: t("Group restored") }, fields, redraw));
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
  const own = retention.own_policy;
  const fields = [
    make("p", { className: "effects" }, effect),
    own && make("p", null, explained(t("This replaces the group's own retention"), describeRetention(own))),
    make("p", null, t("If there is a legal hold, the deletion waits.")),
    confirmation(group.name),
  ];
  return dialogButton(verb, deed({ verb, danger: true, run, command, done: t("Deletion started") }, fields, redraw));
}

/** @param {ShownGroup} shown @param {RetentionStatus | undefined} retention */
export function archiveActions(shown, retention) {
  // Only its directory ends such a group.
  if (shown.group.directory) return [];
  const mayArchive = may("DELETE", "/apps/{app}/groups/{group}");
  return [
    shown.group.dissolved
      ? may("POST", "/apps/{app}/groups/{group}/restore") && restore(shown, retention)
      : mayArchive && archive(shown),
    retention && !deletesAll(retention) && mayArchive && may("PUT", "/retention") && remove(shown, retention),
  ];
}
