// Two people in two browsers write to each other from several tabs, while their node dies again and again and tabs are closed.
// In the end each message has to be there once, and everybody has to have seen one order.
//
//   CAMPANILE_BIN=target/release/campanile node client/js/test/soak.js --sends 10000
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { WebSocket } from "ws";
import { createClient } from "../src/index.js";
import { isReady, openTab, servePages } from "./browser.js";
import { launch } from "./chromium.js";
import { startNode, startWay, until } from "./node.js";

const STALLED_MS = 120_000;

/** In the page: says `count` things, up to 30 at once, and notes what comes. */
function talk({ name, count }) {
  Object.assign(window, { said: 0, stop: false, events: [] });
  window.chat.on("event", ({ seq, body, event }) =>
    window.events.push([seq, event === "message" ? body?.text : event]),
  );
  const next = async () => {
    while (window.said < count && !window.stop) {
      window.said += 1;
      await window.chat.send(window.peer, `${name} ${window.said}`);
    }
  };
  for (let voice = 0; voice < 30; voice += 1) next();
}

/** In the page: what this tab says from now on is nothing, and what it said is in the storage. Resolves to how much that was. */
async function fallSilent() {
  window.stop = true;
  const request = indexedDB.open("campanile");
  const database = await new Promise((resolve) => {
    request.onsuccess = () => resolve(request.result);
  });
  for (;;) {
    const keys = await new Promise((resolve) => {
      const all = database.transaction("values").objectStore("values").getAllKeys();
      all.onsuccess = () => resolve(all.result);
    });
    const { items } = window.chat.getMessages(window.peer);
    if (items.every(({ id, status }) => status !== "sending" || keys.some((key) => key.endsWith(id))))
      return window.said;
  }
}

/** @param {{ sends: number, kills?: number, closes?: number, upgrades?: string, log?: (line: string) => void }} options */
export async function soak({ sends, kills = 3, closes = 3, upgrades, log = () => {} }) {
  const pages = await servePages();
  const browser = await launch();
  let node = await startNode();
  const way = await startWay(node.client, upgrades);
  const { users } = node;
  const speakers = [];
  const people = await Promise.all([browser.newContext(), browser.newContext()]);

  const speak = async (context, user, count) => {
    const peer = user === "alice" ? "bob" : "alice";
    const tab = await openTab(context, pages, { url: way.url, user, peer, token: users[user].token, positions: {} });
    const speaker = { context, user, tab, name: `${user}-${speakers.length}`, count };
    speakers.push(speaker);
    await tab.evaluate(talk, { name: speaker.name, count });
    return speaker;
  };
  const closeOne = async () => {
    const speaker = speakers.find(({ tab }) => !tab.isClosed());
    const said = await speaker.tab.evaluate(fallSilent);
    await speaker.tab.close();
    const left = speaker.count - said;
    speaker.count = said;
    await speak(speaker.context, speaker.user, left);
  };
  const killNode = async () => {
    await node.kill();
    // Its data is in use until the last of it has ended.
    node = await until(
      () => startNode({ directory: node.directory }).catch(() => undefined),
      "the node starts again",
      120_000,
    );
    way.target = node.client;
  };

  const getToken = () => users.alice.token;
  const reader = createClient({ url: way.url, user: "alice", getToken, longPolling: true, WebSocket, storage: false });
  try {
    for (const [index, context] of [...people, ...people].entries()) {
      await speak(context, index % 2 ? "bob" : "alice", Math.ceil(sends / 4));
    }
    reader.connect();
    const wanted = Math.ceil(sends / 4) * 4;
    const deeds = shuffled([...Array(kills).fill(killNode), ...Array(closes).fill(closeOne)]);
    for (const [index, deed] of deeds.entries()) {
      const share = Math.floor((wanted * (index + 1)) / (deeds.length + 2));
      await until(async () => (await headOf(reader)) >= share, `${share} messages`, STALLED_MS);
      log(`${share} of ${wanted}: ${deed === killNode ? "the node dies" : "a tab is closed"}`);
      await deed();
    }
    await until(async () => (await headOf(reader)) >= wanted, `${wanted} messages`, STALLED_MS);
    return await compare(reader, speakers);
  } finally {
    reader.close();
    await browser.close();
    way.close();
    pages.close();
    await node.stop();
  }
}

const PAIR = "p:alice:bob";

async function headOf(reader) {
  const answer = await reader
    .request({ type: "history", conversation: PAIR, after: 0, limit: 1 })
    .catch(() => ({ head: 0 }));
  return answer.head;
}

const END = "the end";

/** What the service has, against what was said and what each open tab saw. */
async function compare(reader, speakers) {
  const open = speakers.filter(({ tab }) => !tab.isClosed()).map(({ tab }) => tab);
  // A tab that was opened last may have found everything said, and hears of this alone.
  for (const tab of open) await until(() => isReady(tab), "online, with the latest messages", STALLED_MS);
  await reader.send({ user: "bob" }, END);
  const history = [];
  for (let more = true; more; ) {
    const page = await reader.request({ type: "history", conversation: PAIR, after: history.length, limit: 200 });
    history.push(...page.events.map(({ body }) => body.text));
    more = page.more;
  }
  const wanted = speakers.flatMap(({ name, count }) => Array.from({ length: count }, (_, at) => `${name} ${at + 1}`));
  assert.equal(history.pop(), END);
  const there = new Set(history);
  const lost = wanted.filter((text) => !there.has(text)).length;
  const twice = history.length - there.size;
  let disordered = 0;
  for (const { name } of speakers) {
    const numbers = history.filter((text) => text.startsWith(`${name} `)).map((text) => Number(text.split(" ")[1]));
    disordered += numbers.filter((number, at) => number !== at + 1).length;
  }
  for (const tab of open) {
    await until(() => tab.evaluate((end) => window.events.at(-1)?.[1] === end, END), "all events", STALLED_MS);
    const events = await tab.evaluate(() => window.events.slice(0, -1));
    if (!events.length) continue;
    const [[first]] = events;
    disordered += events.filter(([seq, text], at) => seq !== first + at || text !== history[seq - 1]).length;
  }
  return { sent: wanted.length, lost, twice, disordered };
}

function shuffled(list) {
  return list
    .map((item) => ({ item, place: Math.random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ item }) => item);
}

if (process.argv[1]?.endsWith("soak.js")) {
  const { values } = parseArgs({ options: { sends: { type: "string", default: "1000" } } });
  const sends = Number(values.sends);
  const result = await soak({ sends, kills: 5, closes: 5, log: console.log });
  console.log(result);
  process.exitCode = result.lost || result.twice || result.disordered ? 1 : 0;
}
