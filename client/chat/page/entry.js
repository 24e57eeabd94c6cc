// From what the user enters to a session: what the page does about each answer of the service.

import { createClient } from "@campanile/client";
import { setStaying } from "../src/account.js";
import { ending, makeConnectionLine } from "../src/connection.js";
import { deviceName } from "../src/device-name.js";
import { at } from "../src/dom.js";
import { frameRefusal } from "../src/framing.js";
import { t } from "../src/language.js";
import { isUnknownOrigin, loginRefusal, withoutBlanks } from "../src/refusals.js";
import { socketAddress } from "../src/service.js";
import { refusal } from "../src/words.js";
import {
  asApp,
  askForFactor,
  chooseNew,
  deletionNotice,
  forgetLogin,
  isLogout,
  refuse,
  remember,
  service,
  setUpFactor,
} from "./login.js";

/** A network may swallow requests. Who has an offline copy waits no longer than this for each step. */
const PATIENCE_MS = 3_000;

/** This page's own node is always among them: a browser has accepted its certificate, perhaps no other's. */
async function addresses(signal) {
  const own = socketAddress(service);
  try {
    const { nodes } = await (await fetch("v1/nodes", { signal })).json();
    const others = nodes
      .map((node) => node.url)
      .filter((url) => location.protocol === "http:" || url.startsWith("wss:"));
    return [...new Set([own, ...others])];
  } catch {
    return [own];
  }
}

/** `chat(client, {user, app, token, provider, usedRecoveryCode})` is called once the user is in. */
export function enterWith(chat) {
  return function start(login) {
    begin(login, chat, start).catch((error) => refuse(refusal(error)));
  };
}

async function begin(login, chat, start) {
  const { user, app, password, newPassword, factor, secret, ticket, verifier, token, stay, usedRecoveryCode } = login;
  const account = { user, app, token, provider: token || password ? undefined : login.provider, usedRecoveryCode };
  // The app of a token is known only after the login.
  const problem = token ? "" : await frameRefusal(app);
  if (problem) return refuse(problem);
  remember(account);
  const client = createClient({
    url: await addresses(stay && !password && !ticket ? AbortSignal.timeout(PATIENCE_MS) : undefined),
    offline: Boolean(stay && !token),
    user,
    app,
    deviceName: deviceName(navigator.userAgent),
    threads: true,
    ...(token ? { getToken: () => account.token } : { password, newPassword, factor, secret, ticket, verifier, stay }),
  });
  const drawConnection = makeConnectionLine(client, at("login-state"));
  let isSlow = false;
  const patience = setTimeout(() => {
    isSlow = true;
    check();
  }, PATIENCE_MS);
  const unsubscribe = client.subscribe(check);
  function check() {
    drawConnection();
    const connection = client.getConnection();
    if (connection.status === "online") {
      if (!token) setStaying(account, Boolean(stay));
      admit(client, Object.assign(account, { app: connection.app ?? app }), chat);
    } else if (connection.status === "closed") refused(login, connection, start);
    else if (client.getConversations().stored && (isSlow || connection.status === "recovering")) chat(client, account);
    else return;
    clearTimeout(patience);
    unsubscribe();
  }
  client.connect();
}

async function admit(client, account, chat) {
  const problem = account.token ? await frameRefusal(account.app) : "";
  if (!problem) return chat(client, account);
  client.close();
  refuse(problem);
}

/** For a secret that was refused. The user has typed nothing, so no password was wrong. */
export const expiredLogin = () => refusal({ name: "password_needed" });

function refused({ factor, wrongFactor, usedRecoveryCode, ...login }, connection, start) {
  at("login-state").textContent = "";
  if (isUnknownOrigin(connection.error)) return refuse(loginRefusal(connection.error));
  const offer = connection.error?.factor;
  if (offer) return wrongFactor ? wrongFactor(connection.error) : askForFactor(login, offer, start);
  const { password, newPassword, ...account } = login;
  const { name, user: owner, secret } = connection.error ?? {};
  const nowPassword = newPassword ?? password;
  // "Alice" and "alice" are one person. A mail address or a name in a directory differs from the id altogether.
  if (name === "wrong_user" && owner && (password || owner.toLowerCase() === login.user.toLowerCase()))
    return start({ ...account, user: owner, password: nowPassword, secret, usedRecoveryCode });
  if (password && name === "factor_setup_required") return setUpFactor(login, start);
  if (name === "password_change_required") return chooseNew(login, start);
  if (newPassword && name === "weak_password") return refuse(ending(connection), true);
  // Perhaps it was changed by the attempt before, whose answer got lost.
  if (newPassword && name === "bad_credentials") return start({ ...account, password: nowPassword, wasFirst: true });
  if (login.wasFirst && name === "bad_credentials")
    return refuse(
      t("This first password was used already, or it is too old. Enter your own one, or ask for a new one."),
    );
  const trimmed = withoutBlanks(password, connection.error);
  if (trimmed) return start({ ...account, password: trimmed });
  if (login.isTaken && name === "bad_credentials")
    return refuse(t("This mail address has an account already. Log in with its password."));
  if (password) return refuse(loginRefusal(connection.error));
  if (login.token) return refuse(ending(connection));
  // What lasted on this device is over.
  const isOver = ["password_needed", "bad_credentials", "token_expired"].includes(name);
  if (isOver || name === "factor_setup_required") setStaying(login, false);
  if (isLogout(connection.error)) forgetLogin(login);
  if (navigator.serviceWorker?.controller) asApp("forgetLoggedOut");
  const fallback = name === "bad_credentials" ? expiredLogin() : undefined;
  refuse(isOver ? deletionNotice(login) : ending(connection), false, fallback);
}
