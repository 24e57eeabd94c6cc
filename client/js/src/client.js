/** @import { Body, ChatClient, ClientOptions, FileContent } from "./types.js" */
import * as folders from "./core/folders.js";
import * as groups from "./core/groups.js";
import { spellIds, userId } from "./core/ids.js";
import * as marks from "./core/marks.js";
import * as polls from "./core/polls.js";
import * as reading from "./core/reading.js";
import * as writing from "./core/writing.js";
import { Engine } from "./engine.js";
import { checkOptions, checkSendOptions } from "./options.js";

/**
 * @param {ClientOptions} given
 * @returns {ChatClient}
 */
export function createClient(given) {
  const user = typeof given.user === "number" ? userId(given.user) : given.user;
  const options = { ...given, user };
  checkOptions(options);
  const engine = new Engine(options);
  // A logout puts another one in its place.
  const store = () => engine.store;

  return {
    user,
    connect: () => engine.connect(),
    close: () => engine.close(),
    logout: () => engine.logout(),

    subscribe: (listener) => added(engine.listeners, listener),
    on(name, listener, options) {
      const handlers = engine.handlers.get(name) ?? new Set();
      engine.handlers.set(name, handlers);
      // From now on nothing is left out, however long an absence was.
      if (name === "event" && !options?.gaps) store().everyEvent = true;
      return added(handlers, listener);
    },

    getAccount: () => engine.account,
    getConnection: () => engine.connection,
    getConversations: () => store().views.getConversations(),
    getConversation: (target) => store().views.getConversation(target),
    getMessages: (target) => store().views.getMessages(target),
    getMessage: (target, seq) => store().views.getMessage(target, seq),
    getProfile: (user) => store().getProfile(`${user}`),
    getPresence: (user) => store().getPresence(`${user}`),
    getBlocked: () => store().people.blocked,
    getContacts: () => store().people.contacts,
    getStanding: (user) => store().people.standings.get(`${user}`),
    getMailAddress: (user) => store().people.addresses.get(`${user}`),
    getUnread: () => store().getUnread(),
    getUnreadElsewhere: () => store().views.getUnreadElsewhere(),
    getPositions: () => store().getPositions(),
    getServiceTime: () => engine.serviceTime(),
    conversationId: (target) => store().conversationId(target),
    search: (text, target) => reading.search(store(), text, target),

    open(target, options) {
      engine.act(() => store().open(target, options));
      return once(() => engine.act(() => store().unopen(target)));
    },
    watchPresence(users) {
      engine.act(() => store().watchPresence([...users].map(userId)));
      return once(() => engine.act(() => store().unwatchPresence([...users].map(userId))));
    },
    loadProfiles: (users, options) => engine.act(() => store().loadProfiles([...users].map(userId), options?.fresh)),
    loadEarlier: (target) => engine.settled(() => reading.loadEarlier(store(), target)),
    loadLater: (target) => engine.settled(() => reading.loadLater(store(), target)),
    loadAround: (target, seq) => engine.settled(() => reading.loadAround(store(), target, seq)),
    loadLatest: (target) => engine.settled(() => reading.loadAround(store(), target, Infinity)),
    loadMessage: (target, seq) => engine.settled(() => reading.loadMessage(store(), target, seq)),
    loadMoreConversations: () => engine.settled(() => reading.loadMoreConversations(store())),

    hasThreads: () => store().threads.areApart && store().limits.followed_threads > 0,
    getThreads: () => store().threads.shown(),
    loadMoreThreads: () => engine.settled(() => store().threads.more()),
    followThread: (target, on) => engine.settled(() => store().threads.follow(target, on)),

    send(target, content, given) {
      const options = checkSendOptions(given, content);
      return engine.settled(() => writing.send(store(), target, copied(content), plain(options)));
    },
    forward: (target, message) => engine.settled(() => writing.forward(store(), target, plain(message))),
    resend: (id) => engine.settled(() => writing.resend(store(), id)),
    discard: (id) => engine.act(() => writing.discard(store(), id)),
    pauseUpload: (id) => engine.act(() => store().outbox.pause(id, true)),
    continueUpload: (id) => engine.act(() => store().outbox.pause(id, false)),
    getFileLimit: () => store().limits.file_bytes,
    getFileUrl: async (message, which) => (await engine.files()).url(message, which),
    getEditWindow: () => store().limits.edit_window_ms,
    keepsMessages: () => "keeps_messages" in store().limits,
    getPendingChanges: () => store().acts.shown,
    getPendingRequests: () => store().acts.requests,
    async edit(target, seq, content, options) {
      const old = store().getMessage(target, seq);
      const isCaption = typeof content === "string" && old?.attachment;
      const body = isCaption ? await (await engine.files()).caption(old, content) : plain(content);
      return engine.settled(() => writing.edit(store(), target, seq, body, plain(options)?.mentions));
    },
    recall: (target, seq) => engine.settled(() => writing.recall(store(), target, seq)),
    react: (target, seq, reaction, on) => engine.settled(() => writing.react(store(), target, seq, reaction, on)),
    report: (target, seq, text) => engine.settled(() => store().acts.change("report", target, { seq, text })),
    pin: (target, seq, on) => engine.settled(() => writing.pin(store(), target, seq, on)),

    vote: (target, seq, choices) => engine.settled(() => polls.vote(store(), target, seq, choices)),
    closePoll: (target, seq) => engine.settled(() => store().acts.change("close_poll", target, { seq })),
    loadPoll: (target, seq, page) => engine.settled(() => polls.loadPoll(store(), target, seq, page)),

    supports: (feature) => Boolean(feature === "calls" ? store().calls : store().limits.followed_threads),
    getFolders: () => store().list.folders,
    arrange: (target, arrangement) => engine.settled(() => folders.arrange(store(), target, plain(arrangement))),
    setFolder: (folder) => engine.settled(() => folders.setFolder(store(), folder)),
    removeFolder: (folder) => engine.settled(() => store().acts.ask({ type: "remove_folder", folder })),
    loadConversations: (filter) => engine.settled(() => folders.loadConversations(store(), filter)),

    markRead: (target, seq) => engine.act(() => reading.markRead(store(), target, seq)),
    typing: (target) => engine.act(() => writing.typing(store(), target)),
    setDraft: (target, text) => engine.act(() => store().setDraft(target, text)),
    setDraftFiles: async (target, files) => (await engine.files()).setDraft(target, files),
    loadDraftFiles: async (target) => (await engine.files()).loadDraft(target),
    mark: (target, changes) => engine.settled(() => marks.mark(store(), target, changes)),
    setProfile: (profile) => engine.settled(() => marks.setProfile(store(), plain(profile))),

    linkPreview: async (url) => (await import("./link-previews.js")).linkPreview(engine, url),

    enablePush: async (options) => (await import("./push.js")).enablePush(engine, options),
    disablePush: async (options) => (await import("./push.js")).disablePush(engine, options),

    createGroup: (name, members, more) =>
      engine.settled(() => groups.createGroup(store(), name, plain({ members }).members, plain(more))),
    invite: (group, users) => engine.settled(() => groups.invite(store(), group, plain({ users }).users)),
    leave: (group) => engine.settled(() => groups.leave(store(), group)),
    request: (frame, options) => requested(engine, plain(frame), options?.repeat),
    async changePassword(password, next) {
      await requested(engine, { type: "change_password", password, new: next });
      engine.login?.changed(next);
    },
  };
}

/** @param {Engine} engine @param {any} frame @param {false} [repeat] @returns {Promise<any>} */
async function requested(engine, frame, repeat) {
  const ask = (/** @type {any} */ more) => engine.settled(() => engine.store.request({ ...frame, ...more }, repeat));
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
  if (!writing.isFile(content)) return plain(content);
  if (!(content.file instanceof Blob)) throw new TypeError("file must be a Blob or a File");
  return { ...content };
}

/** As JSON has it, and as it is now: it may wait for a connection. @template Value @param {Value} value @returns {Value} */
function plain(value) {
  return value && typeof value === "object" ? spellIds(JSON.parse(JSON.stringify(value))) : value;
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
