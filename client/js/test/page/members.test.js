// Who can be mentioned in the open group, and what that costs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { makeMembers } from "../../../chat/src/members.js";
import { mentionedIn } from "../../../chat/src/mentioning.js";
import { WORDS_FOR_ALL } from "../../../chat/src/mentions.js";

const NAMES = { "user-1": "Ben Lee" };

/** An open group of this size. */
async function opened(count) {
  const group = { id: "g:1", kind: "group", role: "admin", members: count, items: [], asked: [] };
  const first = Array.from({ length: Math.min(count, 500) }, (_, number) => ({ user: `user-${number}` }));
  const client = {
    getConnection: () => ({ status: "online" }),
    getConversation: () => group,
    getMessages: () => group,
    getStanding() {},
    loadProfiles() {},
    getProfile: (user) => ({ name: NAMES[user] }),
    async request({ type }) {
      group.asked.push(type);
      return { members: first, people: [{ user: "zoe" }] };
    },
  };
  const members = makeMembers(client, { views: { parts: {} }, redraw() {}, signal: new AbortController().signal });
  members.draw("g:1");
  await turn();
  return { client, group, members };
}

test("joins and leaves are applied without a request, and the shown authors are offered", async () => {
  for (const count of [1_000, 10_000]) {
    const { group, members } = await opened(count);
    group.items.push({ event: { event: "joined", users: ["new", "newer"] } }, { from: "author", body: {} });
    group.items.push({ event: { event: "left", user: "user-0" } });
    group.members += 1;
    members.draw("g:1");
    const all = members.all();
    assert.deepEqual([all[0], ...all.slice(-3), group.asked], ["user-1", "new", "newer", "author", ["members"]]);
  }
});

test("only a large group is searched", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  for (const [count, isFound] of [
    [10_000, true],
    [20, false],
  ]) {
    const { members } = await opened(count);
    members.search("Zo");
    t.mock.timers.tick(1_000);
    await turn();
    assert.equal(members.all().includes("zoe"), isFound);
  }
});

test("the suggestions hear of an answer that does not change the store", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { members } = await opened(10_000);
  let offered;
  members.search("Zo", () => {
    offered = members.all().at(-1);
  });
  t.mock.timers.tick(1_000);
  await turn();
  assert.equal(offered, "zoe");
});

test("a text waits only for names that the service may know better, and not for a search that fails or hangs", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const small = await opened(20);
  assert.equal(small.members.mentionedIn("@ben").search, undefined);
  small.client.getProfile = (user) => NAMES[user] && { name: NAMES[user] };
  assert.ok(small.members.mentionedIn("@ben").search, "a member whose name is still to come may be another Ben");
  const { client, members } = await opened(10_000);
  for (const text of ["hi", "@Ben Lee @all", "zoe@example.com @"])
    assert.equal(members.mentionedIn(text).search, undefined);
  const named = members.mentionedIn("@ben and @zoe");
  await named.search;
  assert.deepEqual([named.mentions.users, named.notice], [["user-1", "zoe"], ""]);
  for (const request of [() => Promise.reject(new Error("no leader")), () => new Promise(() => {})]) {
    client.request = request;
    const missed = members.mentionedIn("@yan");
    await turn();
    t.mock.timers.tick(2_000);
    await missed.search;
    assert.match(missed.notice, /^No one was notified for @yan\./);
  }
});

test("the names of a text are searched side by side, and at most eight at once", async () => {
  const { group, members } = await opened(10_000);
  const { search } = members.mentionedIn([..."abcdefghij"].map((letter) => `@${letter}x`).join(", "));
  const searches = () => group.asked.filter((type) => type === "find_people").length;
  assert.equal(searches(), 8);
  await search;
  assert.equal(searches(), 10);
});

test("the members of recent groups can be mentioned without a connection", async () => {
  const { client, group, members } = await opened(20);
  const other = { ...group, id: "g:2" };
  client.getConversations = () => ({ items: [group, other, { ...group, id: "g:3", members: 5_000 }] });
  await members.keepRecent();
  await members.keepRecent();
  client.getConnection = () => ({ status: "recovering" });
  members.draw("g:2");
  assert.deepEqual([members.mentionedIn("@ben").mentions.users, group.asked], [["user-1"], ["members", "members"]]);
});

const PEOPLE = {
  me: "Dana Me",
  u1: "Ben Okafor",
  u2: "Sam Lee",
  u3: "Sam Lee",
  u4: "Eve Adler",
  u5: "Eve Novak",
  u6: "Dana Ruiz",
  gone: "Ben Gone",
  bot: "张伟",
  gus: "Gus Acme",
  u7: "José Díaz",
  u8: "Kim Park",
  u9: "Kim",
  lou: "Lou Reed",
  u10: "Lou",
  u11: "Helper",
};

test("each @word mentions somebody, or the sender is told", () => {
  const people = Object.entries(PEOPLE).map(([user, name]) => ({ user, name }));
  const clientIn = (members) => ({
    user: "me",
    getStanding: (user) => ({ gone: "deactivated", u11: "app" })[user],
    getConversation: () => ({ role: "member", members }),
  });
  for (const [text, expected, told = "", { picked, members = 9, isWhole = true } = {}] of [
    ...WORDS_FOR_ALL.flatMap((word) => [word, word.toUpperCase()].map((form) => [`@${form} lunch?`, "all"])),
    ["@ben ok?", "u1"],
    ["@ben okafor thanks", "u1"],
    ["**@BEN**, @U4 and 你好＠张伟你好", "u1 u4 bot"],
    ["@dana", "u6"],
    ["@Gus Miller what", "", "No one was notified for @Gus Miller."],
    ["@Gus Miller what", "", "No one was notified for @Gus Miller.", { picked: ["gus"] }],
    ["@Ben Miller", "", "No one was notified for @Ben Miller."],
    ["@Gus I think, @Ben I'm here, @张伟 Hello, @Helper What now?", "gus u1 bot u11"],
    ["@kim", "", "No one was notified for @kim."],
    ["@Kim Park", "u8"],
    ["@Kim Thanks", "u9", "", { picked: ["u9"], isWhole: false }],
    ["@Lou Thanks", "u10", "", { picked: ["u10"] }],
    ["@ben/@dana done.@gus", "u1 u6 gus"],
    ["_@dana_ *@ben*", "u6 u1"],
    ["@jose", "u7"],
    ["example.com/@ben ann_@ben", ""],
    ["node_modules/@here/maps src/@all packages/@ben/ui", ""],
    ["@eve novak", "u5"],
    ["@eve", "", "No one was notified for @eve."],
    ["@Sam Lee", "", "No one was notified for @Sam Lee."],
    ["@Sam Lee", "u3", "", { picked: ["u3"] }],
    ["@benjamin, @channels and @ben", "u1", "No one was notified for @benjamin, @channels."],
    ["@ben", "", "No one was notified for @ben.", { isWhole: false }],
    ["@here @ben", "u1", "Only admins", { members: 101 }],
    ["`@ben @all` ben@example.org josé@example.org https://example.org/@ben @ noon\n```\n@here @x\n```", ""],
  ]) {
    const { mentions, notice } = mentionedIn(clientIn(members), "g:1", text, { people, picked, isWhole });
    assert.equal([...(mentions?.users ?? []), ...(mentions?.all ? ["all"] : [])].join(" "), expected, text);
    assert.equal(notice.slice(0, told.length || undefined), told, text);
  }
});
