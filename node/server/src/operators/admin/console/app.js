// The console: who is signed in, which pages that account may see, and the one that is open.

import * as access from "./access.js";
import { ask, decodePart, look, may, Refusal } from "./api.js";
import * as apps from "./apps.js";
import * as blocks from "./blocks.js";
import * as cluster from "./cluster.js";
import { at, header, hideToast, make, tell } from "./dom.js";
import * as factor from "./factor.js";
import * as groups from "./groups.js";
import * as incident from "./incident.js";
import * as incidents from "./incidents.js";
import * as logs from "./logs.js";
import * as overview from "./overview.js";
import { forgetAccounts } from "./people/label.js";
import * as people from "./people.js";
import * as privacy from "./privacy.js";
import * as promises from "./promises.js";
import { endProviderLogin } from "./providers.js";
import * as reports from "./reports.js";
import * as settings from "./settings.js";
import * as setup from "./setup.js";
import { drawSidebar, updateSidebar } from "./sidebar.js";
import { signIn, signInByLink } from "./sign-in.js";
import * as staff from "./staff.js";
import { language, t } from "./words.js";

/**
 * A page. `needs`: the request that an account has to have the right to.
 * @typedef {object} Page
 * @property {() => string} title
 * @property {[string, string]} needs
 * @property {(rest: string[], redraw: () => Promise<void>, isRefresh?: boolean) => Promise<Node[]>} draw
 * @property {number} [every] Drawn anew after so many milliseconds, while the reader does not write in it.
 */

/** @type {Record<string, Page>} */
const PAGES = {
  "": overview,
  people,
  groups,
  reports,
  settings,
  privacy,
  incidents,
  blocks,
  logs,
  promises,
  apps,
  cluster,
  staff,
  access,
  factor,
  setup,
};

/** What each page is for. It stands below the title, unless the page has something else there. @type {Record<string, string>} */
const PURPOSES = {
  "": t("The health of the service, and what needs your attention."),
  people: t("Everyone who has a chat account."),
  groups: t("Group conversations and their members."),
  reports: t("Messages that people have reported, or that a filter holds. Each view is recorded in the audit log."),
  settings: t("The team's name, permissions and limits."),
  privacy: t("Requests for personal data, from users and authorities."),
  incidents: t("Security events, such as attacks and data leaks, and your response to them."),
  blocks: t("Blocks and limits on accounts, groups, IP addresses and links."),
  logs: t("Who did what, and when."),
  promises: t("Automatic checks that the service keeps the commitments of its privacy policy."),
  apps: t("An app is a separate workspace, with its own people, groups and settings."),
  cluster: t("The servers (nodes) that run the service, and their backups."),
  staff: t("Staff are the admins and auditors who can use this console. Chat accounts are under People."),
  access: t("Every key, token, link, webhook and provider that reaches people's data, and who set it up."),
};

const allowed = () => Object.entries(PAGES).filter(([, page]) => may(...page.needs));

/** As long as a node keeps a session without requests. */
const IDLE_MS = 30 * 60_000;
/** The time of the last input. All tabs share the session, so they share this too. */
const LAST_INPUT = "campanile-console-input";
const noteInput = () => localStorage.setItem(LAST_INPUT, String(Date.now()));
const isIdle = () => Date.now() - Number(localStorage.getItem(LAST_INPUT)) >= IDLE_MS;

/** The node cannot tell a page's refreshes from its reader's requests, so it would keep the session. */
async function endIdleSession() {
  // If this fails, the session ends later, for lack of requests.
  await ask("DELETE", "/session").catch(() => {});
  dispatchEvent(new Event("signed-out"));
}

let drawn = 0;
let timer = 0;

/** The reader writes, or has opened something: what stands there must not go away. */
function isInUse() {
  return Boolean(
    at("main").querySelector(":is(a, button, input, select, summary, textarea):focus, details[open], dialog[open]"),
  );
}

/** Because the reader went there, because something was done there, or because time has passed. @param {"new" | "done" | "later"} why */
async function draw(why = "new") {
  const isNew = why === "new";
  const [name, ...rest] = location.hash.replace(/^#\/?/, "").split("/").map(decodePart);
  const first = allowed()[0]?.[0];
  const known = allowed().some(([path]) => path === name) ? name : first;
  if (known === undefined) return;
  if (isNew && name !== known && name && Object.hasOwn(PAGES, name))
    tell(t("Your role cannot open the page “{title}”.", { title: PAGES[name].title() }));
  const page = known === "incidents" && rest.length ? incident : PAGES[known];
  const turn = ++drawn;
  clearTimeout(timer);
  if (isNew) at("main").setAttribute("aria-busy", "true");
  updateSidebar(known);
  document.title = `${page.title()} · Campanile`;
  if (why !== "later") forgetAccounts();
  let nodes;
  try {
    nodes = await page.draw(rest, () => draw("done"), why === "later");
  } catch (error) {
    if (error instanceof Refusal && error.status === 401) return;
    const words = error instanceof Error ? error.message : String(error);
    nodes = [header(page.title()), make("p", { className: "problem", role: "alert" }, words)];
  }
  if (turn !== drawn) return;
  const again = () => {
    if (isIdle() && !isInUse()) endIdleSession();
    else if (document.hidden || isInUse()) timer = window.setTimeout(again, 1_000);
    else draw("later");
  };
  if (page.every) timer = window.setTimeout(again, page.every);
  // Meanwhile the reader may have begun to write.
  if (why === "later" && isInUse()) return;
  // Keyboards and screen readers go on where they are. A button loses the focus while its form is sent.
  const hasLostFocus = why === "done" && document.activeElement === document.body;
  const isThere = isNew || hasLostFocus || at("main").contains(document.activeElement);
  at("main").replaceChildren(...nodes);
  const about = at("main").querySelector(".about:empty");
  about?.append(PURPOSES[known] ?? "");
  // A decision on the page may have changed a count.
  updateSidebar(known);
  at("main").setAttribute("aria-busy", "false");
  const heading = at("main").querySelector("h1");
  heading?.setAttribute("tabindex", "-1");
  if (isThere) heading?.focus({ preventScroll: true });
  if (!isNew) return;
  scrollTo(0, 0);
  // A link may lead straight to a form.
  /** @type {HTMLElement | null} */ (at("main").querySelector(".action[data-open] > button"))?.click();
}

async function signOut() {
  const providerPage = await endProviderLogin();
  await ask("DELETE", "/session");
  if (providerPage) location.assign(providerPage);
  else location.reload();
}

async function begin() {
  try {
    await signInByLink();
    await look();
  } catch (error) {
    if (error instanceof Refusal && error.status === 401) return;
    // The node is busy or away: the page says why it waits.
    const words = error instanceof Error ? error.message : String(error);
    at("main").replaceChildren(make("p", { className: "problem", role: "alert" }, words));
    timer = window.setTimeout(begin, 2_000);
    return;
  }
  const isAtStart = () => /^(#\/?)?$/.test(location.hash);
  if (isAtStart() && (await setup.hasNoUsers()) && isAtStart()) history.replaceState(null, "", "#/setup");
  drawSidebar(new Map(allowed().map(([path, page]) => [path, page.title()])), signOut);
  await draw();
}

/** The account can do nothing else until it has a second factor. */
async function setUpFactor() {
  at("bar").hidden = true;
  clearTimeout(timer);
  const turn = ++drawn;
  const nodes = await factor.draw([], begin);
  const leave = make("button", { className: "link", onclick: signOut }, t("Log out"));
  if (turn !== drawn) return;
  at("main").replaceChildren(...nodes, make("p", null, leave));
  at("main").setAttribute("aria-busy", "false");
}

document.documentElement.lang = language;
at("skip").textContent = t("Skip to content");
addEventListener("signed-out", () => {
  at("side").togglePopover(false);
  at("bar").hidden = true;
  clearTimeout(timer);
  drawn++;
  at("main").replaceChildren(signIn(begin));
  at("main").querySelector("input")?.focus();
});
for (const type of ["pointerdown", "click", "keydown", "wheel", "hashchange"])
  addEventListener(type, noteInput, { capture: true, passive: true });
noteInput();
addEventListener("setup-required", setUpFactor);
// A link with a token may be pasted into a tab that shows the console already.
addEventListener("hashchange", () => (location.hash.startsWith("#token=") ? location.reload() : draw()));
addEventListener("click", ({ target }) => {
  // Beside the drawer, a click must not reach the page.
  if (target === at("side")) at("side").togglePopover(false);
  if (!(target instanceof Element && target.closest("a[href^='#/']"))) return;
  hideToast();
  at("side").togglePopover(false);
});
at("skip").addEventListener("click", (event) => {
  event.preventDefault();
  at("main").focus();
});
begin();
