// Browsers with false cameras and microphones, and what their WebRTC connections say about themselves.
import { launch } from "../chromium.js";
import { launchFirefox } from "../firefox.js";
import { newPage } from "../page/browser.js";
import { chromiumTab, firefoxTab, visitorAt } from "../page/visitor.js";
import { RELAY } from "./network.js";

/** Runs before each page. It notes the connections, the last click, and when the call's window enters each phase. */
function observe() {
  window.connections = [];
  window.story = [];
  const note = (text) => window.story.push(`${new Date().toISOString().slice(14, 21)} ${text}`);
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(configuration) {
      super(configuration);
      window.connections.push(this);
      for (const name of ["connectionState", "signalingState"])
        this.addEventListener(`${name.toLowerCase()}change`, () => note(`${name} ${this[name]}`));
    }
  };
  window.times = {};
  addEventListener("click", () => Object.assign(window.times, { click: Date.now() }), true);
  let last = "none";
  setInterval(() => {
    const root = document.querySelector("campanile-chat")?.shadowRoot?.querySelector("campanile-call")?.shadowRoot;
    const phase = root?.querySelector("#call")?.dataset.phase ?? "none";
    if (phase !== last) window.times[phase] = Date.now();
    if (phase !== last) note(`phase ${phase} ${root?.querySelector("#call")?.textContent}`);
    last = phase;
  }, 20);
}

/** Runs in a page. */
async function readMedia() {
  const connection = window.connections.at(-1);
  const reports = await connection.getStats().catch(() => new Map());
  const all = [...reports.values()];
  const received = (kind) => all.find((one) => one.type === "inbound-rtp" && one.kind === kind);
  // Firefox marks the pair, and Chromium names it in the transport.
  const pair = all.find((one) => one.selected || all.some((other) => other.selectedCandidatePairId === one.id));
  const local = reports.get(pair?.localCandidateId);
  return {
    connections: window.connections.length,
    frames: received("video")?.framesDecoded ?? 0,
    sounds: received("audio")?.packetsReceived ?? 0,
    route: `${local?.candidateType} over ${local?.relayProtocol}`,
    learned: JSON.stringify([connection.remoteDescription, all.filter((one) => one.type === "remote-candidate")]),
  };
}

const person = (tab) => ({ ...visitorAt(tab), media: () => tab.run(`(${readMedia})()`) });

/** Returns a function that opens a profile of its own. */
export async function startChromium() {
  const browser = await launch([
    "--use-fake-device-for-media-stream=fps=5",
    "--use-fake-ui-for-media-stream",
    "--ignore-certificate-errors",
    "--no-proxy-server",
  ]);
  return async () => {
    const page = await newPage(browser);
    await page.addInitScript(observe);
    return person(chromiumTab(page));
  };
}

export async function startFirefox() {
  const { ask } = await launchFirefox({
    "media.navigator.streams.fake": true,
    "media.navigator.permission.disabled": true,
    "media.navigator.video.default_fps": 5,
    "network.proxy.no_proxies_on": RELAY,
  });
  await ask("script.addPreloadScript", { functionDeclaration: `${observe}` });
  return person(await firefoxTab(ask));
}
