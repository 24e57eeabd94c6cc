/** @import { Body, ChatClient, ClientOptions, FileContent } from "./types.js" */
import { isFile } from "./core/message.js";
import { Engine } from "./engine.js";
import { checkOptions } from "./options.js";

/**
 * @param {ClientOptions} options
 * @returns {ChatClient}
 */
export function createClient(options) {
  checkOptions(options);
  const engine = new Engine(options);
  // A logout puts another one in its place.
  const store = () => engine.store;

  return {
    user: options.user,
    connect: () => engine.connect(),
    close: () => engine.close(),
    logout: () => engine.logout(),

    subscribe: (listener) => added(engine.listeners, listener),
    on(name, listener) {
      const handlers = engine.handlers.get(name) ?? new Set();
      engine.handlers.set(name, handlers);
      // From now on nothing is left out, however long an absence was.
      if (name === "event") store().everyEvent = true;
      return added(handlers, listener);
    },

    getConnection: () => engine.connection,
    getConversations: () => store().getConversations(),
    getConversation: (target) => store().getConversation(target),
    getMessages: (target) => store().getMessages(target),
    getMessage: (target, seq) => store().getMessage(target, seq),
    getProfile: (user) => store().getProfile(user),
    getPresence: (user) => store().getPresence(user),
    getUnread: () => store().getUnread(),
    getPositions: () => store().getPositions(),
    getServiceTime: () => engine.serviceTime(),
    conversationId: (target) => store().conversationId(target),
    search: (text, target) => store().search(text, target),

    open(target, options) {
      engine.act(() => store().open(target, options));
      return once(() => engine.act(() => store().unopen(target)));
    },
    watchPresence(users) {
      engine.act(() => store().watchPresence(users));
      return once(() => engine.act(() => store().unwatchPresence(users)));
    },
    loadProfiles: (users) => engine.act(() => store().loadProfiles(users)),
    loadEarlier: (target) => engine.settled(() => store().loadEarlier(target)),
    loadLater: (target) => engine.settled(() => store().loadLater(target)),
    loadAround: (target, seq) => engine.settled(() => store().loadAround(target, seq)),
    loadLatest: (target) => engine.settled(() => store().loadAround(target, Infinity)),
    loadMessage: (target, seq) => engine.settled(() => store().loadMessage(target, seq)),
    loadMoreConversations: () => engine.settled(() => store().loadMoreConversations()),

    send: (target, content, more) => engine.settled(() => store().send(target, copied(content), plain(more))),
    forward: (target, message) => engine.settled(() => store().forward(target, plain(message))),
    resend: (id) => engine.settled(() => store().resend(id)),
    discard: (id) => engine.act(() => store().discard(id)),
    pauseUpload: (id) => engine.act(() => store().pauseUpload(id)),
    continueUpload: (id) => engine.act(() => store().continueUpload(id)),
    getFileLimit: () => store().limits.file_bytes,
    getFileUrl: async (message, which) => (await engine.files()).url(message, which),
    async edit(target, seq, content) {
      const old = store().getMessage(target, seq);
      const isCaption = typeof content === "string" && old?.attachment;
      const body = isCaption ? await (await engine.files()).caption(old, content) : plain(content);
      return engine.settled(() => store().edit(target, seq, body));
    },
    recall: (target, seq) => engine.settled(() => store().recall(target, seq)),
    react: (target, seq, reaction, on) => engine.settled(() => store().react(target, seq, reaction, on)),
    report: (target, seq, text) =>
      engine.settled(() =>
        store().request({ type: "report", conversation: store().conversationId(target), seq, text }),
      ),
    pin: (target, seq, on) => engine.settled(() => store().pin(target, seq, on)),

    markRead: (target, seq) => engine.act(() => store().markRead(target, seq)),
    typing: (target) => engine.act(() => store().typing(target)),
    setDraft: (target, text) => engine.act(() => store().setDraft(target, text)),
    mark: (target, marks) => engine.settled(() => store().mark(target, marks)),
    setProfile: (profile) => engine.settled(() => store().setProfile(profile)),

    linkPreview: async (url) => (await import("./link-previews.js")).linkPreview(engine, url),

    enablePush: async (options) => (await import("./push.js")).enablePush(engine, options),
    disablePush: async (options) => (await import("./push.js")).disablePush(engine, options),

    createGroup: (name, members, more) => engine.settled(() => store().createGroup(name, members, more)),
    invite: (group, users) => engine.settled(() => store().invite(group, users)),
    leave: (group) => engine.settled(() => store().leave(group)),
    request: (frame) => requested(engine, plain(frame)),
    async changePassword(password, next) {
      await requested(engine, { type: "change_password", password, new: next });
      engine.login.changed(next);
    },
  };
}

/** @param {Engine} engine @param {any} frame @returns {Promise<any>} */
async function requested(engine, frame) {
  const ask = (/** @type {any} */ more) => engine.settled(() => engine.store.request({ ...frame, ...more }));
  const answer = await ask({}).catch(async (error) => {
    // Hardly anybody is asked for a proof of work, so hardly anybody loads it.
    if (!error.challenge) throw error;
    return (await import("./proof.js")).prove(ask, error);
  });
  if (frame.type === "change_password") engine.renewAddresses();
  // The next login reports what the user agrees to now.
  if (answer.type === "consent") void engine.kept.keepAgreed(answer.collected);
  return answer;
}

/** @param {string | Body | FileContent} content */
function copied(content) {
  if (!isFile(content)) return plain(content);
  if (!(content.file instanceof Blob)) throw new TypeError("file must be a Blob or a File");
  return { ...content };
}

/** As JSON has it, and as it is now: it may wait for a connection. @template Value @param {Value} value @returns {Value} */
function plain(value) {
  return value && JSON.parse(JSON.stringify(value));
}

/** @template Item @param {Set<Item>} set @param {Item} item */
function added(set, item) {
  set.add(item);
  return () => void set.delete(item);
}

/** Some frameworks end things twice. @param {() => void} end */
function once(end) {
  let ended = false;
  return () => {
    if (!ended) end();
    ended = true;
  };
}
