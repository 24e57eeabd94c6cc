// @ts-check
// Changes that the service does not have. One that waits stands under its message. One that was refused stands above the whole chat,
// because the user may be elsewhere by then, and its message may be gone.

import { icon, make, onceAFrame, set, tell } from "../dom.js";
import { t } from "../language.js";
import { isOnline } from "../offline.js";
import { isolated } from "../people.js";
import { titleOf } from "../titles.js";
import { refusal } from "../words.js";

/** @import { ChatClient, Message, PendingChange } from "@campanile/client" */

/** A site may bring a client of an older release. @param {ChatClient} client */
const changesOf = (client) => client.getPendingChanges?.() ?? [];

/** @param {PendingChange["request"]} request @returns {string} */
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
  }
}

/** @param {any} request @returns {string | undefined} */
const typedIn = (request) => request.body?.text;

/** @param {string} label @param {() => unknown} onclick */
const link = (label, onclick) => make("button", { className: "link", type: "button", onclick }, label);

/** @param {string | undefined} text */
const typedNode = (text) => text && make("p", { className: "typed", dir: "auto" }, text);

/** Returns what gives the lines under a message: the same element while they stay the same. @param {ChatClient} client */
export function makeWaiting(client) {
  /** By the first change. @type {WeakMap<PendingChange, { drawn: string, node: HTMLElement }>} */
  const known = new WeakMap();
  const line = (/** @type {PendingChange} */ { id, request }) =>
    make(
      "div",
      {},
      icon("sending"),
      t("Waiting: {change}", { change: labelOf(request) }),
      !isOnline(client) && link(t("Take it back"), () => client.discard(id)),
      typedNode(typedIn(request)),
    );
  return (/** @type {Message} */ { conversation, seq }) => {
    const changes = changesOf(client).filter(
      ({ request, error }) => !error && request.seq === seq && request.conversation === conversation,
    );
    const [first] = changes;
    if (!first) return undefined;
    const drawn = `${isOnline(client)} ${changes.map(({ id }) => id)}`;
    if (known.get(first)?.drawn !== drawn)
      known.set(first, { drawn, node: make("div", { className: "pending" }, changes.map(line)) });
    return known.get(first)?.node;
  };
}

/** @param {ChatClient} client @param {Pick<import("../extras.js").Chat, "at" | "only" | "open" | "unanswered" | "signal">} chat */
export function showPending(client, { at, only, open, unanswered, signal }) {
  const count = make("span", { id: "pending", role: "status" });
  const list = make("div", { id: "refused", role: "alert", hidden: true });
  at("status").append(count, list);
  let drawn = "";

  /** @param {PendingChange} change */
  function refusedRow({ id, request, error }) {
    const { conversation, seq } = request;
    const text = typedIn(request);
    return make(
      "div",
      {},
      make("b", {}, t("Not done: {change}", { change: labelOf(request) })),
      link(isolated(titleOf(client, conversation)), () => open(conversation, seq)),
      make("span", {}, refusal(error)),
      typedNode(text),
      text && link(t("Copy text"), () => copy(text)),
      link(t("Remove"), () => client.discard(id)),
    );
  }

  function draw() {
    const changes = changesOf(client).filter(({ request }) => !only || request.conversation === only);
    const refused = changes.filter(({ error }) => error);
    const waiting = changes.length - refused.length;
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
    const next = refused.map(({ id, request }) => id + titleOf(client, request.conversation)).join();
    if (next === drawn) return;
    drawn = next;
    list.hidden = !next;
    list.replaceChildren(...refused.map(refusedRow));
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
