// `node history.js SEED` prints a random history, and what the JavaScript core makes of it, as one line for each input.
import { createHash } from "node:crypto";
import { serviceError } from "../../../../../js/src/core/link-error.js";
import { Recorder, USER } from "./recorder.js";
import { refusal, WiderService } from "./service.js";

const STEPS = 600;
const OTHERS = ["bob", "carol", "dave"];
const PLACES = [
  "p:alice:bob",
  "p:alice:carol",
  ...[1, 2, 3].map((end) => `g:01936f3e-7c00-7000-8000-00000000000${end}`),
];
const LIMITS = { history_page: 200, followed_threads: 200, rows_at_once: 50, dedupe_window_ms: 604_800_000 };

const seed = Number(process.argv[2]);
const hasThreads = seed % 2 === 1;
const service = new WiderService(USER);
const client = new Recorder();
/** What is on its way to the client, in order. */
let wire = [];
let draws = 0;
/** Whose presence is watched. */
const present = new Set();

const below = (end) => createHash("sha256").update(`${seed} ${++draws}`).digest().readUInt32BE() % end;
const pick = (values) => values[below(values.length)];
const oneIn = (count) => below(count) === 0;
const messagesOf = (place) =>
  (service.conversations.get(place)?.events ?? []).filter(({ event }) => event === "message");
/** Mostly a recent one, so that changes meet. */
const someSeq = (place) => pick(messagesOf(place).slice(oneIn(3) ? 0 : -3))?.seq;
const someThread = (place) =>
  pick(
    messagesOf(place)
      .filter(({ thread }) => !thread)
      .slice(0, 2),
  )?.seq;
const someMentions = () =>
  oneIn(4) ? pick([{ users: [USER, "dave"] }, { users: [], all: true }, { users: [], roles: ["admin"] }]) : undefined;

function someBody() {
  if (!oneIn(6)) return { kind: "text", text: `🔔\0 ${draws}` };
  return pick([
    { kind: "image", file: "f", thumbnail: "t", name: "a.png", type: "image/png", size: 9, width: 4, text: "look" },
    { kind: "location", latitude: 45, longitude: 12.34 },
    { kind: "of_a_newer_node", title: "new", data: { nothing: null } },
  ]);
}

/** Somebody else writes, or changes a message or the group. */
function happen(place) {
  const by = pick(OTHERS);
  const target = someSeq(place);
  if (!target || !oneIn(3)) {
    const thread = oneIn(4) ? someThread(place) : undefined;
    const rare = oneIn(8) && pick([{ imported: true }, { forwarded: { from: "dave" } }, { from: USER }]);
    const message = { from: by, client_msg_id: `${draws}`, body: someBody(), mentions: someMentions(), thread };
    const call = draws % 3 ? undefined : { state: "ringing", video: true };
    service.happen(place, { event: "message", ...message, call, ...rare });
    if (thread && oneIn(3)) service.follow(place, thread, true);
    return;
  }
  const ofGroup = pick([
    { event: "joined", by, users: OTHERS },
    { event: "joined", by, users: ["erin", USER] },
    { event: "left", user: "dave" },
    { event: pick(["muted", "unmuted"]), by, user: pick([USER, "dave"]) },
    { event: "group_changed", by, change: pick([{ mute_all: true }, { slow_mode_ms: 5 }]) },
    { event: "group_changed", by, change: { attribute: { key: pick(["avatar", "item"]), value: pick(["a", null]) } } },
    { event: "banned", by, user: "dave" },
    { event: "role_changed", by, user: USER, role: "admin" },
    { event: "nickname_changed", by, user: by, nickname: "Nick" },
    { event: "group_changed", by, change: { name: `Group ${draws}` } },
  ]);
  const read_only = pick([undefined, { reason: "forbidden" }, { reason: "muted", until_ms: client.now + 3_000 }]);
  service.conversation(place).row = place.startsWith("g:")
    ? { members: pick([5, 20]), others: [by], attributes: pick([undefined, { item: "bike" }]), read_only }
    : { peer_read: target };
  const reacted = { event: "reacted", target, by, reaction: pick(["+", "-"]), on: !oneIn(3) };
  const call = { state: "ended", video: true, reason: "completed", duration_ms: draws };
  service.happen(
    place,
    pick([
      { event: "edited", target, by, body: someBody() },
      { event: pick(["recalled", "pinned", "unpinned"]), target, by },
      { event: "expired", target },
      reacted,
      draws % 2 ? reacted : { event: "call_changed", target, call },
      place.startsWith("g:") ? ofGroup : { event: "of_a_newer_node" },
    ]),
  );
}

/** The service tells something that is no event. */
function notice(conversation) {
  const user = pick(OTHERS);
  const seq = someSeq(conversation) ?? 1;
  const arrangement = { shelf: "archive", returns_after: seq };
  // Another device of the user.
  const thread = oneIn(3) && someThread(conversation);
  if (thread) service.follow(conversation, thread, oneIn(2));
  if (oneIn(3)) service.answer({ type: "mark", conversation, pinned: oneIn(2), muted_until_ms: draws });
  // In a long list, this one may not be loaded.
  const old = `p:alice:user${draws % 55}`;
  if (service.conversations.has(old)) service.answer({ type: "mark", conversation: old, unread: true });
  service.isFull = oneIn(2);
  if (oneIn(25)) {
    service.erased.add(user);
    service.tell({ type: "signal", conversation, from: "deleted-user", body: { erased: user } });
  }
  service.tell(
    pick([
      { type: "typing", conversation, user },
      { type: "read_moved", conversation, user, seq },
      { type: "presence", users: [{ user, state: "offline", last_seen_ms: draws }] },
      { type: "deleted_for_me", conversation, first: seq, last: seq },
      { type: "items_changed", items: [{ item: "arrangement", conversation, arrangement }] },
      { type: "items_changed", items: [{ item: "blocked", user, since_ms: below(2) }] },
      { type: "items_changed", items: [] },
      { type: "read_moved", conversation, user: USER, seq },
      { type: "stream", conversation, from: user, client_msg_id: "s", offset: 0, text: "so" },
      { type: oneIn(3) && !isFilling() ? "conversation_removed" : "of_a_newer_node", conversation },
    ]),
  );
}

/** The user does something. */
function act(place) {
  const { store } = client;
  const thread = oneIn(3) && someThread(place);
  const target = thread ? `t:${thread}:${place}` : place;
  const seq = someSeq(place);
  const on = oneIn(2);
  const users = [pick(OTHERS)];
  const failed = [...store.outbox.all.values(), ...store.acts.shown].filter((one) => one.error);
  const id = pick(failed)?.id;
  const send = { type: "send", target, body: someBody(), mentions: someMentions(), replyTo: on ? seq : undefined };
  const possible = [
    send,
    send,
    { type: "open", target },
    { type: "open", target, atUnread: on, at: on ? undefined : seq },
    store.place(target).timeline?.viewers && { type: "close", target },
    { type: pick(["load_earlier", "load_later", "load_latest", "typing"]), target },
    { type: pick(["load_more_conversations", "load_more_threads"]) },
    { type: "mark_read", target, seq: on ? seq : undefined },
    { type: "load_profiles", users, fresh: on },
    { type: present.has(users[0]) ? "unwatch_presence" : "watch_presence", users },
    seq && { type: pick(["load_around", "load_message"]), target, seq },
    seq && { type: pick(["edit", "recall", "pin"]), target, seq, on, body: someBody() },
    seq && { type: "react", target, seq, on, reaction: "+" },
    id && { type: pick(["resend", "discard"]), id },
  ];
  const command = pick(possible.filter(Boolean));
  if (command.type.endsWith("presence") && !present.delete(users[0])) present.add(users[0]);
  if (command.type === "load_message") client.watch(`message ${place} ${seq}`);
  client.watch(`conversation ${target}`, `messages ${target}`);
  client.command(command);
}

/** While it fills a gap, the JavaScript core holds back even the next event, which the Rust core takes at once. */
const isFilling = () => [...client.store.list.all.values()].some(({ filling }) => filling);

function connect() {
  const positions = client.store.getPositions(1, client.now);
  // A node may leave it to the client to read what it has missed.
  const resumed = service.resume(oneIn(4) ? {} : positions);
  const hello = { epoch: 1, limits: LIMITS, threads: hasThreads };
  client.record({ type: "up", positions, hello, resumed }, (store) => store.up(hello, resumed));
}

function disconnect() {
  wire = [];
  service.cut();
  if (oneIn(5)) {
    present.clear();
    return client.start(hasThreads);
  }
  const lost = client.open.filter(({ repeat }) => !repeat);
  client.open = client.open.filter(({ repeat }) => repeat).map((ask) => ({ ...ask, isSent: false }));
  client.record({ type: "down" }, (store) => {
    store.down();
    for (const { done } of lost) done(undefined, serviceError({ name: "outcome_unknown" }));
  });
  if (oneIn(4)) client.now += 700_000;
}

/** The service answers. Events and answers overtake each other, and some events are lost. */
function serve() {
  const push = () =>
    wire.push(
      ...service.told
        .splice(0)
        .filter(({ type }) => type !== "event" || !oneIn(30))
        .map((frame) => ({ frame })),
    );
  for (const ask of client.open.filter(({ isSent }) => !isSent)) {
    ask.isSent = true;
    const isRefused = /^(send|edit|react|pin|thread|main_history)$/.test(ask.frame.type) && oneIn(10);
    let frame = isRefused ? refusal("forbidden") : structuredClone(service.answer(ask.frame));
    if (!ask.repeat && oneIn(10)) frame = refusal("outcome_unknown", { retryable: true, retry_after_ms: 300 });
    if (oneIn(2)) push();
    wire.push({ ask, frame });
  }
  push();
}

function receive({ ask, frame }) {
  if (!ask) return client.record({ type: "frame", frame }, (store) => store.frame(frame));
  client.open = client.open.filter((one) => one !== ask);
  const outcome = frame.type === "error" ? [undefined, serviceError(frame), frame] : [frame];
  client.record({ type: "answer", ticket: ask.ticket, frame }, () => ask.done(...outcome));
}

// Some histories have a conversation, or a list, of several pages.
for (let count = 0; count < (seed % 3 ? 0 : 150); count++) happen(PLACES[2]);
for (let count = 0; count < (seed % 7 === 2 || seed % 7 === 1 ? 55 : 0); count++) happen(`p:alice:user${count}`);
for (const user of [USER, ...OTHERS]) client.watch(`profile ${user}`, `presence ${user}`);
client.start(hasThreads);
for (let step = 0; step < STEPS; step++) {
  client.now += below(400);
  service.now = Math.max(service.now, client.now);
  if (client.store.wakeAt() <= client.now) client.record({ type: "tick" }, (store) => store.tick());
  const chance = below(100);
  if (chance < 25) happen(pick(PLACES));
  else if (chance < 32) notice(pick(PLACES));
  else if (chance < 62) act(pick(PLACES));
  else if (!service.live && chance < 72) connect();
  else if (service.live && chance < 64 && !isFilling()) disconnect();
  else for (const one of wire.splice(0, 1 + below(8))) receive(one);
  if (service.live) serve();
}
process.stdout.write(client.lines.join("\n"));
