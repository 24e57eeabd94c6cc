// @ts-check
// <campanile-chat provider="…">: the element logs its user in by itself. All elements of a page with the same provider share the login.

import "../refusals.js";
import { createClient } from "@campanile/client";
import { setStaying, staying } from "../account.js";
import { deviceName } from "../device-name.js";
import { icon, make } from "../dom.js";
import { direction, language, t } from "../language.js";
import { forgetUser } from "../memory.js";
import { socketAddress } from "../service.js";
import { refusal } from "../words.js";
import { backFromProvider, leaveProvider, providerButton, providersOf } from "./providers.js";

/** @import { ChatClient, Provider } from "@campanile/client" */
/** @import { AppAddress, TicketLogin } from "./providers.js" */

/** After these, what lasted on this device is over. */
const OVER = ["bad_credentials", "password_needed", "token_expired"];

/** @type {Map<string, Gate>} */
const gates = new Map();
/** The address tells it only once. @type {ReturnType<typeof backFromProvider> | undefined} */
let brought;

class Gate {
  /** While a user is logged in. @type {ChatClient | undefined} */
  client;
  /** What `startChat` takes. @type {object | undefined} */
  account;
  /** One for each element. @type {Set<() => void>} */
  #watchers = new Set();
  #address;
  #id;
  /** Once the service has named it. @type {Provider | undefined} */
  #provider;
  #problem = "";
  /** Grows when the first screen has to be drawn anew. */
  version = 0;

  /** @param {AppAddress} address @param {string} id */
  constructor(address, id) {
    this.#address = address;
    this.#id = id;
    brought ??= backFromProvider();
    const isOurs = (/** @type {{ app: string, provider?: Provider }} */ one) =>
      one.app === address.app && one.provider?.id === id;
    const known = staying().find(isOurs);
    if (brought.login && isOurs(brought.login)) this.#enter(brought.login);
    else if (known?.provider && !brought.problem) this.#enter({ ...known, provider: known.provider, stay: true });
    else this.#ask(brought.problem ?? "");
  }

  /** The connection lasts as long as an element shows it. @param {() => void} changed @param {AbortSignal} signal */
  watch(changed, signal) {
    this.#watchers.add(changed);
    this.client?.connect();
    signal.addEventListener("abort", () => {
      this.#watchers.delete(changed);
      if (!this.#watchers.size) this.client?.close();
    });
  }

  #changed() {
    this.version += 1;
    for (const changed of this.#watchers) changed();
  }

  /** @param {Partial<TicketLogin> & { user: string, app: string, provider: Provider }} login */
  #enter(login) {
    const { user, app, ticket, verifier, provider, stay = false } = login;
    const url = socketAddress(this.#address.service);
    const name = deviceName(navigator.userAgent);
    const client = createClient({
      url,
      user,
      app,
      ticket,
      verifier,
      stay,
      offline: stay,
      deviceName: name,
      threads: true,
    });
    let status = "";
    const unsubscribe = client.subscribe(() => {
      const connection = client.getConnection();
      if (connection.status === "online" && status !== "online") setStaying(login, stay);
      status = connection.status;
      if (connection.status !== "closed" || !connection.error) return;
      unsubscribe();
      const isOver = OVER.includes(connection.error.name);
      if (isOver) setStaying(login, false);
      this.#ask(isOver ? t("Please log in again.") : refusal(connection.error));
    });
    const logout = async () => {
      unsubscribe();
      setStaying(login, false);
      await client.logout().catch(() => {});
      forgetUser(client.user, client.getAccount()?.app);
      this.#ask((await leaveProvider(this.#address, provider)) ?? "");
    };
    this.client = client;
    this.account = { app, provider, logout, getToken: undefined };
  }

  /** @param {string} problem */
  async #ask(problem) {
    this.client = undefined;
    this.account = undefined;
    this.#problem = problem;
    try {
      this.#provider ??= (await providersOf(this.#address)).find(({ id }) => id === this.#id);
      if (!this.#provider) this.#problem = t("This login is not set up. Ask the people who run this chat.");
    } catch (error) {
      this.#problem = refusal(error);
    }
    this.#changed();
  }

  /** The first screen. */
  view() {
    const problem = make("p", { className: "problem", role: "alert" }, this.#problem);
    const stay = make("input", { type: "checkbox", checked: true });
    const say = (/** @type {string} */ sentence) => {
      problem.textContent = sentence;
    };
    const about = make("span", {}, t("Stay logged in"), make("small", {}, t("Not on a computer that others use.")));
    const again = make("button", { className: "link", type: "button", onclick: () => this.#ask("") }, t("Try again"));
    const ways = this.#provider
      ? [
          providerButton(this.#address, this.#provider, () => ({ stay: stay.checked }), say),
          make("label", {}, stay, about),
        ]
      : [this.#problem && again];
    const card = make("div", {}, icon("bell"), make("p", {}, t("Log in to chat.")), problem, ways);
    return make("div", { className: "top gate", lang: language, dir: direction() }, card);
  }
}

/**
 * An element's part in the login. `changed` is called when it has another client or another first screen.
 * @param {AppAddress} address @param {string} id of the provider @param {() => void} changed @param {AbortSignal} signal
 */
export function joinGate(address, id, changed, signal) {
  const key = `${address.service} ${address.app} ${id}`;
  const gate = gates.get(key) ?? new Gate(address, id);
  gates.set(key, gate);
  gate.watch(changed, signal);
  let drawn = "";
  return {
    gate,
    /** @param {ShadowRoot} root */
    draw(root) {
      const shows = `${gate.version} ${language}`;
      if (shows !== drawn || !root.firstChild) root.replaceChildren(gate.view());
      drawn = shows;
    },
  };
}
