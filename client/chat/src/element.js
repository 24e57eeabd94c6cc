// @ts-check
// <campanile-chat>: makes a client of its attributes, and a chat of the client. How sites use it: docs/build/kit.md.

import { createClient } from "@campanile/client";
import { startChat } from "./app.js";
import { deviceName } from "./device-name.js";
import { bestLanguage, language, setLanguage } from "./language.js";
import { accountName, memory, userMemory } from "./memory.js";
import { Base, setViews } from "./parts.js";
import { serviceAddress, socketAddress } from "./service.js";
import { styledRoot } from "./styles.js";
import { makeViews } from "./views.js";

/** @import { ChatClient, Target } from "@campanile/client" */

/** A chat with one of these waits for site/site.js. */
const CHOICES = {
  launcher: "launcher",
  visitor: "visitor",
  room: "room",
  greeting: "greeting",
  staff: "staff",
  featuresOn: "features-on",
  featuresOff: "features-off",
  pictureOrigins: "picture-origins",
  pageUrl: "page-url",
};
/** Properties, and the attributes that hold them. */
const ATTRIBUTES = {
  ...CHOICES,
  expanded: "expanded",
  askMail: "ask-mail",
  user: "user",
  token: "token",
  tokenUrl: "token-url",
  linkUrl: "link-url",
  provider: "provider",
  app: "app",
  offline: "offline",
  service: "service",
  peer: "peer",
  group: "group",
  conversation: "conversation",
  thread: "thread",
  worker: "worker",
  layout: "layout",
};
const SWITCHES = ["launcher", "visitor", "expanded", "ask-mail"];
/** Properties that hold more than a text. */
const VALUES = ["getToken", "words", "renderCustom"];

/** Those in the document: they speak one language. @type {Set<ChatElement>} */
const connected = new Set();
/** The layout for teams, once a chat has asked for it. If it does not arrive, the usual one is shown. @type {Partial<typeof import("./team/layout.js")> | undefined} */
let team;

export class ChatElement extends Base {
  static observedAttributes = [...Object.values(ATTRIBUTES), "lang", "words"];
  /** For elements without the attribute `service`: where kit.js came from. @type {string | undefined} */
  static usualService;

  /** What the node's own page knows of the login: see `startChat`. @type {object | undefined} */
  account;
  #root = styledRoot(this);
  /** Where the chat is drawn: the launcher has a box for it. */
  #stage = this.#root;
  /** @type {Record<string, any>} */
  #values = {};
  /** @type {ReturnType<typeof import("./site/site.js").joinSite> | undefined} */
  #site;
  /** @type {unknown} */
  #latestToken;
  /** The site's own client. @type {ChatClient | undefined} */
  #given;
  /** The client that this element made, and of what. @type {{ client: ChatClient, login: string, token: string | null } | undefined} */
  #made;
  /** @type {{ shows: unknown[], end: AbortController, chat?: ReturnType<typeof startChat>, stored?: ReturnType<typeof userMemory> } | undefined} */
  #running;
  /** With `provider`: the login that the element leads. @type {{ of: string, end: AbortController, part?: ReturnType<typeof import("./login/gate.js").joinGate> } | undefined} */
  #gated;
  #hasLanguage = false;
  #isDue = false;
  /** What `open` was asked for before there was a chat. @type {{ target: Target, seq?: number } | undefined} */
  #wanted;

  static {
    for (const [property, name] of Object.entries(ATTRIBUTES)) {
      Object.defineProperty(ChatElement.prototype, property, {
        get() {
          return SWITCHES.includes(name) ? this.hasAttribute(name) : (this.getAttribute(name) ?? "");
        },
        set(value) {
          if (value === undefined || value === null || value === false) this.removeAttribute(name);
          else this.setAttribute(name, value);
        },
      });
    }
    for (const name of VALUES) {
      Object.defineProperty(ChatElement.prototype, name, {
        get() {
          return this.#values[name];
        },
        set(value) {
          this.#values[name] = value;
          this.#updateSoon();
        },
      });
    }
  }

  get client() {
    return this.#given ?? this.#made?.client ?? this.#gated?.part?.gate.client;
  }

  set client(client) {
    this.#given = client;
    this.#updateSoon();
  }

  /** Shows a conversation or a thread, and puts the focus there. @param {Target} target @param {number} [seq] of a message to show */
  open(target, seq) {
    this.#wanted = target ? { target, seq } : undefined;
    if (target && this.hasAttribute("launcher")) this.toggleAttribute("expanded", true);
    this.#updateSoon();
  }

  connectedCallback() {
    // A property that was set before this class was loaded hides the class's own.
    for (const name of [...Object.keys(ATTRIBUTES), ...VALUES, "client"].filter((one) => Object.hasOwn(this, one))) {
      const value = Reflect.get(this, name);
      Reflect.deleteProperty(this, name);
      Reflect.set(this, name, value);
    }
    // An element that was moved has lost the places that it had scrolled to.
    this.#stop();
    connected.add(this);
    this.#speak();
    this.#updateSoon();
  }

  disconnectedCallback() {
    connected.delete(this);
    this.#updateSoon();
  }

  /** @param {string} name */
  attributeChangedCallback(name) {
    if (name === "lang" && this.isConnected) this.#speak();
    this.#updateSoon();
  }

  /** The site's language if the chat has it, else the browser's. */
  async #speak() {
    const site = this.closest("[lang]")?.getAttribute("lang") ?? document.documentElement.lang;
    await setLanguage(bestLanguage([site, ...navigator.languages]));
    this.#hasLanguage = true;
    for (const chat of connected) chat.#updateSoon();
  }

  /** Frameworks set one attribute after the other, and move elements by taking them out for a moment. */
  #updateSoon() {
    if (this.#isDue) return;
    this.#isDue = true;
    queueMicrotask(() => {
      this.#isDue = false;
      this.#update();
    });
  }

  async #loadSite() {
    const { joinSite } = await import("./site/site.js");
    if (this.#site) return this.#site;
    this.#site = joinSite(/** @type {any} */ (this), {
      known: ChatElement.observedAttributes,
      ask: (create) => this.#askForToken(create),
      token: () => this.#latestToken,
      emit: (name, detail) => this.#emit(name, detail),
      changed: () => this.#updateSoon(),
    });
    this.#updateSoon();
    return this.#site;
  }

  async #loadTeam() {
    team = await import("./team/layout.js").catch(() => ({}));
    this.#updateSoon();
  }

  /** @param {string} name @param {unknown} detail */
  #emit(name, detail) {
    this.dispatchEvent(new CustomEvent(`campanile-${name}`, { detail, bubbles: true }));
  }

  #update() {
    if (!this.#site && !this.account && this.isConnected) {
      this.#loadSite();
      const { words, renderCustom } = this.#values;
      if (words || renderCustom || [...Object.values(CHOICES), "words"].some((name) => this.hasAttribute(name))) return;
    }
    const address = this.getAttribute("service") || ChatElement.usualService;
    const service = address && serviceAddress(address);
    const { user, parts: site, stage = this.#root } = this.#site?.update(service, Boolean(this.#wanted)) ?? {};
    this.#stage = stage;
    const outdated = this.#updateClient(service, user ?? this.getAttribute("user"), !site?.off.has("threads"));
    this.#updateGate(service);
    const client = this.isConnected && this.#hasLanguage ? this.client : undefined;
    const peer = this.getAttribute("peer");
    const group = this.getAttribute("group");
    const only = peer ? client?.conversationId({ user: peer }) : group ? client?.conversationId({ group }) : undefined;
    const room = this.getAttribute("room");
    const guest = this.isConnected && this.#hasLanguage && this.#site?.isGuest() && service;
    const isTeam = this.getAttribute("layout") === "team";
    const shows = [client, only, language, site, stage, room, guest, isTeam];
    if (this.#running?.shows.some((value, place) => value !== shows[place])) this.#stop();
    outdated?.close();
    this.#site?.watch(service, Boolean(this.#made));
    const viewer = client ?? (guest && { url: socketAddress(guest), getToken: () => this.#token() });
    if (room && viewer) {
      this.#running ??= { shows, end: new AbortController() };
      return this.#site?.showRoom(stage, { viewer, group: room, again: this.#again, signal: this.#running.end.signal });
    }
    if (!client) return this.#gated?.part?.draw(stage);
    if (isTeam && !team) return this.#loadTeam();
    this.#running ??= this.#start(
      site ? /** @type {ChatClient} */ ({ ...client, site, send: site.sendOf(client) }) : client,
      {
        service,
        only,
        shows,
      },
    );
    const { chat, stored } = this.#running;
    if (!chat || !stored) return;
    const open = this.getAttribute("conversation") ?? stored.get("open") ?? "";
    const thread = this.getAttribute("thread") ?? ((only ?? open) === stored.get("open") && stored.get("thread"));
    chat.show(open, Number(thread));
    if (this.#wanted) chat.open(this.#wanted.target, this.#wanted.seq);
    this.#wanted = undefined;
  }

  /** Returns the client that is no longer needed. @param {string | undefined} service @param {string | null} user @param {boolean} threads */
  #updateClient(service, user, threads) {
    const token = this.getAttribute("token");
    const url = this.getAttribute("token-url");
    const canLogIn = user && (token || this.#values.getToken || url);
    const isNeeded = canLogIn && this.isConnected && !this.#given;
    const offline = /^(|true)$/.test(this.getAttribute("offline") ?? "false");
    const app = this.getAttribute("app") || undefined;
    // Another address may give tokens of another app.
    const login = `${service} ${app} ${user} ${threads} ${offline} ${url}`;
    const before = this.#made;
    // A client takes a new token when it needs one. After a refusal, or for another app, that takes a new client.
    const hasNewChance =
      before?.token !== token && (before?.client.getConnection().status === "closed" || this.#site?.hasOtherApp());
    if (isNeeded && before?.login === login && !hasNewChance) return undefined;
    this.#made = undefined;
    if (isNeeded && service) {
      const client = createClient({
        url: socketAddress(service),
        user,
        getToken: () => this.#token(),
        deviceName: deviceName(navigator.userAgent),
        threads,
        offline,
        app,
      });
      this.#made = { client, login, token };
      client.connect();
    }
    return before?.client;
  }

  /** @param {string | undefined} service */
  async #updateGate(service) {
    const provider = this.getAttribute("provider");
    const app = this.getAttribute("app") || "main";
    const isNeeded = provider && service && this.isConnected && this.#hasLanguage && !this.#given && !this.#made;
    const of = isNeeded ? `${service} ${app} ${provider}` : undefined;
    if (of === this.#gated?.of) return;
    this.#gated?.end.abort();
    this.#stop();
    this.#gated = of ? { of, end: new AbortController() } : undefined;
    const gated = this.#gated;
    if (!gated || !isNeeded) return;
    const { joinGate } = await import("./login/index.js");
    if (gated !== this.#gated) return;
    gated.part = joinGate({ service, app }, provider, () => this.#updateSoon(), gated.end.signal);
    this.#updateSoon();
  }

  /** Gives whatever comes: a text, a response that is not ok, or an error. @param {boolean} [create] a visitor */
  async #askForToken(create = false) {
    const { getToken } = this.#values;
    const url = this.getAttribute("token-url");
    try {
      if (getToken) return await (this.hasAttribute("visitor") ? getToken({ create }) : getToken());
      if (!url) return this.getAttribute("token");
      const answer = await fetch(url, { method: create ? "POST" : "GET", cache: "no-store" });
      return answer.ok ? await answer.text() : answer;
    } catch (error) {
      return error;
    }
  }

  async #token() {
    const found = await this.#askForToken();
    const token = `${found}`.trim();
    if (!/^[\w-]+\.[\w-]+\.[\w-]+$/.test(token)) throw (await this.#loadSite()).tokenError(found);
    this.#latestToken = token;
    return token;
  }

  /** @param {ChatClient} client @param {{ service?: string, only?: string, shows: unknown[] }} options */
  #start(client, { service, only, shows }) {
    const views = makeViews();
    const end = new AbortController();
    const stored = userMemory(client, `/${service}#${this.id}`, memory);
    let owner = accountName(client);
    const unsubscribe = client.subscribe(() => {
      if (owner === accountName(client)) return;
      // The views hold drafts of the account before.
      if (owner) this.#stop();
      owner = accountName(client);
      this.#updateSoon();
    });
    end.signal.addEventListener("abort", unsubscribe);
    const emit = (/** @type {string} */ name, /** @type {any} */ detail) => {
      if (name === "open") {
        stored.set("open", detail.conversation);
        stored.set("thread", detail.thread);
        if (this.hasAttribute("thread")) this.setAttribute("thread", detail.thread ?? "");
        if (this.hasAttribute("conversation")) this.setAttribute("conversation", detail.conversation);
      }
      this.#emit(name, detail);
    };
    const own = this.#given ? {} : { getToken: () => this.#token() };
    const account = { element: this, service, ...own, ...this.#gated?.part?.gate.account, ...this.account };
    this.#stage.replaceChildren(views.chat);
    setViews(this, views.parts);
    const chat = startChat(
      (this.getAttribute("layout") === "team" && team?.withLayout?.(client, views, end.signal)) || client,
      {
        views,
        account,
        stored,
        only,
        emit,
        again: this.#made ? this.#again : undefined,
        signal: end.signal,
      },
    );
    return { shows, end, chat, stored };
  }

  #again = () => {
    if (this.#made) this.#made.login = "";
    this.#site?.again();
    this.#updateSoon();
  };

  #stop() {
    this.#running?.end.abort();
    this.#running = undefined;
    setViews(this, undefined);
    this.#stage.replaceChildren();
  }
}
