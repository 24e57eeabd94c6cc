import { conversationId } from "./ids.js";
import { DELETED_USER } from "./message.js";
import { stable } from "./stable.js";

/** @import { Contact, Presence, Profile, Standing } from "../types.js" */
/** @typedef {import("./list.js").Entry} Conversation */

/** Users in one request, of profiles and of presence. */
const BATCH = 100;
const PRESENCE_MOST = 500;
const PROFILES_MOST = 5_000;
const TOGETHER_MS = 20;

/** Names, pictures, who is there and who is writing. */
export class People {
  #store;
  /** @type {Map<string, Profile>} */
  profiles = new Map();
  /** Whose profile was asked for, on this connection. @type {Set<string>} */
  #asked = new Set();
  /** @type {Set<string>} */
  #wanted = new Set();
  /** How many look at each. @type {Map<string, number>} */
  #watched = new Map();
  /** Whose presence the service tells. @type {Set<string>} */
  #subscribed = new Set();
  /** @type {Map<string, Presence>} */
  presence = new Map();
  /** @type {string[]} */
  blocked = [];
  /** @type {Contact[]} */
  contacts = [];
  /** Without ordinary users. @type {Map<string, Standing>} */
  standings = new Map();
  /** If the app shows them. @type {Map<string, string | undefined>} */
  addresses = new Map();

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** @param {string} user @param {Profile | undefined} profile */
  know(user, profile) {
    const before = this.profiles.get(user);
    this.profiles.delete(user);
    if (profile) this.profiles.set(user, stable(before, profile));
    if (this.profiles.get(user) !== before) this.#store.version += 1;
    if (this.profiles.size > PROFILES_MOST) this.profiles.delete(this.profiles.keys().next().value ?? "");
    const conversation = this.#store.conversation(conversationId(this.#store.user, { user }));
    this.#store.list.update(conversation, { title: profile?.name || user, avatar: profile?.avatar || undefined });
    this.#forgetErased(user);
  }

  /** @param {string} user */
  #forgetErased(user) {
    if (this.profiles.get(user)?.name === DELETED_USER) this.#store.erasure?.forgetUser(this.#store, user);
  }

  /** The list brings names. @param {string} user @param {string} [name] @param {string} [avatar] */
  called(user, name = "", avatar = "") {
    const before = this.profiles.get(user);
    if ((before?.name ?? "") === name && (before?.avatar ?? "") === avatar) return;
    this.know(user, { name, avatar, fields: before?.fields ?? {} });
  }

  /** Somebody wants to see their names. @param {Iterable<string | undefined>} users */
  want(users, fresh = false) {
    for (const user of users) {
      if (!user || user === DELETED_USER) continue;
      if (fresh || !this.#asked.has(user)) this.#wanted.add(user);
      // A page that was read before the key was destroyed may arrive after the notice.
      this.#forgetErased(user);
    }
    if (this.#wanted.size) this.#store.after("profiles", TOGETHER_MS, () => this.#ask());
  }

  #ask() {
    if (!this.#store.online) return;
    for (const user of this.#wanted) this.#asked.add(user);
    this.#tell("profiles", [...this.#wanted]);
    this.#wanted.clear();
  }

  /** The people of an open conversation. @param {Conversation} conversation */
  met(conversation) {
    const users = conversation.id.startsWith("p:") ? conversation.id.split(":").slice(1) : [];
    const { timeline } = conversation;
    this.want([...users, ...this.in(timeline ? [...timeline.lines, ...timeline.quotes.values()] : [])]);
  }

  /** Those whom these messages and changes name. @param {{ view?: any }[]} lines @returns {Set<string>} */
  in(lines) {
    const users = new Set();
    for (const { view } of lines) {
      const said = /** @type {any} */ (view?.type === "change" ? view.event : (view ?? {}));
      for (const one of [said.from, said.by, said.user, said.forwardedFrom, said.answers?.lastFrom]) users.add(one);
      for (const one of said.onlyTo ?? []) users.add(one);
      for (const part of [said, said.mentions, ...(said.reactions ?? [])]) {
        for (const one of part?.users ?? []) users.add(one);
      }
    }
    users.delete(undefined);
    return users;
  }

  /** So many more look at them. @param {string[]} users @param {number} more */
  watch(users, more) {
    for (const user of users) {
      const viewers = (this.#watched.get(user) ?? 0) + more;
      if (viewers) this.#watched.set(user, viewers);
      else this.#watched.delete(user);
    }
    this.#store.after("presence", TOGETHER_MS, () => this.#subscribe());
  }

  /** Tells the service of the difference, so that lines that come and go while scrolling cost little. */
  #subscribe() {
    if (!this.#store.online) return;
    const gone = [...this.#subscribed].filter((user) => !this.#watched.has(user));
    this.#tell("unsubscribe_presence", gone);
    for (const user of gone) {
      this.#subscribed.delete(user);
      this.presence.delete(user);
    }
    const more = [...this.#watched.keys()].filter((user) => !this.#subscribed.has(user));
    const fit = more.slice(0, PRESENCE_MOST - this.#subscribed.size);
    for (const user of fit) this.#subscribed.add(user);
    this.#tell("subscribe_presence", fit);
  }

  /** A request about these users. @param {string} type @param {string[]} users */
  #tell(type, users) {
    for (let from = 0; from < users.length; from += BATCH) {
      const frame = { type, users: users.slice(from, from + BATCH) };
      this.#store.requests.ask(frame, (answer) => {
        if (answer?.profiles) this.#take(frame.users, answer);
        this.seen(answer?.users ?? []);
      });
    }
  }

  /** A profile that has lost its last field or its picture is missing in the answer. @param {string[]} asked @param {any} answer */
  #take(asked, { profiles, deactivated, limited, apps, addresses = {} }) {
    for (const { user, ...profile } of profiles) this.know(user, { fields: {}, ...profile });
    for (const user of asked) {
      if (deactivated?.includes(user)) this.standings.set(user, "deactivated");
      else if (limited?.includes(user)) this.standings.set(user, "limited");
      else if (apps?.includes(user)) this.standings.set(user, "app");
      else this.standings.delete(user);
      this.addresses.set(user, Object.hasOwn(addresses, user) ? addresses[user] : undefined);
      const known = this.profiles.get(user);
      if (known && !profiles.some((/** @type {any} */ one) => one.user === user))
        this.know(user, { ...known, avatar: "", fields: {} });
    }
  }

  /** @param {any[]} users */
  seen(users) {
    for (const { user, state, last_seen_ms } of users) {
      this.presence.set(user, stable(this.presence.get(user), { state, lastSeen: last_seen_ms }));
    }
    this.#store.version += 1;
  }

  /** A new connection knows nothing of what the last one was asked. */
  up() {
    this.#subscribed.clear();
    this.#subscribe();
    this.#asked.clear();
    // Profiles also tell who was erased meanwhile, so timelines that nobody looks at count.
    for (const conversation of this.#store.timelines.all) this.met(conversation);
    this.want([this.#store.user]);
  }
}
