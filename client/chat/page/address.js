// @ts-check
// Each conversation has an address: `#chat=` and its id, and for a thread `&thread=` and its first message. The browser's way back
// leads from a thread to its conversation, and from there to the list. `&at=` and a seq make it the address of a message.

import { broughtBy } from "../src/account.js";
import { isFramed } from "../src/framing.js";

/** @typedef {ReturnType<typeof broughtBy>} Link */

/**
 * What of a link may stay in the address and in the browser's history: no password, no token.
 * An invitation stays until sharing.js has taken it, so that it outlasts the login.
 * @param {Link} link
 */
export function cleanAddress({ chat, thread, at, peer, group, name, invite }) {
  const kept = Object.entries({ chat, thread: chat && thread, at, peer, group, name, invite }).flatMap(
    ([key, value]) => (value ? [[key, value]] : []),
  );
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
    if (link.invitation || (link.user && !isSameLogin(link))) return location.reload();
    // A link that only brings a new token leaves the user where they are.
    if (link.token && !link.chat) Object.assign(link, { chat: chat.conversation, thread: chat.thread });
    Object.assign(chat, {
      conversation: link.chat ?? "",
      thread: link.thread ?? "",
      peer: link.peer,
      group: link.group,
    });
    const [thread, seq] = [link.thread, link.at].map((text) =>
      /^[1-9]\d{0,14}$/.test(text ?? "") ? Number(text) : undefined,
    );
    if (link.chat && seq) chat.open({ conversation: link.chat, thread }, seq);
    // A reload is not to jump there again.
    history.replaceState(history.state, "", cleanAddress({ ...link, at: undefined }));
  }

  chat.addEventListener("campanile-open", ({ detail: { conversation, thread } }) => {
    const { chat: before = "", thread: threadBefore, ...alone } = broughtBy(location.hash);
    const address = cleanAddress({ ...alone, chat: conversation, thread: thread?.toString() });
    const isSame = conversation === before;
    // A frame shares the history of its site, whose way back is not the chat's.
    if (conversation && !before && !isFramed()) history.pushState({ afterList: true }, "", address);
    else if (!conversation && history.state?.afterList) history.back();
    else if (isSame && thread && !threadBefore && !isFramed()) history.pushState({ afterChat: true }, "", address);
    else if (isSame && !thread && history.state?.afterChat) history.back();
    else history.replaceState(isSame || history.state?.afterList ? history.state : null, "", address);
  });
  addEventListener("hashchange", read);
  history.replaceState(history.state, "", cleanAddress(broughtBy(location.hash)));
  read();
  return { forget: () => history.replaceState(null, "", cleanAddress({ ...broughtBy(location.hash), chat: "" })) };
}
