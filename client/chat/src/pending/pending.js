// @ts-check
// Changes that the service does not have. One that waits stands under its message, if it has one. The others, and those that were refused,
// stand above the whole chat, because the user may be elsewhere by then, and the message may be gone.

import { icon, make, onceAFrame, set, tell } from "../dom.js";
import { t } from "../language.js";
import { isOnline } from "../offline.js";
import { isolated } from "../people.js";
import { titleOf } from "../title-of.js";
import { refusal } from "../words.js";

/** @import { ChatClient, Message, PendingRequest } from "@campanile/client" */

/** Those that the chat has words for. @param {ChatClient} client */
export const changesOf = (client) => client.getPendingRequests().filter(({ request }) => labelOf(request));

/** @param {PendingRequest["request"]} request @returns {string} */
function labelOf(request) {
  switch (request.type) {
    case "edit":
      return t("Edit");
    case "recall":
      return t("Delete");
    case "react":
      return t(request.on ? "React with {reaction}" : "Take back {reaction}", { reaction: request.reaction });
    case "pin":
      return t(request.on ? "Pin" : "Unpin");
    case "vote":
      return t("Vote");
    case "close_poll":
      return t("Close the poll");
    case "report":
      return t("Report");
    case "mark":
      if (request.pinned !== undefined) return t(request.pinned ? "Pin" : "Unpin");
      if (request.unread !== undefined) return t(request.unread ? "Mark as unread" : "Mark as read");
      return t(request.muted_until_ms ? "Mute" : "Unmute");
    case "follow_thread":
      return t(request.on ? "Follow" : "Unfollow");
    case "arrange":
      if (request.shelf === "archive") return t("Move to the archive");
      if (request.shelf === "hidden") return t("Hide from all lists");
      return t(request.shelf ? "Back to the list" : "Folders");
    case "set_folder":
    case "remove_folder":
      return t("Edit folders");
    case "create_group":
      return t("Create the group");
    case "invite":
      return t("Add a member");
    case "leave":
      return t("Leave the group");
    case "set_profile":
      return t("Change your profile");
    default:
      return "";
  }
}

/** @param {any} request @returns {{ conversation?: string, seq?: number }} */
const placeOf = ({ type, group, conversation, seq }) =>
  type === "invite" || type === "leave" ? { conversation: `g:${group}` } : { conversation, seq };

/** @param {any} request @returns {string | undefined} */
const typedIn = (request) => request.body?.text;

/** @param {string} label @param {() => unknown} onclick */
const link = (label, onclick) => make("button", { className: "link", type: "button", onclick }, label);

/** @param {string | undefined} text */
const typedNode = (text) => text && make("p", { className: "typed", dir: "auto" }, text);

/** @param {ChatClient} client @param {{ id: string, cancellable?: boolean }} item */
const takingBack = (client, { id, cancellable }) =>
  cancellable && !isOnline(client) && link(t("Take it back"), () => client.discard(id));

/** Returns what gives the lines under a message: the same element while they stay the same. @param {ChatClient} client */
export function makeWaiting(client) {
  /** By the first change, or by the message that waits. @type {WeakMap<object, { drawn: string, node: HTMLElement }>} */
  const known = new WeakMap();
  const line = (/** @type {PendingRequest} */ change) =>
    make(
      "div",
      {},
      icon("sending"),
      t("Waiting: {change}", { change: labelOf(change.request) }),
      takingBack(client, change),
      typedNode(typedIn(change.request)),
    );
  /** @param {object} key @param {string} drawn @param {() => HTMLElement[]} lines */
  function nodeOf(key, drawn, lines) {
    if (known.get(key)?.drawn !== drawn)
      known.set(key, { drawn, node: make("div", { className: "pending" }, lines()) });
    return known.get(key)?.node;
  }
  return (/** @type {Message} */ message) => {
    if (!message.seq) {
      // A file has its own button.
      if (!message.cancellable || message.attachment || isOnline(client)) return undefined;
      return nodeOf(message, "", () => [make("div", {}, takingBack(client, message))]);
    }
    const changes = changesOf(client).filter(({ request, error }) => {
      const { conversation, seq } = placeOf(request);
      return !error && seq === message.seq && conversation === message.conversation;
    });
    const [first] = changes;
    return first && nodeOf(first, `${isOnline(client)} ${changes.map(({ id }) => id)}`, () => changes.map(line));
  };
}

/** @param {ChatClient} client @param {Pick<import("../extras.js").Chat, "at" | "only" | "open" | "unanswered" | "signal">} chat */
export function showPending(client, { at, only, open, unanswered, signal }) {
  const count = make("span", { id: "pending", role: "status" });
  const list = make("div", { id: "refused", role: "alert", hidden: true });
  at("status").append(count, list);
  let drawn = "";

  /** @param {PendingRequest} change */
  function row(change) {
    const { id, request, error } = change;
    const { conversation, seq } = placeOf(request);
    const text = typedIn(request);
    return make(
      "div",
      {},
      make("b", {}, t(error ? "Not done: {change}" : "Waiting: {change}", { change: labelOf(request) })),
      conversation && link(isolated(titleOf(client, conversation)), () => open(conversation, seq)),
      error && make("span", {}, refusal(error)),
      typedNode(text),
      text && link(t("Copy text"), () => copy(text)),
      error ? link(t("Remove"), () => client.discard(id)) : takingBack(client, change),
    );
  }

  function draw() {
    const changes = changesOf(client).filter(({ request }) => !only || placeOf(request).conversation === only);
    const listed = changes.filter(({ request, error }) => error || !placeOf(request).seq);
    const waiting = changes.filter(({ error }) => !error).length;
    const sentences = [
      client.getConversations().stored &&
        client.getConnection().status === "recovering" &&
        t("Only recent texts are stored here."),
      waiting && t("Waiting changes: {count}.", { count: waiting }),
      unanswered.size &&
        client.getConnection().status === "recovering" &&
        t("Your last step has no answer yet. Keep this page open."),
    ];
    set(count, "textContent", sentences.filter(Boolean).join(" "));
    const next = listed
      .map(({ id, request, error, cancellable }) => {
        const { conversation } = placeOf(request);
        return [id, error?.name ?? (cancellable && !isOnline(client)), conversation && titleOf(client, conversation)];
      })
      .join();
    if (next === drawn) return;
    drawn = next;
    list.hidden = !next;
    list.replaceChildren(...listed.map(row));
  }
  signal.addEventListener("abort", client.subscribe(onceAFrame(draw)));
  draw();
}

/** @param {string} text */
async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    tell(t("Copied."));
  } catch {
    tell(t("The browser did not let the page copy."));
  }
}
