import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { resend, send } from "../../src/core/writing.js";
import { BOB, Talk } from "./talk.js";

const read = (path) => JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8"));
const { messages, schemas } = read("../../../../docs/asyncapi.json").components;
const harmless = Object.values(read("../seqs.json").harmless).flat();

/** For each integer of a schema: the name of its field, and a value that has only this one. */
function integers(schema, name, within = []) {
  if (!schema || within.includes(schema)) return [];
  const inner = (part, field = name) => integers(part, field, [...within, schema]);
  const fields = Object.entries(schema.properties ?? {});
  const alike = [schemas[schema.$ref?.split("/").pop()], schema.oneOf, schema.anyOf, schema.allOf];
  return [
    ...([schema.type].flat().includes("integer") ? [[name, 1]] : []),
    ...alike.flat().flatMap((part) => inner(part)),
    ...inner(schema.items).map(([name, value]) => [name, [value]]),
    ...inner(schema.additionalProperties).map(([name, key]) => [name, { key }]),
    ...fields.flatMap(([field, part]) => inner(part, field).map(([name, value]) => [name, { [field]: value }])),
  ];
}

function afterRestore(give) {
  const talk = new Talk();
  talk.up();
  talk.store.down();
  give(talk.store);
  talk.up([], { epoch: 2 });
  return talk;
}

test("a restore fails exactly the waiting requests that have a seq", () => {
  // A resume is made for one connection, and never waits.
  const requests = Object.entries(messages).filter(([key]) => key.startsWith("ask_") && key !== "ask_resume");
  const cases = requests.flatMap(([, { name: type, payload }]) =>
    integers(payload).map(([name, fields]) => ({ name, frame: { ...fields, type } })),
  );
  const wrong = cases.filter(({ name, frame }) => {
    const results = afterRestore((store) => store.request(frame, true)).take("settle");
    const isSeq = !name.endsWith("_ms") && !harmless.includes(name);
    return isSeq !== (results[0]?.error?.name === "event_not_found");
  });
  assert.deepEqual(wrong, []);
  const unused = harmless.filter((name) => !cases.some((one) => one.name === name));
  assert.deepEqual(unused, []);
});

test("a forwarded message that a restore has failed is sent again without the seq of its origin", () => {
  const talk = afterRestore((store) => send(store, BOB, "Hello", { more: { forwarded: { from: "cat", seq: 1 } } }));
  assert.deepEqual(talk.asked("send"), []);
  resend(talk.store, talk.store.getMessages(BOB).items[0].id);
  assert.equal(JSON.stringify(talk.asked("send")[0].forwarded), '{"from":"cat"}');
});
