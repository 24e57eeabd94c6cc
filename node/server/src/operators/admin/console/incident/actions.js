// What an officer decides and does about an incident. Below each thing is the command that does the same.

import { ask, get, isPerson, may, who } from "../api.js";
import { badge, make, section, table, tell } from "../dom.js";
import { deed, field, fold, oneEffect, quoted, reason } from "../forms.js";
import { categories } from "../incidents.js";
import { said } from "../said.js";
import { counted, language, languageName, listed, span, t, time } from "../words.js";
import { missing } from "./reports.js";

/** @typedef {() => Promise<void>} Redraw */

const WHY = "WHY";

/** What a step would do, and break. @param {any} step */
function effects(step) {
  const people =
    step.people === undefined
      ? t("It is not known how many people notice.")
      : counted(step.people, "{n} person notices it today.", "{n} people notice it today.");
  const on = listed(step.acts_on ?? []) || t("nothing by name");
  const goes =
    step.verb === "notify.announce"
      ? t("It goes to all users of {what}.", { what: on })
      : t("It goes to {what}.", { what: on });
  const ends = step.ttl_ms
    ? t("It ends by itself after {span}.", { span: span(step.ttl_ms) })
    : t("It does not end by itself.");
  return make(
    "div",
    { className: "effects" },
    make("p", null, make("b", null, step.notice ? goes : t("It acts on {what}.", { what: on })), " ", people),
    make("p", null, step.notice ? t("It cannot be taken back.") : ends),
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
        done: t("Saved. Everybody has to approve the new text."),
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
      make("p", { className: "row faint" }, languageName(language), gaps.length > 0 && badge(t("not complete"), "bad")),
      make("h4", { lang: language }, subject),
      make("p", { lang: language }, body),
      missing(gaps, language),
      fold(t("Edit"), edit),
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
    return section(t("To decide"), make("p", null, t("A security officer decides.")));
  const form = (/** @type {string} */ run, /** @type {any} */ step, /** @type {boolean} */ approve) =>
    deed(
      {
        verb: approve ? t("Approve") : t("Refuse"),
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
        done: approve ? t("Approved") : t("Refused"),
      },
      [
        reason(),
        approve &&
          step.locks_out &&
          field(t("Also if it locks out the app"), { name: "insist", type: "checkbox", required: true }),
      ],
      redraw,
    );
  const approval = (/** @type {string} */ run, /** @type {any} */ step) => {
    if (step.notice?.texts.some((/** @type {any} */ { gaps }) => gaps.length))
      return make("p", null, t("It can be approved once the text has no gaps."));
    if (step.approved.includes(who().name) && step.approved.length < step.approvers)
      return make("p", null, t("You have approved. Another officer has to approve, too."));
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
      fold(t("Refuse"), form(run, step, false)),
    ),
  );
  const alone =
    !isPerson() &&
    make(
      "p",
      { className: "faint" },
      t("The root account approves only while there is no security or privacy officer."),
      " ",
      make("a", { href: "#/staff" }, t("Make an account for yourself")),
    );
  return section(t("To decide"), alone, ...cards, view.lowering && lowering(view, redraw));
}

/** @param {any} view @param {Redraw} redraw */
function lowering(view, redraw) {
  const { asked, by, level } = view.lowering;
  const answer = (/** @type {boolean} */ approve) =>
    deed(
      {
        verb: approve ? t("Lower the level") : t("Leave it"),
        run: ({ reason }) => ask("POST", `/incidents/${view.id}/lower`, { asked, approve, reason }),
        command: ({ reason }) =>
          `campanile incident ${approve ? "approve" : "refuse"} ${view.id} level --reason ${quoted(reason || WHY)}`,
      },
      [reason()],
      redraw,
    );
  const words = t("{name} wants level {level}: a second officer agrees, or not.", {
    name: String(Object.values(by)[0]),
    level,
  });
  return make("section", null, make("h3", null, words), answer(true), fold(t("Leave it"), answer(false)));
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
  return all.every((what) => what.password_reset) ? t("until a new password is set") : t("until staff ends it");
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
    t("The restrictions have ended."),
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
      fold(
        t("End now"),
        deed(
          {
            verb: t("End all of it for {whom}", { whom: subject }),
            run: () => ask("POST", "/containments/release", { what }),
            command: () => unblock(what),
          },
          [
            make("p", null, t("A suspected address or sender is trusted for 30 days. An attacked account is not.")),
            measures.some((one) => one.account_locked) &&
              make("p", null, t("Whoever knows this account's password can then log in. A new password is safer.")),
          ],
          (undone) => tellUndone(undone, redraw),
        ),
      );
    return [whom, listed(how), openEnd(measures, until) ?? time(until), end];
  });
  return section(t("Held back"), table(t("Held back"), [t("Whom"), t("How"), t("Until"), ""], rows));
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
        ? badge(t("late by {span}", { span: span(-left) }), "bad")
        : badge(t("in {span}", { span: span(left) }), left < 86_400_000 ? "warn" : "");
    const done = deed(
      {
        verb: t("It is done"),
        run: ({ reference }) => ask("POST", `/incidents/${view.id}/fulfil`, { duty: duty.id, reference }),
        command: ({ reference }) =>
          `campanile incident fulfil ${view.id} ${duty.id} --reference ${quoted(reference || "WHAT PROVES IT")}`,
      },
      [
        field(
          t("What proves it"),
          { name: "reference", required: true, maxLength: 500 },
          t("A number that the authority gave, the date of a letter"),
        ),
      ],
      redraw,
    );
    return [t(duty.title), when, may("POST", "/incidents/{id}/fulfil") && fold(t("It is done"), done)];
  });
  return section(t("Owed"), table(t("Owed"), [t("What"), t("When"), ""], rows));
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
      verb: t("Tell them"),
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
        field(t("Users"), { name: "users", value: users.join(", "), required: true }, t("Several with commas")),
      ),
      make(
        "div",
        { className: "row" },
        field(t("Mail"), { name: "email", type: "checkbox", checked: true }),
        field(t("Notification"), { name: "push", type: "checkbox", checked: true }),
        field(t("Message in the app"), { name: "in_app", type: "checkbox", checked: true }),
      ),
      ...inputs.flat(),
    ],
    (result) => {
      // Some of the notices may have failed.
      tell(said(/** @type {{ note: string }} */ (result).note));
      return redraw();
    },
  );
  const part = fold(t("Write to them"), form);
  let isLoaded = false;
  part.addEventListener("toggle", () => {
    if (!part.open || isLoaded) return;
    isLoaded = true;
    load();
  });
  const known = users.length
    ? t("Known to be concerned: {users}", { users: listed(users) })
    : t("No user is known to be concerned. You can name people.");
  return section(t("Tell the people concerned"), make("p", null, known), part);
}

/** @param {any} view @param {Redraw} redraw */
export function falseAlarm(view, redraw) {
  if (!view.next.includes("false_positive")) return null;
  const dismiss = deed(
    {
      verb: t("It was a false alarm"),
      run: ({ reason }) => ask("POST", `/incidents/${view.id}/move`, { to: "false_positive", reason }),
      command: ({ reason }) => `campanile incident move ${view.id} false_positive --reason ${quoted(reason || WHY)}`,
    },
    [reason()],
    (/** @type {any} */ { undone }) => tellUndone(undone, redraw),
  );
  return fold(t("False alarm"), dismiss);
}

/** @param {any} view @param {Redraw} redraw */
export function moves(view, redraw) {
  const stages = view.next.filter((/** @type {string} */ stage) => stage !== "false_positive");
  const options = stages.map((/** @type {string} */ stage) => [stage, t(stage)]);
  const classify = deed(
    {
      verb: t("Change the kind"),
      run: ({ category, reason }) => ask("POST", `/incidents/${view.id}/classify`, { category, reason }),
      command: ({ category }) => `POST /v1/incidents/${view.id}/classify {"category": "${category}", …}`,
      done: t("What is owed follows the kind."),
    },
    [field(t("Kind"), { name: "category", options: categories(), value: view.category }), reason()],
    redraw,
  );
  const move = deed(
    {
      verb: t("Go on"),
      run: ({ to, reason }) => ask("POST", `/incidents/${view.id}/move`, { to, reason }),
      command: ({ to, reason }) =>
        `campanile incident ${to === "closed" ? "close" : "move"} ${view.id}${to === "closed" ? "" : ` ${to}`} --reason ${quoted(reason || WHY)}`,
    },
    [field(t("Next stage"), { name: "to", options }), reason()],
    redraw,
  );
  const levels = ["I", "II", "III", "IV"].map((one) => [one, t("Level {level}", { level: one })]);
  const grade = deed(
    {
      verb: t("Say how grave it is"),
      run: ({ internal, reason }) => ask("POST", `/incidents/${view.id}/grade`, { internal, reason }),
      command: ({ internal, reason }) =>
        `campanile incident grade ${view.id} --level ${internal} --reason ${quoted(reason || WHY)}`,
    },
    [
      field(t("Level"), { name: "internal", options: levels, value: view.level }, t("A lower one takes two people")),
      reason(),
    ],
    redraw,
  );
  const merge = deed(
    {
      verb: t("Make it part of the other one"),
      run: ({ into, reason }) => ask("POST", `/incidents/${view.id}/merge`, { into: Number(into), reason }),
      command: ({ into, reason }) =>
        `campanile incident merge ${view.id} ${into || "INTO"} --reason ${quoted(reason || WHY)}`,
    },
    [field(t("The other incident"), { name: "into", type: "number", min: 1, required: true }), reason()],
    redraw,
  );
  const reopen = deed(
    {
      verb: t("Take it up again"),
      run: ({ reason }) => ask("POST", `/incidents/${view.id}/reopen`, { reason }),
      command: ({ reason }) => `campanile incident reopen ${view.id} --reason ${quoted(reason || WHY)}`,
    },
    [reason()],
    redraw,
  );
  if (!view.next.length) return section(t("It is over"), fold(t("Take it up again"), reopen));
  return section(
    t("Next"),
    move,
    fold(t("It is of another kind"), classify),
    fold(t("Say how grave it is"), grade),
    fold(t("It belongs to another incident"), merge),
  );
}

/** @param {any} view @param {Redraw} redraw */
export function notes(view, redraw) {
  const note = deed(
    {
      verb: t("Write it down"),
      run: ({ text }) => ask("POST", `/incidents/${view.id}/note`, { text }),
      command: ({ text }) => `campanile incident note ${view.id} ${quoted(text || "TEXT")}`,
    },
    [field(t("Note"), { name: "text", rows: 3, required: true, maxLength: 1000 })],
    redraw,
  );
  return section(t("Notes"), fold(t("Write something down"), note));
}
