// @ts-check
// The node's own chat page: the first screen, and then <campanile-chat> in the whole window.

import { Kept } from "#client/kept.js";
import { browserStorage } from "#client/storage.js";
import { broughtBy, setStaying, stays } from "../src/account.js";
import { ending } from "../src/connection.js";
import { at, make } from "../src/dom.js";
import { isFramed } from "../src/framing.js";
import { bestLanguage, number, setLanguage } from "../src/language.js";
import { deviceMemory, forgetUser } from "../src/memory.js";
import { translate } from "../src/translate.js";
import { followAddress } from "./address.js";
import { brandLine, chatHeading, keptLayout, showBrand, showUnread } from "./brand.js";
import { enterWith, expiredLogin } from "./entry.js";
import {
  asApp,
  askForLogin,
  beginAnew,
  forgetLogin,
  isLogout,
  loadLoginParts,
  offerToInstall,
  remember,
  service,
} from "./login.js";
import { stayCurrent } from "./version.js";

const RELOAD_MS = 5_000;
const IDLE_MS = 1_000;
/** A module that did not arrive is asked for again only after a reload. @returns {Promise<never>} */
const reloadLater = () => new Promise(() => setTimeout(() => location.reload(), RELOAD_MS));
/** The first screen does not wait for them. */
const elements = import("./kit.js").catch(reloadLater);
import("#client/dial.js").then(({ finishLogouts }) => {
  // A logout that had no connection must reach the service even if nobody logs in here again.
  const kept = new Kept(browserStorage(globalThis.indexedDB), "");
  const finish = () => finishLogouts({ kept, options: { url: [], user: "" } });
  addEventListener("online", finish);
  finish();
}, reloadLater);

/** What a logout has not finished by then, the next visit does. */
const FORGET_MS = 3_000;

/** So long a link waits for the app's layout. */
const LAYOUT_MS = 3_000;

/** Another session has ended this one. */
const ELSEWHERE = ["connected_again", "logged_in_elsewhere"];

/**
 * @param {import("@campanile/client").ChatClient} client
 * @param {import("../src/account.js").Account & { token?: string, usedRecoveryCode?: boolean }} login
 *   Its token is replaced when the site brings a new one.
 */
async function show(client, login) {
  await elements;
  const { app, provider, usedRecoveryCode } = login;
  const link = broughtBy(location.hash);
  // Another layout starts the chat anew, which would lose the jump to a message, or the question of an invitation.
  if (link.at || link.invite) await Promise.race([showBrand(app), new Promise((done) => setTimeout(done, LAYOUT_MS))]);
  const isApp = stays(login) && !login.token && !isFramed();
  let isLeaving = false;
  /** A page that is loaded anew keeps nothing of the user before. @param {string} reason */
  function end(reason, paused = false) {
    isLeaving = true;
    client.close();
    if (!stays(login)) address.forget();
    beginAnew(reason, paused);
  }
  function forget() {
    forgetLogin(login);
    // The chat notes what is open until it has stopped.
    addEventListener("pagehide", () => forgetUser(login.user, client.getAccount()?.app));
  }
  async function logout() {
    isLeaving = true;
    setStaying(login, false);
    await client.logout().catch(() => {});
    forget();
    navigator.clearAppBadge?.().catch(() => {});
    if (isApp) await Promise.race([asApp("forgetLoggedOut"), new Promise((resolve) => setTimeout(resolve, FORGET_MS))]);
    const parts = provider && (await loadLoginParts().catch(() => undefined));
    const reason = parts ? await parts.leaveProvider({ service, app }, provider) : "";
    chat.remove();
    if (reason !== undefined) end(reason);
    // The browser's way back from the provider may show this page as it was left.
    else addEventListener("pageshow", () => end(""));
  }

  const chat = make("campanile-chat", { client, layout: keptLayout(app) });
  if (isApp) chat.setAttribute("worker", "push-worker.js");
  const way = login.token ? { getToken: () => login.token } : { hasPassword: !provider, provider, usedRecoveryCode };
  // In a frame it is the site that logs its users out.
  chat.account = { ...way, app, isWholePage: true, brandLine, logout: isFramed() ? undefined : logout };
  const address = followAddress(chat, ({ user, token, password, reset }) => {
    if (user !== login.user || password || reset || (token && !login.token)) return false;
    if (token) remember(Object.assign(login, { token }));
    return true;
  });
  chat.addEventListener("campanile-unread", (/** @type {CustomEvent} */ { detail }) => {
    const messages = detail.messages + detail.threads;
    showUnread(messages > 999 ? `${number(999)}+` : messages ? number(messages) : "");
  });
  chat.addEventListener("campanile-closed", (/** @type {CustomEvent} */ { detail }) => {
    if (isLogout(detail.error)) forget();
    const hasExpired = !login.token && detail.error?.name === "bad_credentials";
    if (!isLeaving) end(hasExpired ? expiredLogin() : ending(detail), ELSEWHERE.includes(detail.error?.name));
  });
  // Password managers would find the fields of the first screen.
  at("welcome").replaceWith(make("main", {}, chatHeading, chat));
  loadRestSoon();
  offerToInstall(app);
  // A browser may refuse to store the answer, and without a network there is none.
  showBrand(app).then(({ layout = keptLayout(app) }) => Object.assign(chat, { layout }));
  if (isApp) setTimeout(() => asApp("keepInstalled"), IDLE_MS);
}

/** After what the first conversation needs, and again until it has come. */
function loadRestSoon(pause = IDLE_MS) {
  const load = async () => (await import("./rest.js")).loadRest();
  setTimeout(() => load().catch(() => loadRestSoon(RELOAD_MS)), pause);
}

// A file that misses the conversation would replace the page.
for (const name of ["dragover", "drop"]) {
  addEventListener(name, (event) => {
    const { dataTransfer, defaultPrevented } = /** @type {DragEvent} */ (event);
    if (defaultPrevented || !dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    dataTransfer.dropEffect = "none";
  });
}

const loginParts = location.hash.startsWith("#campanile_") ? loadLoginParts().catch(reloadLater) : undefined;
const brought = broughtBy(location.hash);
// A reload would lose the secret of such a link, or the provider's ticket.
stayCurrent(Boolean(brought.password || brought.reset || brought.invitation || loginParts));
if (navigator.serviceWorker?.controller) asApp("forgetLoggedOut");
setLanguage(bestLanguage([deviceMemory("appearance").get("language") ?? "", ...navigator.languages])).then(async () => {
  translate(document.body);
  document.documentElement.classList.remove("untranslated");
  askForLogin(enterWith(show), loginParts && (await loginParts).backFromProvider());
});
