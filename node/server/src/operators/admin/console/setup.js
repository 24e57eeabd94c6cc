// @ts-check
// One form that gives a team all it needs on its first day. Each step first looks at what is there, so it can be repeated.

import { ask, get, may, part, who } from "./api.js";
import { enableWebPush, hasWebPush, welcomeGroups } from "./apps/team.js";
import { header, make, section } from "./dom.js";
import { deed, field } from "./forms.js";
import { createGroup } from "./groups/forms.js";
import { preview } from "./people/add.js";
import { appChoice, apps, findGroups, isSame } from "./people/find.js";
import { firstPassword } from "./people/first-login.js";
import { addressField, inviteAll } from "./people/invite.js";
import { called, handleOf } from "./people/label.js";
import { said } from "./said.js";
import { t } from "./words.js";

export const title = () => t("Set up your team");
/** @type {[string, string]} */
export const needs = ["POST", "/apps/{app}/users/import"];

const GENERAL = "general";

/** Where the browser notes that this is no team's service. */
const HIDDEN = "campanile-console-setup-hidden";

/** The apps that this account could set up. Nothing, if the answer is late. @returns {Promise<any[] | undefined>} */
async function ownApps() {
  if (!may(...needs)) return undefined;
  const own = who().account?.app;
  const asked = own ? get(`/apps/${part(own)}`).then((app) => [app]) : get("/apps");
  // The console must open without a majority, too.
  return Promise.race([asked.catch(() => {}), new Promise((done) => setTimeout(done, 2_000))]);
}

/** Whether this account can set up a team, and there are no users yet. */
export const hasNoUsers = async () => Boolean((await ownApps())?.every(({ users }) => !users));

/** @param {string} [app] @param {string} [className] */
export const setupLink = (app, className) =>
  make("a", { className, href: app ? `#/setup/${part(app)}` : "#/setup" }, title());

/**
 * Returns a function that gives the id of the administrator's account.
 * @param {string} app @param {(...news: Node[]) => void} show
 */
function administrator(app, show) {
  const at = `/apps/${part(app)}`;
  /** The id of the new account for each address. An id that is made of `admin@` or `root@` would be refused. @type {Map<string, string>} */
  const ids = new Map();
  /** Accounts about which the page has told already. @type {Set<string>} */
  const told = new Set();
  return async (/** @type {string} */ name, /** @type {string} */ address) => {
    const id = ids.get(address) ?? `u-${crypto.randomUUID().slice(-10)}`;
    ids.set(address, id);
    const { listed, result, holder } = await preview(at, { user: id, name, address });
    if (!holder && result !== "kept") {
      const [{ problem }] = (await ask("POST", `${at}/users/import`, { users: [listed] })).results;
      if (problem) throw new Error(said(problem.message));
    }
    /** @type {string} */
    const user = holder ?? id;
    if (told.has(user)) return user;
    const account = await get(`${at}/users/${part(user)}`);
    // A reset would lock out somebody who uses the account.
    if (!account.last_seen_ms && !account.directory && (user === id || !account.has_password)) {
      const reset = await ask("POST", `${at}/users/${part(user)}/password/reset`, {});
      show(firstPassword(reset, t("{name} can now log in as {login}", { name, login: handleOf(account) })));
    } else {
      const words = t("{name} already has an account. You can reset its password under People.", {
        name: called(account),
      });
      show(make("p", null, words));
    }
    told.add(user);
    return user;
  };
}

/**
 * Returns the id of the group for everybody. A private group of that name stays private, and then there is none.
 * @param {string} app @param {string} owner @param {string} group The id for a new one.
 */
async function generalGroup(app, owner, group) {
  const { groups } = await findGroups(app, GENERAL);
  const named = groups.filter(({ name, dissolved }) => isSame(name, GENERAL) && !dissolved);
  if (!named.length) {
    await createGroup(app, { group, name: GENERAL, owner, members: [] }, true);
    return group;
  }
  const open = named.find(({ join, directory }) => join === "open" && !directory);
  if (!open) return undefined;
  const at = `/apps/${part(app)}/groups/${open.group}`;
  if (!open.findable) await ask("PATCH", at, { change: { findable: true } });
  await ask("POST", `${at}/members`, { users: [owner] }).catch((error) => {
    if (error.problem?.name !== "already_member") throw error;
  });
  return /** @type {string} */ (open.group);
}

/** Returns the sentences about what could not be switched on. @param {string} app @param {string} title @param {string} [general] */
async function switchOn(app, title, general) {
  const at = `/apps/${part(app)}`;
  const { team } = (await get(at)).settings;
  const before = (await welcomeGroups(app, team)).map(({ group }) => group);
  const welcome_groups = [...new Set(general ? [...before, general] : before)];
  const ofTeam = [{ title }, { direct_calls: true }, { welcome_groups }, { show_emails: true }];
  const ofApp = [{ directory: true }, { password_reset: true }, { team_layout: true }, { read_before_joining: true }];
  await ask("PATCH", at, { changes: [...ofApp, ...ofTeam.map((change) => ({ team: change }))] });
  return general ? [] : [t("A private group named “general” exists, so new people will not join it.")];
}

/** @param {string} app */
function chatAddress(app) {
  const { page_url } = who();
  // The page reads `app` only beside `user`.
  return page_url && (app === "main" ? page_url : `${page_url}#user=&app=${part(app)}`);
}

/** @param {string} app @param {string} [chat] */
const nextSteps = (app, chat) => [
  make(
    "p",
    null,
    t(
      "An import of history brings no passwords. To let imported colleagues in, choose “Set up login” for each: it emails an invitation, or creates a temporary password.",
    ),
  ),
  make(
    "div",
    { className: "row" },
    chat && make("a", { className: "main", href: chat, target: "_blank", rel: "noreferrer" }, t("Open the chat")),
    make("a", { className: "plain", href: `#/people/${part(app)}//absent` }, t("See who has never logged in")),
  ),
];

/** @param {string} app @param {string} name Of the team. @param {boolean} offersPush */
function setupForm(app, name, offersPush) {
  const results = make("div", { className: "stack", "aria-live": "polite" });
  const show = (/** @type {Node[]} */ ...news) => results.append(...news);
  const remarks = make("div", null);
  const ensureAdministrator = administrator(app, show);
  const group = crypto.randomUUID();
  /** @param {Record<string, string>} values @param {HTMLFormElement} form */
  async function run({ title, name, address, push }, form) {
    const owner = await ensureAdministrator(name.trim(), address.toLowerCase());
    const left = await switchOn(app, title.trim(), await generalGroup(app, owner, group));
    remarks.replaceChildren(...left.map((text) => make("p", { className: "effects" }, text)));
    if (push && !hasWebPush(await get(`/apps/${part(app)}/push`))) await enableWebPush(app, address);
    // Nobody is invited before there is a group to join.
    await inviteAll(app, form, {}, show, address);
  }
  const text = { required: true, pattern: ".*\\S.*" };
  const effects = [
    t("Creates your chat account, and a public group “general” that everyone joins."),
    t("Gives the chat the team layout, and lets colleagues read public groups before joining."),
    t("Lets colleagues find each other by name, and see each other's email addresses."),
    t("Lets colleagues call each other directly, which reveals their IP addresses to each other."),
    t("Lets people reset a forgotten password by email, if a mail server is set up."),
  ];
  /** @type {HTMLFormElement} */
  const form = deed(
    { verb: t("Set up team"), run },
    [
      make(
        "p",
        null,
        t(
          "If you are moving from Slack or another chat, import its history first: this form then reuses your account and its public “general”.",
        ),
      ),
      field(t("Team name"), { ...text, name: "title", value: name }, t("Shown on the login page and in the chat.")),
      make(
        "div",
        { className: "side" },
        field(t("Your name"), { ...text, name: "name", autocomplete: "name" }),
        field(
          t("Your email"),
          { name: "address", type: "email", required: true, autocomplete: "email" },
          t("You will log in to the chat with it."),
        ),
      ),
      addressField(
        t("Optional. Without a mail server, new people share one link, and imported people need temporary passwords."),
      ),
      make("h2", null, t("What this does")),
      make(
        "ul",
        { className: "points" },
        effects.map((effect) => make("li", null, effect)),
      ),
      offersPush &&
        field(
          t("Enable push notifications"),
          { name: "push", type: "checkbox", checked: true },
          t("They pass through the browser vendors' push services, which get your email as a contact."),
        ),
      make("p", { className: "faint" }, t("You can change all of this later under Settings.")),
    ],
    async () => {
      const heading = make("h2", { tabIndex: -1 }, t("Your team is ready"));
      form.replaceWith(heading, ...nextSteps(app, chatAddress(app)));
      heading.focus();
    },
  );
  return make("section", null, form, remarks, results);
}

/** @param {string[]} rest */
export async function draw([chosen]) {
  const all = await apps();
  const app = chosen || all[0];
  const [{ settings }, push] = await Promise.all([get(`/apps/${part(app)}`), get(`/apps/${part(app)}/push`)]);
  return [
    header(title(), { actions: [appChoice("setup", all, app)] }),
    setupForm(app, settings.team.title, !hasWebPush(push)),
  ].filter((one) => one instanceof Node);
}

/** The overview is drawn again and again, and need not ask each time. */
let isSetUp = false;

/** Offers the form until a team has a name. An import brings users, but no name. @param {string} [app] */
export async function welcome(app) {
  if (isSetUp || localStorage.getItem(HIDDEN)) return undefined;
  const all = await ownApps();
  isSetUp = Boolean(all?.some(({ settings }) => settings.team.title));
  if (!all || isSetUp) return undefined;
  function hide() {
    localStorage.setItem(HIDDEN, "true");
    offer.remove();
  }
  /** @type {HTMLElement} */
  const offer = section(
    t("Get started"),
    make(
      "p",
      null,
      t("Name your team, create your chat account, and invite your colleagues. Imported people and groups are kept."),
    ),
    make(
      "div",
      { className: "row" },
      setupLink(app, "main"),
      make("button", { className: "plain", onclick: hide }, t("Hide")),
    ),
  );
  return offer;
}
