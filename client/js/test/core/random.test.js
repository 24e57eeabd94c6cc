// Whatever happens on the way, the store and the service end with the same.

import assert from "node:assert/strict";
import { test } from "node:test";
import { addConnectionCode } from "../../src/core/connected.js";
import { addLateCode } from "../../src/core/extras.js";
import * as reading from "../../src/core/reading.js";
import { Store } from "../../src/core/store.js";
import * as writing from "../../src/core/writing.js";
import { isFullSize } from "../node.js";
import { numbers } from "./numbers.js";
import { Service } from "./service.js";

const USER = "alice";
const PLACES = ["p:alice:bob", "p:alice:carol", "p:alice:dave", "g:1", "g:2", "g:3"];

class World {
  constructor(seed, everyEvent) {
    this.random = numbers(seed);
    this.service = new Service(USER);
    let ids = 0;
    const makeId = () => `id-${++ids}`;
    this.store = new Store({ user: USER, makeId, random: this.random, positions: everyEvent ? {} : undefined });
    addConnectionCode(this.store);
    addLateCode(this.store);
    this.now = 1;
    this.online = false;
    /** Answers on their way to the store, each behind those before it. */
    this.wire = [];
    this.sent = new Map();
    this.results = new Map();
    this.events = new Map();
    this.failing = true;
    // Some are long enough for a page to end before the newest message.
    for (let count = 0; count < (seed % 3 ? 0 : 150); count++) this.hear(PLACES[0], "bob");
  }

  pick(values) {
    return values[Math.floor(this.random() * values.length)];
  }

  /** Carries out what the store wants; each request may be refused, or be carried out and not answered. */
  effects() {
    for (const effect of this.store.effects()) {
      if (effect.ask && this.online) this.ask(effect.ask);
      if (effect.settle) this.settled(effect);
      if (effect.emit === "event") this.event(effect.value);
    }
  }

  ask({ id, ...frame }) {
    if (this.failing && this.random() < 0.1) {
      const effect = this.pick(["none", "unknown"]);
      if (effect === "unknown") this.service.answer(structuredClone(frame));
      this.deliver();
      this.wire.push({ type: "error", re: id, code: 1503, name: "outcome_unknown", retryable: true, effect });
      return;
    }
    const answer = this.service.answer(structuredClone(frame));
    // An event may overtake the answer, and the other way around.
    if (this.random() < 0.5) this.deliver();
    this.wire.push({ ...answer, re: id });
  }

  deliver() {
    this.wire.push(...structuredClone(this.service.told.splice(0)));
  }

  settled({ settle, value, error }) {
    assert.ok(!this.results.has(settle), `${settle} is settled once`);
    this.results.set(settle, error ?? value);
  }

  event({ conversation, seq }) {
    const seen = this.events.get(conversation) ?? [];
    this.events.set(conversation, [...seen, seq]);
  }

  connect() {
    const resumed = this.service.resume(structuredClone(this.store.getPositions(1, this.now)));
    this.online = true;
    this.store.up({ epoch: 1, limits: { in_flight: 3, history_page: 7 } }, structuredClone(resumed), this.now);
  }

  cut() {
    this.online = false;
    this.wire = [];
    this.service.cut();
    this.store.down(undefined, this.now);
    // Sometimes for long: then not all that was missed is asked for.
    if (this.random() < 0.2) this.now += 700_000;
  }

  step() {
    this.now += Math.floor(this.random() * 400);
    this.store.now = this.now;
    const place = this.pick(PLACES);
    const other = this.pick(["bob", "carol"]);
    const chance = this.random();
    if (chance < 0.04) this.online ? this.cut() : this.connect();
    else if (chance < 0.2) this.say(place);
    else if (chance < 0.4) this.hear(place, other);
    else if (chance < 0.45) this.store.open(place);
    else if (chance < 0.48 && this.store.conversation(place).timeline?.viewers) this.store.unopen(place);
    else if (chance < 0.52) reading.markRead(this.store, place);
    else if (chance < 0.55) reading.loadEarlier(this.store, place);
    else if (chance < 0.57) reading.loadMoreConversations(this.store);
    else if (chance < 0.62) this.touch(place);
    else if (chance < 0.67) this.wander(place);
    else this.receive();
    this.store.tick(this.now);
    this.effects();
  }

  say(place) {
    const text = `${this.sent.size}`;
    this.sent.set(text, { place, id: writing.send(this.store, place, text) });
  }

  /** Somebody else does something, perhaps to an earlier message. */
  hear(place, by) {
    const messages = (this.service.conversations.get(place)?.events ?? []).filter(({ event }) => event === "message");
    const target = this.pick(messages)?.seq;
    const body = { kind: "text", text: `${by} ${this.random()}` };
    const mentions = this.random() < 0.2 ? { users: [USER], all: false } : undefined;
    const said = { event: "message", from: by, client_msg_id: `${this.random()}`, body, mentions };
    const change = this.pick([
      { event: "edited", target, by, body },
      { event: "recalled", target, by },
      { event: "reacted", target, by, reaction: this.pick(["+", "-"]), on: true },
      { event: "pinned", target, by },
      { event: "expired", target },
    ]);
    // A reaction twice is no event.
    const twice = target && change.event === "reacted" && this.reacted(place, change);
    this.service.happen(place, target && !twice && this.random() < 0.4 ? change : said);
  }

  reacted(place, { target, by, reaction }) {
    const conversation = this.service.conversations.get(place);
    const { reactions = [], recalled } = this.service.shown(conversation, conversation.events[target - 1]);
    return recalled || reactions.some((one) => one.reaction === reaction && one.users.includes(by));
  }

  /** The user does something to a message that is shown. */
  touch(place) {
    const message = this.pick(this.store.getMessages(place).items.filter(({ type, seq }) => type === "message" && seq));
    if (!message) return;
    if (this.random() < 0.5) writing.edit(this.store, place, message.seq, "edited");
    else writing.pin(this.store, place, message.seq, this.random() < 0.5);
  }

  /** The user reads elsewhere than at the end. */
  wander(place) {
    const seq = this.pick(this.service.conversations.get(place)?.events ?? [])?.seq;
    if (!seq) return;
    this.pick([
      () => reading.loadAround(this.store, place, seq),
      () => this.store.open(place, { at: "unread" }),
      () => reading.loadLater(this.store, place),
      () => reading.loadMessage(this.store, place, seq),
      () => reading.markRead(this.store, place, seq),
    ])();
  }

  /** Page by page to the end of every conversation. */
  readOn() {
    for (const place of PLACES) {
      while (this.store.getMessages(place).hasLater) {
        reading.loadLater(this.store, place);
        this.rest();
      }
    }
  }

  receive() {
    if (!this.online) return;
    this.deliver();
    for (const frame of this.wire.splice(0, 1 + Math.floor(this.random() * 8))) this.store.frame(frame, this.now);
  }

  /** No more faults: everything comes to rest. */
  rest() {
    this.failing = false;
    if (!this.online) this.connect();
    for (let quiet = 0, turns = 0; quiet < 3; turns++) {
      assert.ok(turns < 2_000, "it comes to rest");
      this.effects();
      const { length } = this.wire;
      this.receive();
      this.now = Math.max(this.now + 1, Math.min(this.store.wakeAt(), this.now + 60_000));
      this.store.tick(this.now);
      quiet = length || this.wire.length || this.service.told.length ? 0 : quiet + 1;
    }
    this.effects();
  }

  /** Nothing is lost, nothing twice, and there is one order. */
  checkSent() {
    for (const place of PLACES) {
      const { events = [] } = this.service.conversations.get(place) ?? {};
      const there = events.filter(({ from }) => from === USER).map(({ body }) => body.text);
      const said = [...this.sent].filter(([, sent]) => sent.place === place).map(([text]) => text);
      assert.deepEqual(there, said, place);
    }
    for (const { id } of this.sent.values()) assert.equal(this.results.get(id)?.status, "acked");
  }

  checkShown() {
    for (const place of PLACES) {
      const conversation = this.service.conversations.get(place);
      const { timeline } = this.store.conversation(place);
      if (!conversation || !timeline?.viewers) continue;
      const { items, loading, hasEarlier } = this.store.getMessages(place);
      assert.equal(loading, false);
      const all = conversation.events.map((event) => this.service.shown(conversation, event));
      const there = all.filter(({ event, recalled }) => event === "message" && !recalled?.expired);
      const texts = there.map(({ seq, body, pinned, reactions = [] }) => [
        seq,
        body?.text ?? "",
        Boolean(pinned),
        reactions.length,
      ]);
      const here = items.map(({ seq, text, pinned, reactions }) => [seq, text, pinned, reactions.length]);
      assert.deepEqual(here, hasEarlier ? texts.slice(-here.length) : texts, place);
      for (const [seq, ...now] of texts) {
        const quoted = this.store.getMessage(place, seq);
        if (quoted) assert.deepEqual([quoted.text, quoted.pinned, quoted.reactions.length], now, `${place} ${seq}`);
      }
      assert.ok(here.length >= Math.min(20, texts.length), "a screen is full");
    }
  }

  checkList() {
    const shown = ({ id, unread, mentions, head, activeAt, lastMessage }) => ({
      id,
      unread,
      mentions,
      head,
      activeAt,
      last: lastMessage?.text,
    });
    const { items, hasMore } = this.store.getConversations();
    const all = this.service.recent().map((item) => ({
      ...item,
      id: item.conversation,
      activeAt: item.active_ms,
      lastMessage: item.last_message?.body,
    }));
    assert.deepEqual(items.map(shown), (hasMore ? all.slice(0, items.length) : all).map(shown));
    const { unread, mentions, conversations } = this.service.answer({ type: "unread_total" });
    assert.deepEqual(this.store.getUnread(), { messages: unread, mentions, conversations });
  }

  checkEvents() {
    for (const [place, { events }] of this.service.conversations) {
      const seen = this.events.get(place) ?? [];
      const first = events.length - seen.length + 1;
      assert.deepEqual(
        seen,
        events.slice(first - 1).map(({ seq }) => seq),
        `each event of ${place} once, in order`,
      );
    }
  }
}

const seeds = process.env.SEEDS
  ? process.env.SEEDS.split(",").map(Number)
  : Array.from({ length: isFullSize ? 60 : 15 }, (_, seed) => seed);

for (const everyEvent of [true, false]) {
  test(`the store agrees with the service after any faults, ${everyEvent ? "with" : "without"} every event`, () => {
    for (const seed of seeds) {
      const world = new World(seed, everyEvent);
      try {
        for (let step = 0; step < 400; step++) world.step();
        world.rest();
        world.readOn();
        world.checkSent();
        if (everyEvent) world.checkEvents();
        world.checkShown();
        world.checkList();
      } catch (error) {
        error.message = `seed ${seed}: ${error.message}`;
        throw error;
      }
    }
  });
}
