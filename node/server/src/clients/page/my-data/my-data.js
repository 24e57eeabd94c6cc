// Where users manage their account and their data. Apps link to it, or show it in a frame: docs/build/my-data.md.

import { createClient } from "@campanile/client";
import { appNotice, broughtBy, setStaying, staying } from "#chat/account.js";
import { deviceName } from "#chat/device-name.js";
import { at, tellIn } from "#chat/dom.js";
import { frameRefusal, isFramed } from "#chat/framing.js";
import { bestLanguage, setLanguage, t, translate } from "#chat/language.js";
import { socketAddress } from "#chat/service.js";
import { refusal } from "#chat/words.js";
import { copies } from "./copies.js";
import { deletion, leaving } from "./deletion.js";
import { devices } from "./devices.js";
import { consent, privacy } from "./privacy.js";
import { password, profile } from "./profile.js";
import { questions } from "./questions.js";
import { corrections } from "./requests.js";
import { Visit } from "./visit.js";

/** @typedef {import("./visit.js").Login} Login */

/** @param {string} [problem] */
function askForLogin(problem = "") {
  at("state").textContent = "";
  at("all").hidden = true;
  at("gone").hidden = true;
  at("enter").hidden = false;
  at("problem").textContent = problem;
  const { user, password } = at("enter").elements;
  (user.value ? password : user).focus();
}

/** Shares the connection of the chat if that is open in another tab. @param {Login} login */
async function open(login) {
  const { user, app, password, token } = login;
  at("enter").hidden = true;
  at("state").textContent = t("One moment…");
  // The app of a token is known only after the login.
  const problem = token ? "" : await frameRefusal(app);
  if (problem) return askForLogin(problem);
  const client = createClient({
    url: socketAddress(new URL(".", location.href).href),
    user,
    app,
    deviceName: deviceName(navigator.userAgent),
    ...(token ? { getToken: () => token } : { password, stay: !password }),
  });
  let isShown = false;
  client.subscribe(() => {
    const connection = client.getConnection();
    if (connection.status === "online" && !isShown) {
      isShown = true;
      admit(client, login, connection.app);
    } else if (connection.status === "closed") ended(login, connection);
    else if (connection.status === "recovering") at("state").textContent = t("There is no connection.");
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
function ended(login, { reason, error }) {
  const { name, user: owner } = error ?? {};
  at("enter").elements.user.value = login.user;
  // The page closed it itself.
  if (!error || name === "closed") return;
  if (name === "wrong_user" && owner?.toLowerCase() === login.user.toLowerCase())
    return open({ ...login, user: owner });
  if (name === "account_erasing") return leaving(login, open);
  // The chat page asks for a new one.
  if (name === "password_change_required") {
    const { user, app, password = "" } = login;
    return location.replace(`./#${new URLSearchParams({ user, app, password })}`);
  }
  if (name === "password_needed") return askForLogin();
  if (name === "bad_credentials" && !login.password && !login.token) {
    setStaying(login, false);
    return askForLogin(t("Please log in again."));
  }
  askForLogin(refusal(error) || reason);
}

/** The most urgent first, the last step last. @param {Visit} visit */
async function show(visit) {
  const notice = await appNotice(visit.login.app);
  const own = visit.login.token ? undefined : password(visit);
  const sections = [
    questions(visit, own),
    profile(visit),
    own,
    devices(visit),
    privacy(visit),
    consent(visit),
    copies(visit),
    corrections(visit),
    deletion(visit, notice, open),
  ];
  at("who").textContent = visit.login.user;
  at("state").textContent = "";
  at("all").replaceChildren(...sections.filter(Boolean));
  at("all").hidden = false;
}

async function begin() {
  const language = bestLanguage(navigator.languages, ["en", "zh"]);
  const own = language === "zh" ? await import("./chinese.js").catch(() => undefined) : undefined;
  await setLanguage(own ? language : "en", own?.chinese);
  tellIn(at("toast"));
  translate(document.body);
  document.title = t("My data");
  // In an app's frame the way back is the app's.
  at("back").hidden = isFramed();
  const given = broughtBy(location.hash);
  history.replaceState(null, "", location.pathname + location.search);
  const account = given.user ? { user: given.user, app: given.app ?? "main" } : staying()[0];
  at("enter").elements.user.value = account?.user ?? "";
  at("enter").onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const { user, password: typed } = at("enter").elements;
    const name = user.value.trim();
    // With capitals it would be another connection of this device, and end that of the chat.
    const known = staying().find((one) => one.user.toLowerCase() === name.toLowerCase());
    open({ user: known?.user ?? name, app: account?.app ?? "main", password: typed.value });
    typed.value = "";
  };
  if (account) open({ ...account, token: given.token });
  else askForLogin();
}

begin();
