// A user who looks at their data: the connection, and the proof that it is really them where that is needed.

import { at, make, tell } from "#chat/dom.js";
import { answerLine, form, passwordField } from "#chat/forms.js";
import { t } from "#chat/language.js";
import { factorStep } from "#chat/login/factor-step.js";
import { providerButton } from "#chat/login/providers.js";

/** @import { FactorOffer, FactorProof, Provider } from "@campanile/client" */
/**
 * `fresh`: the provider has asked for credentials before it gave the `ticket`.
 * @typedef {{ user: string, app: string, password?: string, token?: string, factor?: FactorProof, secret?: string }
 *   & Partial<import("#chat/login/providers.js").TicketLogin>} Login
 */
/** Where on the page the user was, and what they had written there. @typedef {{ section: number, text?: string }} Place */

export const service = new URL(".", location.href).href;

/** So long a password that was typed on this page counts for the next step. */
const PROVED_MS = 5 * 60_000;
/** What the service says of a ticket that no longer proves anything. */
export const TOO_OLD = ["bad_credentials", "token_expired"];

/** @param {Login} login */
export const freshAuth = ({ app, user, ticket, verifier, fresh }) =>
  fresh && ticket ? { provider: { app, user, ticket, verifier } } : undefined;

/** @param {any} element @returns {Place} */
function placeOf(element) {
  const sheet = element?.closest("#all > *");
  return {
    section: [...at("all").children].indexOf(sheet),
    text: sheet?.querySelector("textarea, [name=sure]")?.value,
  };
}

/** After the way to the provider and back. @param {Place} place */
export function returnTo({ section, text }) {
  const sheet = at("all").children[section];
  if (!sheet) return;
  if (text) sheet.querySelector("textarea, [name=sure]").value = text;
  sheet.scrollIntoView({ block: "center" });
  [...sheet.querySelectorAll("button")].at(-1)?.focus();
  tell(t("Identity confirmed. Select the button again to continue."));
}

/** Resolves when the dialog is closed. @param {string} title @param {...any} contents */
function inDialog(title, ...contents) {
  const dialog = at("sure");
  const cancel = make("button", { className: "link", type: "button", onclick: () => dialog.close() }, t("Cancel"));
  dialog.replaceChildren(make("h2", { id: "sure-title" }, title), ...contents, cancel);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.onclose = resolve;
  });
}

/**
 * Asks for the second factor until `submit` accepts one. Resolves to false if the user does not want to go on.
 * @param {FactorOffer} offer @param {(proof: FactorProof) => Promise<unknown>} submit
 */
export async function askForFactor(offer, submit) {
  let isProved = false;
  const step = factorStep(offer, async (proof) => {
    await submit(proof);
    isProved = true;
    at("sure").close();
  });
  await inDialog(t("Second factor"), step.node);
  return isProved;
}

export class Visit {
  /** @type {string | undefined} */
  #password;
  #provedAt = 0;
  /** What the user has used last. A button that waits has lost the focus. @type {any} */
  #pressed;

  /** @param {import("@campanile/client").ChatClient} client @param {Login} login */
  constructor(client, login) {
    this.client = client;
    this.login = login;
    this.#proved(login.password);
    for (const name of ["focusin", "click"]) {
      at("all").addEventListener(name, (/** @type {Event} */ event) => {
        this.#pressed = event.target;
      });
    }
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
    const { token, provider } = this.login;
    if (token) return act({ token }, this.login);
    if (provider) return this.#byProvider(provider, act);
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

  /** @param {Provider} provider @param {(auth: any, login: Login) => Promise<any>} act */
  async #byProvider(provider, act) {
    const place = placeOf(this.#pressed);
    const auth = freshAuth(this.login);
    try {
      if (auth) return await act(auth, this.login);
    } catch (error) {
      if (!TOO_OLD.includes(/** @type {Error} */ (error).name)) throw error;
    }
    const line = answerLine();
    const wishes = () => ({ fresh: true, place });
    const say = (/** @type {string} */ sentence) => line.refuse({ sentence });
    const hint = t("Log in with {name} again. You'll return to this page.", { name: provider.name });
    const button = providerButton({ service, app: this.login.app }, provider, wishes, say);
    await inDialog(t("Confirm it's you"), make("p", {}, hint), ...line.nodes, button);
    return undefined;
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
        t("Continue"),
        make("input", { name: "user", value: this.login.user, autocomplete: "username", hidden: true, readOnly: true }),
        passwordField(t("Password"), { name: "password", autocomplete: "current-password" }),
      );
      const cancel = make("button", { className: "link", type: "button", onclick: () => dialog.close() }, t("Cancel"));
      element.append(cancel);
      dialog.replaceChildren(
        make("h2", { id: "sure-title" }, t("Confirm it's you")),
        make("p", {}, t("For your security, enter your password again.")),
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
