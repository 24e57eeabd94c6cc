import assert from "node:assert/strict";
import { test } from "node:test";
import { Link } from "../../src/core/link.js";
import { RoomCore } from "../../src/live/core.js";
import { createLiveRoom } from "../../src/live.js";

const group = "01936f3e-7c00-7000-8000-00000000000a";
const said = (seq, from = "bob") => ({ event: "message", seq, from, body: { kind: "text", text: `${seq}` } });
const texts = (core) => core.shown().messages.map(({ text }) => text);
const tell = (core, events, more) => core.frame({ type: "live", group, events, ...more });

function watching() {
  const core = new RoomCore(group, "", () => 0.5);
  core.connection({ status: "online" });
  core.answered(core.requests()[0], { room: { name: "Sale" } });
  return core;
}

test("a room keeps 200 messages, and recalls and gaps reach a paused list", () => {
  const core = watching();
  tell(core, [said(1, "constructor"), said(2), said(2), said(3)], { names: { bob: "Bob" } });
  assert.equal(`${core.shown().messages.map(({ name }) => name)}`, "constructor,Bob,Bob");
  core.setPaused(true);
  for (let seq = 4; seq < 1_000; seq++) tell(core, [said(seq)]);
  tell(core, [{ event: "recalled", seq: 1_000, target: 2 }]);
  tell(core, [{ event: "edited", seq: 1_001, target: 3, body: { kind: "text", text: "three" } }]);
  assert.deepEqual(texts(core), ["1", "three"]);
  core.setPaused(false);
  assert.deepEqual([texts(core).length, texts(core).at(-1)], [200, "999"]);
  core.setPaused(true);
  tell(core, [said(990)], { reset: true });
  assert.deepEqual(texts(core), ["990"]);
});

test("a message goes at its end by the service's clock, without an event", () => {
  const core = watching();
  core.clockOffsetMs = 1_000;
  tell(core, [{ ...said(1), expires_ms: 6_000 }, said(2)]);
  core.setPaused(true);
  core.now = core.wakeAt();
  core.expire();
  assert.deepEqual([core.now, texts(core), core.wakeAt()], [5_000, ["2"], Infinity]);
});

test("taps leave together, and an older total does not take them back", () => {
  const core = watching();
  for (let tap = 0; tap < 30; tap++) core.like();
  core.frame({ type: "live_counts", group, viewers: 1, likes: 2 });
  assert.deepEqual([core.shown().likes, core.requests()], [20, []]);
  core.now = core.wakeAt();
  assert.deepEqual(core.requests(), [{ type: "like_room", group, count: 20 }]);
});

test("watching begins again after an interruption or the end, but not after a ban", () => {
  const after = (reason) => {
    const core = watching();
    tell(core, [said(1)]);
    core.frame({ type: "unwatched", group, reason });
    return [core.shown().status, texts(core), core.wakeAt()];
  };
  assert.deepEqual(after("interrupted"), ["connecting", ["1"], 375]);
  assert.deepEqual(after("ended"), ["not_live", [], 30_000]);
  assert.deepEqual(after("banned"), ["refused", [], Infinity]);
});

test("the larger the crowd, the later a guest comes back", () => {
  const waitWith = (viewers) => {
    const guest = watching();
    guest.frame({ type: "live_counts", group, viewers, likes: 0 });
    const link = new Link({ urls: ["ws://127.0.0.1"], guest, random: () => 0 });
    link.start(0);
    link.credentials({ token: "a.b.c" }, 0);
    link.opened(0);
    link.received({ type: "hello", re: 1, user: "guest", guest: true, time_ms: 0, limits: {} }, 0);
    link.closed(1006, 0);
    return link.wakeAt();
  };
  assert.deepEqual([4, 20_000, 1_000_000].map(waitWith), [1, 5_000, 7_500]);
});

test("a text whose answer was lost keeps its id until it is confirmed", async (t) => {
  const fates = ["outcome_unknown", "rate_limited"];
  const ids = [];
  async function request({ client_msg_id }) {
    ids.push(client_msg_id);
    if (fates.length) throw { name: fates.shift() };
  }
  const listen = () => () => {};
  const room = createLiveRoom({ request, on: listen, subscribe: listen, getConnection: () => ({}) }, group);
  t.after(room.subscribe(() => {}));
  for (const name of [...fates]) await assert.rejects(room.send("Hi"), { name });
  await room.send("Hi");
  await room.send("Hi");
  assert.deepEqual(
    ids.map((id) => ids.indexOf(id)),
    [0, 0, 0, 3],
  );
});
