// Every sentence of the chat is there in every language, and every sentence of the page for one's own data in Chinese.

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { test } from "node:test";
import { bestLanguage, counted, setLanguage } from "../../../chat/src/language.js";
import english from "../../../chat/src/languages/en.js";
import { keyOf } from "../../../chat/src/translate.js";
import { refusal } from "../../../chat/src/words.js";
import "../../../chat/src/refusals.js";

const chat = new URL("../../../chat/", import.meta.url);
const rust = new URL("../../../../node/server/src/", import.meta.url);

/** Words that come from the service or the client as they are. */
const FROM_SERVICE = ["online", "away", "offline", "owner", "admin", "sending", "sent", "read"];

/** What stands between a bracket that opens before `from` and its end. @param {string} text @param {number} from */
function inBrackets(text, from) {
  let depth = 1;
  let at = from;
  for (let quoted = false; depth && at < text.length; at++) {
    if (text[at] === "\\") at++;
    else if (text[at] === '"') quoted = !quoted;
    else if (!quoted) depth += { "(": 1, ")": -1 }[text[at]] ?? 0;
  }
  return text.slice(from, at - 1);
}

/** @param {string} text */
const strings = (text) => [...text.matchAll(/"((?:[^"\\]|\\.)*)"/g)].map(([, one]) => JSON.parse(`"${one}"`));

/** The sentences of a module: what it gives to `t` and the like, and its tables of sentences. @param {string} text */
function saidBy(text) {
  const code = text.replace(/^\s*(\/\/|\*|\/\*\*).*$/gm, "");
  const calls = [...code.matchAll(/(?<![\w.\\])(?:t|parts|counted)\(/g)].map((found) =>
    // Without the values, which come in an object.
    inBrackets(code, found.index + found[0].length).replace(/, \{[\s\S]*$/, ""),
  );
  const tables = [...text.matchAll(/@type \{Record<string, string>\} \*\/\nconst [A-Z_]+ = \{([\s\S]*?)\n?\};/g)];
  return [...calls, ...tables.map(([, table]) => table.replace(/^\s*\/\/.*$/gm, ""))].flatMap(strings);
}

/** @param {string} html */
function shownIn(html) {
  const body = html.slice(html.indexOf("<body>")).replace(/<noscript>.*<\/noscript>/g, "");
  const texts = body
    .split(/<[^>]*>/)
    .map((text) => text.trim())
    .filter(Boolean);
  const attributes = [...body.matchAll(/ (?:aria-label|title|placeholder)="([^"]+)"/g)].map(([, text]) => text);
  // A key in place of its wording would be shown until the scripts run.
  const all = [...texts, ...attributes];
  assert.deepEqual(
    all.filter((text) => english[keyOf(text)] !== text && text in english),
    [],
  );
  return all.map(keyOf);
}

/** What the files of a folder say. @param {URL} folder */
async function saidIn(folder) {
  const names = await readdir(folder, { recursive: true });
  const files = names.filter((name) => /\.(js|html)$/.test(name) && !/^(languages|chinese)/.test(name));
  const texts = await Promise.all(files.map((name) => readFile(new URL(name, folder), "utf8")));
  const said = texts.flatMap((text, place) => (files[place].endsWith(".js") ? saidBy(text) : shownIn(text)));
  return said.filter((text) => text === ", " || (/[a-z]{2}/i.test(text) && text !== "Campanile"));
}

const sentences = new Set([
  ...FROM_SERVICE,
  ", ",
  ...(await saidIn(new URL("src/", chat))),
  ...(await saidIn(new URL("page/", chat))),
]);

/** @param {Iterable<string>} wanted @param {object} words @param {string} file */
function assertSame(wanted, words, file) {
  const all = new Set(wanted);
  const missing = [...all].filter((text) => !words[text]);
  const unused = Object.keys(words).filter((text) => !all.has(text));
  assert.deepEqual({ missing, unused }, { missing: [], unused: [] }, file);
}

test("each language has every sentence, with the same values", async () => {
  const files = await readdir(new URL("src/languages/", chat));
  assert.deepEqual(
    files.map((file) => bestLanguage([file.slice(0, -3)])),
    ["ar", "de", "en", "es", "fr", "zh"],
  );
  const values = (text) => [...new Set(text.match(/\{\w+\}/g))].sort();
  for (const file of files) {
    const { default: words } = await import(new URL(`src/languages/${file}`, chat).href);
    assertSame(sentences, words, file);
    for (const [key, forms] of Object.entries(words))
      assert.deepEqual(values(forms.other ?? forms), values(key), `${file}: ${key}`);
  }
});

/** Only a faulty program causes them, or they go to backends and staff. */
const NOT_FOR_USERS = `app_exists app_not_found bad_api_key group_exists id_conflict internal
  malformed_frame missing_scope no_such_resource out_of_order request_not_found seq_beyond_head token_not_yet_valid unsupported_frame`;

test("each error of the catalogue is a sentence in the reader's language, and never the text for programmers", async () => {
  const catalogue = await readFile(new URL("../../chat/protocol/src/errors.rs", new URL("../", rust)), "utf8");
  const errors = [...catalogue.matchAll(/^ +\w+ = (\d+), "(\w+)"/gm)].map(([, code, name]) => ({ code: +code, name }));
  assert.ok(errors.length > 70);
  const message = "the app has a field `auth` that is not valid";
  for (const language of ["ar", "de", "es", "fr", "zh", "en"]) {
    await setLanguage(language);
    const translated = Object.values((await import(new URL(`src/languages/${language}.js`, chat).href)).default);
    const unexplained = errors.filter((error) => !translated.includes(refusal({ ...error, message })));
    assert.deepEqual(unexplained.map(({ name }) => name).sort(), NOT_FOR_USERS.split(/\s+/), language);
    for (const error of unexplained) assert.equal(refusal({ ...error, message }), `${refusal()} (${error.code})`);
    for (const error of [new TypeError(message), { name: "constructor", message }])
      assert.equal(refusal(error), refusal());
  }
});

test("the page for one's own data is there in Chinese", async () => {
  const folder = new URL("clients/page/my-data/", rust);
  const source = await readFile(new URL("chinese.js", folder));
  const { chinese } = await import(`data:text/javascript;base64,${source.toString("base64")}`);
  assertSame(
    (await saidIn(folder)).filter((text) => !sentences.has(text)),
    chinese,
    "chinese.js",
  );
});

test("numbers have the forms of their language", async () => {
  const members = (count) => counted(count, "1 member", "{count} members");
  await setLanguage(bestLanguage(["sv-SE", "de-CH", "en"]));
  assert.equal(members(1200), "1.200 Mitglieder");
  await setLanguage("ar");
  assert.deepEqual(
    [1, 2, 3, 11].map((count) => members(count).replace(/\p{N}+ /u, "")),
    ["عضو واحد", "عضوان", "أعضاء", "عضوًا"],
  );
});
