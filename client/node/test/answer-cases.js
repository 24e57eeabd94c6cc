// Runs answer-cases.json for this package and the MCP server: bob asks, and helper answers. Python reads the same list.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createClient } from "@campanile/client";
import { Server } from "@campanile/server";
import WebSocket from "ws";

const CASES = JSON.parse(readFileSync(new URL("answer-cases.json", import.meta.url)));

/** Each of the `ways` gets the case and the place of its question, and sends one answer. */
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
  const say = (to, more) =>
    bob.request({ type: "send", to, client_msg_id: randomUUID(), body: { kind: "text", text: "Code?" }, ...more });

  for (const one of CASES) {
    const chosenWays = Object.keys(ways).filter((way) => one.ways?.includes(way) ?? way !== "poll");
    if (chosenWays.length === 0) continue;
    await t.test(one.name, async () => {
      const to = one.private ? { user: "helper" } : { group };
      const thread = one.inThread ? (await say(to)).seq : undefined;
      const { conversation, seq } = await say(to, { thread, ...one.question });
      if (one.recalled) await bob.request({ type: "recall", conversation, seq });
      let after = seq;
      for (const way of chosenWays) {
        const refused = one.refused?.[way];
        isShown = false;
        const answering = ways[way](one, { conversation, seq });
        await (refused ? assert.rejects(answering, new RegExp(refused)) : answering);
        const { events } = await bob.request({ type: "history", conversation, after, limit: 50 });
        after = events.at(-1)?.seq ?? after;
        const answers = events.filter(({ from, event }) => event === "message" && from === "helper");
        assert.deepEqual({ [way]: answers.map(restrictionsOf) }, { [way]: refused ? [] : [one.answer] });
        assert.ok(!(isShown && (one.answer.only_to || one.answer.burn)), "a restricted answer is shown in parts");
      }
    });
  }
}

function restrictionsOf({ only_to, expires_ms, time_ms, burn }) {
  const all = { only_to: only_to?.toSorted(), expires_in_ms: expires_ms - time_ms, burn };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value));
}
