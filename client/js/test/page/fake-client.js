// A client without a service, with sample data: for tests of what the page draws, and to look at it.
// The address says what is there: ?many=10000 conversations, ?messages=500, ?state=recovering, ?empty, ?policy, ?questions, ?threads,
// ?requests, ?relations, ?standings=bob:limited,carol:app, ?addresses, ?member (of the group, which is then no admin), ?pins,
// ?team (more groups)
// A test lets others write by window.service.
// Files that the page sends stay on their way until a test says how far they are: window.uploads.

import { addressesOf, makeAccount, refusalOf, standingsOf } from "./fake-account.js";
import { bodyOf, FILES, fileUrl } from "./fake-files.js";
import { addLater } from "./fake-later.js";
import { addPollsAndFolders, OWN_GROUPS } from "./fake-polls.js";
import { addSearch } from "./fake-search.js";
import { addThreads } from "./fake-threads.js";

const wanted = new URLSearchParams(location.search);
const MINUTE_MS = 60_000;
const now = Date.now();
const NONE = [];
const draftFiles = new Map();

const PEOPLE = {
  bob: "Bob Okafor",
  carol: "Carol Lindqvist",
  dave: "Dávid Szabó",
  erin: "Erin O’Sullivan-Featherstonehaugh of the Northern Bell Ringers",
  layla: "ليلى حداد",
  noam: "נועם לוי",
  yuki: "佐藤 由紀",
  "u-7f3a91": "Jürgen Müller",
  "u-8b2c04": "Jurgen Muller",
};

const CONTACTS = [{ user: "noam", state: "asking", text: "" }];

const message = (conversation, seq, from, minutesAgo, text, more = {}) => ({
  type: "message",
  id: `${conversation}#${seq}`,
  conversation,
  seq,
  from,
  time: now - minutesAgo * MINUTE_MS,
  text,
  body: { kind: "text", text },
  status: "sent",
  edited: false,
  pinned: false,
  reactions: [],
  ...more,
});
const withFile = (conversation, seq, from, minutesAgo, file, text, more) =>
  message(conversation, seq, from, minutesAgo, text ?? file.name, {
    attachment: file,
    body: bodyOf(file, text),
    ...more,
  });
const change = (conversation, seq, minutesAgo, event) => ({
  type: "change",
  id: `${conversation}#${seq}`,
  conversation,
  seq,
  time: now - minutesAgo * MINUTE_MS,
  event,
});
const reacted = (reaction, users) => ({ reaction, count: users.length, users, mine: users.includes("alice") });

const TEAM = "g:01936f3e-7c00-7000-8000-00000000000a";
const team = [
  change(TEAM, 1, 3000, {
    event: "group_created",
    by: "carol",
    name: "Bell ringers",
    members: ["alice", "bob", "dave"],
  }),
  change(TEAM, 2, 2990, { event: "joined", by: "carol", users: ["erin", "layla"] }),
  message(TEAM, 3, "carol", 2980, "Welcome, everybody! Practice is on **Thursday** at half past seven. Who comes?"),
  message(TEAM, 4, "bob", 2978, "I do.", { reactions: [reacted("👍", ["carol", "alice"]), reacted("🎉", ["dave"])] }),
  message(TEAM, 5, "bob", 2977, "And I bring the new ropes."),
  message(
    TEAM,
    6,
    "erin",
    1500,
    "The plan of the tower is at https://example.org/tower/plan_(2024), see the second page.",
    { edited: true },
  ),
  message(
    TEAM,
    7,
    "alice",
    1490,
    "Thank you! I run `ring --changes 8` before we meet:\n```\nfor bell in 1 2 3 4\n  ring $bell --softly\n```",
  ),
  message(TEAM, 8, "layla", 60, "مرحباً، سأصل متأخرة عشر دقائق."),
  message(TEAM, 9, "noam", 58, "אין בעיה, נחכה לך 🙂"),
  message(TEAM, 10, "dave", 30, "", { body: undefined, recalledBy: "dave" }),
  message(TEAM, 11, "carol", 25, "@alice could you bring the key to the tower?", {
    mentions: { users: ["alice"], all: false },
    pinned: true,
  }),
  message(TEAM, 12, "alice", 20, "Of course.", { replyTo: 11 }),
  message(TEAM, 13, "alice", 20, "🔑"),
  message(
    TEAM,
    14,
    "bob",
    4,
    "Perfect. See you at the door, then we can carry the ropes up together. It is a long way, so do take a lamp and a warm jacket with you.",
  ),
  message(TEAM, 15, "bob", 3, "🎉🔔"),
];
const LAYLA = "p:alice:layla";
const withLayla = [
  withFile(LAYLA, 1, "layla", 90, FILES.evening),
  withFile(
    LAYLA,
    2,
    "layla",
    89,
    FILES.tower,
    "The tower from the south. One sees the new bell through the upper window.",
  ),
  withFile(LAYLA, 3, "alice", 80, FILES.film, undefined, { reactions: [reacted("❤️", ["layla"])] }),
  withFile(LAYLA, 4, "layla", 60, FILES.voice),
  withFile(LAYLA, 5, "alice", 50, FILES.voice),
  withFile(LAYLA, 6, "alice", 40, FILES.plan, "Page two is about us."),
  withFile(LAYLA, 7, "layla", 12, FILES.arabic),
];
const withBob = [
  message("p:alice:bob", 1, "bob", 50, "Did you see the new bells?"),
  message("p:alice:bob", 2, "alice", 48, "Yes! They sound wonderful."),
  message("p:alice:bob", 3, "alice", 47, "Shall we go up tomorrow?", { reactions: [reacted("❤️", ["bob"])] }),
  {
    ...message("p:alice:bob", 0, "alice", 1, "Six o’clock?", { status: "failed", error: { name: "rate_limited" } }),
    id: "failed",
    seq: undefined,
  },
  { ...message("p:alice:bob", 0, "alice", 0, "Or seven"), id: "sending", seq: undefined, status: "sending" },
];

export function createClient(options) {
  const { user } = options;
  const ask = makeAccount(wanted, PEOPLE);
  const listeners = new Set();
  const events = { message: new Set(), stream: new Set(), outdated: new Set() };
  let connection = { status: "connecting" };
  const profiles = new Map(
    Object.entries({ ...PEOPLE, alice: "Alice Moreau" }).map(([id, name]) => [id, { name, avatar: "", fields: {} }]),
  );
  const histories = new Map([
    [TEAM, team],
    ["p:alice:bob", withBob],
    [LAYLA, withLayla],
  ]);
  let conversations = new Map();
  let listed;
  const lists = new Map();

  const changed = () => {
    listed = undefined;
    lists.clear();
    for (const listener of listeners) listener();
  };
  const peerOf = (id) =>
    id.startsWith("p:") &&
    (id
      .slice(2)
      .split(":")
      .find((one) => one !== user) ??
      user);
  const blank = (id) => ({
    id,
    kind: id.startsWith("g:") ? "group" : "private",
    peer: peerOf(id) || undefined,
    title: peerOf(id) ? (PEOPLE[peerOf(id)] ?? peerOf(id)) : "Group",
    activeAt: 0,
    unread: 0,
    mentions: 0,
    read: 0,
    peerRead: 0,
    head: 0,
    role: "member",
    members: 2,
    pinned: false,
    mutedUntil: 0,
    shelf: "main",
    folders: [],
    draft: "",
    typing: [],
  });
  const add = (id, minutesAgo, text, more) => {
    const from = peerOf(id) || "carol";
    const lastMessage =
      text && (histories.get(id)?.findLast((item) => item.seq) ?? message(id, 1, from, minutesAgo, text));
    conversations.set(id, { ...blank(id), activeAt: now - minutesAgo * MINUTE_MS, lastMessage, ...more });
  };
  const update = (id, more) => {
    conversations.set(id, { ...(conversations.get(id) ?? blank(id)), ...more });
    changed();
  };

  if (!wanted.has("empty")) {
    add(TEAM, 3, "x", {
      title: "Bell ringers",
      members: wanted.has("crowd") ? 10_000 : 7,
      unread: 2,
      mentions: 1,
      read: 13,
      head: 15,
      pinned: true,
      role: wanted.has("member") ? "member" : "admin",
    });
    add("p:alice:bob", 1, "x", { head: 3, read: 3, peerRead: 2 });
    add("p:alice:layla", 12, "x", { unread: 1, head: 7, read: 6, peerRead: 5 });
    add(
      "p:alice:erin",
      200,
      "I forward you the long letter of the parish council, which nobody has read to its end so far",
      {},
    );
    add("p:alice:noam", 1300, "תודה רבה", { draft: "Did you find the" });
    add("p:alice:yuki", 1500, "鐘の音が好きです 🔔", { mutedUntil: now + 1e9, unread: 14 });
    add("p:alice:carol", 4000, "See you there", { typing: ["carol"] });
    add("p:alice:dave", 30_000, "👍", {});
  }
  if (wanted.has("team"))
    for (const { group, name, unread = 0 } of OWN_GROUPS)
      add(`g:${group}`, 500, "Noted", { title: name, members: 7, unread });
  for (let index = 0; index < Number(wanted.get("many") ?? 0); index++)
    add(`p:alice:user-${index}`, 40_000 + index, `Message number ${index}`, { unread: index % 7 ? 0 : 3 });
  const long = Number(wanted.get("messages") ?? 0);
  if (long) {
    const people = ["bob", "carol", "alice", "layla"];
    const lines = Array.from({ length: long }, (_, index) =>
      message(
        TEAM,
        index + 1,
        people[(index >> 1) % 4],
        (long - index) * 7,
        `Line ${index + 1}. ${"The bells ring. ".repeat(index % 9)}`,
      ),
    );
    histories.set(TEAM, lines);
    update(TEAM, { head: long, read: long, unread: 0 });
  }
  let from = new Map([[TEAM, long ? Math.max(0, long - 60) : 0]]);

  const idOf = (target) =>
    typeof target === "string"
      ? target
      : target.conversation
        ? `${target.thread ? `t:${target.thread}:` : ""}${target.conversation}`
        : target.group
          ? `g:${target.group}`
          : `p:${[user, target.user].sort().join(":")}`;
  const items = (id) =>
    histories.get(id) ?? (conversations.get(id)?.lastMessage ? [conversations.get(id).lastMessage] : []);
  const put = (id, next) => {
    histories.set(id, next);
    const lastMessage = next.findLast((item) => item.type === "message");
    update(id, { lastMessage, activeAt: lastMessage?.time ?? now });
  };
  const alter = async (id, seq, act) =>
    put(
      id,
      items(id).map((item) => (item.seq === seq ? { ...item, ...act(item) } : item)),
    );

  const alterOne = (id, act) => {
    const [where, all] = [...histories].find(([, list]) => list.some((item) => item.id === id));
    put(
      where,
      all.flatMap((item) => (item.id === id ? act(item) : [item])),
    );
  };
  const uploads = {
    /** Changes a message whose file is on its way, and the file. */
    step: (id, more, file) =>
      alterOne(id, (item) => [{ ...item, ...more, attachment: { ...item.attachment, ...file } }]),
    last: () => [...histories.values()].flat().findLast((item) => item.attachment?.local).id,
  };
  window.uploads = uploads;
  window.service = {
    stream: (part) => [...events.stream].map((listener) => listener(part)),
    say(id, from, text, more) {
      const said = message(id, items(id).length + 1, from, 0, text, more);
      put(id, [...items(id), said]);
      for (const listener of events.message) listener(said);
    },
    requests: [],
    last: (id) => items(id).at(-1),
  };
  function upload(id, { file, name = file.name, text, duration }) {
    const kind = /^(image|video|audio)\//.exec(file.type)?.[1] ?? "file";
    const local = URL.createObjectURL(file);
    const attachment = {
      kind,
      name,
      type: file.type,
      size: file.size,
      duration,
      hasThumbnail: false,
      progress: 0,
      local,
    };
    const one = message(id, 0, user, 0, text ?? name, { body: bodyOf(attachment, text), attachment, time: Date.now() });
    const sent = { id: crypto.randomUUID(), seq: undefined, status: "sending" };
    put(id, [...items(id), { ...one, ...sent }]);
    return { status: "unknown", id: sent.id };
  }

  const client = {
    user,
    connect() {
      setTimeout(() => {
        const error = refusalOf(options);
        connection = error ? { status: "closed", reason: error.message, error } : { status: "online", node: 1 };
        changed();
        if (wanted.get("state") !== "recovering") return;
        connection = { status: "recovering", reason: "lost", retryAt: Date.now() + 9_000 };
        changed();
      });
    },
    close() {},
    logout: async () => localStorage.removeItem(`fake/stay/${user}`),
    changePassword: (password, next) => ask({ type: "change_password", password, new: next }),
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    on(name, listener) {
      events[name]?.add(listener);
      return () => events[name]?.delete(listener);
    },
    getConnection: () => connection,
    getConversations() {
      listed ??= {
        items: [...conversations.values()].sort((a, b) => b.pinned - a.pinned || b.activeAt - a.activeAt),
        hasMore: false,
        full: wanted.has("full"),
        loading: false,
      };
      return listed;
    },
    getConversation(target) {
      const id = idOf(target);
      if (!conversations.has(id) && !lists.has(`blank ${id}`)) lists.set(`blank ${id}`, blank(id));
      return conversations.get(id) ?? lists.get(`blank ${id}`);
    },
    getMessages(target) {
      const id = idOf(target);
      const first = from.get(id) ?? 0;
      if (!lists.has(id))
        lists.set(id, { items: items(id).slice(first), hasEarlier: first > 0, hasLater: false, loading: false });
      return lists.get(id);
    },
    getMessage: (target, seq) => items(idOf(target)).find((item) => item.seq === seq),
    loadMessage: async (target, seq) => client.getMessage(target, seq),
    linkPreview: async (url) =>
      url.includes("/tower/")
        ? {
            url,
            title: "The tower of St Mary’s",
            description: "Floor plans, the way up, and the eight bells with their weights.",
          }
        : null,
    getProfile: (id) => profiles.get(id),
    getStanding: (id) => standingsOf(wanted)[id],
    getMailAddress: (id) => addressesOf(wanted, [id])[id],
    getPresence: (id) =>
      ({ bob: { state: "online" }, layla: { state: "away" } })[id] ?? {
        state: "offline",
        lastSeen: now - 42 * MINUTE_MS,
      },
    getUnread() {
      const all = [...conversations.values()];
      return {
        messages: all.reduce((sum, one) => sum + one.unread, 0),
        mentions: 0,
        conversations: all.filter((one) => one.unread).length,
      };
    },
    conversationId: idOf,
    open: () => () => {},
    async loadEarlier(target) {
      const id = idOf(target);
      from = new Map(from).set(id, Math.max(0, (from.get(id) ?? 0) - 60));
      changed();
    },
    loadMoreConversations: async () => {},
    search: (text) =>
      [...histories.values()].flat().filter((item) => item.text?.toLowerCase().includes(text.toLowerCase())),
    async send(target, text, { replyTo, mentions } = {}) {
      const id = idOf(target);
      if (text.file) return upload(id, text);
      const seq = (items(id).findLast((item) => item.seq)?.seq ?? 0) + 1;
      put(id, [...items(id), message(id, seq, user, 0, text, { time: Date.now(), replyTo, mentions })]);
      return { status: "acked", conversation: id, seq, id: `${id}#${seq}` };
    },
    resend: async (id) => uploads.step(id, { status: "sending", error: undefined }),
    discard: (id) => alterOne(id, () => []),
    pauseUpload: (id) => uploads.step(id, {}, { paused: true }),
    continueUpload: (id) => uploads.step(id, {}, { paused: false }),
    forward: async (target, { text, body, attachment }) => {
      const id = idOf(target);
      put(id, [...items(id), message(id, items(id).length + 1, user, 0, text, { body, attachment })]);
      return { status: "acked" };
    },
    getFileUrl: ({ attachment }, which) => fileUrl(attachment, which),
    getFileLimit: () => 100_000_000,
    edit: (target, seq, body) => alter(idOf(target), seq, () => ({ text: body.text, body, edited: true })),
    recall: (target, seq) =>
      alter(idOf(target), seq, () => ({ text: "", body: undefined, recalledBy: user, reactions: [] })),
    react: (target, seq, reaction, on = true) =>
      alter(idOf(target), seq, (item) => ({
        reactions: on
          ? [...item.reactions, reacted(reaction, [user])]
          : item.reactions.filter((one) => one.reaction !== reaction),
      })),
    async pin(target, seq, on = true) {
      await alter(idOf(target), seq, () => ({ pinned: on }));
      for (const tell of events.outdated) tell({ conversation: idOf(target), first: seq, last: seq, gone: false });
    },
    markRead(target, seq = Infinity) {
      const { read, head } = client.getConversation(target);
      const now = Math.min(seq, head);
      if (now > read) update(idOf(target), { unread: head - now, mentions: 0, read: now });
    },
    typing() {},
    setDraft: (target, draft) => update(idOf(target), { draft }),
    mark: async (target, marks) => update(idOf(target), marks),
    async setProfile(profile) {
      profiles.set(user, { avatar: "", fields: {}, ...profile });
      changed();
    },
    watchPresence: () => () => {},
    loadProfiles(users) {
      if (!users.includes("zoe") || profiles.has("zoe")) return;
      profiles.set("zoe", { name: "Zoe Zimmer", avatar: "", fields: {} });
      changed();
    },
    async createGroup(title, members, { kind }) {
      window.service.requests.push({ type: "create_group", members, kind });
      const id = `g:${crypto.randomUUID()}`;
      update(id, { title, activeAt: Date.now(), role: "owner" });
      return id;
    },
    invite: async () => {},
    async leave(group) {
      conversations = new Map([...conversations].filter(([id]) => id !== `g:${group}`));
      changed();
    },
    getBlocked: () => (wanted.has("relations") ? ["dave"] : []),
    getContacts: () => (wanted.has("relations") ? CONTACTS : NONE),
    getAccount: () => ({ user, app: "main", service: location.host }),
    getUnreadElsewhere: () => NONE,
    getPendingChanges: () => NONE,
    getPendingRequests: () => NONE,
    getEditWindow: () => Infinity,
    hasThreads: () => false,
    keepsMessages: () => false,
    setDraftFiles: async (target, files) => void draftFiles.set(idOf(target), files),
    loadDraftFiles: async (target) => draftFiles.get(idOf(target)) ?? NONE,
    request: async (frame) =>
      (await ask(frame)) ?? {
        events: frame.type === "pins" ? items(frame.conversation).filter((item) => item.pinned) : undefined,
        type: "members",
        members: ["alice", ...Object.keys(PEOPLE)].map((one, index) => ({
          user: one,
          role: index ? "member" : "owner",
          joined: 1,
        })),
        more: false,
      },
  };
  addPollsAndFolders(client, { wanted, alter, update, changed });
  if (wanted.has("threads")) addThreads(client, { group: TEAM, histories, message, update });
  addSearch(client);
  addLater(client);
  const { request } = client;
  client.request = async (frame) =>
    frame.type === "find_people" && frame.group
      ? { people: "zoe zimmer".startsWith(frame.text.toLowerCase()) ? [{ user: "zoe" }] : [] }
      : request(frame);
  return client;
}
