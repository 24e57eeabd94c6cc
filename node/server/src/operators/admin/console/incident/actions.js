// What an officer decides and does about an incident. Below each thing is the command that does the same.

import { ask, get, isPerson, may, who } from "../api.js";
import { dialogButton } from "../dialog.js";
import { badge, make, section, setting, table, tell } from "../dom.js";
import { deed, field, oneEffect, quoted, reason } from "../forms.js";
import { categories, LEVELS } from "../incidents.js";
import { said } from "../said.js";
import { counted, language, languageName, listed, span, t, time } from "../words.js";
import { missing } from "./reports.js";

/** @typedef {() => Promise<void>} Redraw */

const WHY = "WHY";

/** What a step would do, and break. @param {any} step */
function effects(step) {
  const people =
    step.people === undefined
      ? t("The number of affected people is unknown.")
      : counted(step.people, "It affects {n} person today.", "It affects {n} people today.");
  const on = listed(step.acts_on ?? []) || t("no specific target");
  const goes =
    step.verb === "notify.announce"
      ? t("Will be sent to all users of {what}.", { what: on })
      : t("Will be sent to {what}.", { what: on });
  const ends = step.ttl_ms ? t("It expires after {span}.", { span: span(step.ttl_ms) }) : t("It does not expire.");
  return make(
    "div",
    { className: "effects" },
    make("p", null, make("b", null, step.notice ? goes : t("Applies to {what}.", { what: on })), " ", people),
    make("p", null, step.notice ? t("This cannot be undone.") : ends),
    step.locks_out && make("p", null, badge(t("locks out an app"), "bad"), ` ${said(step.locks_out)}`),
  );
}

/** The text that people get, as it is sent. @param {any} view @param {any} notice @param {Redraw} redraw */
function notice(view, { texts }, redraw) {
  return texts.map((/** @type {any} */ { draft, language, subject, body, gaps }) => {
    const edit = deed(
      {
        verb: t("Save"),
        run: ({ subject, body }) => ask("PUT", `/incidents/${view.id}/drafts/${draft}`, { subject, body }),
        command: () => `campanile incident drafts ${view.id} ${draft} --edit FILE`,
        done: t("Saved. The new text must be approved again."),
      },
      [
        field(t("Subject"), { name: "subject", required: true, value: subject }),
        field(t("Text"), { name: "body", rows: 12, required: true, value: body }),
      ],
      redraw,
    );
    return make(
      "div",
      { className: "notice" },
      make(
        "p",
        { className: "row faint" },
        t("{language} version", { language: languageName(language) }),
        gaps.length > 0 && badge(t("incomplete"), "bad"),
      ),
      make("h4", { lang: language }, subject),
      make("p", { lang: language }, body),
      missing(gaps, language),
      dialogButton(t("Edit"), edit),
    );
  });
}

/** @param {any} view @param {Redraw} redraw */
export function decisions(view, redraw) {
  const asking = view.runs.flatMap((/** @type {any} */ run) =>
    run.steps
      .filter((/** @type {any} */ step) => step.status === "asking")
      .map((/** @type {any} */ step) => ({ run: run.run, step })),
  );
  if (!view.next.length || (!asking.length && !view.lowering)) return null;
  if (!may("POST", "/incidents/{id}/answer"))
    return section(t("Pending approvals"), make("p", null, t("A security officer must approve or reject this.")));
  const form = (/** @type {string} */ run, /** @type {any} */ step, /** @type {boolean} */ approve) =>
    deed(
      {
        verb: approve ? t("Approve") : t("Reject"),
        danger: !approve,
        run: ({ reason, insist }) =>
          ask("POST", `/incidents/${view.id}/answer`, {
            run,
            step: step.id,
            approve,
            reason,
            ...(insist ? { insist: true } : {}),
            ...(approve ? { acts_on: step.acts_on ?? [] } : {}),
            ...(step.notice && approve ? { text: step.notice.sha256 } : {}),
          }),
        command: ({ reason }) =>
          `campanile incident ${approve ? "approve" : "refuse"} ${view.id} ${step.id} --run ${run} --reason ${quoted(reason || WHY)}`,
        done: approve ? t("Approved") : t("Rejected"),
      },
      [
        reason(),
        approve &&
          step.locks_out &&
          field(t("Approve even if it locks out the app"), { name: "insist", type: "checkbox", required: true }),
      ],
      redraw,
    );
  const approval = (/** @type {string} */ run, /** @type {any} */ step) => {
    if (step.notice?.texts.some((/** @type {any} */ { gaps }) => gaps.length))
      return make("p", null, t("Complete the text before you approve it."));
    if (step.approved.includes(who().name) && step.approved.length < step.approvers)
      return make("p", null, t("You have approved. A second approval is needed."));
    return form(run, step, true);
  };
  const cards = asking.map((/** @type {{ run: string, step: any }} */ { run, step }) =>
    make(
      "section",
      null,
      make("h3", null, t(step.verb ?? step.id)),
      effects(step),
      step.notice && notice(view, step.notice, redraw),
      make(
        "p",
        { className: "faint" },
        t("Approvals: {have} of {needed}; {span} left", {
          have: step.approved.length,
          needed: step.approvers,
          span: span(Math.max(0, step.until_ms - Date.now())),
        }),
      ),
      approval(run, step),
      dialogButton(t("Reject"), form(run, step, false)),
    ),
  );
  const alone =
    !isPerson() &&
    make(
      "p",
      { className: "faint" },
      t("The root account can approve only while there is no security or privacy officer."),
      " ",
      make("a", { href: "#/staff" }, t("Create your own staff account with the security role")),
    );
  return section(t("Pending approvals"), alone, ...cards, view.lowering && lowering(view, redraw));
}

/** @param {any} view @param {Redraw} redraw */
function lowering(view, redraw) {
  const { asked, by, level } = view.lowering;
  const answer = (/** @type {boolean} */ approve) =>
    deed(
      {
        verb: approve ? t("Lower level") : t("Keep level"),
        run: ({ reason }) => ask("POST", `/incidents/${view.id}/lower`, { asked, approve, reason }),
        command: ({ reason }) =>
          `campanile incident ${approve ? "approve" : "refuse"} ${view.id} level --reason ${quoted(reason || WHY)}`,
      },
      [reason()],
      redraw,
    );
  const words = t("{name} wants to lower this to level {level}, which needs a second approval.", {
    name: String(Object.values(by)[0]),
    level,
  });
  return make("section", null, make("h3", null, words), answer(true), dialogButton(t("Keep level"), answer(false)));
}

/** A single address without the length of its net. @param {string} net */
function shortNet(net) {
  const [address, length] = net.split("/");
  return length === (address.includes(":") ? "128" : "32") ? address : net;
}

/** What is held back: who or what, as the command line names it. @param {any} what @returns {[string, string]} */
export function held(what) {
  const [kind, about] = /** @type {[string, any]} */ (Object.entries(what)[0]);
  const subject =
    (about.net && shortNet(about.net)) ??
    about.user ??
    about.conversation ??
    about.host ??
    about.package ??
    about.key ??
    about.name ??
    about.node ??
    about.app ??
    about.part;
  const of = about.app && about.app !== subject ? ` (${about.app})` : "";
  return [t(kind), `${subject}${of}`];
}

/** What ends blocks without a time of their own, which is stored as one far away. @param {any[]} all What is held back. @param {number} until */
export function openEnd(all, until) {
  if (until - Date.now() <= 89 * 86_400_000) return undefined;
  return all.every((what) => what.password_reset) ? t("until a new password is set") : t("until lifted");
}

/** The command line's option for the target, and its word for how. @type {Record<string, [string, string]>} */
const OPTIONS = {
  account_locked: ["user", "locked"],
  account_muted: ["user", "muted"],
  account_read_only: ["user", "read-only"],
  account_challenged: ["user", "challenged"],
  account_throttled: ["user", "slowed"],
  password_reset: ["user", "password-reset"],
  user_kept: ["user", "kept"],
  net_blocked: ["net", "blocked"],
  net_challenged: ["net", "challenged"],
  net_throttled: ["net", "slowed"],
  group_quarantined: ["group", "quarantined"],
  group_slowed: ["group", "slowed"],
  conversation_kept: ["group", "kept"],
  link_blocked: ["link", ""],
  app_frozen: ["all", "locked"],
  app_closed: ["all", "closed"],
  app_read_only: ["all", "read-only"],
};

/** Options of the command line that name what is held back. @param {string} kind @param {string} app @param {string} text */
export function blockOptions(kind, app, text) {
  const [target, how] = OPTIONS[kind] ?? [];
  if (!target) return "--help";
  const words = [
    target === "all" ? "--all" : `--${target} ${quoted(text || "TARGET")}`,
    target !== "net" && `--app ${app}`,
    how && `--how ${how}`,
  ];
  return words.filter(Boolean).join(" ");
}

/** @param {any} what */
export function unblock(what) {
  const [kind, about] = /** @type {[string, any]} */ (Object.entries(what)[0]);
  const subject = about.net ?? about.user ?? about.conversation ?? about.host;
  return `campanile security unblock ${blockOptions(kind, about.app, subject)}`;
}

/** Says whom an undo trusts, and whom it does not. @param {any} undone @param {Redraw} redraw */
function tellUndone(undone, redraw) {
  const { trusted = [], not_trusted = [], void_passwords = [] } = undone ?? {};
  const sentences = [
    t("The restrictions were lifted."),
    trusted.length > 0 && t("Trusted for 30 days: {whom}.", { whom: listed(trusted) }),
    not_trusted.length > 0 && t("Not trusted: {whom}.", { whom: listed(not_trusted) }),
    void_passwords.length > 0 && t("These users still need a new password: {whom}.", { whom: listed(void_passwords) }),
  ];
  tell(sentences.filter(Boolean).join(" "));
  return redraw();
}

/** One line for each address or person, however many things are held back of them. @param {any} view @param {any[]} all @param {Redraw} redraw */
export function heldBack(view, all, redraw) {
  const merged = view.lines.flatMap((/** @type {any} */ { line }) => (line.Took ? [line.Took.from] : []));
  const ours = [view.id, ...merged].map((id) => `incident ${id},`);
  /** @type {Map<string, { how: string[], until: number, measures: any[] }>} */
  const held_by = new Map();
  for (const { what, until_ms, by } of all) {
    // A device that was logged out may log in again, so nobody is held back by that.
    const isLogout = what.logins_ended?.whose.device || what.logins_ended?.whose.user;
    if (isLogout || !ours.some((one) => by.startsWith(one))) continue;
    const [how, whom] = held(what);
    const one = held_by.get(whom) ?? { how: [], until: 0, measures: [] };
    one.how.push(how);
    one.until = Math.max(one.until, until_ms || Number.MAX_SAFE_INTEGER);
    one.measures.push(what);
    held_by.set(whom, one);
  }
  if (!held_by.size) return null;
  const rows = [...held_by].map(([whom, { how, until, measures }]) => {
    // The user without the app.
    const subject = whom.replace(/ \(.*\)$/, "");
    // One undo ends all that playbooks hold against an address or a user. Only a void password has to be named.
    const what =
      measures.find((one) => one.account_locked) ?? measures.find((one) => !one.password_reset) ?? measures[0];
    const end =
      may("POST", "/containments/release") &&
      dialogButton(
        t("Lift restriction"),
        deed(
          {
            verb: t("Lift all restrictions on {whom}", { whom: subject }),
            run: () => ask("POST", "/containments/release", { what }),
            command: () => unblock(what),
          },
          [
            make(
              "p",
              null,
              t("A suspected IP address or sender is then trusted for 30 days. An attacked account is not."),
            ),
            measures.some((one) => one.account_locked) &&
              make(
                "p",
                null,
                t("Anyone who knows this account's password can then log in. Resetting the password is safer."),
              ),
          ],
          (undone) => tellUndone(undone, redraw),
        ),
      );
    return [whom, listed(how), openEnd(measures, until) ?? time(until), end];
  });
  return section(
    t("Restrictions"),
    table(t("Restrictions"), [t("Target"), t("Restriction"), t("Expires"), t("Actions")], rows),
  );
}

/** @param {any} view @param {Redraw} redraw */
export function duties(view, redraw) {
  const open = view.duties.filter((/** @type {any} */ duty) => !duty.done_ms);
  open.sort((/** @type {any} */ one, /** @type {any} */ other) => one.due_ms - other.due_ms);
  if (!open.length) return null;
  const rows = open.map((/** @type {any} */ duty) => {
    const left = duty.due_ms - Date.now();
    const when =
      left < 0
        ? badge(t("overdue by {span}", { span: span(-left) }), "bad")
        : badge(t("in {span}", { span: span(left) }), left < 86_400_000 ? "warn" : "");
    const done = deed(
      {
        verb: t("Mark as done"),
        run: ({ reference }) => ask("POST", `/incidents/${view.id}/fulfil`, { duty: duty.id, reference }),
        command: ({ reference }) =>
          `campanile incident fulfil ${view.id} ${duty.id} --reference ${quoted(reference || "WHAT PROVES IT")}`,
      },
      [
        field(
          t("Reference"),
          { name: "reference", required: true, maxLength: 500 },
          t("For example the authority's case number, or the date of a letter"),
        ),
      ],
      redraw,
    );
    return [t(duty.title), when, may("POST", "/incidents/{id}/fulfil") && dialogButton(t("Mark as done"), done)];
  });
  return section(t("Obligations"), table(t("Obligations"), [t("Task"), t("Due"), t("Actions")], rows));
}

/** Users who are known to be concerned: of what playbooks traced, and of whom alarms were about. @param {any} view */
export function concerned(view) {
  const all = new Set();
  let app = "main";
  for (const { words } of view.lines) {
    for (const user of words?.given?.values?.subjects ?? []) all.add(user);
    if (words?.alert?.facts?.app) app = words.alert.facts.app;
    for (const [field, value] of words?.alert?.key ?? []) if (field === "subject") all.add(value);
    // Whom staff has named. Other alarms have names that were only tried.
    if (words?.alert?.rule === "declared") for (const user of words.alert.values) all.add(user);
  }
  return { app, users: [...all] };
}

/** @param {any} view @param {Redraw} redraw */
export function tellPeople(view, redraw) {
  const { app, users } = concerned(view);
  // One's own language first. People get the text of theirs.
  const languages = language === "zh" ? ["zh", "en"] : ["en", "zh"];
  const inputs = languages.map((one, place) => [
    field(`${t("Subject")} (${languageName(one)})`, { name: `subject_${one}`, required: place === 0 }),
    field(`${t("Text")} (${languageName(one)})`, { name: `body_${one}`, rows: 9, required: place === 0 }),
  ]);
  const load = () =>
    Promise.all(
      languages.map(async (one, place) => {
        const draft = await get(`/incidents/${view.id}/drafts/user_notice.${one}`);
        const [head, text] = inputs[place].map(
          (label) => /** @type {HTMLInputElement} */ (label.querySelector("input, textarea")),
        );
        [head.value, text.value] = [draft.subject, draft.body];
      }),
    );
  const once = oneEffect();
  const form = deed(
    {
      verb: t("Send notice"),
      run: ({ app, users, email, push, in_app, ...written }) => {
        const channels = [email && "email", push && "push", in_app && "app"].filter(Boolean);
        const targets = users.split(/[\s,;，、]+/).filter(Boolean);
        const texts = languages
          .map((one) => ({ language: one, subject: written[`subject_${one}`], body: written[`body_${one}`] }))
          .filter(({ subject, body }) => subject.trim() && body.trim());
        const asked = { action: "notify.user", app, targets, args: { channels }, texts };
        return once((id) => ask("POST", `/incidents/${view.id}/notices`, { id, ...asked }));
      },
      command: () => `POST /v1/incidents/${view.id}/notices {"action": "notify.user", …}`,
    },
    [
      make(
        "div",
        { className: "side" },
        field(t("App"), { name: "app", value: app, required: true }),
        field(
          t("Users"),
          { name: "users", value: users.join(", "), required: true },
          t("User IDs, separated by commas"),
        ),
      ),
      make(
        "div",
        { className: "row" },
        field(t("Email"), { name: "email", type: "checkbox", checked: true }),
        field(t("Push notification"), { name: "push", type: "checkbox", checked: true }),
        field(t("In-app message"), { name: "in_app", type: "checkbox", checked: true }),
      ),
      ...inputs.flat(),
    ],
    (result) => {
      // Some of the notices may have failed.
      tell(said(/** @type {{ note: string }} */ (result).note));
      return redraw();
    },
  );
  const part = dialogButton(t("Write notice"), form);
  part.addEventListener("open", load, { once: true });
  const known = users.length
    ? t("Known affected users: {users}", { users: listed(users) })
    : t("No affected users are known. You can enter them yourself.");
  return section(t("Notify affected users"), make("p", null, known), part);
}

/** @param {any} view @param {Redraw} redraw */
export function falseAlarm(view, redraw) {
  if (!view.next.includes("false_positive")) return null;
  const dismiss = deed(
    {
      verb: t("Mark as false alarm"),
      run: ({ reason }) => ask("POST", `/incidents/${view.id}/move`, { to: "false_positive", reason }),
      command: ({ reason }) => `campanile incident move ${view.id} false_positive --reason ${quoted(reason || WHY)}`,
    },
    [reason()],
    (/** @type {any} */ { undone }) => tellUndone(undone, redraw),
  );
  return dialogButton(t("False alarm"), dismiss);
}

/** @param {any} view @param {Redraw} redraw */
export function moves(view, redraw) {
  const stages = view.next.filter((/** @type {string} */ stage) => stage !== "false_positive");
  const options = stages.map((/** @type {string} */ stage) => [stage, t(stage)]);
  const classify = deed(
    {
      verb: t("Change category"),
      run: ({ category, reason }) => ask("POST", `/incidents/${view.id}/classify`, { category, reason }),
      command: ({ category }) => `POST /v1/incidents/${view.id}/classify {"category": "${category}", …}`,
      done: t("Category and obligations updated"),
    },
    [field(t("Category"), { name: "category", options: categories(), value: view.category }), reason()],
    redraw,
  );
  const move = deed(
    {
      verb: t("Update stage"),
      run: ({ to, reason }) => ask("POST", `/incidents/${view.id}/move`, { to, reason }),
      command: ({ to, reason }) =>
        `campanile incident ${to === "closed" ? "close" : "move"} ${view.id}${to === "closed" ? "" : ` ${to}`} --reason ${quoted(reason || WHY)}`,
    },
    [
      field(t("New stage of the incident"), { name: "to", options }, t("Records the progress of your response.")),
      reason(),
    ],
    redraw,
  );
  const grade = deed(
    {
      verb: t("Change level"),
      run: ({ internal, reason }) => ask("POST", `/incidents/${view.id}/grade`, { internal, reason }),
      command: ({ internal, reason }) =>
        `campanile incident grade ${view.id} --level ${internal} --reason ${quoted(reason || WHY)}`,
    },
    [
      field(
        t("Level"),
        { name: "internal", options: Object.entries(LEVELS), value: view.level },
        t("Lowering the level needs a second approval."),
      ),
      reason(),
    ],
    redraw,
  );
  const merge = deed(
    {
      verb: t("Merge"),
      run: ({ into, reason }) => ask("POST", `/incidents/${view.id}/merge`, { into: Number(into), reason }),
      command: ({ into, reason }) =>
        `campanile incident merge ${view.id} ${into || "INTO"} --reason ${quoted(reason || WHY)}`,
    },
    [field(t("Incident number"), { name: "into", type: "number", min: 1, required: true }), reason()],
    redraw,
  );
  const reopen = deed(
    {
      verb: t("Reopen"),
      run: ({ reason }) => ask("POST", `/incidents/${view.id}/reopen`, { reason }),
      command: ({ reason }) => `campanile incident reopen ${view.id} --reason ${quoted(reason || WHY)}`,
    },
    [reason()],
    redraw,
  );
  if (!view.next.length) return section(t("Closed"), dialogButton(t("Reopen"), reopen));
  return section(
    t("Update incident"),
    dialogButton(t("Merge into another incident"), merge),
    setting(t("Stage"), t(view.stage), stages.length > 0 && dialogButton(t("Update stage"), move)),
    setting(
      t("Category"),
      Object.fromEntries(categories())[view.category],
      dialogButton(t("Change category"), classify),
    ),
    setting(t("Level"), LEVELS[view.level], dialogButton(t("Change level"), grade)),
  );
}

/** @param {any} view @param {Redraw} redraw */
export function notes(view, redraw) {
  const note = deed(
    {
      verb: t("Save note"),
      run: ({ text }) => ask("POST", `/incidents/${view.id}/note`, { text }),
      command: ({ text }) => `campanile incident note ${view.id} ${quoted(text || "TEXT")}`,
    },
    [field(t("Note"), { name: "text", rows: 3, required: true, maxLength: 1000 })],
    redraw,
  );
  return dialogButton(t("Add note"), note);
}
