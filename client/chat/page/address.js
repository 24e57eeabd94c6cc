// @ts-check
// Each conversation has an address: `#chat=` and its id. The browser's way back leads to the list.

import { broughtBy } from "../src/account.js";
import { isFramed } from "../src/framing.js";

/** @typedef {ReturnType<typeof broughtBy>} Link */

/** What of a link may stay in the address and in the browser's history: no password, no token. @param {Link} link */
export function cleanAddress({ chat, peer, group }) {
  const kept = Object.entries({ chat, peer, group }).flatMap(([name, value]) => (value ? [[name, value]] : []));
  const hash = `${new URLSearchParams(kept)}`.replaceAll("%3A", ":");
  return location.pathname + location.search + (hash && `#${hash}`);
}

/**
 * @param {import("../src/index.js").ChatElement & Record<string, any>} chat
 * @param {(link: Link) => boolean} isSameLogin whether the page can go on with a link that names a user
 */
export function followAddress(chat, isSameLogin) {
  function read() {
    const link = broughtBy(location.hash);
    if (link.user && !isSameLogin(link)) return location.reload();
    // A link that only brings a new token leaves the user where they are.
    if (link.token) link.chat ??= chat.conversation;
    Object.assign(chat, { conversation: link.chat ?? "", peer: link.peer, group: link.group });
    history.replaceState(history.state, "", cleanAddress(link));
  }

  chat.addEventListener("campanile-open", ({ detail: { conversation } }) => {
    const address = cleanAddress({ chat: conversation });
    const before = broughtBy(location.hash).chat ?? "";
    // A frame shares the history of its site, whose way back is not the chat's.
    if (conversation && !before && !isFramed()) history.pushState({ afterList: true }, "", address);
    else if (!conversation && history.state?.afterList) history.back();
    else history.replaceState(history.state, "", address);
  });
  addEventListener("hashchange", read);
  history.replaceState(history.state, "", cleanAddress(broughtBy(location.hash)));
  read();
  return { forget: () => history.replaceState(null, "", cleanAddress({ ...broughtBy(location.hash), chat: "" })) };
}
