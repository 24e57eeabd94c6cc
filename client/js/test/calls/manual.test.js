// The manual's example as it stands there, with a real node and real WebRTC.
import assert from "node:assert/strict";
import { test } from "node:test";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { openTab, servePages } from "../browser.js";
import { launch } from "../chromium.js";
import { startNode, until } from "../node.js";

const BLOCKS = codeBlocks(new URL("../../../../docs/build/calls.md", import.meta.url));

/** Keeps the page's peer connection and all tracks that it was given. */
function observe() {
  const { mediaDevices } = navigator;
  const getUserMedia = mediaDevices.getUserMedia.bind(mediaDevices);
  window.tracks = [];
  mediaDevices.getUserMedia = async (constraints) => {
    const stream = await getUserMedia(constraints);
    window.tracks.push(...stream.getTracks());
    return stream;
  };
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(configuration) {
      super(configuration);
      window.connection = this;
    }
  };
}

const holds = (tab, check, value) => until(() => tab.evaluate(check, value), `${check} ${value}`);
const says = (tab, text) => holds(tab, (text) => document.querySelector("#phase").textContent === text, text);

async function seesFrames(tab) {
  const frames = () => tab.evaluate(() => document.querySelector("video").getVideoPlaybackQuality().totalVideoFrames);
  const before = await frames();
  await until(async () => (await frames()) > before + 1, "frames");
}

test("the manual's example makes a call", async (t) => {
  const node = await startNode();
  t.after(() => node.stop());
  const pages = await servePages();
  t.after(() => pages.close());
  const browser = await launch(["--use-fake-device-for-media-stream=fps=5", "--use-fake-ui-for-media-stream"]);
  t.after(() => browser.close());
  // Without these, Chromium connects only by a default route, which the network of the tests lacks.
  const context = await browser.newContext({ permissions: ["microphone", "camera"] });
  async function open(user, peer) {
    const tab = await openTab(context, pages, { url: node.client, user, peer, token: node.users[user].token });
    await tab.evaluate(observe);
    await tab.evaluate(
      (html) => document.body.insertAdjacentHTML("beforeend", html),
      blockWith(BLOCKS, "html", "<audio"),
    );
    const code = blockWith(BLOCKS, "js", "createCalls").replace("@campanile/client", "/index.js");
    await tab.addScriptTag({ type: "module", content: `${code}; window.calls = calls;` });
    await holds(tab, () => window.calls?.get().available);
    return tab;
  }
  const alice = await open("alice", "bob");
  const firstTab = await open("bob", "alice");
  await alice.click("#start");
  await says(firstTab, "alice: ringing");

  // A tab that opens during the ringing answers, through the connection of the first one.
  const bob = await open("bob", "alice");
  await says(bob, "alice: ringing");
  await bob.click("#answer");
  await says(firstTab, "");
  for (const tab of [alice, bob]) await seesFrames(tab);

  // The connection moves to his tab, and signals follow it.
  await firstTab.close();
  await alice.evaluate(() => window.calls.setMuted(true));
  await holds(bob, () => window.calls.get().call.remote.muted);

  // Another microphone is muted too, and a camera that is granted too late stays off.
  const live = () => window.tracks.filter((one) => one.readyState === "live").map((one) => [one.kind, one.enabled]);
  await alice.evaluate(async () => {
    const devices = await navigator.mediaDevices.enumerateDevices();
    await window.calls.setDevices({ microphone: devices.findLast(({ kind }) => kind === "audioinput").deviceId });
    await Promise.all([window.calls.setCamera(true), window.calls.setCamera(false)]);
  });
  assert.deepEqual(await alice.evaluate(live), [["audio", false]]);
  assert.ok(await alice.evaluate(() => window.connection.getSenders()[0].track === window.tracks[2]));
  await alice.evaluate(() => window.calls.setCamera(true));

  // His browser reports a lost route, and hers restarts ICE.
  const fragment = await alice.evaluate(() => window.connection.remoteDescription.sdp.match(/ice-ufrag:\S+/)[0]);
  await bob.evaluate(() => {
    Object.defineProperty(window.connection, "connectionState", { value: "disconnected" });
    window.connection.dispatchEvent(new Event("connectionstatechange"));
  });
  await holds(alice, (old) => !window.connection.remoteDescription.sdp.includes(old), fragment);
  for (const tab of [alice, bob]) await seesFrames(tab);

  await bob.evaluate(() => window.chat.close());
  await says(alice, "bob: ended");
  for (const tab of [alice, bob]) assert.deepEqual(await tab.evaluate(live), []);
  const { duration, ...call } = await alice.evaluate(() => window.chat.getMessages(window.peer).items.at(-1).call);
  assert.deepEqual(call, { state: "ended", video: true, reason: "completed" });
  assert.ok(duration > 0);
});
