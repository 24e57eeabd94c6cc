// The code that is loaded after the first paint may fail to come.

import assert from "node:assert/strict";
import { register } from "node:module";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Engine } from "../src/engine.js";

const HOOKS = `
let reachable;
export const initialize = (flag) => { reachable = flag; };
export function resolve(name, context, next) {
  if (name.endsWith("/extras.js") && !Atomics.load(reachable, 0)) throw new Error("no network");
  return next(name, context);
}`;

test("code that did not load is asked for again, without a change of the connection", async (t) => {
  const reachable = new Int32Array(new SharedArrayBuffer(4));
  register(`data:text/javascript,${encodeURIComponent(HOOKS)}`, { data: reachable });
  const WebSocket = class extends EventTarget {
    close() {}
  };
  const engine = new Engine({
    url: "ws://chat.invalid",
    user: "alice",
    getToken: () => new Promise(() => {}),
    WebSocket,
  });
  t.after(() => engine.close());
  engine.connect();
  await sleep(500);
  assert.equal(engine.store.lateCode, undefined);
  Atomics.store(reachable, 0, 1);
  for (let round = 0; round < 40 && !engine.store.lateCode; round++) {
    engine.act(() => engine.store.tick(Date.now() + 5_000));
    await sleep(50);
  }
  assert.ok(engine.store.lateCode);
});
