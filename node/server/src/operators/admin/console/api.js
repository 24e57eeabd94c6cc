// The admin API, with the rights of the account that signed in. The same requests as the command line's.

import { withProof } from "./factor/proof.js";
import { said } from "./said.js";

/** @typedef {{ method: string, path: string, roles: string[] }} RouteInfo */
/** @typedef {{ name: string, roles: string[], app?: string, expires_ms: number, created_ms: number, seen_ms?: number, by: string }} Account */
/** @typedef {{ name: string, account?: Account, may: RouteInfo[], page_url?: string, sends_mail?: boolean }} Me */

/**
 * Where the page keeps its half of a session. Browsers send the other half, a cookie, to every port of this host; this one is only for pages of this
 * address.
 */
const SECRET = "campanile-console-session";

export class Refusal extends Error {
  /** @param {number} status @param {string} message @param {object} [problem] The body of the response. */
  constructor(status, message, problem) {
    super(message);
    this.status = status;
    this.problem = problem;
  }
}

/**
 * @param {string} method
 * @param {string} path Below `/v1`.
 * @param {unknown} [body]
 */
async function answerOf(method, path, body) {
  const headers = {
    "x-campanile-console": localStorage.getItem(SECRET) ?? "",
    "content-type": body instanceof Blob ? "application/octet-stream" : "application/json",
  };
  const response = await fetch(`/v1${path}`, {
    method,
    headers,
    body: body === undefined ? null : body instanceof Blob ? body : JSON.stringify(body),
  });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  const message = said(problem.message || `${response.status} ${response.statusText}`);
  // A change of factors may ask for a proof. For other requests, the session's proof has ended.
  const asksForProof = method === "POST" && path === "/me/factors" && !Object(body).factor;
  const hasEnded = response.status === 401 || (problem.name === "factor_required" && !asksForProof);
  const needsSetup = problem.name === "factor_setup_required";
  const isSigningIn = path === "/session" || path === "/login/ldap";
  if (isSigningIn || !(hasEnded || needsSetup)) throw new Refusal(response.status, message, problem);
  dispatchEvent(new Event(needsSetup ? "setup-required" : "signed-out"));
  throw new Refusal(401, message);
}

/** @param {string} method @param {string} path @param {unknown} [body] @returns {Promise<any>} */
export async function ask(method, path, body) {
  const text = await (await answerOf(method, path, body)).text();
  return text && JSON.parse(text);
}

/** @param {string} token Of the account. */
export async function begin(token) {
  const { secret } = await withProof((factor) => ask("POST", "/session", { token, factor }));
  localStorage.setItem(SECRET, secret);
}

/** @param {string} path @returns {Promise<any>} */
export const get = (path) => ask("GET", path);

/** @param {string} path */
export const text = async (path) => (await answerOf("GET", path)).text();

/** @param {string} path */
export const bytes = async (path) => (await answerOf("GET", path)).blob();

/**
 * Saves what a path gives as a file. Its headers come back.
 * @param {string} method @param {string} path @param {string} name
 */
export async function save(method, path, name) {
  const response = await answerOf(method, path);
  saveAs(await response.blob(), name);
  return response.headers;
}

/** @param {Blob} content @param {string} name */
export function saveAs(content, name) {
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(content), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** @type {Me} */
let me = { name: "", may: [] };

export const who = () => me;

export async function look() {
  me = await get("/me");
  return me;
}

/** Whether this account may ask for a path, written as in docs/reference/admin-api.md. @param {string} method @param {string} path */
export function may(method, path) {
  const route = me.may.find((one) => one.method === method && one.path === `/v1${path}`);
  return Boolean(route && (!me.account || route.roles.some((role) => me.account?.roles.includes(role))));
}

/** A node that is still starting does not say. It then refuses an email itself. */
export const lacksMailServer = () => me.sends_mail === false;

/** Whether it is a person: the root account is none, and approves nothing. */
export const isPerson = () => Boolean(me.account);

/** The admin of one app asks for what is of that app. @param {string} path */
export function scoped(path) {
  const app = me.account?.app;
  return app ? `${path}${path.includes("?") ? "&" : "?"}app=${part(app)}` : path;
}

/** For a path. @param {string} text */
export const part = (text) => encodeURIComponent(text);

/** The reverse of `part`. A malformed `%` stands for itself. @param {string} text */
export function decodePart(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
