// A doctor (Chromium) calls a patient (Firefox, and Chromium on a second device) on the chat page of three nodes.
// It prints its figures. Only the full size asserts times, and waits for a call to ring out.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { startCluster, tokenSigner } from "../console/cluster.js";
import { isFullSize, until } from "../node.js";
import { PATIENCE_MS } from "../page/browser.js";
import { post } from "../polling/bare.js";
import { startChromium, startFirefox } from "./browsers.js";
import { HOME, makeNetwork, moveTo, RELAY } from "./network.js";

const SAMPLE = new URL("../../../../node/deploy/coturn/turnserver.conf", import.meta.url);
const CHAT = { chat: "p:doctor:patient" };
const path = (name) => join(tmpdir(), name);
const phase = (name) => `#call[data-phase=${name}]`;
/** Asking a browser more often would take the CPU from its video. */
const eventually = (check, what) => until(async () => (await check()) || setTimeout(200), what, PATIENCE_MS);

const late = [];
function figure(name, ms, limitMs = Infinity) {
  console.log(`| ${name} | ${ms} ms |`);
  if (isFullSize && ms > limitMs) late.push(`${name}: ${ms} ms`);
}

async function startService(network) {
  const secret = randomBytes(16).toString("hex");
  writeFileSync(path("secret"), secret, { mode: 0o600 });
  writeFileSync(path("turnserver.conf"), `${readFileSync(SAMPLE, "utf8")}\nstatic-auth-secret=${secret}\n`);
  const ownFiles = ["--pidfile", path("turn.pid"), "--db", path("turn.db"), "--log-file", "stdout"];
  await network.startRelay(["-c", path("turnserver.conf"), ...ownFiles]);
  const settings = `[calls]
    relays = ["turn:${RELAY}:3478", "turn:${RELAY}:3478?transport=tcp"]
    relay_secret_file = "${path("secret")}"`;
  // With one shard, its leader is that of the call.
  return startCluster(process.env.CAMPANILE_BIN, 3, settings, "", 1);
}

const network = await makeNetwork();
const [cluster, newProfile, patient] = await Promise.all([startService(network), startChromium(), startFirefox()]);
const tokenOf = await tokenSigner(cluster);
const addressOf = (node) => `https://127.0.0.1:${Number(new URL(cluster.clients).port) + 10 * (node - 1)}/`;

async function findLeader() {
  const headers = { authorization: `Bearer ${cluster.token}` };
  const ca = readFileSync(join(cluster.dir, "cluster/ca.pem"));
  const { text } = await post(`${cluster.console(1)}/v1/status`, { method: "GET", ca, headers });
  return JSON.parse(text).shards.find(({ shard }) => shard === 1).leader;
}

async function logIn(person, node, user, chat) {
  await person.open(`${addressOf(node)}#${new URLSearchParams({ user, token: await tokenOf(user), ...chat })}`);
  await person.see(chat ? "#call-video" : "#me");
  return person;
}

/** Waits for new frames and sound at both ends. */
async function mediaFlows(when) {
  for (const [name, person] of Object.entries({ doctor, patient })) {
    await person.see(phase("connected"));
    let before = await person.media();
    const now = await eventually(async () => {
      const now = await person.media();
      if (now.connections > before.connections) before = now;
      return now.frames >= before.frames + 8 && now.sounds >= before.sounds + 20 && now;
    }, `the ${name} sees and hears ${when}`);
    assert.equal(now.route, "relay over tcp");
    assert.ok(now.learned.includes(RELAY) && !now.learned.includes(HOME), now.learned);
    const isPlaying = (node) =>
      node.videoWidth > 0 &&
      !node.paused &&
      !document.querySelector("campanile-chat").shadowRoot.querySelector("audio").paused;
    await eventually(() => person.see("video.remote", "", isPlaying), `the ${name}'s page plays it`);
  }
}

/** Returns when the page saw the press. */
async function press(person, name) {
  await person.press(name === "Accept" ? "button.accept" : `button[aria-label="${name}"]`);
  return person.run("times.click");
}

const timeOf = (person, name) => eventually(() => person.run(`times.${name}`), `the phase ${name}`);
const cards = (person, text) =>
  person.see(".call-card", text, (card) =>
    [...card.getRootNode().querySelectorAll(".call-card")].map((one) => one.textContent),
  );

// Each is on another node, and the doctor is on the leader. The two have never written to each other.
const first = await eventually(findLeader, "a leader");
const others = [1, 2, 3].filter((node) => node !== first);
await logIn(patient, others[0], "patient");
const tablet = await logIn(await newProfile(), others[1], "patient");
const doctor = await logIn(await newProfile(), first, "doctor", CHAT);

process.once("uncaughtException", async (error) => {
  console.error(error);
  console.error({ doctor: await doctor.run("story"), patient: await patient.run("story") });
  process.exit(1);
});

const calledAt = await press(doctor, "Video call");
const rangAt = Math.max(await timeOf(patient, "ringing"), await timeOf(tablet, "ringing"));
const answeredAt = await press(patient, "Accept");
figure("from the doctor's press until both devices ring", rangAt - calledAt, 2_000);
figure("from the patient's press until the other device is silent", (await timeOf(tablet, "none")) - answeredAt, 1_000);
const connectedAt = await timeOf(patient, "connected");
figure("from that press until the call is connected", connectedAt - answeredAt);
await mediaFlows("at first");
await tablet.see("[role=option]", "doctor", (row) => row.click());
await cards(tablet, "In progress");

const leader = await eventually(findLeader, "a leader");
cluster.nodes[leader - 1].kill("SIGKILL");
await mediaFlows("after the kill");
await doctor.write("Can you still see me?");
await doctor.send();
await tablet.see("[role=option]", "Can you still see me?");

// The new route needs signals, and so the seats on the nodes that are left.
const iceName = () => doctor.run("connections.at(-1).remoteDescription?.sdp.match(/ice-ufrag:.*/)[0]");
const nameBefore = await iceName();
const movedAt = Date.now();
moveTo(3);
await eventually(async () => (await iceName()) !== nameBefore, "an ICE restart");
await mediaFlows("on another network");
figure("from a change of the network until both have new frames", Date.now() - movedAt);

if (isFullSize) {
  // Without signals for so long, both browsers give their connections up.
  for (const node of cluster.nodes) node.kill("SIGSTOP");
  moveTo(4);
  await eventually(() => patient.run('connections.at(-1).connectionState === "failed"'), "Firefox gives up");
  for (const node of cluster.nodes) node.kill("SIGCONT");
  await mediaFlows("after a long interruption");
}

const hungUpAt = await press(patient, "Hang up");
await timeOf(doctor, "ended");
const [card, ...more] = await eventually(async () => {
  const all = await cards(tablet, "Video call");
  return /\d:\d\d/.test(all[0]) && all;
}, "the call's length");
assert.deepEqual(more, []);
const [, minutes, seconds] = card.match(/(\d+):(\d\d)/).map(Number);
const lengthMs = 1_000 * (60 * minutes + seconds);
assert.ok(lengthMs > hungUpAt - connectedAt - 1_000 && lengthMs < Date.now() - answeredAt + 1_000, card);
for (const person of [doctor, patient])
  assert.deepEqual(await person.run("[...new Set(connections.map((one) => one.signalingState))]"), ["closed"]);

// Nobody answers her next call.
for (const person of [patient, tablet]) await person.run("times = {}");
const calledAgainAt = await press(doctor, "Voice call");
for (const person of [patient, tablet]) await timeOf(person, "ringing");
if (!isFullSize) await press(doctor, "Hang up");
assert.equal((await cards(tablet, "Missed call")).length, 2);
if (isFullSize) figure("until an unanswered call is missed", Date.now() - calledAgainAt, 50_000);
for (const person of [patient, tablet]) await timeOf(person, "none");
assert.equal(await tablet.run("connections.length"), 0);
// On another origin, the page has nothing stored.
const fresh = [first, others[0]].find((node) => node !== leader);
await logIn(tablet, fresh, "patient", CHAT);
const history = await cards(tablet, "Missed call");
assert.deepEqual([history.length, history[0]], [2, card]);
assert.deepEqual(late, []);
process.exit();
