// Properties of the formatters, for every text that a user can send.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { eachMangled } from "../../js/test/mangled.js";
import { findLinks } from "../src/links.js";
import { parse, plain } from "../src/markup.js";
import { ALL, findMentions } from "../src/mentions.js";
import { coloured } from "../src/reading/colours.js";
import { pasted } from "../src/writing/pasted.js";

const cases = JSON.parse(readFileSync(new URL("markup-cases.json", import.meta.url), "utf8"));
const PEOPLE = [ALL, { user: "ann", name: "Ann (İK)" }];
const TEXTS = [
  "İ @ann, @Ann (İK) @all",
  "(https://a.example/é(b)),www.b.org ann@c.com",
  "[a](javascript:b) http://[::1]:8",
];
const elements = (pieces) => pieces.flatMap((piece) => (piece.tag ? [piece, ...elements(piece.children)] : []));

test("a mangled text keeps its letters, and links only to pages and mail", () => {
  assert.ok(elements(parse(TEXTS[1])).some(({ href }) => href));
  return eachMangled([...TEXTS, ...cases.map(({ text }) => text)], (text) => {
    const tree = parse(text);
    for (const { href } of elements(tree)) if (href) assert.match(href, /^(https?:\/\/|mailto:)/i);
    // A link with a name shows only the host of its address.
    if (!text.includes("](")) assert.equal(plain(tree).replace(/\P{L}/gu, ""), text.replace(/\P{L}/gu, ""));
  });
});

test("a mangled text has its links and mentions one after the other", () => {
  assert.equal(findMentions(TEXTS[0], PEOPLE).length, 3);
  assert.equal(findLinks(TEXTS[1]).length, 3);
  return eachMangled(TEXTS, (text) => {
    const mentions = findMentions(text, PEOPLE);
    for (const { start } of mentions) assert.equal(text[start], "@");
    for (const found of [findLinks(text), mentions]) {
      assert.ok(
        found.every(({ start, end }, at) => (found[at - 1]?.end ?? 0) <= start && start < end && end <= text.length),
      );
    }
  });
});

test("a mangled piece of code loses nothing to its colours", () => {
  assert.ok(coloured('if (a) "b"', "js").length > 1);
  return eachMangled(['if (a) /* é */ "b\\"" // 1.5\n`c`', `<a b='c'><!-- d --> # """e""" f: null`], (code) => {
    for (const language of ["js", "rust", "py", "json", "sql", "css", "html"]) {
      const texts = coloured(code, language).map(({ text }) => text);
      assert.equal(texts.join(""), code);
    }
  });
});

test("a mangled piece of pasted HTML adds nothing to the text but links to pages and mail", () => {
  const paste = (html) => pasted({ plain: "Ann & Ben or Cy", html }, { text: "", start: 0, end: 0 });
  const examples = [
    `<!-- a --><style>b{}</style><a href="https://a.example/(b)?c&amp;d">Ann &#x26; <b>Ben</b></a>`,
    "<a href='javascript:a'>Ben</a>&nbsp;&#111;r <A title='>' href=mailto:cy@a.example>Cy</A>",
  ];
  assert.equal(paste(examples[1]), "Ann & Ben or [Cy](mailto:cy@a.example)");
  return eachMangled(examples, (html) => {
    assert.equal(paste(html).replace(/\[(.+?)\]\((?:https?:\/\/|mailto:)[^\s()]*\)/g, "$1"), "Ann & Ben or Cy");
  });
});
