/** @import { Credentials } from "./core/link-types.js" */
/** @import { Kept } from "./kept.js" */
/** @import { ClientOptions } from "./types.js" */

/** What the user logs in with: a token, a password, a provider's ticket, or the secret of an earlier login that lasts on this device. */
export class Login {
  #options;
  #app;
  #password;
  #newPassword;
  #factor;
  #ticket;
  /** The password or the ticket is for this login: a secret from before may be of one that has ended. */
  #typed;
  /** After a login with a factor or a ticket, which cannot be repeated. @type {import("./core/link.js").Secret} */
  #secret;
  /** The last one, for a logout that comes when the app has no more. @type {{ token: string } | undefined} */
  token;

  /** @param {ClientOptions} options @param {Kept} kept */
  constructor(options, kept) {
    this.#options = options;
    this.kept = kept;
    this.#app = options.app ?? "main";
    this.#password = options.password;
    this.#newPassword = options.newPassword;
    this.#factor = options.factor;
    this.#ticket = options.ticket;
    this.#secret = options.secret;
    this.#typed = Boolean(options.password || options.ticket);
  }

  /** Undefined if the user has to enter a password. @returns {Promise<Credentials | undefined>} */
  async credentials() {
    const { getToken, stay, verifier = "" } = this.#options;
    const user = `${this.#options.user}`;
    if (getToken) {
      this.token = { token: await tokenOf(getToken) };
      return this.token;
    }
    const app = this.#app;
    if (this.#typed) this.keep(stay ? this.#secret : undefined);
    this.#typed = false;
    const secret = (stay && (await this.kept.secret(app))) || this.#secret;
    if (secret) return { stay: { app, user, secret } };
    const factor = this.#factor;
    if (this.#ticket) return { provider: { app, user, ticket: this.#ticket, verifier }, factor };
    const password = this.#password;
    if (!password) return undefined;
    if (this.#newPassword) return { new_password: { app, user, password, new: this.#newPassword }, factor };
    return { password: { app, user, password }, factor };
  }

  /** Another tab may have the connection. When this one takes it over, its ticket or its factor is too old. */
  online() {
    if (this.#ticket || this.#factor) this.#typed = false;
  }

  /** After each login, and when a secret ends. @param {import("./core/link.js").Secret} secret */
  answered(secret) {
    if (this.#ticket || this.#factor || secret === null) this.#secret = secret;
    if (secret !== undefined && this.#options.stay) this.keep(secret);
    // It would begin a new login that the user has not asked for.
    if (secret === null) this.#password = undefined;
    this.#ticket = undefined;
    this.#factor = undefined;
    // The user is in: a new password is now the one that counts.
    if (this.#newPassword) this.changed(this.#newPassword);
  }

  /** @param {string} password */
  changed(password) {
    // Without a password this login lives on its secret alone, which goes on.
    if (this.#password) this.#password = password;
    this.#newPassword = undefined;
  }

  /** @param {string | null | undefined} secret */
  keep(secret) {
    const { kept } = this;
    const key = kept.secrets + this.#app;
    if (!secret) kept.dropCopy(this.#app);
    kept.queued(() => (secret ? kept.storage.set(key, secret) : kept.storage.delete(key)));
  }
}

/** @param {() => string | Promise<string>} getToken */
export async function tokenOf(getToken) {
  const token = String(await getToken()).trim();
  if (/^[\w-]+\.[\w-]+\.[\w-]+$/.test(token)) return token;
  // Most often the page that a web server gives for every address that it does not know.
  const error = new TypeError(`getToken returned no token: ${token.slice(0, 60)}`);
  console.error("Campanile:", error.message);
  throw error;
}
