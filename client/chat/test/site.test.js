// What a site sets on its element, and what it is told of its mistakes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { FEATURES, missingAttribute, readChoices, WORD_KEYS, wrongAttributes } from "../src/site/choices.js";
import { tokenProblem } from "../src/site/tokens.js";

const KNOWN = "user token token-url peer group app lang staff words launcher visitor expanded".split(" ");

test("lists take commas, capitals and whole addresses", () => {
  const { off, origins, problems } = readChoices({
    launcher: "",
    "features-on": "Polls",
    "features-off": " voice,\n files",
    "picture-origins": "cdn.example.org, https://Other.example.org:443/a.png",
  });
  assert.deepEqual(problems, []);
  assert.deepEqual(
    ["polls", "voice", "files", "threads", "emoji"].filter((one) => off.includes(one)),
    ["voice", "files", "threads"],
  );
  assert.deepEqual(origins, ["https://cdn.example.org", "https://other.example.org"]);
  assert.deepEqual(readChoices({}).off, []);
});

test("a value that cannot be used is one problem", () => {
  const words = ["{title: 1}", "null", "[]", '{"title": 1}'].map((text) => ({ words: text }));
  const origins = ["*", "https://*.example.org", "ftp://a"].map((text) => ({ "picture-origins": text }));
  for (const given of [...words, ...origins, { peer: "help@example.org" }, { group: "Sales" }, { layout: "teams" }]) {
    const problems = [...readChoices(given).problems, ...wrongAttributes(given, KNOWN)];
    assert.deepEqual(
      problems.map(({ name }) => name),
      ["bad_attribute"],
      JSON.stringify(given),
    );
  }
});

test("a misspelled attribute is not also missing, and those of HTML and frameworks are no mistakes", () => {
  for (const name of ["tokenurl", "token_url", "token-uri", "toekn-url"]) {
    const given = { user: "carol", [name]: "/token" };
    assert.match(wrongAttributes(given, KNOWN)[0].message, /Write "token-url"/);
    assert.equal(missingAttribute(given, KNOWN, { service: "here" }), undefined);
  }
  for (const name of "id class style slot part dir role title hidden aria-expanded data-user x-data :user".split(" "))
    assert.deepEqual(wrongAttributes({ [name]: "" }, KNOWN), [], name);
  assert.match(missingAttribute({}, KNOWN, {}).message, /service=.* user=.* token-url=/);
});

test("an outage does not end the chat, and no warning repeats a token", () => {
  for (const found of [{ status: 502 }, { status: 429 }, new TypeError("Failed to fetch")])
    assert.equal(tokenProblem(found, { url: "/token" }).isFinal, false);
  assert.equal(tokenProblem("<h1>Bad Gateway", { hasFunction: true }).isFinal, false);
  assert.equal(tokenProblem(null, { hasFunction: true }).name, "not_logged_in");
  const { message } = tokenProblem('{"token": "a.secret.c"}', { url: "/token" });
  assert.match(message, /JSON/);
  assert.doesNotMatch(message, /secret/);
});

test("the manual and the types name every feature and word", () => {
  const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
  for (const name of [...FEATURES, ...WORD_KEYS]) {
    assert.ok(read("../../../docs/build/support-box.md").includes(`\`${name}\``), name);
    assert.match(read("../src/index.d.ts"), new RegExp(`"${name}"|${name}\\?:`));
  }
});
