// @ts-check
// A newcomer makes an account: by an invitation link, or from the login if the app lets people sign up.
// The password is asked for last, because a phone may reload the page while its user fetches the code from the mail.

import { post } from "#client/sessionless.js";
import { makeId } from "#client/uuid.js";
import { make } from "../src/dom.js";
import { answerLine, form, idField, passwordField, run } from "../src/forms.js";
import { parts, t } from "../src/language.js";
import { codeField, plainCode } from "../src/login/factor-step.js";
import { isolated } from "../src/people.js";
import { refusal } from "../src/words.js";

/**
 * What the tab keeps over a reload.
 * @typedef {object} Progress
 * @property {string} app
 * @property {string} [invitation]
 * @property {boolean} [wantsAnother] Somebody is logged in here, and the user has chosen to go on nevertheless.
 * @property {{ needs_address: boolean, asks_name: boolean, limited: boolean }} [asks] Kept, because a try whose answer was lost may have used the invitation up.
 * @property {string} [attempt] By this the service knows a repeated try, and makes no second account.
 * @property {string} [address]
 * @property {boolean} [isCodeSent]
 * @property {string} [code]
 * @property {string} [name]
 * @property {boolean} [stay]
 * @property {string} [user] Once the account is made.
 */
/**
 * What the first screen does for this one.
 * @typedef {object} Page
 * @property {string} service
 * @property {(progress: Progress) => void} keep
 * @property {{ user: string, goOn: () => void }} [present] Who is logged in in this browser.
 * @property {(login: { user: string, password?: string, stay: boolean, isTaken?: boolean }) => void} logIn Without a password it shows the form.
 * @property {(sentence: string) => void} giveUp
 */

/** @type {Record<string, string>} */
const OF_ADDRESS = {
  invalid_field: "This is not a mail address.",
  forbidden: "This address cannot get an account here. Use the one that was invited, or that of your organization.",
  unavailable: "The mail could not be sent. Try again later.",
};

/** @type {Record<string, string>} */
const OF_ACCOUNT = {
  bad_credentials: "This code is wrong, or it is too old.",
  invalid_field: "This name cannot be used. Choose another one.",
  forbidden: "This is not switched on here. Ask the people who run this chat.",
  limit_reached: "There is no room for more accounts. Ask the people who run this chat.",
};

/** A link for guests does not open the account of an imported member. */
const OF_GUEST = {
  ...OF_ACCOUNT,
  forbidden: "There is an account that may be yours. Ask the people who run this chat to let you in.",
};

/** @param {string} className @param {string} label @param {() => unknown} onclick */
const button = (className, label, onclick) => make("button", { className, type: "button", onclick }, label);

class SignUp {
  node = make("div", { id: "sign-up", className: "factor-step" });
  #progress;
  #page;

  /** @param {Progress} progress @param {Page} page */
  constructor(progress, page) {
    this.#progress = { attempt: crypto.randomUUID?.() ?? makeId(), ...progress };
    this.#page = page;
  }

  /** Shows the step that is due, and puts the focus there. */
  focus() {
    const { wantsAnother, asks, isCodeSent, user } = this.#progress;
    const { present } = this.#page;
    if (user) this.#showId(user);
    else if (present && !wantsAnother) this.#showChoice(present);
    else if (!asks) this.#learn();
    else if (asks.needs_address && !isCodeSent) this.#askForAddress();
    else this.#askForRest(asks);
  }

  /** An answer may come after the user has cancelled. @param {Partial<Progress>} news */
  #note(news) {
    Object.assign(this.#progress, news);
    if (this.node.isConnected) this.#page.keep(this.#progress);
  }

  /** @param {Partial<Progress>} news */
  #goOn(news) {
    this.#note(news);
    this.focus();
  }

  /** @param {...any} contents */
  #show(...contents) {
    this.node.replaceChildren(...contents.filter(Boolean));
    const fields = [...this.node.querySelectorAll("input:required")];
    (fields.find(({ value }) => !value) ?? this.node.querySelector("button.main"))?.focus();
  }

  /** @param {string} path @param {object} fields @param {Record<string, string>} sentences for its refusals */
  async #ask(path, fields, sentences) {
    const { app, invitation } = this.#progress;
    try {
      return await post(this.#page.service, path, { app, invitation, ...fields });
    } catch (/** @type {any} */ error) {
      if (error.name === "invite_invalid" && this.node.isConnected) this.#page.giveUp(refusal(error));
      throw Object.hasOwn(sentences, error.name) ? { sentence: t(sentences[error.name]) } : error;
    }
  }

  /** A field whose text outlasts a reload. @param {string} label @param {"address" | "code" | "name"} name @param {HTMLInputElement} field */
  #kept(label, name, field) {
    Object.assign(field, { name, required: true, value: this.#progress[name] ?? "" });
    field.oninput = () => this.#note({ [name]: field.value });
    return make("label", {}, label, field);
  }

  /** @param {{ user: string, goOn: () => void }} present */
  #showChoice({ user, goOn }) {
    const sentence = parts("{user} is logged in here. This invitation is for a new account.", { user: isolated(user) });
    this.#show(
      make("p", {}, sentence),
      make("p", {}, t("If you have an account, ask to be added to the invitation's groups.")),
      button("main", t("Go on as {user}", { user }), goOn),
      button("quiet", t("Create another account"), () => this.#goOn({ wantsAnother: true })),
    );
  }

  async #learn() {
    this.#show(make("p", { role: "status" }, t("Loading…")));
    try {
      this.#goOn({ asks: await this.#ask("invitation", {}, { forbidden: OF_ACCOUNT.forbidden }) });
    } catch (error) {
      const line = answerLine();
      const again = button("main", t("Try again"), () => this.#learn());
      this.#show(...line.nodes, again);
      line.refuse(error);
    }
  }

  #guestNote = () =>
    this.#progress.asks?.limited && make("p", {}, t("As a guest you see only the groups that you are invited to."));

  #sendCode = () => this.#ask("sign-up-code", { address: this.#progress.address }, OF_ADDRESS);

  #askForAddress() {
    const field = make("input", { ...idField, inputMode: "email", maxLength: 254, autocomplete: "email", dir: "ltr" });
    const send = async () => {
      const address = field.value.trim();
      this.#note({ address });
      await this.#sendCode();
      this.#goOn({ address, isCodeSent: true, code: "" });
    };
    this.#show(this.#guestNote(), form(send, t("Send me a code"), this.#kept(t("Mail address"), "address", field)));
  }

  #codeFields() {
    const { address = "" } = this.#progress;
    const line = answerLine();
    const send = () => this.#sendCode().then(() => t("A new code is on its way."));
    const again = button("link", t("Send a new code"), () => run(again, line, send));
    const change = button("link", t("Change the address"), () => this.#goOn({ isCodeSent: false }));
    return [
      make(
        "p",
        {},
        parts("We have sent a code to {address}. It is good for 30 minutes.", { address: isolated(address) }),
      ),
      this.#kept(t("Code"), "code", codeField({ inputMode: "text", autocapitalize: "characters" })),
      make("div", { className: "links" }, again, change),
      ...line.nodes,
      // Password managers want to know whose it is.
      make("input", { value: address, autocomplete: "username", hidden: true, readOnly: true }),
    ];
  }

  /** @param {NonNullable<Progress["asks"]>} asks */
  #askForRest({ needs_address, asks_name }) {
    const name = make("input", { maxLength: 100, autocomplete: "name", dir: "auto" });
    const stay = make("input", { type: "checkbox", name: "stay", checked: this.#progress.stay ?? true });
    stay.onchange = () => this.#note({ stay: stay.checked });
    const about = make(
      "span",
      {},
      t("Stay logged in"),
      " ",
      make("small", {}, t("Not on a computer that others use.")),
    );
    const element = form(
      ({ password }) => this.#create(password.value, needs_address),
      t("Create the account"),
      needs_address ? this.#codeFields() : this.#guestNote(),
      asks_name && this.#kept(t("Your name"), "name", name),
      passwordField(t("New password"), { name: "password", autocomplete: "new-password" }),
      make("small", {}, t("At least 8 characters. Several words are easy to remember and hard to guess.")),
      make("label", { className: "choice" }, stay, about),
    );
    this.#show(element);
  }

  /** @param {string} password @param {boolean} hasAddress */
  async #create(password, hasAddress) {
    const { attempt, name = "", address = "", code = "", stay = true } = this.#progress;
    const fields = { attempt, name: name.trim(), password, ...(hasAddress && { address, code: plainCode(code) }) };
    try {
      const { user } = await this.#ask("sign-up", fields, this.#progress.asks?.limited ? OF_GUEST : OF_ACCOUNT);
      // The login form that the user has gone back to is the only place left for the id.
      if (!this.node.isConnected) return this.#page.logIn({ user, stay });
      if (hasAddress) return this.#page.logIn({ user, password, stay });
      this.#note({ user });
      this.#showId(user, password);
    } catch (/** @type {any} */ error) {
      if (error.name !== "account_exists" || !hasAddress || !this.node.isConnected) throw error;
      // A login would look as if the invitation had worked.
      if (this.#progress.invitation) {
        const taken = t("This mail address has an account already. Log in with its password.");
        throw { sentence: `${taken} ${t("If you have an account, ask to be added to the invitation's groups.")}` };
      }
      this.#page.logIn({ user: address, password, stay, isTaken: true });
    }
  }

  /** An account without an address has no other name to log in with. @param {string} user @param {string} [password] missing after a reload */
  #showId(user, password) {
    const id = { name: "user", className: "code", value: user, readOnly: true, autocomplete: "username", dir: "ltr" };
    const element = form(
      () => this.#page.logIn({ user, password, stay: this.#progress.stay ?? true }),
      t("I have noted it"),
      make("p", { id: "new-id" }, t("Your account is ready. Note this user name: you need it to log in.")),
      make("label", {}, t("User"), make("input", { ...id, "aria-describedby": "new-id" })),
      // Password managers store the two together.
      password && make("input", { type: "password", value: password, autocomplete: "new-password", hidden: true }),
    );
    this.#show(element);
    element.elements.user.focus();
  }
}

/** @param {Progress} progress @param {Page} page */
export const signUpStep = (progress, page) => new SignUp(progress, page);
