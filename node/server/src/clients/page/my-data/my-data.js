// Where users manage their account and their data. Apps link to it, or show it in a frame: docs/build/my-data.md.

import { createClient } from "@campanile/client";
import { appNotice, broughtBy, setStaying, staying, stayingAs, stays } from "#chat/account.js";
import { deviceName } from "#chat/device-name.js";
import { at, tellIn } from "#chat/dom.js";
import { frameRefusal, isFramed } from "#chat/framing.js";
import { bestLanguage, setLanguage, t } from "#chat/language.js";
import { backFromProvider, offerProviders, providersOf } from "#chat/login/providers.js";
import { deviceMemory } from "#chat/memory.js";
import { blockedList } from "#chat/personal/blocked-list.js";
import { loginRefusal, withoutBlanks } from "#chat/refusals.js";
import { socketAddress } from "#chat/service.js";
import { translate } from "#chat/translate.js";
import { directoryOutage, refusal } from "#chat/words.js";
import { copies } from "./copies.js";
import { deletion, leaving } from "./deletion.js";
import { devices } from "./devices.js";
import { consent, privacy } from "./privacy.js";
import { password, profile, secondFactor } from "./profile.js";
import { questions } from "./questions.js";
import { corrections } from "./requests.js";
import { askForFactor, returnTo, section, service, TOO_OLD, Visit } from "./visit.js";

/** @typedef {import("./visit.js").Login} Login */

/** @param {string} [problem] */
function askForLogin(problem = "") {
  at("state").textContent = "";
  at("all").hidden = true;
  at("gone").hidden = true;
  at("enter").hidden = false;
  at("problem").textContent = problem;
  const { user, password } = at("enter").elements;
  (user.value ? password : (at("enter").querySelector(".provider") ?? user)).focus();
}

/** Providers refuse to be shown in frames. @param {string} app */
const providersFor = async (app) => (isFramed() ? [] : providersOf({ service, app }).catch(() => []));

/**
 * Shares the connection of the chat if that is open in another tab.
 * @param {Login} login @param {(wrong?: Error) => void} [proved] learns what became of the login's `factor`
 */
async function open({ factor, secret, ...login }, proved) {
  const { user, app, password, token, ticket, verifier } = login;
  at("enter").hidden = true;
  at("state").textContent = t("One moment…");
  // The app of a token is known only after the login.
  const problem = token ? "" : await frameRefusal(app);
  if (problem) return askForLogin(problem);
  const client = createClient({
    url: socketAddress(service),
    user,
    app,
    deviceName: deviceName(navigator.userAgent),
    ...(token
      ? { getToken: () => token }
      : { password, factor, secret, ticket, verifier, stay: ticket ? stays(login) : !password }),
  });
  let isShown = false;
  client.subscribe(() => {
    const connection = client.getConnection();
    if (connection.status === "online" && !isShown) {
      isShown = true;
      proved?.();
      admit(client, login, connection.app);
    } else if (connection.status === "closed") {
      const isWrong = proved && !isShown && connection.error?.factor;
      if (isWrong) return proved(connection.error);
      if (!isShown) proved?.();
      ended(login, connection);
    } else if (connection.status === "recovering")
      at("state").textContent = directoryOutage(connection.reason) ?? t("There is no connection.");
    else at("state").textContent = "";
  });
  client.connect();
}

/**
 * @param {import("@campanile/client").ChatClient} client
 * @param {Login} login
 * @param {string} [app] The app that the server named in its answer to the login.
 */
async function admit(client, login, app = login.app) {
  const problem = login.token ? await frameRefusal(app) : "";
  if (!problem) return show(new Visit(client, { ...login, app }));
  client.close();
  askForLogin(problem);
}

/** @param {Login} login @param {any} connection */
function ended(login, { error }) {
  const { name, user: owner } = error ?? {};
  at("enter").elements.user.value = login.provider ? "" : login.user;
  // The page closed it itself.
  if (!error || name === "closed") return;
  if (error.factor) return openWithFactor(login, error.factor);
  // A mail address or a name in a directory differs from the id altogether.
  if (name === "wrong_user" && owner && (login.password || owner.toLowerCase() === login.user.toLowerCase()))
    return open({ ...login, user: owner, secret: error.secret });
  if (name === "account_erasing") return leaving(login, open);
  // The chat page asks for a new one.
  if (name === "password_change_required") {
    const { user, app, password = "" } = login;
    return location.replace(`./#${new URLSearchParams({ user, app, password })}`);
  }
  if (name === "password_needed") return askForLogin();
  if (TOO_OLD.includes(name) && !login.password && !login.token) {
    setStaying(login, false);
    return askForLogin(t("Please log in again."));
  }
  const trimmed = withoutBlanks(login.password, error);
  if (trimmed) return open({ ...login, password: trimmed });
  askForLogin(login.password ? loginRefusal(error) : refusal(error));
}

/** @param {Login} login @param {import("@campanile/client").FactorOffer} offer */
async function openWithFactor(login, offer) {
  at("state").textContent = "";
  const submit = (/** @type {Login["factor"]} */ factor) =>
    new Promise((resolve, reject) =>
      open({ ...login, factor }, (wrong) => (wrong ? reject(wrong) : resolve(undefined))),
    );
  if (!(await askForFactor(offer, submit))) askForLogin();
}

/** The most urgent first, the last step last. @param {Visit} visit */
async function show(visit) {
  const { login } = visit;
  // The rest of the page works without these answers.
  const told = (/** @type {string} */ type) => visit.ask({ type }).catch(() => ({}));
  const [notice, account, { factors }] = await Promise.all([
    appNotice(login.app),
    told("get_account"),
    login.token ? { factors: undefined } : told("get_factors"),
  ]);
  const { directory } = account;
  // The connection may be that of the chat in another tab, which does not say how the user logged in.
  if (directory && !login.token && !login.password)
    login.provider ??= (await providersFor(login.app)).find(({ id }) => id === directory.name);
  const own = login.token || directory?.owns.includes("password") ? undefined : password(visit);
  const sections = [
    questions(visit, own, Boolean(directory)),
    profile(visit, account),
    own,
    factors?.available && secondFactor(visit),
    devices(visit),
    privacy(visit),
    section(t("Blocked people"), blockedList(visit.client)),
    consent(visit),
    copies(visit),
    corrections(visit),
    deletion(visit, notice, open),
  ];
  at("who").textContent = visit.login.user;
  at("state").textContent = "";
  at("all").replaceChildren(...sections.filter(Boolean));
  at("all").hidden = false;
  if (login.place) returnTo(/** @type {import("./visit.js").Place} */ (login.place));
}

async function begin() {
  const language = bestLanguage(
    [deviceMemory("appearance").get("language") ?? "", ...navigator.languages],
    ["en", "zh"],
  );
  const own = language === "zh" ? await import("./chinese.js").catch(() => undefined) : undefined;
  await setLanguage(own ? language : "en", own?.chinese);
  tellIn(at("toast"));
  translate(document.body);
  document.documentElement.classList.remove("untranslated");
  document.title = t("My data");
  // In an app's frame the way back is the app's.
  at("back").hidden = isFramed();
  const back = backFromProvider();
  const given = broughtBy(location.hash);
  history.replaceState(null, "", location.pathname + location.search);
  // A link that is opened in this tab or frame loads no page, although it may be that of another user.
  addEventListener("hashchange", () => broughtBy(location.hash).user && location.reload());
  const named = given.user ? { user: given.user, app: given.app ?? "main" } : undefined;
  /** @type {import("#chat/account.js").Account | undefined} */
  const account = named ? (stayingAs(named) ?? named) : staying()[0];
  const app = back.app ?? account?.app ?? "main";
  at("enter").elements.user.value = (!account?.provider && account?.user) || "";
  providersFor(app).then(
    (providers) => providers.length && offerProviders(at("enter"), { service, app }, providers, () => ({})),
  );
  at("enter").onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const { user, password: typed } = at("enter").elements;
    const name = user.value.trim();
    // With capitals it would be another connection of this device, and end that of the chat.
    const known = staying().find((one) => one.user.toLowerCase() === name.toLowerCase());
    open({ user: known?.user ?? name, app, password: typed.value });
    typed.value = "";
  };
  if (back.login) open(back.login);
  else if (account && !back.problem) open({ ...account, token: given.token });
  else askForLogin(back.problem);
}

begin();
