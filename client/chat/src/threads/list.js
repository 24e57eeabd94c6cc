// @ts-check
// The threads that the user follows: a button that counts the unread ones, and the list that it opens.

import { show } from "../dialogs/dialogs.js";
import { focused, iconButton, make, set } from "../dom.js";
import { counted, number, t } from "../language.js";
import { lines, said } from "../list.js";
import { answersIn, inShort } from "../message.js";
import { face, groupTitles, isolated, personName, personText } from "../people.js";
import { shortTime } from "../time.js";

/** @import { ChatClient, Target, Thread } from "@campanile/client" */

/**
 * `withMentions` gives a thread the number of its unseen mentions.
 * @param {ChatClient} client
 * @param {{ beside: HTMLElement, dialog: HTMLDialogElement, open: (target: Target) => void, withMentions: (thread: Thread) => Thread }} options
 */
export function makeThreadList(client, { beside, dialog, open, withMentions }) {
  const count = make("span", { className: "badge", "aria-hidden": "true" });
  const button = iconButton("thread", t("Threads"), { id: "threads", "aria-haspopup": "dialog", hidden: true });
  button.append(count);
  beside.before(button);
  const list = make("ul", { className: "threads" });
  const none = make("p", { className: "hint" });
  const more = make("button", { className: "quiet", type: "button" }, t("More threads"));
  /** By the thread's id. @type {Map<string, { node: HTMLElement, drawn: unknown[] }>} */
  let rows = new Map();

  button.onclick = () => {
    show(dialog, t("Threads"), list, none, more);
    draw();
    list.querySelector("button")?.focus();
  };
  more.onclick = async () => {
    const before = rows.size;
    await client.loadMoreThreads();
    draw();
    list.children[before]?.firstChild.focus();
  };

  function draw() {
    set(button, "hidden", !client.hasThreads());
    if (button.hidden) return;
    const { items, unread, hasMore, loading } = client.getThreads();
    set(count, "hidden", !unread);
    set(count, "textContent", unread > 99 ? `${number(99)}+` : number(unread));
    set(button, "ariaLabel", unread ? counted(unread, "Threads: 1 unread", "Threads: {count} unread") : t("Threads"));
    if (!dialog.open || !list.isConnected) return;
    const hint = loading
      ? t(client.getConversations().stored ? "These messages are not stored on this device." : "Loading…")
      : t("Threads that you answer in, are mentioned in or follow will appear here.");
    set(none, "textContent", items.length ? "" : hint);
    set(list, "hidden", !items.length);
    set(more, "hidden", !hasMore);
    rows = new Map(items.map((thread) => [thread.id, drawRow(withMentions(thread))]));
    const nodes = [...rows.values()].map(({ node }) => node);
    if (nodes.length === list.children.length && nodes.every((node, place) => node === list.children[place])) return;
    const held = focused();
    list.replaceChildren(...nodes);
    if (list.contains(held)) held.focus({ preventScroll: true });
  }

  /** @param {Thread} thread */
  function drawRow(thread) {
    const row = rows.get(thread.id) ?? {
      node: make("li", {}, make("button", { type: "button", onclick: () => open(thread.id) })),
      drawn: [],
    };
    const drawn = [thread, thread.lastMessage && personText(client, thread.lastMessage.from)];
    if (drawn.every((value, place) => value === row.drawn[place])) return row;
    row.node.classList.toggle("unread", thread.unread > 0);
    row.node.firstElementChild?.replaceChildren(...contents(client, thread));
    return { node: row.node, drawn };
  }

  return { draw };
}

/** @param {ChatClient} client @param {Thread} thread */
function contents(client, thread) {
  const { conversation, peer, avatar, first, lastMessage, activeAt, unread, mentions } = thread;
  const title = groupTitles.get(client.getConversation(conversation)) ?? thread.title;
  const line = (/** @type {any[]} */ ...children) => make("span", { className: "line" }, ...children);
  const badge = (/** @type {string} */ sign, /** @type {string} */ meaning) =>
    make("span", { className: "badge" }, sign, make("span", { className: "unseen" }, ` ${meaning}`));
  const top = line(
    make("small", { className: "last" }, personName(client, peer, isolated(title)), ` · ${answersIn(thread)}`),
    make("span", { className: "when" }, shortTime(activeAt, Date.now())),
  );
  const subject = line(make("bdi", { className: "name" }, first ? inShort(client, first) : t("An earlier message")));
  const bottom = line(
    lastMessage ? said(client, lastMessage) : make("span", { className: "last" }),
    mentions > 0 && badge("@", t("you are mentioned")),
    unread > 0 && badge(number(unread), t("unread")),
  );
  return [face(peer ?? conversation, title, avatar), lines(top, subject, bottom)];
}
