// The window of a call, between the node's page and a site's support box. test/clinic has the relay, Firefox and the failover.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { notificationOf } from "../../../chat/src/notifications/wording.js";
import { signToken } from "../../../node/src/index.js";
import { FALSE_DEVICES, launch } from "../chromium.js";
import { journeyTest, startNode, until } from "../node.js";
import { inspect, newPage, PATIENCE_MS, PHONE, problemsOf } from "./browser.js";
import { listen } from "./server.js";

/** Runs in the page. It notes each track and tone, and refuses the microphone while `isRefused` is set. */
function watchMedia() {
  Object.assign(window, { tracks: [], tones: [] });
  for (const name of ["getUserMedia", "getDisplayMedia"]) {
    const ask = navigator.mediaDevices[name].bind(navigator.mediaDevices);
    navigator.mediaDevices[name] = async (wanted) => {
      if (window.isRefused) throw new DOMException("", "NotAllowedError");
      // Small pictures save CPU.
      const stream = await ask({ ...wanted, video: wanted.video && { width: 160, frameRate: 2 } });
      window.tracks.push(...stream.getTracks());
      return stream;
    };
  }
  const { start } = AudioBufferSourceNode.prototype;
  AudioBufferSourceNode.prototype.start = function () {
    window.tones.push(this.context);
    start.call(this);
  };
}

async function visit(browser, url, context) {
  // Without a permission, Chromium uses only the default route, and the network of the tests has none.
  const page = await newPage(browser, { ...context, permissions: ["microphone", "camera"] });
  const problems = problemsOf(page);
  await page.addInitScript(watchMedia);
  await page.goto(url);
  const call = page.locator("#call");
  const holds = (check) => until(() => page.evaluate(check), `${check}`, PATIENCE_MS);
  const hasPicture = () => call.locator("video.remote").evaluate((video) => video.videoWidth && !video.paused);
  return {
    page,
    problems,
    call,
    holds,
    press: (name) => call.getByRole("button", { name, exact: true }).click(),
    reaches: (phase) => page.locator(`#call[data-phase=${phase}]`).waitFor(),
    sees: () => until(hasPicture, "a picture", PATIENCE_MS),
    isSilent: () => holds(() => window.tones.every(({ state }) => state === "closed")),
    isOff: () => holds(() => window.tracks.every(({ readyState }) => readyState === "ended")),
  };
}

/** Alice has the node's page, and Bob a shop's box on his phone. */
async function meet(t) {
  const dev = await startNode({ settings: '[calls]\nrelay_only = "never"' });
  t.after(() => dev.stop());
  const token = (user) => signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });
  const html = `<!doctype html><html lang="en"><title>Shop</title><meta name="viewport" content="width=device-width">
    <script type="module" src="${new URL("kit.js", dev.page)}"></script><main><h1>Shop</h1>
    <campanile-chat launcher features-on="calls" peer="alice" user="bob" token="${token("bob")}"></campanile-chat></main>`;
  const shop = await listen((_, response) => response.setHeader("content-type", "text/html").end(html));
  t.after(() => shop.close());
  const browser = await launch(FALSE_DEVICES);
  t.after(() => browser.close());
  const alice = await visit(browser, `${dev.page}#user=alice&token=${token("alice")}&chat=p:alice:bob`);
  await alice.page.locator("#call-voice").waitFor();
  const profile = {
    method: "PUT",
    headers: { authorization: `Bearer ${dev.api_key}` },
    body: '{"name": "Doctor Lind"}',
  };
  assert.ok((await fetch(`${dev.api}/users/alice/profile`, profile)).ok);
  const bob = await visit(browser, shop.url, PHONE);
  await bob.page.locator("#call-voice:not([hidden])").waitFor({ state: "attached" });
  return { alice, bob };
}

journeyTest("a call rings above a closed box, and both sides control it while they chat", async (t) => {
  const { alice, bob } = await meet(t);

  // Bob misses a call, and calls back. Alice declines, although she is in a dialog.
  await alice.page.locator("#call-voice").click();
  await bob.reaches("ringing");
  await bob.call.getByText("Doctor Lind (alice): Incoming voice call").waitFor();
  await alice.press("Hang up");
  await bob.call.waitFor({ state: "detached" });
  await alice.page.locator("#me").click();
  await bob.page.locator("#launcher").click();
  await bob.page.locator(".call-card", { hasText: "Missed call" }).getByText("Call back").click();
  await alice.reaches("ringing");
  await alice.holds(() => window.tones.at(-1)?.state === "running");
  await alice.press("Decline");
  await bob.page.locator(".call-card", { hasText: "Declined" }).waitFor();
  await Promise.all([alice.isSilent(), bob.isSilent(), alice.isOff(), bob.isOff()]);
  await alice.page.keyboard.press("Escape");

  // A call that never connects does not pass for a conversation.
  await alice.page.evaluate(() => {
    const { prototype } = RTCPeerConnection;
    const { createOffer } = prototype;
    prototype.createOffer = () => {
      prototype.createOffer = createOffer;
      throw new Error("no offer");
    };
  });
  await alice.page.locator("#call-voice").click();
  await bob.press("Accept");
  await bob.page.locator(".call-card", { hasText: "Connection lost." }).waitFor();

  // Her page is reloaded, and its request to hang up gets lost, as in Firefox.
  await alice.page.locator("#call-voice").click();
  await bob.press("Accept");
  await bob.reaches("connected");
  await alice.page.evaluate("void (WebSocket.prototype.send = () => {})");
  await alice.page.reload();
  await bob.page.locator(".call-card", { hasText: /Voice call\d+:\d\d$/ }).waitFor();

  // His microphone is blocked at first.
  await bob.page.evaluate("window.isRefused = true");
  await alice.page.locator("#call-video").click();
  await bob.press("Accept");
  await bob.call.getByText("The microphone is blocked.").waitFor();
  await inspect(bob.page, "ringing");
  await bob.page.evaluate("window.isRefused = false");
  await bob.press("Accept without video");
  await Promise.all([bob.sees(), alice.isSilent(), bob.isSilent()]);
  assert.ok(await bob.page.evaluate(() => window.tracks.every(({ kind }) => kind === "audio")));

  // The picture fills his screen, so her message stays unread until he goes to it.
  await alice.page.locator("textarea").fill("The door code is 4711");
  await alice.page.keyboard.press("Enter");
  await bob.call.getByRole("button", { name: "1 new message" }).waitFor();
  const isRead = alice.page.locator(".message", { hasText: "4711" }).getByRole("img", { name: "read" });
  assert.equal(await isRead.count(), 0);
  await inspect(bob.page, "a message during a call", { ownColours: true });
  await bob.press("1 new message");
  await isRead.waitFor();
  await bob.call.locator(".news").waitFor({ state: "hidden" });
  await bob.press("Expand");

  await bob.press("Camera");
  await alice.sees();
  await bob.press("Mute microphone");
  await alice.call.getByRole("img", { name: "Their microphone is muted" }).waitFor();

  // Typing after a click switches no microphone on: her text goes to the field, and his large window has none.
  await alice.press("Mute microphone");
  for (const { page, call } of [alice, bob]) {
    await page.keyboard.type("one moment");
    assert.equal(await call.locator("[name=microphone][aria-pressed=true]").count(), 1);
  }
  assert.equal(await alice.page.locator("textarea").inputValue(), "one moment");
  await alice.press("Mute microphone");

  // She takes another microphone, and shows her screen.
  await alice.press("Devices");
  await alice.call.locator("select[name=microphone]").selectOption({ label: "Fake Audio Input 2" });
  await alice.holds(() => window.tracks.at(-1).label === "Fake Audio Input 2");
  await inspect(alice.page, "devices");
  await bob.press("Expand");
  await alice.press("Camera");
  await bob.call.locator("video.remote").waitFor({ state: "hidden" });
  await alice.press("Share screen");
  await bob.sees();
  await bob.page.locator("textarea").fill("I see it");
  await bob.page.getByRole("button", { name: "Send", exact: true }).click();
  await alice.page.locator("#messages").getByText("I see it").waitFor();

  // The window stays on the screen, and the call survives another language and a hidden chat.
  await alice.call.locator(".stage").hover();
  await alice.page.mouse.down();
  await alice.page.mouse.move(1, 1);
  await alice.page.mouse.up();
  const { x, y } = await alice.call.boundingBox();
  assert.deepEqual([x, y], [0, 0]);
  await alice.page.locator("campanile-chat").evaluate((chat) => chat.setAttribute("lang", "de"));
  await alice.call.getByText("Sie teilen Ihren Bildschirm.").waitFor();
  await alice.sees();
  await bob.page.locator("campanile-chat").evaluate((chat) => chat.toggleAttribute("hidden"));
  await bob.press("Mute microphone");
  await alice.call.getByRole("img").waitFor({ state: "hidden" });

  // The shop removes its chat, which hangs up.
  await bob.page.locator("campanile-chat").evaluate((chat) => chat.remove());
  await alice.page.locator(".call-card", { hasText: /Videoanruf\d+:\d\d/ }).waitFor();
  await Promise.all([alice.isOff(), bob.isOff(), alice.call.waitFor({ state: "detached" })]);
  assert.deepEqual([...alice.problems, ...bob.problems], []);
});

test("a pushed call is in the user's language, and rings although messages are silent", () => {
  const recipient = { words: { videoCall: "Videoanruf", missedCall: "Verpasst" }, sound: false };
  function shown(call) {
    const { body, silent } = notificationOf({ type: "message", text: "Call", call }, recipient, new Date(), []);
    return { body, silent };
  }
  assert.deepEqual(shown({ state: "ringing", video: true }), { body: "Videoanruf", silent: false });
  assert.deepEqual(shown({ state: "ended", reason: "cancelled" }), { body: "Verpasst", silent: true });
});
