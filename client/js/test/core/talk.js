import { addConnectionCode } from "../../src/core/connected.js";
import { forgetErased } from "../../src/core/erased.js";
import { addLateCode } from "../../src/core/extras.js";
import { Store } from "../../src/core/store.js";

/** A store, and what the node would hear of it. */
export class Talk {
  constructor(options = {}) {
    let ids = 0;
    this.store = new Store({ user: "alice", makeId: () => `id-${++ids}`, random: () => 0.5, ...options });
    addConnectionCode(this.store);
    forgetErased(this.store);
    addLateCode(this.store);
    this.now = 1_000;
    this.store.now = this.now;
    this.effects = [];
  }

  /** Everything of one kind that the store wanted since the last time. */
  take(kind, isWanted = () => true) {
    this.effects.push(...this.store.effects());
    const taken = this.effects.filter((effect) => kind in effect && isWanted(effect[kind]));
    this.effects = this.effects.filter((effect) => !taken.includes(effect));
    return taken.map((effect) => (kind === "settle" ? effect : effect[kind]));
  }

  asked(type) {
    return this.take("ask", (frame) => frame.type === type);
  }

  /** What the listeners of `on(name)` hear. */
  heard(name) {
    this.effects.push(...this.store.effects());
    const heard = this.effects.filter((effect) => effect.emit === name);
    this.effects = this.effects.filter((effect) => !heard.includes(effect));
    return heard.map(({ value }) => value);
  }

  up(conversations = [], session = {}) {
    this.store.up({ epoch: 1, limits: { in_flight: 64 }, ...session }, { type: "resumed", conversations }, this.now);
  }

  say(frame) {
    this.store.frame(frame, this.now);
  }

  answer({ id }, frame) {
    this.say({ re: id, ...frame });
  }

  refuse(request, name, more = {}) {
    this.answer(request, { type: "error", code: 1, name, message: name, retryable: false, effect: "none", ...more });
  }

  later(ms) {
    this.now += ms;
    this.store.tick(this.now);
  }
}

export const BOB = "p:alice:bob";

export function message(seq, text, more = {}) {
  const said = { event: "message", from: "bob", client_msg_id: `b-${seq}`, body: { kind: "text", text } };
  return { type: "event", conversation: BOB, seq, time_ms: 10_000 + seq, ...said, ...more };
}

/** A change of a message. */
export function change(seq, event, target, more = {}) {
  return { type: "event", conversation: BOB, seq, time_ms: 10_000 + seq, event, target, by: "bob", ...more };
}

/** A conversation in the answer to `resume`, with its line of the list. */
export function line(conversation, head, more = {}) {
  const item = {
    conversation,
    name: "",
    active_ms: head,
    unread: 0,
    head,
    read: head,
    role: "member",
    members: 2,
    ...more,
  };
  return { conversation, live_after: head, head, item };
}
