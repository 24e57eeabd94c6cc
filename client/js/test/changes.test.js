import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { shown } from "../src/core/message.js";
import { describeChange } from "../src/index.js";

/** @param {any} event */
const sentence = (event) => describeChange(shown(event, "alice"), (user) => (user === "alice" ? "Alice" : undefined));

test("each change of the reference has a sentence, with names where they are known", () => {
  const page = readFileSync(new URL("../../../docs/reference/events.md", import.meta.url), "utf8");
  const events = [...page.matchAll(/```json\n(.*?)```/gs)].map(([, json]) => JSON.parse(json));
  const changes = events.filter((event) => shown(event, "alice")?.type === "change");
  assert.equal(new Set(changes.map(({ event }) => event)).size, 12);
  for (const change of changes) assert.match(sentence(change), /^(?!.*(undefined| {2}))\w+ .*\w$/);

  const joined = (/** @type {string} */ users) => sentence({ event: "joined", by: "alice", users: users.split(" ") });
  assert.equal(joined("alice"), "Alice joined");
  assert.equal(joined("bob"), "Alice added bob");
  assert.equal(joined("a b c d"), "Alice added a, b, c and d");
  assert.equal(joined("a b c d e"), "Alice added a, b, c and 2 others");
});
