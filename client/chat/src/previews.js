// @ts-check
// Previews of links. The service fetches them, and is asked only for messages that come onto the screen.

import { linkIn } from "./message.js";

/** @import { ChatClient, LinkPreview, Message } from "@campanile/client" */

/** @param {ChatClient} client @param {() => void} changed */
export function makePreviews(client, changed) {
  /** By the body, which an edit replaces. Null: it has none, or none yet. @type {WeakMap<object, (LinkPreview & { link: string }) | null>} */
  const known = new WeakMap();
  return {
    /** @param {Message} message */
    of: ({ body }) => body && (known.get(body) ?? undefined),
    /** @param {Message} message */
    async ask({ body, seq }) {
      if (!body || !seq || known.has(body)) return;
      known.set(body, null);
      const link = linkIn(body);
      // A message is complete without its preview.
      const preview = link && (await client.linkPreview(link).catch(() => null));
      if (!preview) return;
      known.set(body, { ...preview, link });
      changed();
    },
  };
}
