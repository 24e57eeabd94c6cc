// Calls between the phone and the web client's core. Neither has WebRTC here, so the descriptions are only words.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { CallCore } from "../../js/src/calls/core.js";
import { becomes, equalsWeb, eventually, isOnline, openApp } from "./checks.js";
import { RELAY_URL } from "./service.js";

/** Runs the core for a web client, and answers each offer. */
function takeCalls(client) {
  const core = new CallCore(client.user, randomUUID);
  let seat;
  const timer = setInterval(() => {
    core.now = client.getServiceTime();
    for (const { ask, done, capture, step } of core.effects()) {
      seat = capture ?? seat;
      if (ask) client.request(ask).then(done, (error) => done(undefined, error));
      if (capture) core.media(seat, { captured: true });
      if (step?.type === "offer") core.media(seat, { signal: { type: "answer", sdp: `${step.sdp}s=answer\r\n` } });
    }
  }, 20);
  client.on("call", (frame) => frame && core.frame(frame));
  return { core, stop: () => clearInterval(timer) };
}

export async function makeCalls({ phone, bob, service }) {
  const { core, stop } = takeCalls(bob);
  const phoneShows = (status) => becomes(() => phone.views.call, status);
  await phone.do("start_call", { user: "bob" });
  await becomes(() => [phone.views.call, core.shown()?.phase], ["calling", "ringing"]);
  core.answer();
  await phoneShows("active");
  assert.deepEqual(await phone.do("call_servers"), { urls: [RELAY_URL] });

  // The offer waits for the next connection.
  service.network("down");
  await eventually(() => phone.views.connection.status !== "online", "the connection is lost");
  await phone.do("send_offer", { sdp: "v=0\r\n" });
  service.network("up");
  await becomes(() => phone.views.answer, "v=0\r\ns=answer\r\n");
  await phone.do("hang_up");
  await becomes(() => core.shown().reason, "completed");

  // Bob calls back while the app is closed.
  await phone.do("close");
  core.start("alice", true);
  await eventually(() => core.shown().seq, "his call");
  await openApp(phone);
  await phoneShows("ringing");
  await phone.do("answer_call");
  await becomes(() => [phone.views.call, core.shown().phase], ["active", "connecting"]);
  core.hangUp();
  await phoneShows("completed");
  stop();

  // The text of a call gets its length when the history is read again.
  await phone.do("close");
  await openApp(phone);
  await isOnline(phone);
  await equalsWeb({ phone, service });
}
