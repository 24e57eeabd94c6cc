// The first screen: who logs in, and how. A login can last on this device: then the client keeps a secret for it, never the password.

import { appNotice, broughtBy, setStaying, staying, stayingAs, stays } from "../src/account.js";
import { at, make } from "../src/dom.js";
import { isFramed } from "../src/framing.js";
import { t } from "../src/language.js";
import { deviceMemory, forgetUser, memory } from "../src/memory.js";
import { translate } from "../src/translate.js";
import { refusal } from "../src/words.js";
import { cleanAddress } from "./address.js";
import { showBrand } from "./brand.js";

/** It may live under a path. */
export const service = new URL(".", location.href).href;
export const loadLoginParts = () => import("../src/login/index.js");

/** @param {"keepInstalled" | "forgetLoggedOut"} task */
export const asApp = (task) => import("./install.js").then((part) => part[task]()).catch(() => {});

/** Each app is installed by itself, and starts at `?app=`. */
const startApp = new URLSearchParams(location.search).get("app") || undefined;
/** @param {string} app */
export const offerToInstall = (app) =>
  at("manifest").setAttribute("href", `manifest.json?${new URLSearchParams({ app })}`);

const tab = memory(location.pathname);
/** One of them is in the page at a time: password managers would fill in the others, too. */
const others = at("screens").content;
const screens = {
  login: at("login"),
  choose: others.querySelector("#choose"),
  waiting: others.querySelector("#waiting"),
  step: make("section", { className: "card" }),
};

const hasSecret = (link) => link.password || link.token || link.reset || link.invitation;

/** Of what an earlier page left for this one: it is good for one time. */
function taken(name) {
  const value = tab.get(name);
  tab.set(name, null);
  return value;
}

/**
 * Calls `begin({user, app, password, newPassword, token, ticket, verifier, provider, stay})`: at once if a link or a provider brings all
 * that is needed, or if the login of this tab's user lasts on this device. `back` is what the tab has brought from a provider.
 */
export function askForLogin(begin, back = {}) {
  translate(others);
  const link = broughtBy(location.hash);
  const deletion = tab.get("reason") && deletionNotice(tab.get("login"));
  const before = tab.get("login");
  const newcomer = signUpOf(link);
  const wantsAnother = taken("another");
  const known = wantsAnother ? undefined : (before ?? staying().find((one) => !startApp || one.app === startApp));
  const named = link.user && { user: link.user, app: link.app ?? startApp ?? "main" };
  const account = back.login ?? (named ? (stayingAs(named) ?? named) : known);
  prepareForm(begin, account, before?.user && before.user === account?.user && !back.app);
  const app = back.app ?? newcomer?.app ?? link.app;
  if (app) screens.login.elements.app.value = app;
  showBrand(screens.login.elements.app.value);
  if (link.invite) screens.login.querySelector("p").textContent = t("Log in to see your invitation.");
  screens.waiting.querySelector(".link").onclick = () => {
    tab.set("another", true);
    history.replaceState(null, "", location.pathname + location.search);
    location.reload();
  };
  // The chat may have replaced this screen when the notice arrives.
  const policyLink = at("policy");
  appNotice(newcomer?.app ?? account?.app ?? startApp ?? "main").then(({ policy }) => {
    policyLink.hidden = !policy;
    if (policy) policyLink.href = policy;
  });
  // A reload goes on with the token that this tab came with.
  const token = link.token ?? (link.user ? undefined : account?.token);
  // Who came by an app's link has no password here.
  const goBack = before?.byApp && !token && t("This login has ended. Open the chat from your app again.");
  const reason = taken("reason") || back.problem || goBack || "";
  const mustAsk = taken("paused");
  say(screens.login, deletion || reason);

  // They must not stay in the address or in the browser's history.
  if (hasSecret(link)) history.replaceState(history.state, "", cleanAddress(link));
  // A link that is pasted into this tab loads no page. Once the chat is shown, address.js follows links.
  const welcome = at("welcome");
  addEventListener("hashchange", () => welcome.isConnected && hasSecret(broughtBy(location.hash)) && location.reload());
  const wait = (login) => {
    waitFor(account, login.token ? t("Connecting…") : t("Logging in as {user}…", account));
    screens.waiting.querySelector(".link").hidden = Boolean(login.token);
    begin({ ...account, ...login });
  };
  if (back.login) wait({});
  else if (back.problem) showForm();
  else if (newcomer) signUp(newcomer, begin, [account, ...staying()].find(isLoggedIn));
  else if (token) wait({ token });
  else if (named && link.reset) resetByLink({ ...named, reset: link.reset }, begin);
  else if (link.password) chooseNew({ ...account, password: link.password, stay: true }, begin);
  else if (!account || !stays(account)) showForm();
  // The last session was ended by another one: neither shall end the other again and again.
  else if (mustAsk) waitFor(account, reason, () => wait({ stay: true }));
  else wait({ stay: true });
}

function turnTo(screen) {
  for (const other of Object.values(screens)) if (other !== screen) other.remove();
  at("login-state").before(screen);
  document.documentElement.classList.remove("stays");
  at("forgotten").hidden = screen !== screens.login;
  at("forgot").hidden = at("newcomer").hidden = true;
  if (screen === screens.login) showWays();
}

/** What the form's app offers beside the password. */
async function showWays() {
  listProviders();
  const { app } = screens.login.elements;
  const asked = app.value;
  const [notice, brand] = await Promise.all([appNotice(asked.trim()), showBrand(asked.trim())]);
  if (asked !== app.value || !screens.login.isConnected) return;
  at("forgot").hidden = !notice.password_reset;
  at("forgotten").hidden = Boolean(notice.password_reset);
  at("newcomer").hidden = !brand.sign_up;
  at("forgotten").textContent = t(
    brand.sign_up
      ? "Forgotten your password? Ask the people who run this chat."
      : "Forgotten your password, or no account yet? Ask the people who run this chat. They can give you a new one.",
  );
}

/** The app whose providers the form shows. */
let listed;

/** Most apps have none, so the code for them is loaded only for those that do. Providers refuse to be shown in frames. */
async function listProviders() {
  const form = screens.login;
  const app = form.elements.app.value.trim();
  if (app === listed || isFramed()) return;
  listed = app;
  form.querySelector(".providers")?.remove();
  try {
    const { providers } = await (await fetch(`v1/providers?${new URLSearchParams({ app })}`)).json();
    const parts = providers?.length && (await loadLoginParts());
    if (parts && app === listed)
      parts.offerProviders(form, { service, app }, providers, () => ({ stay: form.elements.stay.checked }));
  } catch {
    // The next time that the form is shown asks again.
    listed = undefined;
  }
}

const say = (screen, sentence) => {
  screen.querySelector(".problem").textContent = sentence;
};

function prepareForm(begin, account, isBack) {
  const form = screens.login;
  const { user, password, app, stay } = form.elements;
  // The user may have been quicker than this script.
  user.value ||= (!account?.provider && account?.user) || "";
  app.value = account?.app ?? startApp ?? "main";
  offerToInstall(app.value);
  app.onchange = showWays;
  at("forgot").querySelector("button").onclick = () =>
    showStep(t("Forgot your password?"), (parts) =>
      parts.linkRequest({ url: service, app: app.value.trim(), user: user.value }),
    );
  at("newcomer").querySelector("button").onclick = () => signUp({ app: app.value.trim() }, begin);
  form.querySelector("details").open = app.value !== "main";
  if (isBack) form.querySelector("p").textContent = t("Welcome back. Your drafts and unsent messages are still here.");
  // Not before now: the browser itself would send the form.
  form.querySelector("button.main").disabled = false;
  form.onsubmit = (event) => {
    event.preventDefault();
    user.value = user.value.trim();
    if (!user.reportValidity()) return;
    say(form, "");
    form.querySelector("button.main").disabled = true;
    begin({ user: user.value, app: app.value.trim(), password: password.value, stay: stay.checked });
    password.value = "";
  };
}

function showForm() {
  turnTo(screens.login);
  focusForm();
}

function focusForm() {
  const { user, password } = screens.login.elements;
  (user.value ? password : (screens.login.querySelector(".provider") ?? user)).focus();
}

/** A screen that few logins need. `build` makes its `node` and `focus` of the parts that are loaded for it. */
async function showStep(title, build, load = loadLoginParts) {
  const parts = await load().catch(() => undefined);
  if (!parts) return refuse(t("This did not load. Check the connection, or reload the page."));
  const step = build(parts);
  const cancel = make("button", { className: "link", type: "button", onclick: () => giveUp("") }, t("Cancel"));
  screens.step.replaceChildren(make("h2", {}, title), step.node, cancel);
  turnTo(screens.step);
  step.focus();
}

/** After the password. `begin` is called with each proof, and with `wrongFactor` for its refusal. */
export const askForFactor = (login, offer, begin) =>
  showStep(t("Second factor"), (parts) => {
    const submit = (factor) =>
      new Promise((_, wrongFactor) =>
        begin({ ...login, factor, wrongFactor, usedRecoveryCode: parts.isRecoveryCode(factor) }),
      );
    return parts.factorStep(offer, submit);
  });

/** After the password, if the app requires a second factor and the user has none. */
export const setUpFactor = (login, begin) =>
  showStep(t("Second factor"), (parts) =>
    parts.firstFactor({ ...login, url: service }, (factor) => begin({ ...login, factor }), refuse),
  );

function resetByLink(link, begin) {
  // The link's secret is not kept, so a reload ends at the login.
  tab.set("reason", t("To choose a new password, open the link in the mail again."));
  const finish = (next) => (result) => {
    taken("reason");
    next(result);
  };
  showStep(t("Choose a new password"), (parts) =>
    parts.passwordByLink({ ...link, url: service }, finish(begin), finish(refuse)),
  );
}

const isLoggedIn = (account) => account?.user && (account.token || stays(account));

/** The sign-up that a link begins, or that this tab was in the middle of. Another link ends it. */
function signUpOf({ invitation, address, app = startApp ?? "main", user }) {
  if (user) taken("sign-up");
  const begun = tab.get("sign-up");
  return invitation && invitation !== begun?.invitation ? { app, invitation, address } : begun;
}

/** Back to the form. A reload then stays there, too. */
function giveUp(reason) {
  taken("sign-up");
  refuse(reason);
}

/** `present` is an account that is logged in here. */
function signUp(progress, begin, present) {
  const { app } = progress;
  const keep = (next) => tab.set("sign-up", next);
  function logIn(login) {
    taken("sign-up");
    const { elements } = screens.login;
    elements.user.value = login.user;
    elements.app.value = app;
    elements.stay.checked = login.stay;
    if (!login.password) return refuse("");
    waitFor(login, t("Logging in as {user}…", login));
    begin({ ...login, app });
  }
  function goOn() {
    taken("sign-up");
    remember(present);
    location.reload();
  }
  keep(progress);
  const page = {
    service,
    keep,
    logIn,
    giveUp,
    present: progress.invitation && present && { user: present.user, goOn },
  };
  showStep(
    t("Create an account"),
    ({ signUpStep }) => signUpStep(progress, page),
    () => import("./sign-up.js"),
  );
}

/** For a user who need not enter anything. With `again` it goes on by a press. */
function waitFor({ user }, sentence, again) {
  turnTo(screens.waiting);
  screens.waiting.querySelector("[role=status]").textContent = sentence;
  const button = screens.waiting.querySelector(".main");
  button.hidden = !again;
  button.textContent = t("Go on as {user}", { user });
  button.onclick = again;
  if (again) button.focus();
}

/** The password so far is good for this once: it comes from the office. */
export function chooseNew(login, begin) {
  turnTo(screens.choose);
  const form = screens.choose;
  const { user, password, shown } = form.elements;
  user.value = login.user;
  form.querySelector("button.main").disabled = false;
  password.focus();
  shown.onchange = () => {
    password.type = shown.checked ? "text" : "password";
  };
  form.onsubmit = (event) => {
    event.preventDefault();
    say(form, "");
    form.querySelector("button.main").disabled = true;
    begin({ ...login, newPassword: password.value });
  };
}

/**
 * Says why it did not work: without a `reason` as the page before said it, or else with `fallback`. What was typed
 * stays, but for the password. `isNew`: it is the new password that is refused.
 */
export function refuse(reason, isNew = false, fallback = t("Please log in again.")) {
  forgetToken();
  const form = isNew ? screens.choose : screens.login;
  turnTo(form);
  form.querySelector("button.main").disabled = false;
  say(form, reason ?? (form.querySelector(".problem").textContent || fallback));
  if (isNew) form.elements.password.focus();
  else focusForm();
}

/** Whom a reload of this tab is for. @param {import("../src/account.js").Account & { token?: string }} login */
export const remember = ({ user, app, token, provider }) =>
  tab.set("login", { user, app, token, provider, byApp: Boolean(token) });

/** After these the device is no longer the user's. @param {{ name: string }} [error] */
export const isLogout = (error) => /^((device_)?logged_out|account_erasing|user_erased)$/.test(error?.name ?? "");

/** Not even the user's id stays. @param {import("../src/account.js").Account & { token?: string }} login */
export function forgetLogin(login) {
  setStaying(login, false);
  forgetUser(login.user, login.app);
  tab.set("login", { app: login.app, byApp: Boolean(login.token) });
  // The greeting may have promised drafts and unsent messages.
  screens.login.querySelector("p").textContent = t("Log in to chat.");
  // The next person has chosen neither notifications nor quiet hours.
  if (!staying().length) deviceMemory("alerts").clear();
}

/** "My data" in another tab has asked for the deletion and removed the secret, so the service cannot be asked why the session ended. */
export function deletionNotice(login) {
  if (!login || stays(login) || leavesAt(login) <= Date.now()) return undefined;
  forgetLogin(login);
  return refusal({ name: "account_erasing" });
}

function leavesAt({ app, user }) {
  try {
    return Number(localStorage.getItem(`campanile/leaving/${app}/${user}`));
  } catch {
    return 0;
  }
}

function forgetToken() {
  const login = tab.get("login");
  if (login) tab.set("login", { ...login, token: undefined });
}

/** The first screen once more, with a reason if there is one. `paused`: a user whose login lasts is asked first. */
export function beginAnew(reason, paused = false) {
  forgetToken();
  tab.set("reason", reason);
  tab.set("paused", paused);
  location.reload();
}
