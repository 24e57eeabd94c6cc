import assert from "node:assert/strict";
import { test } from "node:test";
import { Route } from "../../src/calls/route.js";
import { Signals } from "../../src/calls/signals.js";
import { isFullSize } from "../node.js";
import { World } from "./world.js";

const SEEDS = isFullSize ? 2_000 : 60;
const USERS = ["alice", "bob", "bob", "carol", "alice"];

/** Plays a story with each seed. */
function story(name, play) {
  test(name, () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const world = new World(seed, USERS);
      try {
        play(world, world.tabs);
      } catch (error) {
        error.message = `seed ${seed}: ${error.message}`;
        throw error;
      }
    }
  });
}

const start = (tab, user) => tab.act((core) => core.start(user, true));
const answer = (tab) => tab.act((core) => core.answer());
const hangUp = (tab) => tab.act((core) => core.hangUp());
const phases = (tabs) => tabs.flatMap(({ call }) => call?.phase ?? []).join();
const outcomes = ({ calls }) => calls.map(({ record }) => record.reason ?? record.state).join();

function ring(world) {
  start(world.tabs[0], "bob");
  world.run(2_000);
  assert.equal(phases(world.tabs), "calling,ringing,ringing");
}

story("one of two answers wins, and the call outlasts losses, a failover and a new network", (world, tabs) => {
  ring(world);
  world.loss = 0.2;
  for (const tab of tabs) answer(tab);
  // The next regular renewal is far, so it cannot be what brings signals to the new connection.
  world.run(65_000);
  assert.equal(phases(tabs), "connected,connected");
  world.leaderAt = world.now + 8_000;
  for (const tab of tabs) tab.cut(5_000, true);
  tabs.filter((tab) => tab.media)[Math.floor(world.random() * 2)].tell({ state: "disconnected" });
  world.run(1_000);
  assert.match(phases(tabs), /reconnecting/);
  world.run(400_000);
  assert.equal(phases(tabs), "connected,connected");
  hangUp(tabs[0]);
  world.run(20_000);
  assert.equal(outcomes(world), "completed");
  assert.equal(phases(tabs), "ended,ended");
});

story("a call goes on while the service is away, also when a renewal is due", (world, tabs) => {
  ring(world);
  answer(tabs[1]);
  world.run(40_000);
  for (const tab of tabs) tab.cut(60_000, true);
  world.run(300_000);
  assert.equal(phases(tabs), "connected,connected");
});

story("two who call each other at once talk, and a third finds them busy", (world, [alice, bob, , carol]) => {
  world.loss = 0.1;
  start(alice, "bob");
  start(bob, "alice");
  world.run(30_000);
  start(carol, "bob");
  world.run(20_000);
  assert.equal(outcomes(world), "active,busy");
  assert.equal(phases(world.tabs), "connected,connected,ended");
  assert.equal(carol.call.reason, "busy");
});

story("a caller who hangs up at any moment leaves nothing ringing", (world, [alice]) => {
  world.loss = 0.2;
  start(alice, "bob");
  world.run(world.random() * 400);
  hangUp(alice);
  world.run(15_000);
  assert.match(outcomes(world), /^(cancelled)?$/);
  assert.equal(phases(world.tabs), "ended");
});

story("a refused microphone leaves the call to others, and a missing route ends it", (world, [alice, bob, phone]) => {
  ring(world);
  bob.hasMicrophone = false;
  answer(bob);
  world.run(2_000);
  assert.equal(phases(world.tabs), "calling,ringing,ringing");
  assert.equal(bob.call.error.name, "microphone_refused");
  world.hasRoute = false;
  answer(phone);
  world.run(35_000);
  assert.equal(outcomes(world), "lost");
  for (const { call } of [alice, phone]) assert.equal(call.error?.name, "no_route");
});

story("ringing ends by itself when the service is gone", (world, tabs) => {
  ring(world);
  for (const tab of tabs) tab.cut(1_000_000);
  world.run(60_000);
  assert.equal(phases(tabs), "ended");
  assert.equal(tabs[0].call.reason, "missed");
});

story("whatever happens, a seat has one tab, and no call rings or runs for ever", (world, tabs) => {
  const { random } = world;
  const any = (items) => items[Math.floor(random() * items.length)];
  const call = (tab) => start(tab, any(USERS.filter((user) => user !== tab.user)));
  const faults = [
    (tab) => tab.cut(random() ** 3 * 200_000, random() < 0.5),
    (tab) => tab.tell({ state: any(["disconnected", "failed"]) }),
    (tab) => Object.assign(tab, { hasMicrophone: random() < 0.8 }),
    (tab) => random() < 0.2 && Object.assign(tab, { isDead: true, media: undefined }),
    () => Object.assign(world, { leaderAt: world.now + random() * 10_000 }),
  ];
  world.loss = random() * 0.4;
  for (let step = 0; step < 100; step += 1) {
    any([call, answer, answer, answer, hangUp, any(faults)])(any(tabs));
    world.run(random() ** 4 * 10_000);
    const seats = tabs.filter((tab) => tab.media?.round).map((tab) => `${tab.user} ${tab.call.seq}`);
    assert.equal(new Set(seats).size, seats.length);
  }
  world.loss = 0;
  world.run(500_000);
  const living = tabs.filter((tab) => !tab.isDead);
  const busy = living.filter((tab) => tab.call && tab.call.phase !== "ended");
  assert.deepEqual(
    busy.map((tab) => `${tab.call.phase} ${tab.media?.seat}`).sort(),
    world
      .open()
      .flatMap(({ leases }) => Object.keys(leases).map((seat) => `connected ${seat}`))
      .sort(),
  );
  for (const tab of busy) hangUp(tab);
  world.run(5_000);
  assert.deepEqual(world.open(), []);
  for (const { core } of living) assert.equal(core.wakeAt, Infinity);
});

test("a second attempt of either side replaces the peer connection, and a first one does not", () => {
  const route = new Route(true);
  let n = 0;
  const hear = (item) => route.receive({ ack: 0, items: [{ n: ++n, ...item }] });
  function offerAt(now) {
    route.advance(now, (at) => at <= now);
    const { fresh } = route.steps.pop();
    hear({ type: "answer" });
    return fresh;
  }
  assert.equal(offerAt(0), false);
  route.changed("connected", 1_000);
  route.changed("disconnected", 20_000);
  assert.deepEqual([offerAt(22_000), offerAt(32_000)], [false, true]);
  route.changed("connected", 33_000);
  hear({ type: "restart" });
  assert.equal(offerAt(60_000), false);
  hear({ type: "restart", fresh: true });
  assert.equal(offerAt(60_001), true);
  // The replacement before does not delay that of the next interruption.
  route.changed("connected", 61_000);
  hear({ type: "restart" });
  hear({ type: "restart", fresh: true });
  assert.equal(offerAt(73_000), true);
});

test("signals of another shape are passed over", () => {
  const signals = new Signals();
  for (const body of [null, "text", { ack: {}, items: [] }, { ack: 0 }, { ack: 0, items: [null, 1, { n: 2 }] }]) {
    assert.deepEqual(signals.receive(body), []);
  }
  assert.deepEqual(signals.receive({ ack: 0, items: [{ n: 1 }, { n: 1 }] }), [{ n: 1 }]);
});
