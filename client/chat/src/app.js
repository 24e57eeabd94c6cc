// One chat: puts the client, the list, the open conversation and the field together. element.js gives it its place in a page.

import { isPhone, makeCompose } from "./compose.js";
import { ending, makeConnectionLine } from "./connection.js";
import { makeConversation } from "./conversation.js";
import { onceAFrame, set, tell, tellIn } from "./dom.js";
import { isOn } from "./features.js";
import { makeIntake } from "./files/intake.js";
import { makeHead } from "./head.js";
import { t } from "./language.js";
import { later } from "./later.js";
import { makeList } from "./list.js";
import { forgetUser } from "./memory.js";
import { refusingOffline } from "./offline.js";
import { followAccount } from "./own-account.js";
import { face, isolated, nameOf, titleIn } from "./people.js";
import { whereIs } from "./place.js";
import { refusal } from "./words.js";

const MINUTE_MS = 60_000;
/** A connection that is there within this time needs no word. */
const PATIENCE_MS = 1_500;
const GROUP = /^g:[\da-f-]{36}$/;

/** With `only`, the user could never clear the count of another conversation. */
function unreadIn(client, only) {
  const threads = client.hasThreads() ? client.getThreads() : { items: [], unread: 0 };
  if (!only) return { ...client.getUnread(), threads: threads.unread };
  const { unread, mentions } = client.getConversation(only);
  const here = threads.items.filter((one) => one.conversation === only && one.unread);
  return { messages: unread, mentions, conversations: unread ? 1 : 0, threads: here.length };
}

/**
 * `account`: {service, getToken; of the node's own page: hasPassword, usedRecoveryCode, isWholePage, brandLine; provider, logout}. `stored` lasts over a reload. With `only` there
 * is that conversation and no list. `emit(name, detail)` tells the site. `again` connects anew, if the site has not brought its own client.
 * Everything ends with `signal`.
 */
export function startChat(given, { views, account, stored, only, emit, again, signal }) {
  const client = {
    ...given,
    send(target, content, options) {
      extras?.catchUp.mentions.replying(target, options?.replyTo);
      return given.send(target, content, options);
    },
  };
  const { at, parts } = views;
  let id;
  /** The open thread of that conversation, by its first message. */
  let thread;
  let closeConversation = () => {};
  let endPresence = () => {};
  /** The title of the open conversation, if it was in the list. */
  let titleHere;
  let unread;
  let status;

  const unanswered = new Set();
  const guarded = refusingOffline(client, unanswered);
  const learnAccount = followAccount(client, account, () => drawSoon());

  /** What extras.js has added to this chat, once it is loaded. */
  let extras;
  async function loadExtras() {
    const { makeExtras } = await import("./extras.js");
    if (signal.aborted || extras) return;
    const opened = { id: () => id, thread: () => thread };
    const chat = {
      act,
      at,
      account,
      learnAccount,
      stored,
      only,
      open,
      opened,
      redraw: draw,
      list,
      compose,
      conversation,
      unanswered,
      views,
      signal,
    };
    extras = makeExtras(guarded, { ...chat, isOurs });
    drawConnection();
    draw();
  }
  /** If they do not arrive, the next connection or the user's next need asks again. */
  const preloadExtras = () => loadExtras().catch(() => {});
  const withExtras = (use) => (extras ? use(extras) : later(loadExtras(), () => extras && use(extras)));
  /** What the site has put into a slot is on the event's path, but is not contained. */
  const isInside = (event, roots) => roots.some((root) => root.contains(event.composedPath()[0]));
  /** In the node's own page, keys and pastes are for the chat wherever the focus is. */
  const isOurs = (event) => account.isWholePage || isInside(event, [views.chat, ...Object.values(parts)]);

  const compose = makeCompose(client, {
    form: at("compose"),
    about: at("about-message"),
    memory: stored,
    wrote() {
      conversation.wrote();
      extras?.wrote();
    },
    withExtras,
    signal,
  });
  const head = { title: at("title"), state: at("state"), about: at("about"), typing: at("typing") };
  const drawHead = makeHead(client, head);
  const takesFiles = (event) => {
    if (!isOn(client, "files")) return false;
    if (!id || at("chat").querySelector("dialog[open]") || extras?.threads.takes(event)) return false;
    return event.type === "paste" ? isOurs(event) : isInside(event, [parts.header, parts.conversation, parts.composer]);
  };
  makeIntake({ button: at("attach"), cover: at("drop"), isHere: takesFiles, take: compose.attach, signal });
  const acts = {
    menu: (message, source, point) =>
      message.seq && message.body && withExtras(({ openMenu }) => openMenu(message, source, point)),
    react(message, { dataset: { reaction } }) {
      if (!isOn(client, "reactions")) return;
      const mine = message.reactions.find((one) => one.reaction === reaction)?.mine;
      client.react(message.conversation, message.seq, reaction, !mine).catch((error) => tell(refusal(error)));
    },
    press(message, { dataset: { button }, textContent: text }) {
      client.send(whereIs(client, message), { kind: "pressed", button, text }, { replyTo: message.seq });
    },
    resend: (message) => client.resend(message.id),
    discard: (message) => client.discard(message.id),
    pause: (message) => client.pauseUpload(message.id),
    continue: (message) => client.continueUpload(message.id),
    view: (message, source) => withExtras(({ view }) => view(message, source)),
    load: () => withExtras(() => {}),
    thread: ({ conversation, seq }) => open({ conversation, thread: seq }),
    elsewhere: (message) => open(whereIs(client, message), message.seq),
  };
  const act = (name, message, source, point) => acts[name](message, source, point);
  const conversation = makeConversation(client, {
    scroller: at("scroller"),
    list: at("messages"),
    newest: at("newest"),
    act,
    signal,
  });
  const list = makeList(client, { box: at("conversations"), search: at("search"), open, drawn: drawBeginning, signal });

  /** The user goes to a conversation or a thread, or back to the list. */
  function open(target, seq) {
    const place = target && client.getConversation(target);
    const next = place?.conversation ?? place?.id;
    // Only the connection tells whether the service has threads.
    const inside = status !== "online" || client.hasThreads() ? place?.thread : undefined;
    if (only && next !== only) return;
    if (seq && !canOpen(next)) return tell(refusal({ name: "not_a_member" }));
    at("dialog").close();
    extras?.catchUp.leave(next, seq);
    if (next !== id || inside !== thread) {
      thread = inside;
      if (next === id) draw();
      else turnTo(next, inside ? undefined : seq);
      emit("open", { conversation: next ?? "", ...(thread && { thread }) });
    }
    if (thread) withExtras(({ threads }) => threads.enter(seq));
    else if (seq) withExtras(() => next === id && conversation.jumpTo(seq));
    else if (!next) at(isPhone() ? "conversations" : "search").focus({ preventScroll: true });
    // On a phone the field would bring the keyboard.
    else if (isPhone()) at("pane").focus({ preventScroll: true });
    else compose.focus();
  }

  /** An address may be another user's, or no conversation's at all. */
  const canOpen = (wanted) =>
    GROUP.test(wanted) || (/^p:[^:]+:[^:]+$/.test(wanted) && wanted.split(":").includes(client.user, 1));

  /** Everything that belongs to a conversation changes in this one step. */
  function turnTo(next, seq) {
    compose.show(next);
    id = next;
    closeConversation();
    endPresence();
    extras?.members.draw(undefined);
    titleHere = undefined;
    for (const dialog of at("chat").querySelectorAll("dialog[open]")) dialog.close();
    const marked = next && extras?.takeUnreadPlace(next);
    const left = next && extras?.catchUp.placeIn(next);
    closeConversation = next
      ? client.open(next, { at: seq ?? marked ?? left?.seq ?? "unread", staysOffline: true })
      : () => {};
    const peer = next && client.getConversation(next).peer;
    endPresence = peer ? client.watchPresence([peer]) : () => {};
    at("chat").classList.toggle("open", Boolean(next));
    for (const part of [parts.header, parts.conversation, parts.composer]) part.hidden = !next;
    conversation.show(next, marked && marked - 1, !seq && left);
    list.select(next);
    draw();
  }

  function draw() {
    if (signal.aborted) return;
    const counts = unreadIn(client, only);
    if (JSON.stringify(counts) !== unread) emit("unread", counts);
    unread = JSON.stringify(counts);
    if (!only) list.draw();
    drawOwn();
    extras?.drawPersonal();
    extras?.threads.draw();
    if (!id) return;
    const current = client.getConversation(id);
    const isHere = current.kind === "private" || client.getConversations().items.some((one) => one.id === id);
    if (titleHere && !isHere) {
      tell(t("You are no longer in “{title}”.", { title: titleHere }));
      return open(undefined);
    }
    // The user has joined: the conversation is opened anew, now with its messages.
    if (isHere && extras?.members.isOutside()) return turnTo(id);
    titleHere = isHere && titleIn(current);
    extras?.members.draw(id);
    drawHead(id, extras?.appsIn(id));
    conversation.draw();
    compose.draw();
  }

  function drawBeginning() {
    const { items, loading } = client.getConversations();
    const empty = !items.length && !loading;
    const isSearch = at("search").value.trim() !== "" || list.isFiltered();
    set(at("none"), "hidden", !list.isEmpty());
    set(
      at("none"),
      "textContent",
      t(
        loading || list.isSearching()
          ? "Loading…"
          : isSearch
            ? "Nothing found."
            : "Your conversations will appear here.",
      ),
    );
    const [head, text] = at("begin").querySelectorAll("h2, p");
    set(head, "textContent", t(empty ? "No conversations yet?" : "Choose a conversation"));
    set(
      text,
      "textContent",
      t(empty ? "Begin a conversation with a person who has an account here." : "Or begin a new one."),
    );
  }

  function drawOwn() {
    const name = nameOf(client, client.user);
    const picture = client.getProfile(client.user)?.avatar;
    const drawn = `${name} ${picture}`;
    if (at("me").dataset.drawn === drawn) return;
    at("me").dataset.drawn = drawn;
    at("me").replaceChildren(face(client.user, name, picture), isolated(name));
  }

  // ---- what the user does ----

  const on = (target, name, act) => target.addEventListener(name, act, { signal });
  on(at("me"), "click", () => withExtras(({ showOwn }) => showOwn()));
  for (const button of [at("new"), at("begin").querySelector("button")])
    on(button, "click", () => withExtras(({ showNew }) => showNew()));
  for (const button of [at("about"), at("details")])
    on(button, "click", ({ target }) => withExtras(({ showDetails }) => showDetails(target)));
  on(at("back"), "click", () => open(undefined));
  on(at("again"), "click", () => again());
  for (const root of [views.chat, ...Object.values(parts)])
    for (const name of ["pointerdown", "focusin"]) on(root, name, () => tellIn(at("toast")));
  on(window, "focus", draw);
  on(document, "visibilitychange", draw);
  on(document, "keydown", (event) => {
    if (event.key?.toLowerCase() !== "k" || !(event.ctrlKey || event.metaKey) || event.shiftKey || event.altKey) return;
    if (only || !isOurs(event)) return;
    event.preventDefault();
    at("dialog").close();
    // A narrow chat shows the list or a conversation.
    if (!at("search").offsetWidth) open(undefined);
    at("search").focus();
    at("search").select();
  });
  on(at("search"), "keydown", (event) => {
    if (event.key !== "Escape") return;
    at("search").value = "";
    draw();
    if (id) compose.focus();
  });

  // ---- what the client tells ----

  const drawLine = makeConnectionLine(client, at("connection"));
  const patientUntil = Date.now() + PATIENCE_MS;
  function drawConnection() {
    const connection = client.getConnection();
    const isClosed = connection.status === "closed";
    if (isClosed) set(at("connection"), "textContent", ending(connection, Boolean(again)));
    else if (connection.status !== "connecting" || Date.now() >= patientUntil) drawLine();
    set(at("again"), "hidden", !isClosed || !again);
    // Also after a logout in another tab, or by the site.
    if (connection.error?.name === "logged_out") forgetUser(client.user, client.getAccount()?.app);
    if (isClosed && status !== "closed") emit("closed", { reason: connection.reason, error: connection.error });
    if (connection.status === "online" && status !== "online") {
      preloadExtras();
      learnAccount();
    }
    status = connection.status;
  }

  const drawSoon = onceAFrame(draw);
  const everyMinute = setInterval(drawSoon, MINUTE_MS);
  const patience = setTimeout(drawConnection, PATIENCE_MS + 50);
  const unsubscribe = client.subscribe(() => {
    drawConnection();
    drawSoon();
  });
  signal.addEventListener("abort", () => {
    unsubscribe();
    clearInterval(everyMinute);
    clearTimeout(patience);
    closeConversation();
    endPresence();
  });
  tellIn(at("toast"));
  if (account.brandLine) parts.list.prepend(account.brandLine);
  views.chat.classList.toggle("only", Boolean(only));
  at("details").hidden = at("about").disabled = !isOn(client, "details");
  turnTo(only);
  drawConnection();
  // Beside the login, so that they are usually there before the first messages.
  if (navigator.onLine || account.isWholePage) preloadExtras();

  return {
    open,
    /** The site names the conversation: the focus stays where it is. */
    show(wanted, inside) {
      const next = only ?? (canOpen(wanted) ? wanted : undefined);
      const before = thread;
      thread = next && Number.isSafeInteger(inside) && inside > 0 ? inside : undefined;
      if (next !== id) turnTo(next);
      else if (thread !== before) draw();
    },
  };
}
