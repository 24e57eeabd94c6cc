import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Link } from "../src/core/link.js";
import { Login } from "../src/credentials.js";
import { Kept } from "../src/kept.js";
import { memoryStorage } from "../src/storage.js";

const limits = { frame_bytes: 65_536, in_flight: 64, heartbeat_ms: 20_000 };
const MINUTE_MS = 60_000;
const PATIENCE = JSON.parse(readFileSync(new URL("patience.json", import.meta.url), "utf8"));
const urlsOf = (length) => Array.from({ length }, (_, at) => `ws://${at}`);

/** A link whose service answers as the test says. `does()` is what the link wants done, frames as objects. */
function scripted(options = {}) {
  const link = new Link({
    urls: ["ws://one"],
    user: "alice",
    device: { id: "d", platform: "web" },
    random: () => 0.5,
    positions: () => ({}),
    since: () => undefined,
    ...options,
  });
  const does = () => link.effects().map((effect) => (effect.transmit ? JSON.parse(effect.transmit) : effect));
  const hello = (re, more) => ({ type: "hello", re, user: "alice", node: 1, time_ms: 0, limits, ...more });
  return {
    link,
    does,
    hello,
    /** Up to the answer of `resume`. */
    logIn(now, more = {}, conversations = []) {
      link.start(now);
      link.credentials({ token: "t" }, now);
      link.opened(now);
      link.received(hello(sent(does(), "login").id, more), now);
      link.received({ type: "resumed", re: sent(does(), "resume").id, conversations }, now);
      return does();
    },
    /** On from a lost connection. */
    logInAgain(now) {
      link.tick(now);
      link.opened(now);
      link.received(hello(sent(does(), "login").id), now);
      link.received({ type: "resumed", re: sent(does(), "resume").id, conversations: [] }, now);
      return does();
    },
  };
}

const sent = (effects, type) => {
  const frame = effects.find((effect) => effect.type === type);
  assert.ok(frame, `no ${type} among ${JSON.stringify(effects)}`);
  return frame;
};
const state = (effects) => effects.findLast((effect) => effect.state)?.state;
const wants = (effects, what) => effects.some((effect) => what in effect);

test("logs in and resumes with what the client holds", () => {
  const { link, does, hello } = scripted({ positions: () => ({ "p:alice:bob": 7 }), since: () => 5 });
  link.start(0);
  assert.ok(wants(does(), "credentials"));
  link.credentials({ token: "t" }, 0);
  assert.deepEqual(does(), [{ open: "ws://one" }]);
  link.opened(0);
  const login = sent(does(), "login");
  assert.deepEqual(login.auth, { token: "t" });
  link.received(hello(login.id), 0);
  const resume = sent(does(), "resume");
  assert.deepEqual(resume.have, [{ conversation: "p:alice:bob", seq: 7 }]);
  assert.equal(resume.items, true);
  assert.equal(resume.since_ms, 5);
  link.received({ type: "event", conversation: "p:alice:bob", seq: 8 }, 0);
  assert.deepEqual(does(), []);
  link.received({ type: "resumed", re: resume.id, conversations: [] }, 0);
  const order = does().map((effect) => Object.keys(effect)[0]);
  assert.deepEqual(order, ["state", "up", "frame"]);
});

test("a login with a password can last, and its secret is kept until it ends", () => {
  const { link, does, hello } = scripted({ stay: true });
  link.start(0);
  link.credentials({ password: { app: "main", user: "alice", password: "p" } }, 0);
  link.opened(0);
  const login = sent(does(), "login");
  assert.equal(login.stay, true);
  link.received(hello(login.id, { stay: "secret" }), 0);
  const effects = does();
  assert.deepEqual(effects[0], { secret: "secret" });
  link.received({ type: "resumed", re: sent(effects, "resume").id, conversations: [] }, 0);
  assert.ok(!JSON.stringify(does()).includes("secret"), "other tabs are not told");
  link.closed(1006, 0);
  link.tick(60_000);
  assert.ok(
    does().some((effect) => effect.credentials),
    "the password may have changed meanwhile",
  );

  const later = scripted({ stay: true });
  later.link.start(0);
  later.link.credentials({ stay: { app: "main", user: "alice", secret: "secret" } }, 0);
  later.link.opened(0);
  const { id, stay } = sent(later.does(), "login");
  assert.equal(stay, undefined);
  later.link.received({ type: "error", re: id, name: "device_logged_out", retryable: false }, 0);
  const end = later.does();
  assert.ok(end.some((effect) => effect.secret === null));
  assert.equal(state(end).refusal.name, "device_logged_out");
});

test("a ticket and a second factor are sent once, and later connections use the secret", async () => {
  const stored = memoryStorage();
  const ways = [
    [{ ticket: "t", verifier: "v" }, { provider: { app: "main", user: "alice", ticket: "t", verifier: "v" } }],
    [{ password: "p", factor: { code: "123456" } }, { password: { app: "main", user: "alice", password: "p" } }],
  ];
  for (const [options, auth] of ways) {
    const login = new Login({ user: "alice", ...options }, new Kept(stored, "alice"));
    const { link, does, hello } = scripted();
    link.start(0);
    link.credentials(await login.credentials(), 0);
    link.opened(0);
    link.received({ type: "error", re: sent(does(), "login").id, name: "overloaded", retryable: true }, 0);
    link.tick(MINUTE_MS);
    link.opened(MINUTE_MS);
    const frame = sent(does(), "login");
    assert.deepEqual([frame.auth, frame.factor, frame.stay], [auth, options.factor, true]);
    link.received(hello(frame.id, { stay: "secret" }), MINUTE_MS);
    login.answered(does()[0].secret);
    assert.deepEqual(await login.credentials(), { stay: { app: "main", user: "alice", secret: "secret" } });
    assert.deepEqual(await stored.keys(""), [], "the user did not want to stay");
  }
});

test("without anything to log in with, the user has to enter a password", () => {
  const { link, does } = scripted({ stay: true });
  link.start(0);
  link.credentials(undefined, 0);
  assert.equal(state(does()).refusal.name, "password_needed");
});

test("a login that has reached its greatest age drops its secret and its password", async () => {
  for (const stay of [true, false]) {
    const login = new Login({ user: "alice", password: "p", stay }, new Kept(memoryStorage(), "alice"));
    const { link, does, hello } = scripted({ stay });
    link.start(0);
    link.credentials(await login.credentials(), 0);
    link.opened(0);
    link.received(hello(sent(does(), "login").id, stay && { stay: "secret" }), 0);
    const welcome = does();
    login.answered(welcome[0].secret);
    link.received({ type: "resumed", re: sent(welcome, "resume").id, conversations: [] }, 0);
    does();
    link.closed(4003, MINUTE_MS);
    const end = does();
    login.answered(end[0].secret);
    assert.deepEqual([state(end).refusal.name, link.wakeAt()], ["password_needed", Infinity]);
    assert.equal(await login.credentials(), undefined);
  }
});

test("names as many positions as a frame holds, the first ones", () => {
  const positions = Object.fromEntries(
    Array.from({ length: 2_000 }, (_, at) => [`p:alice:${at}-${"x".repeat(40)}`, at]),
  );
  const { link, does, hello } = scripted({ positions: () => positions });
  link.start(0);
  link.credentials({ token: "t" }, 0);
  link.opened(0);
  link.received(hello(sent(does(), "login").id), 0);
  const resume = sent(does(), "resume");
  const bytes = JSON.stringify(resume).length;
  assert.ok(bytes <= limits.frame_bytes && bytes > limits.frame_bytes - 2_000, `${bytes} bytes`);
  assert.equal(resume.have[0].seq, 0);
});

test("gives requests ids of their own, and no more at once than the service takes", () => {
  const { link, does, logIn } = scripted();
  logIn(0);
  for (let id = 1; id <= 100; id += 1) link.ask(id % 2 ? "odd" : "even", { id, type: "devices" }, 0);
  const frames = does();
  assert.equal(frames.length, limits.in_flight - 2);
  assert.equal(new Set(frames.map(({ id }) => id)).size, frames.length);
  link.received({ type: "done", re: frames[1].id }, 0);
  const after = does();
  assert.deepEqual(after[0], { answer: { type: "done", re: 2 }, tab: "even" });
  assert.equal(after.length, 2);
});

test("answers a frame that is too large itself, as the service would end the connection", () => {
  const { link, does, logIn } = scripted();
  logIn(0);
  link.ask("", { id: 3, type: "signal", to: { user: "bob" }, body: "é".repeat(40_000) }, 0);
  const [{ answer }] = does();
  assert.equal(answer.name, "frame_too_large");
  assert.equal(answer.re, 3);
});

test("a silent connection is asked, and given up without an answer", () => {
  const { link, does, logIn } = scripted();
  logIn(0);
  link.tick(link.wakeAt());
  const ping = sent(does(), "ping");
  link.received({ type: "pong", re: ping.id }, 20_100);
  link.tick(30_000);
  assert.deepEqual(does(), []);
  link.tick(link.wakeAt());
  sent(does(), "ping");
  link.tick(link.wakeAt());
  const end = does();
  assert.deepEqual(end.slice(0, 2), [{ shut: true }, { down: undefined }]);
  assert.equal(state(end).status, "recovering");
});

test("waits longer after each failure, tries the other addresses, and tries at once when woken", () => {
  const { link, does } = scripted({ urls: ["ws://one", "ws://two"], random: () => 0.999 });
  link.start(0);
  link.credentials({ token: "t" }, 0);
  let now = 0;
  const waits = [];
  const addresses = [];
  for (let attempt = 0; attempt < 16; attempt += 1) {
    addresses.push(does().find((effect) => effect.open).open);
    link.closed(1006, now);
    waits.push(link.wakeAt() - now);
    now = link.wakeAt();
    link.tick(now);
  }
  assert.deepEqual(addresses.slice(0, 3), ["ws://two", "ws://one", "ws://two"]);
  assert.ok(waits[0] <= 500 && waits[15] > 29_000 && waits[15] <= 30_000, waits.join());
  link.closed(1006, now);
  does();
  link.wake(now);
  assert.ok(wants(does(), "open"));
});

test("woken while online, it finds out whether the connection lives", () => {
  const { link, does, logIn } = scripted();
  logIn(0);
  link.wake(1_000);
  sent(does(), "ping");
  link.tick(link.wakeAt());
  assert.ok(link.wakeAt() <= 7_000);
  assert.equal(state(does()).status, "recovering");
});

test("after goaway it goes to another node when told, without waiting for the close", () => {
  const { link, does, logIn } = scripted({ urls: urlsOf(2), random: () => 0 });
  logIn(0);
  link.received({ type: "goaway", reconnect_after_ms: 700 }, 100);
  assert.equal(state(does()).retryAt, 800);
  link.tick(800);
  assert.ok(does().some(({ open }) => open === "ws://1"));
});

/** Lets the timer fire once, and returns the time. */
function pass(link) {
  const now = link.wakeAt();
  link.tick(now);
  return now;
}

for (const { addresses, silences, ...waits } of PATIENCE.cases) {
  test(`with ${addresses} addresses and after ${silences} silences, it waits as all clients do`, () => {
    const { link, does, hello } = scripted({ urls: urlsOf(addresses) });
    link.start(0);
    link.credentials({ token: "t" }, 0);
    let now = 0;
    for (let silence = 0; silence < silences; silence += 1) {
      pass(link);
      now = pass(link);
    }
    const open_ms = link.wakeAt() - now;
    link.opened(now);
    const login_ms = link.wakeAt() - now;
    link.received(hello(sent(does(), "login").id), now);
    link.received({ type: "resumed", re: sent(does(), "resume").id, conversations: [] }, now);
    const idle_ms = link.wakeAt() - now;
    link.ask("tab", { id: 1, type: "devices" }, now);
    const pingedAt = pass(link);
    sent(does(), "ping");
    // The request takes a millisecond on a slow link.
    const pong_ms = pass(link) - pingedAt - 1;
    assert.equal(state(does()).status, "recovering");
    assert.deepEqual({ answer_ms: pingedAt - now, pong_ms, open_ms, login_ms, idle_ms }, waits);
  });
}

test("further requests do not put off leaving a silent node, which is then tried last", () => {
  const { link, does, logIn } = scripted({ urls: urlsOf(3), random: () => 0 });
  logIn(0);
  for (let now = 0; now <= 4_100; now += 100) {
    link.ask("tab", { id: now, type: "devices" }, now);
    link.tick(now);
  }
  for (let step = 0; step < 5; step += 1) pass(link);
  const opened = does().flatMap(({ open }) => open ?? []);
  assert.deepEqual(opened, ["ws://1", "ws://2", "ws://0"]);
});

test("a slow request stays on a node that answers pings, and the pings slow down after it", () => {
  const { link, does, logIn } = scripted({ urls: urlsOf(3) });
  logIn(0);
  link.ask("tab", { id: 1, type: "devices" }, 0);
  const { id } = sent(does(), "devices");
  for (const now of [2_000, 4_000, 6_000, 8_000]) {
    assert.equal(pass(link), now);
    link.received({ type: "pong", re: sent(does(), "ping").id }, now);
  }
  link.received({ type: "devices", re: id }, 9_000);
  assert.equal(link.wakeAt(), 9_000 + 4_000);
});

test("a large request and a page of history get time to travel", () => {
  for (const [frame, seconds] of [
    [{ type: "send", body: "x".repeat(48_000) }, 7],
    [{ type: "history" }, 8],
  ]) {
    const { link, logIn } = scripted({ urls: urlsOf(3) });
    logIn(0);
    link.ask("tab", { id: 1, ...frame }, 0);
    pass(link);
    assert.equal(Math.floor(link.wakeAt() / 1_000), seconds);
  }
});

test("a page that stood still reads what has arrived before it gives up, but only once", () => {
  for (const isAlive of [true, false]) {
    const { link, does, logIn } = scripted({ urls: urlsOf(3) });
    logIn(0);
    link.ask("tab", { id: 1, type: "devices" }, 0);
    pass(link);
    link.tick(MINUTE_MS);
    if (isAlive) link.received({ type: "pong", re: sent(does(), "ping").id }, MINUTE_MS);
    link.tick(2 * MINUTE_MS);
    assert.equal(wants(does(), "shut"), !isAlive);
  }
});

test("longer waits last while they are needed", () => {
  for (const [pongMs, answerMs] of [
    [100, 2_000],
    [3_000, 4_000],
  ]) {
    const { link, does, logInAgain } = scripted({ urls: urlsOf(3) });
    link.start(0);
    link.credentials({ token: "t" }, 0);
    for (let step = 0; step < 3; step += 1) pass(link);
    logInAgain(link.wakeAt());
    // The first ping comes while the connection is still new.
    const pingedAt = pass(link);
    link.received({ type: "pong", re: sent(does(), "ping").id }, pingedAt);
    const now = pass(link) + pongMs;
    link.received({ type: "pong", re: sent(does(), "ping").id }, now);
    link.ask("tab", { id: 1, type: "devices" }, now);
    assert.equal(link.wakeAt() - now, answerMs);
  }
});

test("a login with a password is not hurried", () => {
  const { link } = scripted({ urls: urlsOf(3) });
  link.start(0);
  link.credentials({ password: { app: "main", user: "alice", password: "p" } }, 0);
  link.opened(0);
  assert.equal(link.wakeAt(), 15_000);
});

test("renews a token before it ends, on the same connection", () => {
  const { link, does, logIn } = scripted();
  logIn(0, { time_ms: 1_000_000, expires_ms: 1_000_000 + 10 * MINUTE_MS });
  for (let now = 0; now < 9 * MINUTE_MS; now = link.wakeAt()) {
    link.tick(now);
    const ping = does().find((effect) => effect.type === "ping");
    if (ping) link.received({ type: "pong", re: ping.id }, now);
  }
  link.tick(9 * MINUTE_MS);
  assert.ok(wants(does(), "credentials"));
  link.credentials({ token: "newer" }, 9 * MINUTE_MS);
  const refresh = sent(does(), "refresh");
  assert.equal(refresh.token, "newer");
  link.received({ type: "refreshed", re: refresh.id, expires_ms: 1_000_000 + 20 * MINUTE_MS }, 9 * MINUTE_MS);
  link.closed(1006, 10 * MINUTE_MS);
  does();
  link.tick(link.wakeAt());
  assert.ok(wants(does(), "open"), "the newer token is still good");
});

for (const [name, retryable] of /** @type {const} */ ([
  ["token_expired", false],
  ["login_revoked", false],
  ["token_not_yet_valid", true],
])) {
  test(`an old token that is refused with ${name} is replaced by a new one`, () => {
    const { link, does, logIn, logInAgain } = scripted();
    logIn(0);
    link.closed(1006, 1_000);
    does();
    link.tick(link.wakeAt());
    link.opened(2_000);
    link.received({ type: "error", re: sent(does(), "login").id, name, retryable, message: "no" }, 2_000);
    assert.equal(state(does()).status, "recovering");
    link.tick(link.wakeAt());
    assert.ok(wants(does(), "credentials"));
    link.credentials({ token: "newer" }, 3_000);
    assert.equal(state(logInAgain(3_000)).status, "online");
  });
}

test("a refused new token, and closes that say so, are the end", () => {
  for (const [code, name] of [
    [4500, "connection_refused"],
    [4504, "session_ended"],
    [4505, "logged_in_elsewhere"],
    [1007, "connection_refused"],
  ]) {
    const { link, does, logIn } = scripted();
    logIn(0);
    link.closed(code, 0);
    const end = does();
    assert.equal(end.find((effect) => "down" in effect).down.name, name);
    assert.equal(state(end).status, "closed");
    assert.equal(link.wakeAt(), Infinity);
  }
  const { link, does } = scripted();
  link.start(0);
  link.credentials({ token: "t" }, 0);
  link.opened(0);
  link.received({ type: "error", re: sent(does(), "login").id, name: "bad_credentials", retryable: false }, 0);
  assert.equal(state(does()).refusal.name, "bad_credentials");
});

test("closes below 4500, and those after an error that passes, are not", () => {
  for (const code of [1001, 1002, 1006, 4000, 4001, 4002, 4003, 4008, 4009]) {
    const { link, does, logIn } = scripted();
    logIn(0);
    link.closed(code, 0);
    assert.equal(state(does()).status, "recovering", String(code));
  }
  const { link, does } = scripted();
  link.start(0);
  link.credentials({ token: "t" }, 0);
  link.opened(0);
  link.received({ type: "error", name: "login_timeout", retryable: true, message: "no login within 5 s" }, 5_000);
  link.closed(4502, 5_000);
  assert.equal(state(does()).status, "recovering");
});

test("proves its work if it is asked to", () => {
  const { link, does, hello } = scripted();
  link.start(0);
  link.credentials({ token: "t" }, 0);
  link.opened(0);
  const challenge = { nonce: "n", bits: 18 };
  link.received({ type: "error", re: sent(does(), "login").id, name: "challenge_required", challenge }, 0);
  assert.deepEqual(does(), [{ prove: challenge }]);
  link.proved("57473", 100);
  const login = sent(does(), "login");
  assert.equal(login.proof, "57473");
  link.received(hello(login.id), 200);
  sent(does(), "resume");
});

test("names the user of a token that is another's", () => {
  const { link, does, hello } = scripted();
  link.start(0);
  link.credentials({ token: "t" }, 0);
  link.opened(0);
  link.received(hello(sent(does(), "login").id, { user: "bob" }), 0);
  const { refusal } = state(does());
  assert.equal(refusal.name, "wrong_user");
  assert.match(refusal.message, /"bob".*"alice"/);
});

test("tells a tab that joins what comes next in each conversation", () => {
  const { link, logIn } = scripted();
  assert.equal(link.present(), undefined);
  logIn(0, {}, [
    { conversation: "p:alice:bob", live_after: 3, head: 9 },
    { conversation: "g:1", live_after: 1, head: 1, gone: true },
  ]);
  link.received({ type: "event", conversation: "p:alice:bob", seq: 4 }, 0);
  link.received({ type: "conversation_added", conversation: "g:2", live_after: 0 }, 0);
  link.received({ type: "event", conversation: "g:2", seq: 1 }, 0);
  assert.deepEqual(link.present().resumed.conversations, [
    { conversation: "p:alice:bob", live_after: 4, head: 9 },
    { conversation: "g:2", live_after: 1, head: 1 },
  ]);
});

/** Runs an idle connection for a minute, and returns the types of its requests. */
function idleMinute({ link, does }, from) {
  const types = [];
  for (let now = link.wakeAt(); now <= from + MINUTE_MS; now = link.wakeAt()) {
    link.tick(now);
    for (let frames = does(); frames.length; frames = does()) {
      for (const { type, id } of frames.filter((frame) => frame.type)) {
        types.push(type);
        link.received({ type: type === "ping" ? "pong" : "done", re: id }, now);
      }
    }
  }
  return types;
}

test("a hidden connection pings three times a minute, and at once when it is shown", () => {
  let isHidden = false;
  const script = scripted({ urls: urlsOf(3), isHidden: () => isHidden });
  script.logIn(0);
  assert.deepEqual(idleMinute(script, 0), Array(15).fill("ping"));
  isHidden = true;
  assert.ok(idleMinute(script, MINUTE_MS).includes("set_visible"));
  assert.deepEqual(idleMinute(script, 2 * MINUTE_MS), Array(3).fill("ping"));
  isHidden = false;
  script.link.wake(3 * MINUTE_MS);
  const effects = script.does();
  assert.ok(sent(effects, "ping") && sent(effects, "set_visible").visible);
});

test("a hidden connection with a call pings as a visible one does", () => {
  const script = scripted({ urls: urlsOf(3), isHidden: () => true });
  script.link.received({ type: "done", re: sent(script.logIn(0), "set_visible").id }, 0);
  script.link.ask("tab", { type: "renew_call", id: 1 }, 0);
  script.link.received({ type: "done", re: sent(script.does(), "renew_call").id }, 0);
  assert.equal(idleMinute(script, 0).length, 15);
});

test("the ack of a read tells all tabs the position", () => {
  const { link, does, logIn } = scripted();
  logIn(0);
  link.ask("tab", { type: "read", id: 1, conversation: "p:alice:bob", seq: 7 }, 0);
  link.received({ type: "ack", re: sent(does(), "read").id, conversation: "p:alice:bob", seq: 7 }, 0);
  assert.deepEqual(does()[0], { frame: { type: "read_moved", conversation: "p:alice:bob", user: "alice", seq: 7 } });
});
