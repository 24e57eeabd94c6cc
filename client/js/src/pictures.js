/** @import { ChatClient, Pictures } from "./types.js" */
import { squarePicture } from "./square-picture.js";

const REFERENCE = /^campanile-picture:/;
/** Each has at most 33 kB. */
const KEPT = 300;
/** More waiting requests would hold up messages. */
const AT_ONCE = 2;
/** The service takes 20 signals in a second. Every member who gets one reads the profile, so large groups get none. */
const TOLD_CONVERSATIONS = 15;
const TOLD_MEMBERS = 100;
/** Others decide how many signals come, so their profiles are read at most this often. */
const REREAD_MS = 1_000;

/** @param {ChatClient} client @returns {Pictures} */
export function createPictures(client) {
  /** @type {Map<string, { url?: string, loaded: Promise<string | undefined> }>} */
  const known = new Map();
  /** Each request waits for one of these. @type {Promise<unknown>[]} */
  const before = Array(AT_ONCE).fill(Promise.resolve());
  const stop = followChanges(client);

  return {
    isUploaded: (avatar = "") => REFERENCE.test(avatar),
    get: (owner, avatar) => known.get(`${owner} ${avatar}`)?.url,
    async load(owner, avatar = "") {
      if (!REFERENCE.test(avatar)) return undefined;
      const key = `${owner} ${avatar}`;
      if (known.has(key)) return known.get(key)?.loaded;
      const of = owner.startsWith("g:") ? { group: owner.slice(2) } : { user: owner };
      /** @type {Promise<string | undefined>} */
      const loaded = Promise.resolve(before.shift()).then(async () => {
        const { picture: url } = /** @type {any} */ (await client.request({ type: "get_picture", of }));
        // One who may not see a group's picture now may join the group.
        if (url && known.has(key)) known.set(key, { url, loaded });
        else known.delete(key);
        return url;
      });
      before.push(loaded.catch(() => known.delete(key)));
      known.set(key, { loaded });
      if (known.size > KEPT) known.delete(known.keys().next().value ?? "");
      return loaded;
    },
    async set(source, { group } = {}) {
      const picture = typeof source === "string" ? source : await squarePicture(source);
      await client.request(group ? { type: "set_group_picture", group, picture } : { type: "set_picture", picture });
      if (!group) announce(client);
    },
    async remove({ group } = {}) {
      if (group) await client.request({ type: "change_group", group, change: { attribute: { key: "avatar" } } });
      else await client.setProfile({ avatar: "" }).then(() => announce(client));
    },
    close() {
      stop();
      known.clear();
    },
  };
}

/** The service tells nobody of another user's new profile. Who misses the signal reads it on the next connection. @param {ChatClient} client */
function announce(client) {
  const isTold = ({ members = 0, peer = "" }) => members <= TOLD_MEMBERS && !client.getBlocked().includes(peer);
  for (const { id, peer } of client.getConversations().items.filter(isTold).slice(0, TOLD_CONVERSATIONS)) {
    const to = peer ? { user: peer } : { group: id.slice(2) };
    client.request({ type: "signal", to, body: { campanile: "profile" } }).catch(() => {});
  }
}

/** Returns its end. @param {ChatClient} client */
function followChanges(client) {
  const changed = new Set();
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  function reread() {
    client.loadProfiles([...changed], { fresh: true });
    changed.clear();
  }
  const stop = client.on("signal", ({ from, body }) => {
    if (/** @type {any} */ (body).campanile !== "profile") return;
    if (!changed.size) timer = setTimeout(reread, REREAD_MS);
    changed.add(from);
  });
  return () => {
    stop();
    clearTimeout(timer);
  };
}
