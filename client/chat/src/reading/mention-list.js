// @ts-check
// The messages that mention the user or reply to one of theirs: a button that counts the unseen mentions, and the list that it opens.

import { createSearch } from "@campanile/client";
import { show } from "../dialogs/dialogs.js";
import { focused, iconButton, make, set } from "../dom.js";
import { number, t } from "../language.js";
import { lines } from "../list.js";
import { inShort } from "../message.js";
import { face, isolated, nameOf, peopleIn, personName, personText } from "../people.js";
import { whereIs } from "../place.js";
import { shortTime } from "../time.js";
import { titleOf } from "../title-of.js";
import { refusal } from "../words.js";
import { isMention } from "./unseen.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/**
 * @param {ChatClient} client @param {ReturnType<typeof import("./mentions.js").makeMentions>} mentions
 * @param {Pick<import("../extras.js").Chat, "at" | "open" | "signal">} chat
 */
export function makeMentionList(client, mentions, { at, open, signal }) {
  const dialog = at("dialog");
  const title = t("Mentions and replies");
  const count = make("span", { className: "badge", "aria-hidden": "true" });
  const button = iconButton("at", title, { id: "mentions", "aria-haspopup": "dialog" });
  button.append(count);
  at("new").before(button);
  const search = createSearch(client);
  const list = make("ul", { className: "threads mentions" });
  const hint = make("p", { className: "hint", role: "status" });
  const legend = make("p", { className: "hint", hidden: true }, t("The @ button counts mentions, not replies."));
  const more = make("button", { className: "quiet", type: "button", onclick: search.loadMore }, t("Show more"));
  /** The service is asked only while the list is open. @type {(() => void) | undefined} */
  let end;
  /** @type {Map<string, { node: HTMLElement, drawn: unknown[] }>} */
  let rows = new Map();
  let total = 0;

  button.onclick = () => {
    show(dialog, title, legend, list, hint, more);
    search.find({ mentions: true });
    end ??= search.subscribe(draw);
    draw();
  };
  dialog.addEventListener("close", draw, { signal });
  signal.addEventListener("abort", () => end?.());

  function draw() {
    const before = total;
    total = mentions.total();
    set(count, "hidden", total < 1);
    set(count, "textContent", total > 99 ? `${number(99)}+` : number(total));
    set(button, "ariaLabel", total > 0 ? t("Mentions and replies: {count} unread", { count: total }) : title);
    if (!dialog.open || !list.isConnected) {
      end?.();
      end = undefined;
    } else if (total > before) search.refresh();
    if (end) drawList();
  }

  function drawList() {
    const { hits, loading, hasMore, onlyLoaded, error } = search.get();
    const empty = loading ? t("Loading…") : t("Messages that mention you or reply to you will appear here.");
    const limited = onlyLoaded ? t("Only messages that are loaded on this page are searched.") : "";
    set(hint, "textContent", error ? refusal(error) : limited || (hits.length ? "" : empty));
    set(list, "hidden", !hits.length);
    set(more, "hidden", !hasMore && !error && !(loading && focused() === more));
    rows = new Map(hits.map(({ message }) => drawRow(message)));
    const nodes = [...rows.values()].map(({ node }) => node);
    set(legend, "hidden", !nodes.some((node) => node.querySelector(".badge.quiet")));
    if (nodes.length === list.children.length && nodes.every((node, place) => node === list.children[place])) return;
    const held = focused() === more ? nodes[list.children.length]?.firstChild : focused();
    list.replaceChildren(...nodes);
    if (list.contains(held)) held.focus({ preventScroll: true });
  }

  /** @param {Message} message @returns {[string, { node: HTMLElement, drawn: unknown[] }]} */
  function drawRow(message) {
    const place = whereIs(client, message);
    const key = `${message.conversation} ${message.seq}`;
    const onclick = () => open(place, message.seq);
    const row = rows.get(key) ?? { node: make("li", {}, make("button", { type: "button", onclick })), drawn: [] };
    const isUnread = mentions.isUnread(client.conversationId(place), Number(message.seq));
    const names = peopleIn(message).map((/** @type {string} */ user) => personText(client, user));
    const drawn = [message, isUnread, names.join(), titleOf(client, message.conversation)];
    if (drawn.every((value, index) => value === row.drawn[index])) return [key, row];
    client.loadProfiles(peopleIn(message));
    row.node.classList.toggle("unread", isUnread);
    row.node.firstElementChild?.replaceChildren(...contents(client, message, isUnread));
    return [key, { node: row.node, drawn }];
  }

  return { draw };
}

/** @param {ChatClient} client @param {Message} message @param {boolean} isUnread */
function contents(client, message, isUnread) {
  const { conversation, from, time, thread } = message;
  const isReply = !isMention({ ...message, imported: false }, client.user, client.getConversation(conversation));
  const where = [
    conversation.startsWith("g:") && titleOf(client, conversation),
    thread ? t("Thread") : isReply && t("Answer"),
  ];
  // The button counts the rows with an @.
  const sign = { className: isReply ? "badge quiet" : "badge" };
  const top = make(
    "span",
    { className: "line" },
    make("span", { className: "name" }, personName(client, from)),
    make("small", { className: "last" }, isolated(where.filter(Boolean).join(" · "))),
    make("span", { className: "when" }, shortTime(time, Date.now())),
    isUnread && make("span", sign, !isReply && "@", make("span", { className: "unseen" }, t("unread"))),
  );
  const text = make("span", { className: "excerpt" }, isolated(inShort(client, message)));
  return [face(from, nameOf(client, from), client.getProfile(from)?.avatar), lines(top, text)];
}
