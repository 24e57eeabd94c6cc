// The decisions of the team layout, without a browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { makePresenceWatch } from "../../../chat/src/list-presence.js";
import { isOutdated } from "../../../chat/src/team/group-marks.js";
import { importEdges } from "../../../chat/src/team/imports.js";
import { sectionStarts, sorted } from "../../../chat/src/team/sections.js";

test("sorting gives pinned conversations, groups, then direct messages, each by name", () => {
  const one = (title, kind, pinned = false) => ({ id: title, title, kind, pinned });
  const entries = [
    one("Zoe", "private", true),
    one("Ábel", "private"),
    one("Group of 3 since 2027-01-02", "group"),
    one("team-10", "group"),
    one("team-9", "group"),
    one("Design", "group"),
    { ...one("Alps", "group"), readOnly: { reason: "group_dissolved" } },
  ];
  const inOrder = sorted(entries, ({ title }) => title, "en");
  assert.deepEqual(
    inOrder.map(({ title }) => title),
    ["Zoe", "Design", "team-9", "team-10", "Alps", "Ábel", "Group of 3 since 2027-01-02"],
  );
  assert.deepEqual([sectionStarts(inOrder), sectionStarts(inOrder.slice(5)), sectionStarts([])], [[0, 1, 5], [0], []]);
});

test("an import has a line at each edge that is known", () => {
  /** `i` is an imported message, `m` another one, and `c` a change of the group. */
  function edges(letters, hasLater = false) {
    const items = [...letters].map((sign, id) => ({
      id,
      type: sign === "c" ? "change" : "message",
      imported: sign === "i",
    }));
    const { first, last } = importEdges({ items, hasLater });
    return [[...first], [...last]];
  }
  assert.deepEqual(edges("ciicim"), [[], [4]]);
  assert.deepEqual(edges("miimi"), [
    [1, 4],
    [2, 4],
  ]);
  assert.deepEqual(edges("ii", true), [[], []]);
  assert.deepEqual(edges("mm"), [[], []]);
});

test("a group's mark is outdated by age, by unchecked events, or by a change of its members unless it is large", () => {
  const mark = { members: 5, head: 9, time: 0 };
  const cases = [
    [mark, 5, 1_000],
    [mark, 501, 0],
    [mark, 6, 0],
    [mark, 5, 7 * 3_600_000],
    [undefined, 5, 0],
    [mark, 5, 0, 10],
    [mark, 5, 0, 10, 10],
  ];
  assert.deepEqual(
    cases.map(([one, members, now, head = 9, checked]) => isOutdated(one, { members, head }, now, checked)),
    [false, false, true, true, true, true, false],
  );
});

test("a deactivated person who comes online is asked for once", () => {
  const asked = [];
  let state = "offline";
  const client = {
    getStanding: (user) => (user === "tom" ? "deactivated" : undefined),
    getPresence: () => ({ state }),
    loadProfiles: (...given) => asked.push([state, ...given]),
  };
  const end = new AbortController();
  const watch = makePresenceWatch(client, end.signal);
  for (state of ["offline", "online", "away"]) watch(["ann", "tom"]);
  end.abort();
  assert.deepEqual(asked, [["online", ["tom"], { fresh: true }]]);
});
