// @ts-check
// A public group before the user joins it: its messages, read-only, and a bar to join. They do not follow the group, and have no files.

import { icon, iconButton, make } from "../dom.js";
import { isFramed } from "../framing.js";
import { joinRefusal } from "../joining.js";
import { t } from "../language.js";
import { peopleIn, personText } from "../people.js";
import { memberCount, offerToJoin } from "../search/groups.js";
import { refusal } from "../words.js";
import { messagesOf, previewRows } from "./preview-rows.js";

/** @import { ChatClient, Message, Target } from "@campanile/client" */
/** @import { Found } from "../dialogs/findable.js" */
/** @import { Chat } from "../extras.js" */

const PAGE = 50;

/** By a function of the client, because each part of a chat has a copy of it. @type {WeakMap<object, (found: Found) => Promise<void>>} */
const previews = new WeakMap();

/** Shows a group that was found. If the service does not let the user read it, a dialog offers to join. @param {ChatClient} client @param {Found} found */
export const previewGroup = (client, found) => previews.get(client.subscribe)?.(found);

/** @param {ChatClient} client @param {string} group @returns {Promise<any>} */
const loadPage = (client, group, before = Number.MAX_SAFE_INTEGER) =>
  client.request(
    /** @type {any} */ ({ type: "history", conversation: `g:${group}`, before, limit: PAGE, preview: true }),
  );

/** Gives a chat its place for previews. Returns what draws it. @param {ChatClient} client @param {Chat} chat */
export function makePreview(client, { at, account, open, opened, signal }) {
  /** @type {ReturnType<typeof makeView> | undefined} */
  let view;
  /** @type {Found | undefined} */
  let wanted;
  /** Where the user was before the preview. @type {Target | undefined} */
  let origin;
  // A frame shares the history of its site, whose way back is not the chat's.
  const ownsHistory = account.isWholePage && !isFramed();

  function close() {
    view?.node.remove();
    view = undefined;
    at("chat").classList.remove("previewing");
  }

  function back() {
    close();
    if (!ownsHistory) return open(origin);
    at("conversations").focus({ preventScroll: true });
    history.back();
  }

  /** @param {Found} found */
  function enter({ group }) {
    at("search").value = "";
    open({ group });
  }

  previews.set(client.subscribe, async (found) => {
    if (found.member) return enter(found);
    wanted = found;
    const from = opened.id();
    const page = found.join === "open" && (await loadPage(client, found.group).catch(() => undefined));
    if (signal.aborted || wanted !== found || opened.id() !== from) return;
    if (!page?.events) return offerToJoin(client, at("dialog"), found, () => enter(found));
    if (!view) {
      origin = from && { conversation: from, thread: opened.thread() };
      // The browser's way back leads to the origin, and not out of the chat.
      if (ownsHistory) history.pushState(null, "");
    }
    open(undefined);
    close();
    view = makeView(client, found, page, { back, joined: () => enter(found) });
    at("dialog").before(view.node);
    at("chat").classList.add("previewing");
    view.node.focus({ preventScroll: true });
  });
  addEventListener("popstate", close, { signal });
  // A narrow chat shows the list or the preview.
  at("chat").addEventListener("keydown", (/** @type {KeyboardEvent} */ { key, ctrlKey, metaKey }) => {
    if (key === "k" && (ctrlKey || metaKey) && !at("search").offsetWidth) close();
  });
  return () => (opened.id() ? close() : view?.draw());
}

/** @param {ChatClient} client @param {Found} found @param {() => void} joined */
function joinBar(client, { group, name }, joined) {
  const text = make("p", { role: "status" }, t("Join “{name}” to write, and to see files and new messages.", { name }));
  async function onclick() {
    try {
      const { seq } = /** @type {any} */ (await client.request({ type: "join", group }));
      if (seq) joined();
      else text.textContent = t("Request sent");
    } catch (error) {
      if (/** @type {Error} */ (error).name === "already_member") joined();
      else text.textContent = joinRefusal(error);
    }
  }
  const join = make("button", { className: "main", type: "button", onclick }, t("Join the group"));
  return make("div", { className: "buttons join-offer" }, text, join);
}

/** @param {ChatClient} client @param {Found} found @param {any} firstPage @param {{ back: () => void, joined: () => void }} acts */
function makeView(client, found, firstPage, { back, joined }) {
  /** @type {Message[]} */
  let messages = [];
  let oldest = 0;
  let drawn = "";
  const list = make("ol", { id: "messages", "aria-label": t("Messages") });
  const earlier = make(
    "button",
    { className: "quiet", type: "button", onclick: loadEarlier },
    t("Show earlier messages"),
  );
  const state = make("p", { className: "hint", role: "status" });
  // The style sheet lets it begin at its end, so earlier messages move nothing.
  const scroller = make("div", { className: "preview-log", tabIndex: 0 }, make("div", {}, earlier, state, list));
  const names = make(
    "span",
    { className: "names" },
    make("strong", { dir: "auto" }, found.name),
    make("small", {}, memberCount(found)),
  );
  const head = make("header", {}, icon("hash", t("Public")), names, iconButton("close", t("Close"), { onclick: back }));
  const node = make(
    "section",
    { id: "preview", tabIndex: -1, "aria-label": found.name },
    head,
    scroller,
    joinBar(client, found, joined),
  );
  node.addEventListener("keydown", (/** @type {KeyboardEvent} */ { key }) => key === "Escape" && back());

  /** @param {{ events: any[], more: boolean }} page */
  function take({ events, more }) {
    const older = messagesOf(events, client.user);
    messages = [...older, ...messages];
    oldest = Math.min(...events.map(({ seq }) => seq));
    earlier.hidden = !more || !events.length;
    state.textContent = messages.length || more ? "" : t("No messages yet.");
    client.loadProfiles(older.flatMap(peopleIn));
    draw();
  }

  async function loadEarlier() {
    earlier.disabled = true;
    scroller.focus({ preventScroll: true });
    await loadPage(client, found.group, oldest).then(take, (error) => state.replaceChildren(refusal(error)));
    earlier.disabled = false;
  }

  /** Names arrive later than the messages. */
  function draw() {
    const people = [...new Set(messages.flatMap(peopleIn))];
    const now = JSON.stringify([
      oldest,
      people.map((user) => [personText(client, user), client.getProfile(user)?.avatar]),
    ]);
    if (now !== drawn) list.replaceChildren(...previewRows(client, messages));
    drawn = now;
  }

  take(firstPage);
  return { node, draw };
}
