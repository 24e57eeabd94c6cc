// Runs answer-cases.json for this package and the MCP server: bob asks, and helper answers. Python reads the same list.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createClient } from "@campanile/client";
import { Server, signToken } from "@campanile/server";
import WebSocket from "ws";
import { until } from "../../js/test/node.js";

const CASES = JSON.parse(readFileSync(new URL("answer-cases.json", import.meta.url)));

/** Each of the `ways` gets the case, the place of its question and the fields that name it, and sends one answer. */
export async function runAnswerCases(t, node, ways) {
  const server = new Server({ url: node.api, apiKey: node.api_key });
  await server.importUsers([{ user: "helper" }]);
  await server.setKind("helper", "bot");
  const { group } = await server.createGroup({ name: "Desk", owner: "bob", members: ["alice", "helper"] });
  const bob = createClient({ url: node.client, user: "bob", getToken: () => node.users.bob.token, WebSocket });
  let isShown = false;
  bob.on("stream", () => {
    isShown = true;
  });
  bob.connect();
  t.after(bob.close);
  const say = (to, more, author = bob) =>
    author.request({ type: "send", to, client_msg_id: randomUUID(), body: { kind: "text", text: "Code?" }, ...more });
  const getToken = () => signToken({ key: readFileSync(node.token_key_file, "utf8"), app: "main", user: "helper" });
  const helper = createClient({ url: node.client, user: "helper", getToken, WebSocket });
  helper.connect();
  t.after(helper.close);

  /** No thread begins at a message that has expired, as one may have on a slow machine. */
  async function ask(to, { inThread, beginsThread, question }) {
    const asked = await say(to, { thread: inThread ? (await say(to)).seq : undefined, ...question });
    if (!beginsThread) return asked;
    const isTooLate = (error) => assert.equal(error.name, "message_recalled");
    return (await say(to, { thread: asked.seq }).catch(isTooLate)) && asked;
  }

  /** Resolves to the seq that the answer names. */
  async function end(how, { conversation, seq }) {
    const hasExpired = async () =>
      !(await bob.request({ type: "history", conversation, after: seq - 1, limit: 1 })).events[0].body;
    if (how === "recalled") await bob.request({ type: "recall", conversation, seq });
    if (how === "deleted") await helper.request({ type: "delete_for_me", conversation, first: seq, last: seq });
    if (how === "expired") await until(hasExpired, "the question expires");
    return how === "pinned" ? (await bob.request({ type: "pin", conversation, seq, on: true })).seq : seq;
  }

  for (const one of CASES) {
    const chosenWays = Object.keys(ways).filter((way) => one.ways?.includes(way) ?? way !== "poll");
    if (chosenWays.length === 0) continue;
    await t.test(one.name, async () => {
      const to = one.private ? { user: "helper" } : { group };
      const chosen = { ...one.chosen, ...(one.toOtherThread && { thread: (await say(to)).seq }) };
      if (one.other) chosen.reply_to = (await say(to, one.other, { bob, helper }[one.otherFrom])).seq;
      const asked = await until(() => ask(to, one), "the question");
      const { conversation } = asked;
      const seq = await end(one.end, asked);
      const names = Object.fromEntries((one.by ?? ["reply_to"]).map((field) => [field, seq]));
      let after = seq;
      for (const way of chosenWays) {
        const refused = one.refused?.[way];
        isShown = false;
        const answering = ways[way]({ ...one, chosen }, { conversation, seq, names });
        await (refused ? assert.rejects(answering, new RegExp(refused)) : answering);
        const { events } = await bob.request({ type: "history", conversation, after, limit: 50 });
        after = events.at(-1)?.seq ?? after;
        const answers = events.filter(({ from, event }) => event === "message" && from === "helper");
        assert.deepEqual({ [way]: answers.map(restrictionsOf) }, { [way]: refused ? [] : [one.answer] });
        assert.ok(!(isShown && (one.answer.only_to || one.answer.burn)), "a restricted answer is shown in parts");
      }
    });
  }
  return { bob, say, group };
}

export function restrictionsOf({ only_to, expires_ms, time_ms, burn }) {
  const all = { only_to: only_to?.toSorted(), expires_in_ms: expires_ms - time_ms, burn };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value));
}
