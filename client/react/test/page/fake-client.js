// A client of the tests: it says what was asked of it, and holds what a test puts in.

const CONVERSATION = { kind: "private", title: "", unread: 0, head: 0, typing: [], draft: "" };

/** @param {string} user */
export function fakeClient(user) {
  const listeners = new Set();
  /** @type {string[]} */
  const asked = [];
  /** @type {Record<string, any>} */
  const held = {
    connection: { status: "connecting" },
    conversations: { items: [], hasMore: false, loading: true },
    unread: { messages: 0, mentions: 0, conversations: 0 },
  };
  const ask = (/** @type {any[]} */ ...words) => asked.push(words.join(" "));
  const begin = (/** @type {string} */ what) => {
    ask(what);
    return () => ask(`end ${what}`);
  };
  const known = (/** @type {string} */ name, /** @type {any} */ otherwise) => {
    held[name] ??= otherwise;
    return held[name];
  };
  return {
    user,
    asked,
    listeners,
    /** @param {Record<string, any>} values */
    put(values) {
      Object.assign(held, values);
      for (const listener of [...listeners]) listener();
    },
    subscribe(/** @type {() => void} */ listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    on: () => () => {},
    supports: () => true,
    search: () => [],
    async request(/** @type {any} */ { type, text = "" }) {
      ask(type, text);
      return held[type];
    },
    connect: () => ask("connect"),
    close: () => ask("close"),
    conversationId(/** @type {any} */ target) {
      if (typeof target === "string") return target;
      return target.group ? `g:${target.group}` : `p:${[user, target.user].sort().join(":")}`;
    },
    getConnection: () => held.connection,
    getConversations: () => held.conversations,
    getConversation: (/** @type {string} */ id) => known(id, { id, ...CONVERSATION }),
    getMessages: (/** @type {string} */ id) => known(`messages ${id}`, { items: [], hasEarlier: false, loading: true }),
    getProfile: (/** @type {string} */ name) => held[`profile ${name}`],
    getPresence: (/** @type {string} */ name) => held[`presence ${name}`],
    getFolders: () => known("folders", []),
    getServiceTime: () => 1_000,
    loadConversations: async (/** @type {any} */ { shelf, folder }) => ask("load", shelf ?? folder),
    loadPoll: async (/** @type {any[]} */ ...[id, seq]) => ask("poll", id, seq),
    vote: async (/** @type {any[]} */ ...words) => ask("vote", ...words),
    getUnread: () => held.unread,
    hasThreads: () => false,
    loadProfiles: (/** @type {string[]} */ users) => ask("profiles", users),
    open: (/** @type {string} */ id) => begin(`open ${id}`),
    watchPresence: (/** @type {string[]} */ users) => begin(`watch ${users}`),
    loadEarlier: async (/** @type {string} */ id) => ask("earlier", id),
    markRead: (/** @type {string} */ id) => ask("read", id),
    typing: (/** @type {string} */ id) => ask("typing", id),
    /** The test says when: `answer(url)`, without one it fails. */
    getFileUrl(/** @type {any} */ { id, seq = "" }, /** @type {any} */ { thumbnail }) {
      ask("file", id, seq, thumbnail ? "thumbnail" : "");
      return new Promise((resolve, reject) => {
        held.answer = (/** @type {string} */ url) => (url ? resolve(url) : reject(new Error("offline")));
      });
    },
    answer: (/** @type {string} */ url = "") => held.answer(url),
    pauseUpload: (/** @type {string} */ id) => ask("pause", id),
    continueUpload: (/** @type {string} */ id) => ask("continue", id),
    discard: (/** @type {string} */ id) => ask("discard", id),
    send: async (/** @type {string} */ id, /** @type {string} */ text) => ask("send", id, text),
  };
}
