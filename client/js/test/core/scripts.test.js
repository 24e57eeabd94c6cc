// The promises that all clients keep: tests/scripts/client/README.md has the format.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { addConnectionCode } from "../../src/core/connected.js";
import { Store } from "../../src/core/store.js";
import * as writing from "../../src/core/writing.js";

const SCRIPTS = new URL("../../../../tests/scripts/client/", import.meta.url);
const SESSION = { epoch: 1, limits: { in_flight: 64, history_page: 200 } };

/** Why what came is not what is written; undefined if it is. */
function differs(expected, came, known, at = "frame") {
  if (expected === "*") return undefined;
  if (typeof expected === "string" && expected.startsWith("$")) {
    if (!known.has(expected)) known.set(expected, came);
    return known.get(expected) === came ? undefined : `${at} is ${came}, not ${known.get(expected)} as before`;
  }
  if (typeof expected !== "object" || expected === null || typeof came !== "object" || came === null) {
    return expected === came ? undefined : `${at} is ${JSON.stringify(came)}, not ${JSON.stringify(expected)}`;
  }
  const fields = Object.keys(expected).filter((field) => field !== "*");
  const more = Object.keys(came).find((field) => !fields.includes(field));
  if (more !== undefined && !("*" in expected)) return `${at}.${more} is not expected`;
  return fields.map((field) => differs(expected[field], came[field], known, `${at}.${field}`)).find(Boolean);
}

class Play {
  known = new Map();
  requests = [];
  results = [];
  events = [];
  positions = {};
  sent = new Map();
  now = 0;
  lastHeard = 0;
  ids = 0;

  get store() {
    const makeId = () => `id-${++this.ids}`;
    this.started ??= new Store({ user: "alice", makeId, random: () => 0, positions: this.positions });
    addConnectionCode(this.started);
    return this.started;
  }

  effects() {
    for (const { ask, settle, value, emit } of JSON.parse(JSON.stringify(this.store.effects()))) {
      if (ask && ["send", "history"].includes(ask.type)) this.requests.push(ask);
      if (settle) this.results.push(this.result(settle, value));
      if (emit === "event") this.events.push({ event: value });
    }
  }

  result(id, { status, seq, error }) {
    return { sent: this.sent.get(id), ...(status === "acked" ? { acked: seq } : { [status]: error?.name }) };
  }

  hear(row, expected) {
    const came = row.shift();
    assert.ok(came, `nothing came, expected ${JSON.stringify(expected)}`);
    assert.equal(differs(expected, came, this.known), undefined);
    return came;
  }

  steps = {
    holds: (positions) => Object.assign(this.positions, positions),
    connect: () => {
      const have = Object.entries(this.store.getPositions(SESSION.epoch, this.now));
      this.requests = [{ type: "resume", id: -1, have: have.map(([conversation, seq]) => ({ conversation, seq })) }];
    },
    cut: () => {
      this.store.down(undefined, this.now);
      this.requests = [];
    },
    wait: (ms) => {
      this.now += ms;
      this.store.tick(this.now);
    },
    quiet: () => assert.deepEqual([...this.requests, ...this.results, ...this.events], []),
    "app>": ({ send, to }) => this.sent.set(writing.send(this.store, to, send), send),
    "app<": (expected) => this.hear(expected.event ? this.events : this.results, expected),
    "node<": (expected) => {
      this.lastHeard = this.hear(this.requests, expected).id;
    },
    "node>": (frame) => {
      const pushed = ["event", "must_resync", "conversation_added", "conversation_removed"].includes(frame.type);
      const re = frame.re === undefined ? this.lastHeard : this.known.get(frame.re);
      if (frame.type === "resumed") this.store.up(SESSION, frame, this.now);
      else this.store.frame(pushed ? frame : { ...frame, re }, this.now);
    },
  };

  step(line) {
    const [name] = line.split(" ", 1);
    assert.ok(this.steps[name], `${name} is no step`);
    this.steps[name](JSON.parse(line.slice(name.length) || "null"));
    this.effects();
  }
}

for (const file of readdirSync(SCRIPTS).filter((name) => name.endsWith(".script"))) {
  test(`client script ${file}`, () => {
    const play = new Play();
    const text = readFileSync(new URL(file, SCRIPTS), "utf8").replaceAll("\n ", " ");
    for (const line of [...text.split("\n").filter((line) => line && !line.startsWith("#")), "quiet"]) {
      try {
        play.step(line);
      } catch (error) {
        error.message = `${file}: ${line}\n${error.message}`;
        throw error;
      }
    }
  });
}
