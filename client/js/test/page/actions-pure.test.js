// The decisions behind search words, the up arrow and the titles of unnamed groups.

import assert from "node:assert/strict";
import { test } from "node:test";
import { tagOf } from "../../../chat/src/group-links.js";
import { mentionsAmong, mentionTexts } from "../../../chat/src/search/message-search.js";
import { bestFits, dayAfter, splitWords } from "../../../chat/src/search/words.js";
import { isUnnamed, membersTitle, placeholderName } from "../../../chat/src/unnamed.js";
import { makeEditLast } from "../../../chat/src/writing/edit-last.js";

test("filter words are split from the text, in any letter case", () => {
  for (const [typed, words, text] of [
    ["from:ben IN:#Finance invoice", "from=ben in=Finance", "invoice"],
    ['a From:"Ben Lee" b in:“Bell ringers”', "from=Ben Lee in=Bell ringers", "a b"],
    ['from:@ben @Ana has:file from:"Ben L', "from=ben @=Ana has=file from=Ben L", ""],
    ['"from:ben @ana" a@b.org login:x to:ben @', "", '"from:ben @ana" a@b.org login:x to:ben @'],
    ["invoice from:", "from=", "invoice"],
    ['from: "Ben Lee" in: #finance a', "from=Ben Lee in=finance", "a"],
    ["from: in:finance on: time", "from= in=finance on=", "time"],
  ]) {
    const split = splitWords(typed);
    assert.deepEqual([split.words.map(({ name, value }) => `${name}=${value}`).join(" "), split.text], [words, text]);
  }
});

test("words that continue a name belong to its filter", () => {
  const names = { from: ["Priya Nair", "Mary Ann Öz"], in: ["finance", "Bell ringers", "design-review"] };
  for (const [typed, written, text] of [
    ["from:@Priya Nair in:#finance invoice", "from:@Priya Nair|in:#finance", "invoice"],
    ["a from:mary  ann oz ann in:bell Ringers", "from:mary  ann oz|in:bell Ringers", "a ann"],
    ['from:"Priya" Nair in:design review', 'from:"Priya"|in:design', "Nair review"],
    ['from:Priya Na in:bell "ringers"', "from:Priya|in:bell", 'Na "ringers"'],
  ]) {
    const split = splitWords(typed, ({ name }) => names[name]);
    assert.deepEqual([split.words.map((word) => word.written).join("|"), split.text], [written, text]);
  }
});

test("a typed name prefers an id or a whole name to a word, which it prefers to a beginning", () => {
  const names = { u1: "Ben Lee", u2: "Ben Okafor", u3: "Benjamin Öz", lee: "Kim Park" };
  const all = Object.entries(names).map(([user, name]) => ({ user, name }));
  for (const [typed, users] of [
    ["BEN", "u1 u2"],
    ["ben-lee", "u1"],
    ["Ben Ok", "u2"],
    ["benj", "u3"],
    ["oz", "u3"],
    ["lee", "lee"],
    ["amin", ""],
  ]) {
    const found = bestFits(typed, all).map(({ user }) => user);
    assert.equal(found.join(" "), users, typed);
  }
});

test("a typed day must exist on the calendar", () => {
  const day = (typed, days = 0) => dayAfter(typed, days, new Date(2027, 0, 1, 23, 30));
  assert.deepEqual(
    [day("2027-2-28", 1), day("2027-01-01", -1), day("Today"), day("yesterday", -1)],
    ["2027-03-01", "2026-12-31", "2027-01-01", "2026-12-30"],
  );
  for (const typed of ["2027-02-30", "2027-13-01", "2027-01", "1.2.2027", "0027-01-01", "soon"])
    assert.equal(day(typed), undefined, typed);
});

test("mentions by name or id are merged as far as both searches have come", () => {
  assert.deepEqual(mentionTexts([{ user: "aruiz", name: "Ana Ruiz" }]), ['"ana"', '"aruiz"']);
  assert.deepEqual(mentionTexts([{ user: "ana", name: "Ana Ruiz" }]), ['"ana"']);
  const hit = (time, user = "ana") => ({ message: { seq: time, time, mentions: { users: [user] } } });
  const byName = { hits: [hit(9), hit(7, "other"), hit(5)], hasMore: true };
  const byId = { hits: [hit(9), hit(6), hit(2)], hasMore: false };
  const times = (...all) => mentionsAmong(all, ["ana"]).hits.map(({ message }) => message.time);
  assert.deepEqual(times(byName, byId), [9, 6, 5]);
  assert.deepEqual(times({ ...byName, hasMore: false }, byId), [9, 6, 5, 2]);
});

test("the up arrow waits for the acknowledgement, or does nothing", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const own = (id, seq, status = "sent") => ({ type: "message", from: "me", id, seq, status });
  for (const [name, before, meanwhile, expected] of [
    ["acknowledged", "sending", () => {}, ["second"]],
    ["refused", "failed", () => {}, []],
    ["late", "sending", () => t.mock.timers.tick(5_000), []],
    ["typed on", "sending", (state) => Object.assign(state, { isIdle: false }), []],
    ["left", "sending", (state) => Object.assign(state, { id: "other" }), []],
  ]) {
    const state = { id: "here", isIdle: true, items: [own("first", 1), own("second", undefined, before)] };
    const edited = [];
    const { press, draw } = makeEditLast(
      { user: "me", getMessages: () => state },
      { isIdle: () => state.isIdle, canEdit: ({ seq }) => Boolean(seq), edit: ({ id }) => edited.push(id) },
    );
    assert.equal(press("here"), false);
    draw("here");
    meanwhile(state);
    state.items[1] = own("second", 2);
    draw(state.id);
    draw(state.id);
    assert.deepEqual(edited, expected, name);
  }
});

test("a group with the importer's name is titled by its members", () => {
  const titles = [placeholderName(3, new Date(0)), "Group of 9", "Group of 3 friends"];
  assert.deepEqual(
    titles.map((title) => isUnnamed({ title })),
    [true, true, false],
  );
  assert.equal(membersTitle(["Cy", "Ana"], 2), "Ana, Cy");
  assert.equal(membersTitle(["Di", "Cy", "Ben", "Ana"], 5), "Ana, Ben, Cy and 2 others");
});

test("a group's name is written as one word", () => {
  assert.deepEqual(["engineering", "#R&D Berlin!"].map(tagOf), ["#engineering", "#R-D-Berlin"]);
});
