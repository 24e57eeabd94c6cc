// Which transport the client chooses, on a false network and with a false clock.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Connector } from "../../src/connector.js";
import "../../src/polling/fallback.js";

const ANSWERS = {
  login: { type: "hello", user: "alice", time_ms: 0, limits: { in_flight: 64, frame_bytes: 65_536 } },
  resume: { type: "resumed", conversations: [] },
  ping: { type: "pong" },
};

/** Returns what advances it. The mock timers of Node 20 lose other timers when one is cleared after it has fired. */
function falseClock(t) {
  const timers = new Set();
  let now = 0;
  t.mock.method(Date, "now", () => now);
  t.mock.method(globalThis, "clearTimeout", (timer) => timers.delete(timer));
  t.mock.method(globalThis, "setTimeout", (run, ms) => {
    const timer = { run, at: now + ms };
    timers.add(timer);
    return timer;
  });
  return (ms) => {
    now += ms;
    for (const timer of timers) if (timer.at <= now && timers.delete(timer)) timer.run();
  };
}

/** `sockets` are `passed`, `refused`, `ignored` or `muted`. `logins` gets the transport of each login. */
function start(t, conditions, options) {
  const tick = falseClock(t);
  const network = { sockets: "passed", handshakeMs: 10, hasHttp: true, statuses: [], logins: [], ...conditions };
  const answer = (text, transport) => {
    const { id, type } = JSON.parse(text);
    if (type === "login") network.logins.push(transport);
    return ANSWERS[type] ? [{ ...ANSWERS[type], re: id }] : [];
  };
  class WebSocket {
    readyState = 0;
    fate = network.sockets;
    constructor() {
      setTimeout(() => {
        if (this.fate === "refused") this.close();
        if (this.fate === "ignored" || this.readyState) return;
        this.readyState = 1;
        this.onopen();
      }, network.handshakeMs);
    }
    send(text) {
      if (this.fate === "muted") return;
      for (const frame of answer(text, "socket")) queueMicrotask(() => this.onmessage({ data: JSON.stringify(frame) }));
    }
    close() {
      if (this.readyState !== 3) queueMicrotask(() => this.onclose({ code: 1006 }));
      this.readyState = 3;
    }
  }
  const frames = [];
  let wake = () => {};
  const { fetch } = globalThis;
  globalThis.fetch = async (url, { headers, body }) => {
    const response = (status, value) => ({ status, text: async () => JSON.stringify(value) });
    if (network.isSilent) await new Promise(() => {});
    if (!network.hasHttp) throw new TypeError("fetch failed");
    if (url.endsWith("open")) return response(200, network.refusal ?? { connection: "1.a" });
    if (network.statuses.length) return response(network.statuses.pop(), {});
    if (url.endsWith("receive")) {
      if (!frames.length)
        await new Promise((resolve) => {
          wake = resolve;
        });
      return response(200, { first: Number(headers["campanile-first"]), frames: frames.splice(0) });
    }
    if (body) frames.push(...body.split("\n").flatMap((text) => answer(text, "polling")));
    wake();
    return response(204);
  };
  const link = {
    urls: ["ws://127.0.0.1/v1/connect"],
    user: "alice",
    random: () => 0.5,
    positions: () => ({}),
    since() {},
  };
  const shell = { WebSocket, longPolling: true, getCredentials: async () => ({ token: "t" }), answered() {} };
  const statuses = [];
  const connector = new Connector(
    { ...link, ...shell, ...options },
    ({ state }) => state && statuses.push(state.status),
  );
  t.after(() => {
    connector.drop();
    globalThis.fetch = fetch;
  });
  connector.start();
  /** Returns the logins until then. */
  async function pass(ms) {
    for (let passed = 0; passed < ms; passed += 100) {
      await new Promise(setImmediate);
      tick(100);
    }
    return network.logins;
  }
  return { network, connector, pass, statuses };
}

for (const [sockets, withinMs] of Object.entries({ refused: 500, ignored: 3_500, muted: 16_000 })) {
  test(`it polls while sockets are ${sockets}, and returns to them within ten minutes`, async (t) => {
    const { network, pass } = start(t, { sockets });
    assert.deepEqual(await pass(withinMs), ["polling"]);
    assert.deepEqual(await pass(700_000), ["polling"]);
    network.sockets = "passed";
    assert.deepEqual(await pass(600_000), ["polling", "socket"]);
  });
}

for (const sockets of ["ignored", "muted"]) {
  test(`it polls while sockets are ${sockets}, although it leaves each of several addresses early`, async (t) => {
    const urls = ["ws://127.0.0.1:1/v1/connect", "ws://127.0.0.1:2/v1/connect"];
    assert.deepEqual(await start(t, { sockets }, { urls }).pass(8_000), ["polling"]);
  });
}

test("it leaves a node that falls silent while it polls", async (t) => {
  const urls = ["ws://127.0.0.1:1/v1/connect", "ws://127.0.0.1:2/v1/connect"];
  const { network, connector, pass } = start(t, { sockets: "refused" }, { urls });
  await pass(500);
  network.isSilent = true;
  connector.ask("tab", { id: 1, type: "devices" });
  await pass(4_200);
  assert.equal(connector.state.status, "recovering");
});

test("a node that was down does not make it poll", async (t) => {
  const { network, pass } = start(t, { sockets: "refused", hasHttp: false });
  await pass(60_000);
  Object.assign(network, { sockets: "passed", hasHttp: true });
  assert.deepEqual(await pass(30_000), ["socket"]);
});

test("if the node came back just after the socket failed, it polls for a second", async (t) => {
  const { network, pass } = start(t, { sockets: "refused" });
  await pass(500);
  network.sockets = "passed";
  assert.deepEqual(await pass(2_000), ["polling", "socket"]);
});

test("after a long outage, the return to a socket has no pause and is no lost connection", async (t) => {
  const { network, connector, pass, statuses } = start(t, { sockets: "refused", hasHttp: false });
  await pass(120_000);
  network.hasHttp = true;
  connector.wake();
  assert.deepEqual(await pass(500), ["polling"]);
  network.sockets = "passed";
  assert.deepEqual(await pass(2_000), ["polling", "socket"]);
  assert.deepEqual(statuses.slice(statuses.indexOf("online")), ["online", "connecting", "online"]);
});

test("it cuts no request to return to a socket", async (t) => {
  const { network, connector, pass } = start(t, { sockets: "refused" });
  await pass(500);
  connector.ask("tab", { id: 1, type: "devices" });
  network.sockets = "passed";
  assert.deepEqual(await pass(5_000), ["polling"]);
});

test("it settles on a slow socket", async (t) => {
  assert.deepEqual(await start(t, { handshakeMs: 5_000 }).pass(120_000), ["polling", "socket"]);
});

test("it remembers that sockets are blocked, and passes over dead and drained nodes", async (t) => {
  const { network, connector, pass } = start(t, { sockets: "ignored", statuses: [502, 503, 502] });
  assert.deepEqual(await pass(3_500), ["polling"]);
  network.statuses.push(500);
  connector.wake();
  assert.deepEqual(await pass(1_000), ["polling", "polling"]);
});

test("a refusal ends it with the node's reason", async (t) => {
  const refusal = { name: "forbidden", message: "not this origin", retryable: false, close: 4503 };
  const { connector, pass } = start(t, { sockets: "refused", refusal });
  await pass(500);
  assert.deepEqual([connector.state.status, connector.state.reason], ["closed", "not this origin"]);
});

test("it can be switched off", async (t) => {
  assert.deepEqual(await start(t, { sockets: "refused" }, { longPolling: false }).pass(60_000), []);
});
