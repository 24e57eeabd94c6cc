// What a team needs on its first day, and what is off until somebody chooses it.

import { ask, get, may, part } from "../api.js";
import { make, section } from "../dom.js";
import { deed, field, fold, quoted } from "../forms.js";
import { t } from "../words.js";
import { teamSettings } from "./team.js";

/** The page is not drawn anew afterwards, because it may show first passwords. @param {string} title @param {import("../forms.js").Deed} action @param {Node[]} fields */
function step(title, { done, ...action }, fields) {
  /** @type {HTMLElement} */
  const shown = fold(
    title,
    deed(action, fields, () => {
      const result = make("p", { className: "secret", tabIndex: -1 }, done);
      shown.replaceWith(result);
      result.focus();
    }),
  );
  return shown;
}

/** @param {string} app */
const directory = (app) =>
  step(
    t("Let colleagues find each other"),
    {
      verb: t("Switch on"),
      run: () => ask("PATCH", `/apps/${part(app)}`, { changes: [{ directory: true }] }),
      command: () => `campanile app set ${app} --directory on`,
      done: t("People can find each other by name."),
    },
    [
      make(
        "p",
        null,
        t("Every user can then find all others by name. This suits a team, but not the customers of a shop."),
      ),
    ],
  );

/** @param {string} app */
const directCalls = (app) =>
  step(
    t("Let colleagues call each other"),
    {
      verb: t("Switch on"),
      run: () => ask("PATCH", `/apps/${part(app)}`, { changes: [{ team: { direct_calls: true } }] }),
      command: () => `campanile app set ${app} --direct-calls on`,
      done: t("Colleagues can call each other."),
    },
    [
      make(
        "p",
        null,
        t(
          "Their calls then need no relay, and the two learn each other's IP addresses. Calls with limited accounts need one, except between contacts.",
        ),
      ),
    ],
  );

/** @param {string} contact */
const contactUrl = (contact) => (/^(mailto:|https:)/.test(contact) ? contact : `mailto:${contact}`);

/** @param {string} app @param {boolean} showsTexts */
const webPush = (app, showsTexts) =>
  step(
    t("Notify people while the chat is closed"),
    {
      verb: t("Switch on"),
      run: async ({ contact, texts }) => {
        await ask("POST", `/apps/${part(app)}/push/texts`, { on: Boolean(texts) });
        await ask("PUT", `/apps/${part(app)}/push`, { carrier: "web", contact: contactUrl(contact.trim()) });
      },
      command: ({ contact, texts }) =>
        `campanile push web ${app} --contact ${quoted(contactUrl(contact.trim() || "ADDRESS"))}${texts ? ` && campanile push texts ${app} on` : ""}`,
      done: t("Web Push is on. Each person allows notifications on the chat page."),
    },
    [
      make(
        "p",
        null,
        t(
          "Web Push sends encrypted notifications through the services of the browsers' makers. The nodes must be able to reach them.",
        ),
      ),
      field(
        t("Your mail address"),
        { name: "contact", required: true, inputMode: "email", pattern: "\\s*(\\S+@\\S+|https://\\S+)\\s*" },
        t("These services write to it if there is a problem."),
      ),
      field(
        t("Notifications show the text"),
        { name: "texts", type: "checkbox", checked: showsTexts },
        t(
          "It is encrypted on its way, but whoever looks at the screen can read it. Otherwise they only say that there is a new message.",
        ),
      ),
    ],
  );

/** The steps that are left, for those who add people. @param {string} app */
export async function setup(app) {
  if (!may("POST", "/apps/{app}/users/import")) return [];
  const [{ settings }, push] = await Promise.all([get(`/apps/${part(app)}`), get(`/apps/${part(app)}/push`)]);
  // After a restore, Web Push is off on purpose.
  const hasPush = [...push.carriers, ...(push.off?.carriers ?? [])].includes("web");
  const steps = [
    !settings.directory && directory(app),
    !settings.team.direct_calls && directCalls(app),
    !hasPush && webPush(app, push.texts),
  ];
  return [steps.some(Boolean) && section(t("Set up for a team"), ...steps), teamSettings(app, settings.team)];
}

/** The overview is drawn again and again, and need not ask each time. */
let hasUsers = false;

/** Shows where to begin, while the cluster has no users. */
export async function welcome() {
  if (hasUsers || !may("POST", "/apps/{app}/users/import")) return undefined;
  // The overview must open without a majority, too.
  /** @type {{ users: number }[] | undefined} */
  const apps = await Promise.race([get("/apps").catch(() => {}), new Promise((done) => setTimeout(done, 1_000))]);
  hasUsers = Boolean(apps?.some(({ users }) => users));
  if (!apps || hasUsers) return undefined;
  return section(
    t("First steps"),
    make("p", null, t("There are no users yet."), " ", make("a", { href: "#/people" }, t("Add people"))),
  );
}
