// A real OpenID Connect provider for tests: `oidc-provider` on this machine, with pages that load nothing from elsewhere.

import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { exportJWK, generateKeyPair, SignJWT } from "jose";
import Provider from "oidc-provider";

/** @typedef {"RS256" | "ES256"} Algorithm */
/** @typedef {Record<string, Record<string, unknown>>} Accounts The claims of each subject. */
/** @typedef {{ clientId: string, clientSecret?: string, redirectUrls: string[], backchannelUrl?: string }} Registration */

const HOUR_S = 3_600;

/** @param {string} body */
const page = (body) => `<!doctype html><html lang="en"><meta charset="utf-8"><title>Provider</title>${body}`;

/** @param {Algorithm} algorithm */
async function newKey(algorithm) {
  const { privateKey, publicKey } = await generateKeyPair(algorithm, { extractable: true });
  const kid = randomUUID();
  return { algorithm, kid, privateKey, publicKey, jwk: { ...(await exportJWK(privateKey)), kid, use: "sig" } };
}

/** The provider's storage. It outlives a change of keys or clients, which needs a new `Provider`. */
function storage() {
  /** @type {Map<string, any>} */
  const stored = new Map();
  return (/** @type {string} */ model) => ({
    upsert: async (/** @type {string} */ id, /** @type {object} */ value) => void stored.set(`${model} ${id}`, value),
    find: async (/** @type {string} */ id) => stored.get(`${model} ${id}`),
    findByUid: async (/** @type {string} */ uid) =>
      [...stored].find(([key, value]) => key.startsWith(`${model} `) && value.uid === uid)?.[1],
    consume: async (/** @type {string} */ id) => {
      stored.get(`${model} ${id}`).consumed = Math.floor(Date.now() / 1_000);
    },
    destroy: async (/** @type {string} */ id) => void stored.delete(`${model} ${id}`),
    revokeByGrantId: async (/** @type {string} */ grant) => {
      for (const [key, value] of stored) if (key.startsWith(`${model} `) && value.grantId === grant) stored.delete(key);
    },
  });
}

/** @param {Registration} client @param {Algorithm} algorithm */
function metadataOf({ clientId, clientSecret, redirectUrls, backchannelUrl }, algorithm) {
  return {
    client_id: clientId,
    client_secret: clientSecret,
    token_endpoint_auth_method: clientSecret ? "client_secret_basic" : "none",
    id_token_signed_response_alg: algorithm,
    redirect_uris: redirectUrls,
    post_logout_redirect_uris: redirectUrls,
    backchannel_logout_uri: backchannelUrl,
    backchannel_logout_session_required: Boolean(backchannelUrl),
  };
}

/** The company has agreed for its people, so there is no screen for consent. @param {any} context */
async function loadExistingGrant({ oidc }) {
  const grant = new oidc.provider.Grant({ clientId: oidc.client.clientId, accountId: oidc.session.accountId });
  grant.addOIDCScope(oidc.params.scope);
  await grant.save();
  return grant;
}

/** @param {Accounts} accounts @param {Registration[]} clients */
function configuration(accounts, clients) {
  const lasting = ["AccessToken", "Grant", "IdToken", "Interaction", "Session"];
  return {
    claims: {
      profile: ["name", "preferred_username", "picture"],
      email: ["email", "email_verified"],
      groups: ["groups"],
    },
    findAccount: (/** @type {unknown} */ _, /** @type {string} */ sub) =>
      accounts[sub] && { accountId: sub, claims: () => ({ ...accounts[sub], sub }) },
    loadExistingGrant,
    ttl: Object.fromEntries(lasting.map((name) => [name, HOUR_S])),
    clientBasedCORS: () => false,
    // By default it calls no address of its own machine. The test's node is there, and nothing else is called.
    fetch: (/** @type {string} */ url, /** @type {any} */ options) => {
      if (!clients.some((client) => client.backchannelUrl === url)) throw new Error(`${url} is not registered`);
      return fetch(url, { ...options, dispatcher: undefined });
    },
    renderError: (/** @type {any} */ context, /** @type {unknown} */ problem) => {
      context.type = "text";
      context.body = JSON.stringify(problem);
    },
    features: {
      devInteractions: { enabled: false },
      backchannelLogout: { enabled: true },
      rpInitiatedLogout: {
        enabled: true,
        logoutSource: (/** @type {any} */ context, /** @type {string} */ form) => {
          context.body = page(`${form}<button form="op.logoutForm" name="logout" value="yes">Log out</button>`);
        },
        postLogoutSuccessSource: (/** @type {any} */ context) => {
          context.body = page("<p>You are logged out.");
        },
      },
    },
  };
}

/**
 * The login form. It takes the key of an account, and no password.
 * @param {any} provider
 * @param {import("node:http").IncomingMessage} request
 * @param {import("node:http").ServerResponse} response
 */
async function logIn(provider, request, response) {
  if (request.method === "POST") {
    const accountId = new URLSearchParams(await text(request)).get("login");
    const result = accountId ? { login: { accountId } } : { error: "access_denied", error_description: "cancelled" };
    return provider.interactionFinished(request, response, result);
  }
  response.setHeader("content-type", "text/html");
  response.end(page('<form method="post"><input name="login"><button type="submit">Log in</button></form>'));
}

/** The cookies of one person at the provider, without a real browser. @param {string} issuer */
function browserAt(issuer) {
  /** @type {Map<string, string>} */
  const cookies = new Map();
  /**
   * Follows the provider's redirects and fills in its forms, up to the first address elsewhere.
   * @param {string} first @param {string} account
   */
  async function follow(first, account) {
    let url = first;
    /** @type {URLSearchParams | undefined} */
    let body;
    while (url.startsWith(`${issuer}/`)) {
      const cookie = [...cookies].map((pair) => pair.join("=")).join("; ");
      const headers = { cookie, accept: "text/html" };
      const response = await fetch(url, { method: body ? "POST" : "GET", body, headers, redirect: "manual" });
      for (const line of response.headers.getSetCookie()) {
        const [, name, value] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
        if (value) cookies.set(name, value);
        else cookies.delete(name);
      }
      const html = await response.text();
      if (response.status >= 400) throw new Error(`the provider answers ${response.status}: ${html}`);
      const location = response.headers.get("location");
      if (!location && !html.includes("<form")) return undefined;
      const xsrf = /name="xsrf" value="([^"]+)"/.exec(html)?.[1];
      body = location ? undefined : new URLSearchParams(xsrf ? { xsrf, logout: "yes" } : { login: account });
      url = new URL(location ?? /action="([^"]+)"/.exec(html)?.[1] ?? url, url).href;
    }
    return url;
  }
  return {
    /** An empty account cancels the login. @param {string} url @param {string} account */
    logIn: async (url, account) => String(await follow(url, account)),
    logOut: (url = `${issuer}/session/end`) => follow(url, ""),
  };
}

/** @param {{ accounts?: Accounts, algorithm?: Algorithm }} [options] */
export async function startProvider({ accounts = {}, algorithm = "RS256" } = {}) {
  /** @type {Registration[]} */
  const clients = [];
  const adapter = storage();
  const cookies = { keys: [randomUUID()] };
  let key = await newKey(algorithm);
  /** @type {any} */
  let provider;
  const server = createServer((request, response) => {
    handle.requests.push(new URL(request.url ?? "/", issuer).pathname);
    // A connection that stays open would fail the first request after `resume`.
    response.setHeader("connection", "close");
    if (!request.url?.startsWith("/interaction/")) return provider.callback()(request, response);
    logIn(provider, request, response).catch((error) => response.writeHead(400).end(String(error)));
  });
  const listen = (port = 0) => new Promise((resolve) => server.listen(port, "127.0.0.1", () => resolve(undefined)));
  await listen();
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  const issuer = `http://127.0.0.1:${port}`;

  function configure() {
    provider = new Provider(issuer, {
      ...configuration(accounts, clients),
      adapter,
      cookies,
      jwks: { keys: [key.jwk] },
      clients: clients.map((client) => metadataOf(client, key.algorithm)),
    });
    provider.use(async (/** @type {any} */ context, /** @type {() => Promise<void>} */ next) => {
      await next();
      if (context.body?.id_token) context.body.id_token = await handle.alterIdToken(context.body.id_token);
    });
  }

  async function stop() {
    const closed = new Promise((resolve) => server.close(resolve));
    server.closeAllConnections();
    await closed;
  }

  const handle = {
    issuer,
    accounts,
    /** The path of every request so far. @type {string[]} */
    requests: [],
    /** @type {(token: string) => string | Promise<string>} */
    alterIdToken: (token) => token,
    /** @param {Registration} client */
    register(client) {
      const known = clients.findIndex(({ clientId }) => clientId === client.clientId);
      clients[known < 0 ? clients.length : known] = client;
      configure();
    },
    /** The old key is dropped at once. @param {Algorithm} [next] */
    async rotateKeys(next = key.algorithm) {
      key = await newKey(next);
      configure();
    },
    publicKey: () => key.publicKey,
    /** Signs with the current key. @param {Record<string, unknown>} claims @param {Record<string, unknown>} [header] */
    sign: (claims, header = {}) =>
      new SignJWT(claims).setProtectedHeader({ alg: key.algorithm, kid: key.kid, ...header }).sign(key.privateKey),
    browser: () => browserAt(issuer),
    stop,
    resume: () => listen(port),
    close: stop,
  };
  configure();
  return handle;
}
