// What the page decides without a browser: names, times, sentences.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { broughtBy } from "../../../chat/src/account.js";
import { ending } from "../../../chat/src/connection.js";
import { deviceName } from "../../../chat/src/device-name.js";
import { withEmoji } from "../../../chat/src/emoji/shortcodes.js";
import { frameOf } from "../../../chat/src/files/about.js";
import { lengthText, shortName, sizeText } from "../../../chat/src/files/labels.js";
import { makeFinder } from "../../../chat/src/finder.js";
import { lastSeen } from "../../../chat/src/head.js";
import { findLinks } from "../../../chat/src/links.js";
import { parse } from "../../../chat/src/markup.js";
import { inShort, saidIn } from "../../../chat/src/message.js";
import { actorName } from "../../../chat/src/people.js";
import { loginRefusal, withoutBlanks } from "../../../chat/src/refusals.js";
import { newMentions } from "../../../chat/src/schedule/changes.js";
import { serviceAddress, socketAddress } from "../../../chat/src/service.js";
import { initials, isBigEmoji, toneOf } from "../../../chat/src/text.js";
import { dayName } from "../../../chat/src/time.js";
import { distinctTitle } from "../../../chat/src/titles.js";
import { changeParts, DELETED_USER, refusal } from "../../../chat/src/words.js";
import { shown } from "../../src/core/message.js";
import { journeyTest } from "../node.js";

const cases = JSON.parse(readFileSync(new URL("../../../../tests/link-cases.json", import.meta.url), "utf8"));

test("only chats with living people of one name show addresses, or else ids", () => {
  const names = { sam: "Sam", sam2: "Sam", me: "Ann", ann: "Ann", gone: DELETED_USER, gone2: DELETED_USER };
  const chats = Object.entries(names).map(([peer, title]) => ({ id: `p:me:${peer}`, peer, title }));
  const items = [...chats, { id: "g:1", title: "Ann" }];
  const client = { getConversations: () => ({ items }), getMailAddress: (user) => ({ sam: "sam@example.org" })[user] };
  assert.deepEqual(
    items.map((item) => distinctTitle(client, item)),
    ["Sam (sam@example.org)", "Sam (sam2)", "My notes", "Ann", "Deleted user", "Deleted user", "Ann"],
  );
});

test("a refused login speaks of no role, and is repeated only for blanks", () => {
  const error = { name: "forbidden" };
  assert.doesNotMatch(loginRefusal(error) + ending({ error }), /role/);
  assert.equal(withoutBlanks("a b ", error), undefined);
  assert.equal(withoutBlanks("a b", { name: "bad_credentials" }), undefined);
  assert.equal(withoutBlanks(" a b\t", { name: "bad_credentials" }), "a b");
});

test("links are those that the service's filter finds", () => {
  for (const { text, links } of cases)
    assert.deepEqual(
      findLinks(text).map(({ start, end }) => text.slice(start, end)),
      links,
      text,
    );
  const addresses = findLinks("www.example.com, shop@example.com javascript:alert(1) data:text/html,a").map(
    ({ href }) => href,
  );
  assert.deepEqual(addresses, ["https://www.example.com", "mailto:shop@example.com"]);
  assert.deepEqual(findLinks("john***doe@example.org or a**b@example.org"), []);
});

test("marks are the usual ones, and what only looks like one stays", () => {
  const written = (pieces) =>
    pieces
      .map((one) => (one.tag ? `${one.tag}${one.start ?? ""}(${written(one.children)})` : one.gap ? "" : one))
      .join("");
  const expected = {
    "**bold** *it* _it_ ~~out~~ ***both***": "strong(bold) em(it) em(it) s(out) strong(em(both))",
    "**a *b* c**, *a **b** c*": "strong(a em(b) c), em(a strong(b) c)",
    "这是**重要**的": "这是strong(重要)的",
    "2*3*4, a * b * c, snake_case_name, __init__, ****": "2*3*4, a * b * c, snake_case_name, __init__, ****",
    "`**code** example.com` **example.com/a_b_c** _example.com_":
      "code(**code** example.com) strong(a(example.com/a_b_c)) em(a(example.com))",
    "Bring:\n- a *lamp*\n- socks\nThanks": "Bring:ul(li(a em(lamp))li(socks))Thanks",
    "3. c\n4. d\n9. i\n> so\n> be it": "ol3(li(c)li(d))ol9(li(i))blockquote(so\nbe it)",
    "a\n```js\n- *x*\n```\nb": "apre(small(js\n)code(- *x*))b",
    "@Bob Miller": "mention(@Bob) Miller",
    "@bob, **@Bob Okafor** @bobby a@bob @张伟你好":
      "mention(@Bob Okafor), strong(mention(@Bob Okafor)) @bobby a@bob mention(@张伟)你好",
  };
  const people = [
    { user: "bob", name: "Bob Okafor" },
    { user: "u-1", name: "张伟" },
  ];
  for (const [text, tree] of Object.entries(expected)) assert.equal(written(parse(text, people)), tree);
});

journeyTest("no text takes long to draw", () => {
  for (const piece of [
    "*a ",
    "**a ",
    "_",
    "a.",
    "a",
    "@",
    "https://a.",
    "`",
    "a.com/)",
    "```",
    "例.",
    "[",
    "[a](",
    "***a* ",
    "\\",
    "|-|\n",
    " `a",
  ]) {
    const before = process.cpuUsage();
    parse(piece.repeat(16_384 / piece.length), [{ user: "bob", name: "Bob" }]);
    assert.ok(process.cpuUsage(before).user < 1_000_000, piece);
  }
});

test("shortcodes and faces become emoji, but not in code, times or addresses", () => {
  const list = [
    { sign: "🎉", codes: ["tada"] },
    { sign: "💯", codes: ["100"] },
  ];
  assert.equal(withEmoji(":tada::tada: :nothing: fine :)", list), "🎉🎉 :nothing: fine 🙂");
  for (const text of ["`:tada:`", "10:100:5", "https://example.com/:tada:", "f(x:)"])
    assert.equal(withEmoji(text, list), text);
});

test("a service may live under a path", () => {
  for (const address of ["https://example.org/chat", "https://example.org/chat/", "wss://example.org/chat/v1/connect"])
    assert.equal(socketAddress(serviceAddress(address)), "wss://example.org/chat/v1/connect");
});

test("initials in every writing", () => {
  const expected = {
    "Bob Okafor": "BO",
    alice: "A",
    "dave.smith-jones": "DJ",
    "ליאור כהן": "לכ",
    "(Émile) Zola": "ÉZ",
    "🔔": "🔔",
  };
  for (const [name, letters] of Object.entries(expected)) assert.equal(initials(name), letters);
  assert.equal(toneOf("bob"), toneOf("bob"));
});

test("emoji alone are big, texts are not", () => {
  for (const text of ["🎉", "👍🏽", "👨‍👩‍👧 ❤️", "🇩🇪🇸🇪", "1️⃣"]) assert.ok(isBigEmoji(text), text);
  for (const text of ["", "1", "🎉!", "ok 👍", "🎉🎉🎉🎉"]) assert.ok(!isBigEmoji(text), text);
});

test("days have the names that people give them", () => {
  const now = new Date(2026, 2, 4, 0, 30).getTime();
  const at = (/** @type {number} */ day, month = 2, year = 2026) => new Date(year, month, day, 23, 59).getTime();
  assert.deepEqual(
    [now, at(3), at(2), at(10, 1), at(1, 0, 2024)].map((time) => dayName(time, now)),
    ["Today", "Yesterday", "Monday", "Tuesday, February 10", "January 1, 2024"],
  );
  assert.equal(lastSeen(now - 61_000, now), "last seen 1 minute ago");
});

test("refusals and changes are sentences", () => {
  assert.equal(refusal({ name: "user_not_found" }), "User not found. Check the name.");
  assert.equal(
    refusal({ name: "from_the_future", message: "the bell is cracked", code: 9 }),
    "Something went wrong. Try again. (9)",
  );
  assert.equal(refusal({ name: "message_refused", message: "No prices here." }), "No prices here.");
  const added = changeParts({ event: "joined", by: "alice", users: ["bob", "carol"] });
  const said = added.map((/** @type {any} */ part) => part.user ?? part).join("");
  assert.equal(said, "alice added bob and carol");
  const welcomed = changeParts({ event: "joined", by: "system", users: ["dora"] });
  assert.equal(welcomed.map((/** @type {any} */ part) => part.user ?? part).join(""), "dora joined");
  const muting = (mute_all) => changeParts({ event: "group_changed", by: "system", change: { mute_all } });
  assert.deepEqual([true, false].flatMap(muting), ["Only admins can write now", "Everyone can write again"]);
  assert.equal(changeParts({ event: "reacted" }), undefined);
  assert.equal(changeParts({ event: "nickname_changed", user: "deleted-user" }), undefined);
  assert.equal(actorName({ getProfile() {} }, "system"), "System");
});

test("files have names, sizes and lengths that people read", () => {
  const sizes = [0, 1, 512, 1_250, 48_000, 2_400_000, 104_857_600, 3_000_000_000_000];
  const texts = ["0 bytes", "1 byte", "512 bytes", "1.3 kB", "48 kB", "2.4 MB", "105 MB", "3,000 GB"];
  assert.deepEqual(sizes.map(sizeText), texts);
  assert.deepEqual([undefined, 400, 65_000, 7_207_000].map(lengthText), ["0:00", "0:00", "1:05", "2:00:07"]);
});

test("a long name loses its middle, and no mark turns its end around", () => {
  assert.equal(
    shortName("Minutes of the parish council about the ropes 2024.pdf"),
    "Minutes of the parish council…e ropes 2024.pdf",
  );
  assert.equal(
    shortName("鐘楼の修理についての会議の記録と写真と図面の一覧.pdf"),
    "鐘楼の修理についての会議の記…と図面の一覧.pdf",
  );
  assert.equal(shortName("חשבונית.pdf"), "חשבונית.pdf");
  assert.equal(shortName("invoice \u202Efdp.exe"), "invoice fdp.exe");
  assert.equal(shortName("\u0000 "), "File");
  assert.ok(shortName("👨‍👩‍👧".repeat(40)).endsWith("👨‍👩‍👧"));
});

test("a picture's frame fits the conversation", () => {
  const frames = [
    { width: 4032, height: 3024 },
    { width: 900, height: 1600 },
    { width: 9000, height: 300 },
    { width: 16, height: 16 },
    {},
  ];
  const sizes = frames.map((one) => Object.values(frameOf(one)).join("×"));
  assert.deepEqual(sizes, ["320×240", "225×400", "320×72", "72×72", "320×240"]);
  assert.deepEqual(frameOf({}, { width: 16, height: 32 }), { width: 200, height: 400 });
});

test("each kind of body has the short text of the shared cases", () => {
  const shortTexts = JSON.parse(readFileSync(new URL("../short-texts.json", import.meta.url), "utf8"));
  // The page has words of its own where a file's name or an empty line would say less.
  const ownWords = { "ride.mp4": "Video", "Lunch?": "📊 Lunch?", "": "This message cannot be shown here." };
  for (const { body, text } of shortTexts) {
    const message = shown({ event: "message", from: "bob", body }, "alice");
    assert.equal(inShort({}, message), ownWords[text] ?? text, body.kind);
  }
});

test("lists say what a file is", () => {
  assert.equal(saidIn({ body: { kind: "image", name: "IMG_1.jpg" }, text: "IMG_1.jpg" }), "Photo");
  assert.equal(saidIn({ body: { kind: "image", name: "IMG_1.jpg", text: "The tower" } }), "The tower");
  assert.equal(saidIn({ body: { kind: "audio", name: "Voice message.m4a" } }), "Voice message");
  assert.equal(saidIn({ body: { kind: "audio", name: "bells.mp3" } }), "bells.mp3");
  assert.equal(saidIn({ body: { kind: "text", text: "Hello" }, text: "Hello" }), "Hello");
});

test("a link brings a user, and what they need to get in", () => {
  const hashes = [
    "",
    "#alice",
    "#%C3%A9mile",
    "#user=alice&password=a%26b",
    "#user=bob&token=t&app=shop",
    "#%",
    "#token=t",
  ];
  assert.deepEqual(hashes.map(broughtBy), [
    {},
    { user: "alice" },
    { user: "émile" },
    { user: "alice", password: "a&b" },
    { user: "bob", token: "t", app: "shop" },
    {},
    {},
  ]);
});

test("people know a device again by its name", () => {
  const agents = {
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0 Safari/537.36 Edg/143.0":
      "Edge on Windows",
    "Mozilla/5.0 (X11; Linux x86_64; rv:146.0) Gecko/20100101 Firefox/146.0": "Firefox on Linux",
    "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0 Mobile Safari/537.36":
      "Chrome on Android",
    "Mozilla/5.0 (iPhone; CPU iPhone OS 19_1 like Mac OS X) AppleWebKit/605.1 (KHTML, like Gecko) CriOS/143.0 Mobile Safari/604.1":
      "Chrome on iPhone",
    "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1 (KHTML, like Gecko) Version/19.0 Safari/605.1":
      "Safari on Mac",
    "something else": "Browser",
  };
  assert.deepEqual(Object.keys(agents).map(deviceName), Object.values(agents));
});

test("the mentions of a scheduled message follow its text", async () => {
  const names = { ann: "Ann Lee", bob: "Bob Ray", cleo: "Cleo" };
  const client = {
    getProfile: (user) => ({ name: names[user] }),
    getConversation: () => ({ role: "member", members: 3 }),
    getStanding() {},
    request: async () => ({ people: Object.entries(names).map(([user, name]) => ({ user, profile: { name } })) }),
  };
  // A program has mentioned Cleo without naming her.
  const message = { text: "Hello @Ann Lee", mentions: { users: ["ann", "cleo"] } };
  const after = async (text) => (await newMentions(client, { conversation: "g:1", message }, text)).mentions;
  assert.deepEqual(await after("Hello @Bob Ray"), { users: ["cleo", "bob"], all: false });
  assert.deepEqual(await after("Hello @all and @stranger"), { users: ["cleo"], all: true });
  assert.deepEqual(await after("Hello"), { users: ["cleo"], all: false });
  assert.equal(await after("Good morning @Ann Lee"), undefined);
});

test("a scheduled message can mention any member of a large group", async () => {
  const zoe = { user: "zoe", profile: { name: "Zoe Lee" } };
  const client = {
    getProfile() {},
    getStanding() {},
    request: async ({ group, text }) => ({ people: group === "1" && text === "zoe" ? [zoe] : [] }),
  };
  const item = { conversation: "g:1", message: { text: "Hello" } };
  const { mentions, notice } = await newMentions(client, item, "Hello @zoe lee and @yan.");
  assert.deepEqual(mentions, { users: ["zoe"], all: false });
  assert.match(notice, /^No one was notified for @yan\./);
});

test("a search for people that failed is repeated for the same text", async () => {
  const answers = [() => Promise.reject(new Error("no leader")), () => ["ben"]];
  let tell;
  const find = makeFinder(
    {},
    (people) => tell(people),
    () => answers.shift()(),
  );
  for (const expected of [[], ["ben"]]) {
    assert.ok(find("ben", { retry: true }));
    assert.deepEqual(
      await new Promise((resolve) => {
        tell = resolve;
      }),
      expected,
    );
    assert.ok(!find("ben"), "drawing the answer asks nothing");
  }
});
