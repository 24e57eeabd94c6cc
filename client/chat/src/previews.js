// @ts-check
// Previews of links. The service fetches them, and is asked only for messages that come onto the screen.

import { make } from "./dom.js";
import { isOn } from "./features.js";
import { parse } from "./markup.js";

/** @import { ChatClient, LinkPreview, Message } from "@campanile/client" */
/** @import { Piece } from "./markup.js" */

/** @param {ChatClient} client @param {() => void} changed */
export function makePreviews(client, changed) {
  /** By the body, which an edit replaces. Null: it has no card, or none yet. @type {WeakMap<object, HTMLElement | null>} */
  const cards = new WeakMap();
  return {
    /** @param {Message} message */
    of: ({ body }) => body && (cards.get(body) ?? undefined),
    /** @param {Message} message */
    async ask({ body, seq }) {
      if (body?.kind !== "text" || !seq || cards.has(body) || !isOn(client, "previews")) return;
      cards.set(body, null);
      const link = firstLink(parse(body.text));
      // A message is complete without its preview.
      const preview = link && (await client.linkPreview(link).catch(() => null));
      if (!preview) return;
      cards.set(body, card(link, preview));
      changed();
    },
  };
}

/** The first link to a web page. @param {Piece[]} pieces @returns {string | undefined} */
function firstLink(pieces) {
  for (const piece of pieces) {
    const found =
      typeof piece !== "string" && (/^http/i.test(piece.href ?? "") ? piece.href : firstLink(piece.children));
    if (found) return found;
  }
}

/**
 * It leads where the text leads, and names that host: the other page may call itself anything.
 * @param {string} link @param {LinkPreview} preview
 */
function card(link, { title, description, image }) {
  return make(
    "a",
    { className: "preview", href: link, target: "_blank", rel: "noopener noreferrer" },
    make(
      "span",
      {},
      make("small", {}, new URL(link).host),
      make("b", { dir: "auto" }, title),
      description && make("span", { dir: "auto" }, description),
    ),
    image?.startsWith("data:image/") && make("img", { src: image, alt: "" }),
  );
}
