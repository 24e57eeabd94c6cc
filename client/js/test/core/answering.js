import { setImmediate as turn } from "node:timers/promises";
import { BOB, line, Talk } from "./talk.js";

/** A client for what is built on one: a real store, whose requests the test answers. */
export function answering() {
  const talk = new Talk();
  const { store } = talk;
  const listeners = new Set();
  const handlers = new Set();
  const promises = new Map();
  let connection = { status: "online" };
  const added = (set, one) => set.add(one) && (() => set.delete(one));
  talk.up([line(BOB, 100)]);

  /** Carries out what the store wants, and what follows from it. */
  async function settle() {
    for (const { settle: id, value, error } of talk.take("settle"))
      promises.get(id)?.[error ? "reject" : "resolve"](error ?? value);
    for (const name of ["outdated", "later"])
      for (const value of talk.heard(name)) for (const one of handlers) if (one.name === name) one.handler(value);
    for (const listener of [...listeners]) listener();
    await turn();
  }

  return {
    talk,
    settle,
    client: {
      user: "alice",
      request: (frame) => new Promise((resolve, reject) => promises.set(store.request(frame), { resolve, reject })),
      subscribe: (listener) => added(listeners, listener),
      on: (name, handler) => added(handlers, { name, handler }),
      getConnection: () => connection,
      getServiceTime: () => Date.now(),
      getConversation: (target) => store.getConversation(target),
      conversationId: (target) => store.conversationId(target),
      search: () => [],
      supports: () => true,
    },
    async setStatus(status) {
      connection = { status };
      await settle();
    },
    /** The requests of this type since the last call. */
    async asked(type) {
      await settle();
      return talk.asked(type);
    },
    /** Answers the one request of this type, and returns it. A text is the name of an error. */
    async answer(type, answer) {
      const [request, ...others] = await this.asked(type);
      if (!request || others.length) throw new Error(`not exactly one request ${type}`);
      if (typeof answer === "string") talk.refuse(request, answer);
      else talk.answer(request, answer);
      await settle();
      return request;
    },
  };
}
