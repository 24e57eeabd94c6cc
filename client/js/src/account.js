// Finds a client's app before it shares anything. With `getToken` that is the `aud` of the first token, and until then the client
// writes to a temporary place. If no token comes, the option `app` counts. With `offline` and without `app`, the only app that this
// device knows counts, but only once `getToken` has failed or the browser is offline: a slow token may be another app's.
// A token of another app ends the login with `wrong_app`.

import { tokenOf } from "./credentials.js";
import { Places } from "./places.js";

/** The offline copy and a logout wait no longer for the first token. */
const TOKEN_WAIT_MS = 1_000;
/** A tab that gets the connection later than this asks for a new token. */
const TOKEN_REUSE_MS = 10_000;
const BASE64URL = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** Unchecked: the service verifies the token. Not all phones have `atob`. @param {string} token @returns {string | undefined} */
function audienceOf(token) {
  const bits = token.split(".")[1].replace(/./g, (letter) => BASE64URL.indexOf(letter).toString(2).padStart(6, "0"));
  const bytes = bits.match(/.{8}/g)?.map((byte) => Number.parseInt(byte, 2)) ?? [];
  try {
    return [JSON.parse(String.fromCharCode(...bytes)).aud].flat()[0];
  } catch {
    return undefined;
  }
}

export class AccountFinder {
  #engine;
  places;
  /** The app is no assumption. */
  isConfirmed = false;
  /** @type {string | undefined} */
  #app;
  /** @type {Promise<void> | undefined} */
  #entered;
  /** The request for a token that is under way. @type {{ token: Promise<string>, at: number } | undefined} */
  #asked;

  /** @param {import("./engine.js").Engine} engine */
  constructor(engine) {
    this.#engine = engine;
    this.places = new Places(engine);
  }

  /** Resolves when the client has its account's storage, or cannot have it now. @param {boolean} [toLogOut] */
  async find(toLogOut) {
    const { getToken, app, offline } = this.#engine.options;
    if (!getToken) this.#enter(app ?? "main");
    if (this.#app) return this.#entered;
    await new Promise((resolve) => {
      const mayAssume = offline && (app || globalThis.navigator?.onLine === false);
      const timer = mayAssume || toLogOut ? setTimeout(resolve, TOKEN_WAIT_MS) : undefined;
      this.peek()
        .then(resolve, resolve)
        .then(() => clearTimeout(timer));
    });
    if (!this.#app && (app || offline || toLogOut)) {
      const apps = await this.places.candidates();
      if (apps.length === 1 || (toLogOut && !apps.length)) this.#enter(apps[0] ?? "main");
    }
    return this.#entered;
  }

  /** Returns a token of this client's app, and leaves it for the next login. */
  peek() {
    if (!this.#asked || Date.now() - this.#asked.at > TOKEN_REUSE_MS) {
      this.#asked = { token: this.#ask(), at: Date.now() };
      this.#asked.token.catch(() => {
        this.#asked = undefined;
      });
    }
    return this.#asked.token;
  }

  /** Returns a token of this client's app for one login. */
  take() {
    const token = this.peek();
    this.#asked = undefined;
    return token;
  }

  async #ask() {
    const { getToken = () => "", app: option = "main" } = this.#engine.options;
    const token = await tokenOf(getToken);
    const app = audienceOf(token) ?? this.#app ?? option;
    await this.#enter(app);
    if (app !== this.#app) {
      if (!this.isConfirmed) await this.places.retract(app);
      const error = new Error(`The token is for the app "${app}", but this client is for "${this.#app}".`);
      throw Object.assign(error, { name: "wrong_app", isFinal: true });
    }
    if (!this.isConfirmed) this.places.claim();
    this.isConfirmed = true;
    return token;
  }

  /** @param {string} app */
  #enter(app) {
    this.#app ??= app;
    this.#entered ??= this.places.enter(app);
    return this.#entered;
  }
}
