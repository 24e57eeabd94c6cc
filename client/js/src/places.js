// Chooses the name of an account's storage, locks and channel, and moves there what waits for the account elsewhere.
//
//   campanile/HOST/USER:APP          an account's place
//   campanile/HOST/USER              the place of the one app that its key `app` names. Released clients use it for all apps
//   campanile/HOST/USER:?OPTION?ID   the temporary place of a client without a token
//
// For a service under a path, HOST ends with that path, percent-encoded. Released clients leave it out.
//
// What may be another app's is moved as failed, so it leaves only if the user sends it again. A failed move is repeated at the next start.

/** @import { Kept } from "./kept.js" */
/** The app of a place, and the option `app` that its client had. @typedef {{ app: string, option?: string }} Owner */

const ANSWER_MS = 2_000;
const DOUBT = { name: "app_unknown", message: "This may have been written in another app. Please check it." };

/** @param {Kept} kept @param {string} key @returns {Promise<any>} */
const read = (kept, key) => kept.queued(() => kept.storage.get(key));
/** @param {Kept} kept @param {string} prefix */
const list = async (kept, prefix) => (await kept.queued(() => kept.storage.keys(prefix))) ?? [];

/** Call it inside `to.queued`. @param {Kept} from @param {Kept} to @param {string} key @param {object} [changes] */
async function move(from, to, key, changes) {
  const value = await read(from, key);
  if (!value) return;
  await to.storage.set(to.account + key.slice(from.account.length), changes ? { ...value, ...changes } : value);
  if (from.account !== to.account) await from.queued(() => from.storage.delete(key));
}

/** @param {Kept} from @param {Kept} to @param {boolean} isDoubtful */
async function moveUnsent(from, to, isDoubtful) {
  const failed = { [from.outbox]: { error: DOUBT }, [from.acts]: { refusal: DOUBT } };
  for (const prefix of [from.files, from.outbox, from.acts]) {
    for (const key of await list(from, prefix)) await move(from, to, key, isDoubtful ? failed[prefix] : undefined);
  }
}

/** Each open line holds a lock with the name of its place. */
async function placesInUse() {
  const state = globalThis.document && (await navigator.locks?.query?.().catch(() => undefined));
  return state?.held?.map(({ name }) => name) ?? [];
}

/** Asks the tab that has the connection for its app. @param {string} name @param {string} tab @returns {Promise<string | undefined>} */
function appOfLeader(name, tab) {
  const channel = new BroadcastChannel(name);
  return new Promise((resolve) => {
    channel.onmessage = ({ data }) => data.news?.state?.app && resolve(data.news.state.app);
    channel.postMessage({ join: tab });
    setTimeout(resolve, ANSWER_MS);
  }).finally(() => channel.close());
}

export class Places {
  #engine;
  #short;

  /** @param {import("./engine.js").Engine} engine */
  constructor(engine, name = engine.shortName) {
    this.#engine = engine;
    this.#short = engine.keptAt(name);
  }

  /** The other places of this user id. */
  async names() {
    const prefix = `${this.#short.account}:`;
    const keys = await list(this.#short, prefix);
    return [...new Set(keys.map((key) => prefix + key.slice(prefix.length).split("/")[0]))];
  }

  /** @returns {Promise<Owner[]>} */
  async owners() {
    const names = [this.#short.account, ...(await this.names())];
    return (await Promise.all(names.map((name) => read(this.#short, `${name}/app`)))).filter(Boolean);
  }

  /** The copies and logins under the short name, which tell whose data is there. @returns {Promise<(Owner & { key: string })[]>} */
  async #traces() {
    const short = this.#short;
    const traces = [];
    for (const key of await list(short, short.secrets)) traces.push({ key, app: key.slice(short.secrets.length) });
    for (const key of await list(short, short.copies))
      traces.push({ key, app: (await read(short, key))?.source?.app, option: key.slice(short.copies.length) });
    return traces.filter(({ app }) => app);
  }

  /** A released client's place without the service's path, unless a service at the root has claimed it. */
  async #withoutPath(suffix = "") {
    const { host, shortName, options } = this.#engine;
    const name = `campanile/${host}/${options.user}`;
    if (name === shortName) return undefined;
    const places = new Places(this.#engine, name + suffix);
    return (await read(places.#short, places.#short.owner)) ? undefined : places;
  }

  /** The apps that a client without a token may be for. In released programs, the option `app` may be any label. */
  async candidates() {
    const { app } = this.#engine.options;
    const former = await this.#withoutPath();
    const known = [...(await this.owners()), ...(await this.#traces()), ...(former ? await former.#traces() : [])];
    if (!app) return [...new Set(known.map((one) => one.app))];
    return [(known.find((one) => one.app === app) ?? known.find((one) => one.option === app))?.app ?? app];
  }

  /** Gives the client its account's storage. One tab chooses at a time. @param {string} app */
  async enter(app) {
    const locks = globalThis.document && navigator.locks;
    const enter = () => this.#enter(app);
    // Sandboxed frames are refused locks.
    await (locks?.request(this.#short.owner, enter).catch(enter) ?? enter());
  }

  /** @param {string} app */
  async #enter(app) {
    const engine = this.#engine;
    const short = this.#short;
    const long = `${short.account}:${app}`;
    const first = engine.kept;
    if (first.account === long) return first.queued(() => this.#inheritWithoutPath(first, app));
    const owner = await this.#ownerOfShort();
    const inUse = await placesInUse();
    const isOpen = inUse.includes(short.account);
    const traces = await this.#traces();
    const others = [...(await this.owners()), ...traces].filter((one) => one.app !== app);
    const isFreeForMain =
      (!others.length && (!isOpen || traces.length > 0)) || traces.some(({ key }) => key === `${short.secrets}main`);
    const isShort = (owner ? owner === app : app === "main" && isFreeForMain) && !(await read(short, `${long}/app`));
    const name = isShort ? short.account : long;
    const temporary = (await this.names()).filter((one) => one.includes(":?") && !inUse.includes(one));
    if (engine.isForgotten || engine.finder?.places !== this) return;

    const before = engine.kept;
    const kept = before.account === name ? before : engine.keptAt(name, engine.options.offline);
    // The client's next reads and writes wait for these.
    const moved = [kept.queued(() => this.#leave(before, kept))];
    if (!isShort && !isOpen && (owner ?? app) === app)
      moved.push(kept.queued(() => this.#inherit(kept, app, traces, owner)));
    moved.push(kept.queued(() => this.#inheritWithoutPath(kept, app)));
    for (const one of temporary.filter((one) => !engine.isWriting(one))) {
      const option = decodeURIComponent(one.split("?")[1]);
      if (option && option !== (engine.options.app ?? app)) continue;
      moved.push(kept.queued(() => this.#leave(engine.keptAt(one), kept, !option && others.length > 0)));
    }
    kept.attached = before.attached;
    if (engine.login) engine.login.kept = kept;
    engine.enter(kept, app);
    // Before the next tab chooses.
    if (isShort && !owner && globalThis.document) moved.push(this.claim());
    await Promise.all(moved);
  }

  /** @returns {Promise<string | undefined>} */
  async #ownerOfShort() {
    const short = this.#short;
    const stored = await read(short, short.owner);
    if (stored || !(await placesInUse()).includes(short.account)) return stored?.app;
    const app = await appOfLeader(short.account, this.#engine.store.makeId());
    if (app) await short.queued(() => short.storage.set(short.owner, { app }));
    return app;
  }

  /** Takes along what was written before the place was known. @param {Kept} from @param {Kept} to */
  async #leave(from, to, isDoubtful = false) {
    if (from === to) return;
    if (from.account !== this.#short.account) return moveUnsent(from, to, isDoubtful).then(() => from.forget());
    // A password login to `main` has begun in another app's place.
    const { outbox, acts } = this.#engine.store;
    const keys = [...outbox.all.keys()].flatMap((id) => [from.files + id, from.queue + id]);
    for (const key of [...keys, ...acts.all.map(({ id }) => from.acts + id)]) await move(from, to, key);
  }

  /** Takes what released clients have left. @param {Kept} kept @param {string} app @param {(Owner & { key: string })[]} traces @param {string} [owner] */
  async #inherit(kept, app, traces, owner) {
    const short = this.#short;
    const own = traces.filter((trace) => trace.app === app);
    if (traces.length && !own.length) return;
    const isAlone = own.length === traces.length;
    const isCertain = isAlone && Boolean(owner || own.length);
    await moveUnsent(short, kept, !isCertain || short.account !== this.#engine.shortName);
    if (isCertain) await move(short, kept, short.consent);
    // A copy is never stored in clear.
    for (const { key, option } of own) if (!option || kept.sealed) await move(short, kept, key);
    if (isAlone) await short.forget();
  }

  /** The first service of a host that asks takes it. Unsent messages may be another's. @param {Kept} kept @param {string} app */
  async #inheritWithoutPath(kept, app) {
    for (const suffix of [`:${app}`, ""]) {
      const former = await this.#withoutPath(suffix);
      if (!former) continue;
      const from = former.#short;
      const traces = await former.#traces();
      const secret = await from.secret(app);
      if (secret && !(await kept.storage.get(kept.secrets + app))) await kept.storage.set(kept.secrets + app, secret);
      // An open tab goes on with its place.
      if ((await placesInUse()).includes(from.account)) continue;
      if (secret) await from.queued(() => from.storage.delete(from.secrets + app));
      await former.#inherit(kept, app, traces);
    }
  }

  /** Records whose the client's place is, until the logout. */
  async claim() {
    const { kept, account, options, isForgotten } = this.#engine;
    if (!isForgotten) await kept.queued(() => kept.storage.set(kept.owner, { app: account?.app, option: options.app }));
  }

  /** Removes that record from a place that has nothing else. */
  release() {
    const { kept } = this.#engine;
    kept.queued(
      async () => (await kept.storage.keys(`${kept.account}/`)).length > 1 || kept.storage.delete(kept.owner),
    );
  }

  /** The client has assumed the wrong app. What it has written stays unsent, and the next start knows of `app`. @param {string} app */
  async retract(app) {
    const { kept, options } = this.#engine;
    const isKnown = (await this.owners()).some((one) => one.app === app);
    await kept.queued(async () => {
      await moveUnsent(this.#engine.keptAt(kept.account), kept, true);
      if (!isKnown) await kept.storage.set(`${this.#short.account}:${app}/app`, { app, option: options.app });
    });
  }
}
