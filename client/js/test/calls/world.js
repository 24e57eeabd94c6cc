// Tabs with the real core of calls, on a simulated clock. The service and WebRTC are models.
import assert from "node:assert/strict";
import { CallCore } from "../../src/calls/core.js";
import { conversationId } from "../../src/core/ids.js";
import { numbers } from "../core/numbers.js";

const refusal = (name) => ({ error: { name } });

class Tab {
  online = true;
  connection = 0;
  /** Those that this connection has named. */
  seats = new Set();
  /** Events that it has not got yet. */
  events = [];
  hasMicrophone = true;

  constructor(world, user) {
    Object.assign(this, { world, user, core: new CallCore(user, () => `seat ${++world.ids}`) });
  }

  get call() {
    return this.core.shown();
  }

  act(input) {
    const { core, world } = this;
    if (this.isDead) return;
    core.now = world.now;
    input?.(core);
    for (let effects = core.effects(); effects.length; effects = core.effects()) {
      for (const effect of effects) {
        if (effect.ask) this.#ask(effect);
        else if (effect.capture) this.#capture(effect.capture);
        else if (effect.step) this.#step(effect);
        else this.media = undefined;
      }
    }
    assert.equal(Boolean(this.media), !/^(ringing|ended)$/.test(this.call?.phase ?? "ended"), "the microphone is on");
  }

  tell(news, { seat } = this.media ?? {}) {
    if (seat) this.world.after(0, () => this.act((core) => core.media(seat, news)));
  }

  #capture(seat) {
    assert.equal(this.media, undefined);
    this.media = { seat, round: 0 };
    const news = this.hasMicrophone ? { captured: true } : { failed: { name: "microphone_refused" } };
    this.world.soon(() => this.tell(news, { seat }));
  }

  /** A round connects once both sides have its description and its candidate, in this order and once each. */
  #step({ step: { type, sdp, candidate }, configuration }) {
    const { media, world } = this;
    const call = world.calls.find(({ leases }) => media.seat in leases);
    assert.ok(call?.record.seat, "only the seats of an answered call have a peer connection");
    assert.equal(configuration.iceTransportPolicy, "relay");
    if (type === "candidate") {
      assert.equal(candidate, media.described);
      assert.notEqual(candidate, media.reached);
      media.reached = candidate;
      const ready = world.tabs.filter((tab) => tab.media?.seat in call.leases && tab.media.reached === candidate);
      if (ready.length === 2 && world.hasRoute) for (const tab of ready) tab.tell({ state: "connected" });
      return;
    }
    if (type !== "answer") {
      const round = `${++media.round}`;
      this.tell({ signal: { type: type === "offer" ? "answer" : "offer", sdp: round.padEnd(9_000) } });
      this.tell({ signal: { type: "candidate", candidate: round } });
    }
    if (!sdp) return;
    media.described = sdp.trim();
    assert.equal(Number(media.described), media.round);
  }

  #ask({ ask, done }) {
    const { world, connection, online } = this;
    world.soon(() => {
      const isServed = online && world.now >= world.leaderAt && !world.loses();
      if (isServed && connection === this.connection) this.seats.add(ask.seat ?? ask.client_msg_id);
      const result = isServed ? world.serve(this.user, ask) : refusal(online ? "unavailable" : "offline");
      world.soon(() => {
        const { error } = connection !== this.connection || world.loses() ? refusal("outcome_unknown") : result;
        this.act(() => done(error ? undefined : result, error));
      });
    });
  }

  hear() {
    while (this.online && !this.isDead && this.events.length) this.act((core) => core.frame(this.events.shift()));
  }

  /** The client may skip the events of an absence. */
  cut(ms, skips) {
    if (!this.online) return;
    Object.assign(this, { online: false, connection: this.connection + 1, seats: new Set() });
    this.world.after(ms, () => {
      this.online = true;
      if (skips) this.events = [];
      this.act((core) => core.frame({ type: "hello", epoch: 1 }));
      this.hear();
    });
  }
}

export class World {
  now = 1_000_000;
  ids = 0;
  calls = [];
  /** The share of requests, answers and signals that are lost. */
  loss = 0;
  /** Until then the service has no leader. */
  leaderAt = 0;
  hasRoute = true;
  #timers = [];

  constructor(seed, users) {
    this.random = numbers(seed);
    this.tabs = users.map((user) => new Tab(this, user));
  }

  loses = () => this.random() < this.loss;
  after = (ms, action) => this.#timers.push({ at: this.now + ms, action });
  soon = (action) => this.after(1 + Math.floor(this.random() ** 3 * 300), action);

  run(ms) {
    const end = this.now + ms;
    for (;;) {
      const wakes = this.tabs
        .filter((tab) => !tab.isDead)
        .map((tab) => ({ at: tab.core.wakeAt, action: () => tab.act() }));
      const next = [...this.#timers, ...wakes].reduce((a, b) => (b.at < a.at ? b : a), { at: end });
      this.now = next.at;
      if (!next.action) return;
      this.#timers = this.#timers.filter((timer) => timer !== next);
      next.action();
    }
  }

  open = () => this.calls.filter(({ record }) => record.state !== "ended");

  serve(user, frame) {
    const { type, seq, seat } = frame;
    if (type === "start_call") return this.#start(user, frame);
    if (type === "calls")
      return {
        calls: this.open()
          .filter(({ users }) => users.includes(user))
          .map(messageOf),
      };
    const call = this.calls[seq - 1];
    const isRinging = call.record.state === "ringing";
    if (call.record.state === "ended") return /^(end|decline)/.test(type) ? {} : refusal("call_ended");
    if (type === "call_servers") return { servers: [], until_ms: this.now + 3_600_000 };
    if (type === "end_call") {
      assert.ok(!this.tabs.some((tab) => tab.user === user && tab.media?.seat in call.leases), "it is another tab's");
      return this.#end(call, isRinging ? "cancelled" : frame.lost ? "lost" : "completed");
    }
    if (type === "decline_call" && isRinging) return this.#end(call, frame.busy ? "busy" : "declined");
    if (type === "answer_call" && isRinging) {
      for (const one of [call.callerSeat, seat]) this.#renew(call, one);
      return this.#change(call, { state: "active", seat, answered_ms: this.now });
    }
    if (!(seat in call.leases)) return refusal("call_taken");
    if (type === "renew_call") this.#renew(call, seat);
    if (type === "call_signal") this.#pass(frame, seat === call.callerSeat ? call.record.seat : call.callerSeat);
    return {};
  }

  #start(from, { user, client_msg_id: callerSeat, video }) {
    const repeated = this.calls.find((call) => call.callerSeat === callerSeat);
    if (repeated) return { seq: repeated.seq };
    const conversation = conversationId(from, { user });
    if (this.open().some((call) => call.conversation === conversation)) return refusal("call_in_progress");
    const record = { state: "ringing", video, relay_only: true, started_ms: this.now };
    const call = { conversation, users: [from, user], callerSeat, record, leases: { [callerSeat]: 0 } };
    call.seq = this.calls.push(call);
    this.#publish(call, messageOf(call));
    this.after(45_000, () => call.record.state === "ringing" && this.#end(call, "missed"));
    return { seq: call.seq };
  }

  #renew(call, seat) {
    const { now } = this;
    call.leases[seat] = now;
    this.after(150_000, () => call.leases[seat] === now && call.record.state === "active" && this.#end(call, "lost"));
  }

  #pass(frame, seat) {
    assert.ok(JSON.stringify(frame.body).length <= 16_384);
    this.soon(() => this.tabs.find((tab) => tab.seats.has(seat))?.act((core) => core.frame({ ...frame, seat })));
  }

  #end = (call, reason) => this.#change(call, { state: "ended", reason });

  #change(call, changes) {
    call.record = { ...call.record, ...changes };
    this.#publish(call, { conversation: call.conversation, target: call.seq, call: call.record });
    return {};
  }

  #publish({ users }, event) {
    for (const tab of this.tabs.filter(({ user }) => users.includes(user))) {
      tab.events.push(event);
      this.soon(() => tab.hear());
    }
  }
}

function messageOf({ conversation, seq, users, callerSeat, record }) {
  return { conversation, seq, from: users[0], client_msg_id: callerSeat, call: record };
}
