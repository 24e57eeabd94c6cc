// A user who looks at their data: the connection, and the proof that it is really them where that is needed.

import { at, make } from "#chat/dom.js";
import { answerLine, form, passwordField } from "#chat/forms.js";
import { t } from "#chat/language.js";

/** @typedef {{ user: string, app: string, password?: string, token?: string }} Login */

/** So long a password that was typed on this page counts for the next step. */
const PROVED_MS = 5 * 60_000;

export class Visit {
  /** @type {string | undefined} */
  #password;
  #provedAt = 0;

  /** @param {import("@campanile/client").ChatClient} client @param {Login} login */
  constructor(client, login) {
    this.client = client;
    this.login = login;
    this.#proved(login.password);
  }

  /** @param {string | undefined} password */
  #proved(password) {
    this.#password = password;
    this.#provedAt = Date.now();
  }

  /** @param {any} frame @returns {Promise<any>} */
  ask(frame) {
    return this.client.request(frame);
  }

  /**
   * Runs `act` with what proves again that it is the user: an unlocked phone alone opens nothing. Resolves to undefined if the user does
   * not want to go on. @param {(auth: any, login: Login) => Promise<any>} act
   */
  async confirmed(act) {
    const { token } = this.login;
    if (token) return act({ token }, this.login);
    const tried = (/** @type {string} */ password) => {
      const { user, app } = this.login;
      return act({ password: { app, user, password } }, { user, app, password });
    };
    if (this.#password && Date.now() - this.#provedAt < PROVED_MS) {
      try {
        return await tried(this.#password);
      } catch (error) {
        // The page may have been open since before the password was changed.
        if (/** @type {any} */ (error).name !== "bad_credentials") throw error;
        this.#proved(undefined);
      }
    }
    return this.#askPassword(tried);
  }

  /** A refusal stands in the dialog, so one can correct what one typed. @param {(password: string) => Promise<any>} tried */
  #askPassword(tried) {
    const dialog = at("sure");
    return new Promise((resolve) => {
      /** @type {any} */
      let result;
      const element = form(
        async (elements) => {
          const password = elements.password.value;
          result = await tried(password);
          this.#proved(password);
          dialog.close();
        },
        t("Go on"),
        make("input", { name: "user", value: this.login.user, autocomplete: "username", hidden: true, readOnly: true }),
        passwordField(t("Password"), { name: "password", autocomplete: "current-password" }),
      );
      const cancel = make("button", { className: "link", type: "button", onclick: () => dialog.close() }, t("Cancel"));
      element.append(cancel);
      dialog.replaceChildren(
        make("h2", { id: "sure-title" }, t("Is it you?")),
        make(
          "p",
          {},
          t("Enter your password once more. So a stranger cannot do this on a phone that you left lying about."),
        ),
        element,
      );
      dialog.onclose = () => resolve(result);
      dialog.showModal();
    });
  }
}

/** @param {string} title @param {...any} contents */
export const section = (title, ...contents) =>
  make("section", { className: "sheet" }, make("h2", {}, title), ...contents);

/** What loads later, with a sentence if it cannot. @param {any} box @param {() => Promise<void>} load */
export async function filled(box, load) {
  try {
    await load();
  } catch (error) {
    const line = answerLine();
    line.refuse(error);
    box.replaceChildren(...line.nodes);
  }
}
