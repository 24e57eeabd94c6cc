// @ts-check
// What is wrong with a site's token, in words for its developer. Pure. No message repeats an answer: it may hold a token.

/** @import { ServiceError } from "@campanile/client" */
/** @import { ChatProblem } from "../index.js" */

/** The claims, unchecked: only the service can tell whether they are true. @param {unknown} token @returns {any} */
export function claimsOf(token) {
  try {
    const [, claims] = /^[\w-]+\.([\w-]+)\.[\w-]+$/.exec(`${token}`.trim()) ?? [];
    return JSON.parse(atob(claims.replaceAll("-", "+").replaceAll("_", "/")));
  } catch {
    return undefined;
  }
}

/** The site says that it does not know this browser. @param {any} found */
export const isStranger = (found) => found === null || found?.status === 401 || found?.status === 403;

/**
 * `isFinal`: asking again would not help.
 * @param {any} found what came in place of a token: another text, a response that is not ok, or an error
 * @param {{ url?: string, hasFunction?: boolean, isVisitor?: boolean }} source
 * @returns {ChatProblem & { isFinal: boolean }}
 */
export function tokenProblem(found, { url, hasFunction, isVisitor }) {
  const source = hasFunction ? "getToken" : url ? `token-url "${url}"` : "The attribute token";
  /** @param {string} rest @param {boolean} isFinal @param {ChatProblem["name"]} name */
  const problem = (rest, isFinal, name = "no_token") => ({ name, message: `${source} ${rest}`, isFinal });
  if (found instanceof Error) {
    const fix = hasFunction ? "It must return a token." : "Use an address of this site that connect-src allows.";
    return problem(`failed (${found.message}). ${fix}`, false);
  }
  const answered = `answered ${found?.status ?? found}.`;
  if (isStranger(found) && isVisitor)
    return problem(`${answered} It must make a visitor on POST, and know the visitor's cookie on GET.`, true);
  if (isStranger(found))
    return problem(`${answered} Show the chat only to users who are logged in to your site.`, true, "not_logged_in");
  if (found?.status >= 500 || [408, 429].includes(found?.status))
    return problem(`${answered} Look into your backend's log.`, false);
  if (found?.status)
    return problem(
      `${answered} Check the address: it must answer GET${isVisitor ? " and POST" : ""} with a token.`,
      true,
    );
  if (claimsOf(found)) return problem('gave a token without a user. Put the id into its claim "sub".', true);
  const kind = /^\s*</.test(found) ? "HTML, such as a login page" : /^\s*[{["]/.test(found) ? "JSON" : "no token";
  // A function may pass on the page of an outage, whose status it has not looked at.
  return problem(`gave ${kind}. It must give the token alone, as plain text.`, !hasFunction);
}

/** @param {string} origin @param {string} app @returns {ChatProblem} */
const originProblem = (origin, app) => ({
  name: "origin_not_allowed",
  message: `The service does not allow this site. Run: campanile app client add ${app} ${origin}`,
});

/**
 * The site's part in a refused login, if it has one.
 * @param {ServiceError} error @param {{ origin: string, app: string }} login @returns {ChatProblem | undefined}
 */
export function loginProblem({ name, user }, { origin, app }) {
  // An origin that no app lists is forbidden before the login.
  if (name === "forbidden" || name === "client_not_registered") return originProblem(origin, app);
  const message = {
    wrong_user: `The token is for "${user}". Give the attribute user and the claim "sub" the same id.`,
    wrong_app: "The token is for another app than before. To change the app, change the attribute app.",
    token_expired: 'The token has expired. Sign a new one for each request, with "exp" in seconds.',
    bad_credentials: `The service refused the token. Sign it with the app's key, with the app's id as "aud", for at most a day. \`campanile dev\` and the audit log name the cause.`,
  }[name];
  return message ? { name: "token_refused", message } : undefined;
}

/**
 * The same for a guest of a live room.
 * @param {ServiceError} error @param {any} claims @param {{ origin: string, room: string }} page @returns {ChatProblem | undefined}
 */
export function guestProblem(error, claims, { origin, room }) {
  if (!claims) return undefined;
  if (claims.sub || `${claims.watch}`.includes(room.replace("g:", "")))
    return loginProblem(error, { origin, app: claims.aud });
  return {
    name: "token_refused",
    message: `The guest's token is not for this room. Add "${room}" to its claim "watch".`,
  };
}
