// Staff sign in at the company's provider (OpenID Connect), and sign out there.

import { ask, begin, get } from "./api.js";
import { make } from "./dom.js";
import { deed } from "./forms.js";
import { said } from "./said.js";
import { t } from "./words.js";

/** What this tab keeps while it is at the provider: the secret that opens the ticket, and the page that was wanted. */
const VISIT = "campanile-console-visit";

/** Why the last login at a provider failed. */
let problem = "";

/** @param {Uint8Array} bytes */
const base64url = (bytes) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");

/** @param {string} provider */
async function visit(provider) {
  const verifier = base64url(crypto.getRandomValues(new Uint8Array(32)));
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier));
  const challenge = base64url(new Uint8Array(digest));
  const { url } = await ask("POST", "/login/begin", { provider, challenge, to: "console" });
  sessionStorage.setItem(VISIT, JSON.stringify({ verifier, page: location.hash }));
  location.assign(url);
}

/** Signs in if the browser comes back from a provider. A result counts only in the tab that asked for it. */
export async function returnFromProvider() {
  if (!location.hash.startsWith("#campanile_")) return;
  const result = new URLSearchParams(location.hash.slice(1));
  const { verifier, page } = JSON.parse(sessionStorage.getItem(VISIT) ?? "{}");
  sessionStorage.removeItem(VISIT);
  history.replaceState(null, "", page || "#/");
  if (!verifier) return;
  const ticket = result.get("campanile_ticket");
  problem = said(result.get("campanile_message") ?? "");
  try {
    if (ticket) await begin((await ask("POST", "/login/finish", { ticket, verifier })).token);
  } catch (error) {
    problem = error instanceof Error ? error.message : String(error);
  }
}

/** A button for each provider. They appear when the node has named them. */
export function providerButtons() {
  const shown = make("div", { id: "providers" });
  const draw = (/** @type {{ providers: { id: string, name: string }[] }} */ { providers }) => {
    if (problem) shown.append(make("p", { className: "problem", role: "alert" }, problem));
    problem = "";
    for (const { id, name } of providers)
      shown.append(deed({ verb: t("Log in with {name}", { name }), run: () => visit(id) }, []));
  };
  // Signing in with a token works without them.
  get("/login/providers").then(draw, () => {});
  return shown;
}

/** Ends a login that came from a provider. Returns the provider's page for signing out, if there is one. */
export async function endProviderLogin() {
  const ended = await ask("POST", "/login/end").catch(() => ({}));
  return /** @type {string | undefined} */ (ended.url ?? undefined);
}
