// @ts-check
// The rarer kinds of messages: docs/build/message-kinds.md. Until this is loaded, each shows its one line.

import { makeCallCards } from "./calls/card.js";
import { make } from "./dom.js";
import { t } from "./language.js";
import { findLinks } from "./links.js";
import { saidIn } from "./message.js";
import { isolated } from "./people.js";
import { pageIn } from "./site/asked-from.js";
import { textNodes } from "./text.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** Nothing is loaded from there: it is a link that the reader may follow. */
const MAP = "https://www.openstreetmap.org/";

const block = (/** @type {any[]} */ ...children) => make("div", { className: "text", dir: "auto" }, ...children);

/** @param {any} body @returns {any} */
function contentsOf(body) {
  if (body.kind === "contact")
    return ["👤 ", isolated(body.name), " ", make("small", { dir: "ltr" }, `(${body.user})`)];
  if (body.kind !== "location")
    return saidIn({ body, text: body.text ?? body.question ?? body.title, poll: undefined });
  const { latitude, longitude, label } = body;
  const href = `${MAP}?mlat=${latitude}&mlon=${longitude}#map=16/${latitude}/${longitude}`;
  return textNodes([
    "📍 ",
    { tag: "a", href, host: "openstreetmap.org", children: [label || `${latitude}, ${longitude}`] },
  ]);
}

/** The service does not check who wrote the items, so they look like the sender's quotes. @param {any} body */
const merged = ({ title, items }) =>
  block(
    make("b", {}, title || t("Messages")),
    items.map((/** @type {any} */ { from, body }) => make("blockquote", {}, isolated(from), ": ", contentsOf(body))),
  );

/** Anybody can send any address. It is a link only if the service's link filter has read it as the same one. @param {string} address @param {boolean} isOwn */
function askedFrom(address, isOwn) {
  const isLink = /^https?:/.test(address) && findLinks(address)[0]?.href === address;
  return make(
    "div",
    { className: "text asked-from" },
    make("small", {}, t(isOwn ? "You write from this page:" : "Written from this page, as the sender's browser says:")),
    isLink ? textNodes([{ tag: "a", href: address, children: [address] }]) : isolated(address),
  );
}

/** Returns what gives a message's card, if it has one. @param {ChatClient & { site?: any }} client @param {Parameters<typeof makeCallCards>[1]} calls */
export function makeCards(client, calls) {
  const callCard = makeCallCards(client, calls);
  /** By the body, which an edit replaces. @type {WeakMap<object, HTMLElement>} */
  const cards = new WeakMap();
  return (/** @type {Message} */ message) => {
    const { body } = message;
    if (message.call) return callCard(message);
    if (!body || !/^(location|contact|merged|custom)$/.test(body.kind)) return undefined;
    const page = pageIn(body);
    if (page && !cards.has(body)) cards.set(body, askedFrom(page, message.from === client.user));
    if (!cards.has(body)) {
      const own = body.kind === "merged" ? merged(body) : block(contentsOf(body));
      // The chat's own notice must not read like the sender's words.
      own.classList.toggle("other", own.textContent === t("This message cannot be shown here."));
      cards.set(body, body.kind === "custom" && client.site ? client.site.draw(message, own) : own);
    }
    return cards.get(body);
  };
}
