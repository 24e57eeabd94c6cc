// Sentences that nodes make, in the reader's language. Nodes store and send them in English, so they are recognized here.

import { ofEvidence } from "./chinese/evidence.js";
import { ofLists } from "./chinese/lists.js";
import { ofResults } from "./chinese/results.js";
import { english } from "./english.js";
import { language, number, t } from "./words.js";

/**
 * What the places in a sentence stand for. `{1}` is a number, `{name}` one word, `{term}` a word of the nodes that has a
 * translation, `{first}` and `{rest}` are sentences themselves, and `{text}` stays as it is.
 * @param {string} place
 */
function pattern(place) {
  if (/^\d+$/.test(place)) return "(\\d+)";
  return place === "name" || place === "term" ? "([^\\s,;]+)" : "(.+?)";
}

const SENTENCES = Object.keys({ ...ofLists, ...ofEvidence, ...ofResults }).map((sentence) => {
  const parts = sentence.split(/\{(\w+)\}/);
  const source = parts.map((part, at) => (at % 2 ? pattern(part) : part.replace(/[$()*+.?[\\\]^|]/g, "\\$&")));
  return { sentence, places: parts.filter((_, at) => at % 2), matcher: new RegExp(`^${source.join("")}$`) };
});

/** @param {string} place @param {string} value */
function filled(place, value) {
  if (/^\d+$/.test(place)) return number(Number(value));
  if (place === "term") return t(value);
  return place === "first" || place === "rest" ? said(value) : value;
}

/** A sentence that is not known stays as it is. Not for what people wrote. @param {string} text @returns {string} */
export function said(text) {
  for (const { sentence, places, matcher } of SENTENCES) {
    const found = matcher.exec(text);
    if (!found) continue;
    const values = Object.fromEntries(places.map((place, at) => [place, filled(place, found[at + 1])]));
    const singular = sentence.replace("{1}", "1");
    return t(language === "en" && values[1] === "1" && singular in english ? singular : sentence, values);
  }
  return text;
}
