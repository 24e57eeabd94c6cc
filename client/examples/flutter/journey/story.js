// Uses the example against a real node, and keeps a screenshot of each step in target/flutter-example.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { becomes, eventually, play, say } from "../../../phone/acceptance/checks.js";
import { Phone } from "../../../phone/acceptance/phone.js";
import { startService } from "../../../phone/acceptance/service.js";
import { buildDriver, FONTS, target } from "./flutter.js";

// The example trusts no private authority.
process.env.ACCEPTANCE_PLAIN = "1";
const service = await startService({ nodes: 1 });
const [pictures, screenshots] = [join(service.dir, "pictures"), join(target, "flutter-example")];
for (const folder of [pictures, screenshots]) mkdirSync(folder, { recursive: true });
const phone = new Phone(
  buildDriver(service.dir, {
    URL: service.gateways[0].url,
    TOKEN: await service.token("alice"),
    STORE_KEY: randomBytes(32).toString("base64"),
    PICTURES: pictures,
  }),
);
const [bob, carol, dan] = ["bob", "carol", "dan"].map((user) => service.web(user, service.plainUrl));
const alice = { user: "alice" };

const count = async (text) => (await phone.do("read")).filter((one) => one === text).length;
const shows = (text, times = 1) => eventually(async () => (await count(text)) === times, `${times} of "${text}"`);
const keep = (name) => phone.do("screenshot", { path: join(screenshots, `${name}.png`) });
const bobsLast = (count) =>
  bob
    .getMessages(alice)
    .items.slice(-count)
    .map(({ text }) => text);

async function tap(text) {
  await shows(text);
  await phone.do("tap", { text });
}

async function write(text) {
  await phone.do("type", { text });
  await tap("Send");
  await shows(text);
}

async function startApp() {
  phone.start();
  for (const [text, path] of FONTS) await phone.do("font", { text, path });
  await phone.do("start");
}

async function list() {
  await startApp();
  for (const [name, hue] of Object.entries({ sunset: 340, lake: 190, hills: 110 })) {
    await phone.do("paint", { hue, path: join(pictures, `${name}.png`) });
  }
  await shows("No chats yet");
  await bob.setProfile({ name: "Bob Okafor" });
  await carol.setProfile({ name: "Carol Lindqvist" });
  await dan.setProfile({ name: "Dan Moreau" });
  await say(dan, alice, "The keys are at the front desk.");
  const group = await carol.createGroup("Weekend trip", ["alice", "bob"]);
  await say(carol, group, "The train leaves at 8:40 on Saturday.");
  await say(bob, group, "I will bring breakfast for everybody.");
  await say(carol, alice, "Thanks, that worked!");
  bob.open(alice);
  await say(bob, alice, "We have arrived. Look at this view!");
  const file = new File([readFileSync(join(pictures, "lake.png"))], "lake.png", { type: "image/png" });
  await say(bob, alice, { file });
  for (const text of ["Picture", "Bob Okafor", "Carol Lindqvist", "Dan Moreau", "Weekend trip"]) await shows(text);
  await keep("1-list");
  await tap("Weekend trip");
  await shows("The train leaves at 8:40 on Saturday.");
  await shows("Carol Lindqvist");
  await keep("2-group");
  await tap("Back");
}

async function converse() {
  await tap("Bob Okafor");
  await shows("a picture");
  await write("Beautiful! This is ours tonight:");
  await tap("Send a picture");
  await shows("sunset.png");
  await keep("3-picker");
  await tap("sunset.png");
  await becomes(() => bobsLast(2), ["Beautiful! This is ours tonight:", "sunset.png"]);
  assert.ok(bob.getConversation(alice).peerRead > 0);
  bob.markRead(alice);
  await shows("Read", 2);
  await shows("a picture", 2);
  await keep("4-conversation");
}

async function writeOffline() {
  service.network("down");
  await shows("Offline. Messages will be sent later.");
  await write("We are in the tunnel now.");
  await write("Oops, wrong chat");
  await tap("Oops, wrong chat");
  await shows("Discard");
  await keep("5-unsent");
  await tap("Discard");
  await shows("Oops, wrong chat", 0);
}

async function startOffline() {
  await phone.kill();
  await startApp();
  await shows("Offline. Messages will be sent later.");
  await shows("Weekend trip");
  await keep("6-offline-list");
  await tap("Bob Okafor");
  await shows("Waiting");
  await keep("7-offline-conversation");
  service.network("up");
  await becomes(() => bobsLast(2), ["sunset.png", "We are in the tunnel now."]);
  await shows("Sent");
  await shows("a picture", 2);
  await keep("8-online-again");
}

const story = {
  "the list and a group are shown": list,
  "texts and pictures go both ways": converse,
  "unsent messages wait, and can be discarded": writeOffline,
  "the app starts without a network, and catches up": startOffline,
};
await play(story, { phone });
process.exit();
