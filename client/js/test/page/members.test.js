// Who can be mentioned in the open group, and what that costs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { makeMembers } from "../../../chat/src/members.js";

/** An open group of this size, on a service that can search its members or not. */
async function opened(count, canSearch) {
  const group = { kind: "group", members: count, items: [], asked: [] };
  const first = Array.from({ length: Math.min(count, 500) }, (_, number) => ({ user: `user-${number}` }));
  const client = {
    getConnection: () => ({ status: "online" }),
    getConversation: () => group,
    getMessages: () => group,
    supports: () => canSearch,
    loadProfiles() {},
    async request({ type }) {
      group.asked.push(type);
      return { members: first, people: [{ user: "zoe" }] };
    },
  };
  const members = makeMembers(client, { views: { parts: {} }, signal: new AbortController().signal });
  members.draw("g:1");
  await turn();
  return { client, group, members };
}

test("joins and leaves are applied without a request, and the shown authors are offered", async () => {
  for (const count of [1_000, 10_000]) {
    const { group, members } = await opened(count, true);
    group.items.push({ event: { event: "joined", users: ["new", "newer"] } }, { from: "author", body: {} });
    group.items.push({ event: { event: "left", user: "user-0" } });
    group.members += 1;
    members.draw("g:1");
    const all = members.all();
    assert.deepEqual([all[0], ...all.slice(-3), group.asked], ["user-1", "new", "newer", "author", ["members"]]);
  }
});

test("only a large group is searched, and only on a service that keeps to its members", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  for (const [count, canSearch, isFound] of [
    [10_000, true, true],
    [10_000, false, false],
    [20, true, false],
  ]) {
    const { members } = await opened(count, canSearch);
    members.search("Zo");
    t.mock.timers.tick(1_000);
    await turn();
    assert.equal(members.all().includes("zoe"), isFound);
  }
});

test("the suggestions hear of an answer that does not change the store", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { members } = await opened(10_000, true);
  let offered;
  members.search("Zo", () => {
    offered = members.all().at(-1);
  });
  t.mock.timers.tick(1_000);
  await turn();
  assert.equal(offered, "zoe");
});

test("a text waits only for unknown names in a large group, and not for a search that fails or hangs", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const known = () => [{ user: "ben", name: "Ben Lee" }];
  assert.equal((await opened(20, true)).members.findUnknown("@zoe", known), undefined);
  const { client, members } = await opened(10_000, true);
  for (const text of ["hi", "@Ben Lee @all", "zoe@example.com @"])
    assert.equal(members.findUnknown(text, known), undefined);
  assert.deepEqual(await members.findUnknown("@Ben Lee and @zoe", known), [{ user: "zoe", name: "zoe" }]);
  for (const request of [() => Promise.reject(new Error("no leader")), () => new Promise(() => {})]) {
    client.request = request;
    const search = members.findUnknown("@zoe", known);
    await turn();
    t.mock.timers.tick(2_000);
    assert.deepEqual(await search, []);
  }
});
