// Logins with an OpenID Connect provider, in a browser. The tab goes to the provider and comes back with a ticket, which is
// worthless without the verifier that stayed in the tab.

/** @import { Provider, ProviderLogin, ProviderLoginOptions, ProviderRequest, ProviderService } from "./types.js" */
import { toBase64url } from "./base64url.js";

/** In `sessionStorage`: the login that this tab has begun. */
const BEGUN = "campanile/provider-login";
const RETURN_BYTES = 512;
const VERIFIER_BYTES = 32;

/** @param {{ name?: string, message?: string, code?: number }} refusal @param {string} [provider] */
const errorOf = ({ name = "unavailable", message = "The service cannot be reached now.", code = 0 }, provider) =>
  Object.assign(new Error(message), { name, code, provider });

/** @param {string} url @param {string} path */
const routeOf = (url, path) =>
  `${url.replace(/^ws(?=s?:)/, "http").replace(/\/v1\/connect$|\/$/, "")}/v1/providers${path}`;

/** A query that is too long is left out: the service takes no such address. */
function returnAddress() {
  const page = location.origin + location.pathname;
  return (page + location.search).length > RETURN_BYTES ? page : page + location.search;
}

/** Returns an address of the provider. @param {string} path @param {ProviderRequest} request @param {object} [more] */
async function addressFrom(path, { url, app = "main", provider }, more) {
  const answer = await fetch(routeOf(url, path), {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ app, provider, return_to: returnAddress(), ...more }),
  }).catch(() => undefined);
  // A proxy may answer with a page of its own.
  const body = await answer?.json().catch(() => undefined);
  if (!answer?.ok || !body) throw errorOf(body ?? {}, provider);
  // Another kind of address, such as a script, would run with the rights of this page.
  if (body.url && !/^https?:\/\//.test(body.url))
    throw errorOf({ message: "The provider's address is no web address." }, provider);
  return /** @type {string | null} */ (body.url);
}

/** @param {ProviderService} service @returns {Promise<Provider[]>} */
export async function listProviders({ url, app = "main" }) {
  const answer = await fetch(routeOf(url, `?${new URLSearchParams({ app })}`)).catch(() => undefined);
  const body = await answer?.json().catch(() => undefined);
  if (!answer?.ok || !body) throw errorOf(body ?? {});
  return body.providers;
}

/** @param {ProviderLoginOptions} options */
export async function beginProviderLogin({ fresh = false, ...request }) {
  const { app = "main", provider } = request;
  if (!crypto.subtle) throw errorOf({ name: "https_needed", message: "This login needs a page with HTTPS." }, provider);
  const verifier = toBase64url(crypto.getRandomValues(new Uint8Array(VERIFIER_BYTES)));
  const challenge = toBase64url(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier)));
  const address = await addressFrom("/begin", request, { challenge, fresh });
  sessionStorage.setItem(BEGUN, JSON.stringify({ app, provider, verifier, hash: location.hash }));
  location.assign(String(address));
}

/** @returns {ProviderLogin | undefined} */
export function finishProviderLogin() {
  // Routers that live behind `#` put a slash first.
  const brought = new URLSearchParams(globalThis.location?.hash.replace(/^#\/?/, ""));
  const ticket = brought.get("campanile_ticket");
  const refusal = brought.get("campanile_error");
  if (!ticket && !refusal) return undefined;
  history.replaceState(history.state, "", location.pathname + location.search);
  const begun = JSON.parse(sessionStorage.getItem(BEGUN) ?? "null");
  sessionStorage.removeItem(BEGUN);
  // Any link can have such an address, and its text is then a stranger's.
  if (!begun) return undefined;
  const { app, provider, verifier, hash } = begun;
  // Unlike `replaceState`, this tells the page's router.
  if (hash) location.replace(location.href + hash);
  if (!ticket) throw errorOf({ name: String(refusal), message: brought.get("campanile_message") ?? "" }, provider);
  return { login: { user: brought.get("campanile_user") ?? "", app, ticket, verifier }, provider };
}

/** @param {ProviderRequest} request */
export async function logOutOfProvider(request) {
  const address = await addressFrom("/logout", request);
  if (address) location.assign(address);
  return Boolean(address);
}
