// What a reader sees of a text. The service passes the same cases.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse, plain } from "../src/markup.js";
import { excerpt } from "../src/search/marks.js";

const cases = JSON.parse(readFileSync(new URL("markup-cases.json", import.meta.url), "utf8"));
const elements = (pieces) => pieces.flatMap((piece) => (piece.tag ? [piece, ...elements(piece.children)] : []));

test("each case is shown as the list says", () => {
  for (const { text, shown, links } of cases) {
    assert.equal(plain(parse(text)), shown);
    const found = elements(parse(text)).flatMap(({ href }) => href ?? []);
    if (links) assert.deepEqual(found, links);
  }
});

test("each character is shown, or is a mark of a format that is shown", () => {
  const pieces = "*,**,***, *a,b* , **a,b** ,_,~~,`a, ,\n,é,价,.,[,](https://a.co),a.co/".split(",");
  const marks = { em: "**", strong: "****", s: "~~~~", code: "``" };
  const sorted = (text) => [...text.replaceAll("_", "*").replaceAll(" ", "")].sort().join("");
  let seed = 1;
  const piece = () => {
    seed = (seed * 48_271) % 2_147_483_647;
    return pieces[seed % pieces.length];
  };
  for (let round = 0; round < 10_000; round++) {
    const text = Array.from({ length: round % 20 }, piece).join("");
    const tree = parse(text);
    const hidden = elements(tree).map(({ tag, host }) => (host ? "[]https://" : marks[tag]));
    assert.equal(sorted(plain(tree) + hidden.join("")), sorted(text), text);
  }
});

test("a found text reads as its message does", () => {
  const shown = (...texts) =>
    excerpt(texts.map((text, place) => ({ text, marked: place === 1 }))).map(({ text }) => text);
  assert.deepEqual(shown("", "Call", " 138****1234"), ["Call", " 138****1234"]);
  assert.deepEqual(shown("请看**", "价格**表"), ["请看", "价格表"]);
});
