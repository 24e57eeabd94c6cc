// @ts-check
// Puts the addresses of links back into pasted text. The clipboard's HTML is only searched: a DOMParser would violate the
// Content-Security-Policy with each style in it, and throws on sites with Trusted Types.

import { findLinks } from "../links.js";
import { openFence } from "./formats.js";

/** More than this does not fit a message anyway. */
const TEXT_LENGTH_MAX = 16_384;
const HTML_LENGTH_MAX = 2_000_000;
const TOKEN = /<!--.*?(?:-->|$)|<(style|script|title)\b.*?(?:<\/\1>|$)|<(?:"[^"]*"|'[^']*'|[^>"'])*>?|[^<]+/gis;
const ADDRESS = /^(https?:\/\/|mailto:)\S+$/i;
/** @type {{ [name: string]: string }} */
const ENTITIES = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'", nbsp: " " };

/** @param {string} html */
const decoded = (html) =>
  html.replace(/&(?:#(x[\da-f]{1,5}|\d{1,6})|(amp|lt|gt|quot|apos|nbsp));/gi, (_, code, name) =>
    code ? String.fromCodePoint(Number(`0${code}`)) : ENTITIES[name.toLowerCase()],
  );

/** The two forms of a text differ in their spaces. @param {string} text */
const packed = (text) => text.replace(/\s/g, "");

/** Each link, with its packed name and the packed text between the link before and it. @param {string} html */
function linksIn(html) {
  const links = [];
  let link = { lead: "", name: "", href: "" };
  for (const [token] of html.matchAll(TOKEN)) {
    if (token[0] !== "<") link[link.href ? "name" : "lead"] += packed(decoded(token));
    else if (/^<a\s/i.test(token)) {
      const found = /\shref\s*=\s*(?:"([^"]*)"|'([^']*)'|([^\s>]+))/i.exec(token) ?? [];
      link.href = decoded(found.slice(1).join("")).trim().replaceAll(" ", "%20");
    } else if (/^<\/a\s*>/i.test(token)) {
      if (link.name) links.push(link);
      link = { lead: link.name ? "" : link.lead, name: "", href: "" };
    }
  }
  return links;
}

/** @param {string} name @param {string} address */
function named(name, address) {
  if (!ADDRESS.test(address) || !URL.canParse(address)) return name;
  const { href } = new URL(address);
  if (findLinks(name).some((link) => new URL(link.href).href === href)) return name;
  const closed = href.replaceAll("(", "%28").replaceAll(")", "%29");
  return `[${name.replace(/[[\]]/g, "\\$&").replace(/\s+/g, " ")}](${closed})`;
}

/** @param {string} plain @param {string} html */
function withLinks(plain, html) {
  const letters = packed(plain);
  const places = [...plain.matchAll(/\S/g)].map(({ index }) => index);
  let result = "";
  let copied = 0;
  let next = 0;
  for (const { lead, name, href } of linksIn(html)) {
    // The same words may stand before the link. But the plain form may have more than the HTML, such as the numbers of a list.
    const withLead = letters.indexOf(lead + name, next);
    const late = withLead < 0 ? letters.indexOf(name, next + lead.length) : withLead + lead.length;
    const at = late < 0 ? letters.indexOf(name, next) : late;
    if (at < 0) continue;
    next = at + name.length;
    const end = places[next - 1] + 1;
    result += plain.slice(copied, places[at]) + named(plain.slice(places[at], end), href);
    copied = end;
  }
  return result + plain.slice(copied);
}

/** What is put in place of the selected text. @param {{ plain: string, html: string }} clipboard @param {import("./formats.js").Selected} selected */
export function pasted({ plain, html }, { text, start, end }) {
  const before = text.slice(0, start);
  const line = before.slice(before.lastIndexOf("\n") + 1);
  const isLiteral = openFence(before) || line.split("`").length % 2 === 0 || /\]\([^\s)]*$/.test(line);
  if (isLiteral || plain.length > TEXT_LENGTH_MAX || html.length > HTML_LENGTH_MAX) return plain;
  const chosen = text.slice(start, end);
  const isInLink = findLinks(text).some((link) => link.start < end && link.end > start);
  const isName = chosen.trim() && !chosen.includes("\n") && !isInLink;
  if (isName && ADDRESS.test(plain) && URL.canParse(plain))
    return chosen.replace(/\S(.*\S)?/, (name) => named(name, plain));
  // Some browsers copy an address together with its page's title.
  return ADDRESS.test(plain) && !/(…|\.\.\.)$/.test(plain) ? plain : withLinks(plain, html);
}
