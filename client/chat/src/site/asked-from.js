// @ts-check
// Tells staff from which page a customer asks: a custom message before the question, whenever the page is another than last time.

/** @import { ChatClient } from "@campanile/client" */

const ADDRESS_MAX = 2_000;

/** The address, if this message tells one. @param {any} body @returns {string | undefined} */
export const pageIn = (body) =>
  body?.kind === "custom" && body.data?.campanile === "page" && typeof body.data.text === "string"
    ? body.data.text
    : undefined;

/** With `auto` the query is left out, because it may be personal. @param {string} given */
function addressOf(given) {
  if (given === "auto") return location.origin + location.pathname;
  return URL.canParse(given, location.href) ? new URL(given, location.href).href : undefined;
}

/** The client's `send` for a site. @param {ChatClient} client @param {import("../index.js").ChatElement} element @returns {ChatClient["send"]} */
export const sendWithPage = (client, element) => (target, content, options) => {
  // Read each time: a site may change its page without loading another one.
  const { pageUrl, peer, group } = element;
  const text = pageUrl && (peer || group) && addressOf(pageUrl)?.slice(0, ADDRESS_MAX);
  if (text && !client.getConversation(target).thread) {
    /** @type {readonly any[]} */
    const items = client.getMessages(target).items;
    const told = items.findLast(({ from, body }) => from === client.user && pageIn(body));
    if (pageIn(told?.body) !== text) client.send(target, { kind: "custom", data: { campanile: "page", text } });
  }
  return client.send(target, content, options);
};
