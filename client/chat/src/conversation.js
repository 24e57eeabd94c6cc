// The messages of the open conversation. Only those around the screen have rows, a row is drawn again only if something in it changed,
// and what one reads stays where it is. A message is read when it has been on the screen.

import { focused, icon, make, onceAFrame, set, tell } from "./dom.js";
import { counted, t } from "./language.js";
import { answersIn, changeContents, fileToCome, isInReview, messageContents } from "./message.js";
import { peopleIn, personText } from "./people.js";
import { isAtEnd, isUncovered, onScreen, placeOf } from "./scrolling.js";
import { dayName, dayOf } from "./time.js";
import { changeParts, refusal } from "./words.js";

/** Messages of one author within this time stand together. */
export const GROUP_MS = 5 * 60_000;
/** More messages are asked for this far before they are needed. */
const AHEAD_PX = 1_200;
/** So many messages have rows, and so many of them stand above the first one on the screen. */
const ROWS = 140;
const ROWS_ABOVE = 50;
/** After so many rows of scrolling, others are drawn. */
const ROWS_SLACK = 20;
/** What is seen above the first unread message. */
const CONTEXT_PX = 96;
/** No event tells that a call, a dialog or something of the site has stopped covering a message. */
const COVERED_MS = 400;

export function makeConversation(client, { scroller, list, newest, act, signal }) {
  let id;
  /** key → {node, drawn, item} */
  let rows = new Map();
  /** At the newest message, so that the screen follows what comes. */
  let atEnd = true;
  /** The seq around which rows are drawn. */
  let middle = Infinity;
  /** Whether the rows reach the first and the last message that is loaded. */
  let reach = { first: true, last: true };
  /** The first unread message stands below a line: after this seq. Until one writes or comes back. */
  let newAfter;
  /** The place to begin at is not found yet. */
  let fresh = false;
  /** The user has asked for another place, which is being loaded. */
  let moving = false;
  let loading = false;
  /** The place that the user had left, until it is found again. */
  let start;
  /** The site may hide the chat, or have it far down its page. */
  let inView = false;
  /** Where the Tab key comes to. */
  let stop;
  let lookAgain;

  const drawSoon = onceAFrame(draw);
  /** A place that the screen has left again within a frame was not seen. */
  const readSoon = onceAFrame(read);
  /** These come with extras.js. */
  let files;
  let polls;
  let cardOf;
  let previews;
  let waitingOf;
  let references;
  let reading;
  let streams;

  // In a narrow chat, a thread covers its conversation.
  const isCovered = () => getComputedStyle(scroller).visibility === "hidden";
  const looking = () => inView && !document.hidden && document.hasFocus() && !isCovered();
  const isOffline = () => client.getConnection().status === "recovering" || client.getConversations().stored;
  /** An unseen mention holds the read position back, but not the screen. */
  const asRead = () => (reading ? reading.asRead(id) : client.getConversation(id));
  const markRead = (seq) =>
    reading ? reading.pass(id, seq) : client.getConversation(id).mentions || client.markRead(id, seq);
  const itemOf = (node) => rows.get(node?.dataset.id)?.item;
  const isAfter = (seq) => (item) => item.type === "message" && item.seq > seq && item.from !== client.user;

  /** With `marked`, the messages after that seq count as new, although they were read. */
  function show(next, marked, left) {
    id = next;
    start = left;
    rows = new Map();
    list.replaceChildren();
    polls?.clear();
    files?.clear();
    reading?.show(id);
    newAfter = marked;
    loading = false;
    moving = false;
    fresh = true;
    draw();
  }

  function draw() {
    if (!id || signal.aborted) return;
    reading?.keepPlace();
    const conversation = asRead();
    const messages = client.getMessages(id);
    // After a long absence the client begins anew at the first unread message.
    if (!fresh && !moving && messages.loading && !messages.items[0]?.seq) {
      fresh = true;
      newAfter = start = undefined;
    }
    if (conversation.unread > 0 && (fresh || !looking() || !atEnd)) newAfter ??= conversation.read;
    if (fresh || atEnd) follow(conversation, messages);
    else stay(conversation, messages);
    fresh &&= messages.loading || !scroller.clientHeight;
    settle(conversation, messages);
  }

  /** Goes to the end, but never past a message that was not seen yet. */
  function follow(conversation, messages) {
    const read = fresh ? Math.min(newAfter ?? Infinity, conversation.read) : conversation.read;
    const left = fresh && start && messages.items.find((item) => item.seq >= start.seq);
    const unread = left || (conversation.unread > 0 ? messages.items.find(isAfter(read)) : undefined);
    middle = unread?.seq ?? Infinity;
    if (!drawRows(conversation, messages) && !fresh) return;
    const node = rows.get(unread?.id)?.node;
    const top = node ? topFor(node, left && start) : scroller.scrollHeight;
    const wasOnScreen = !fresh && node && onScreen(scroller, list).first === node;
    if (!wasOnScreen) scroller.scrollTop = top;
    atEnd = isAtNewest(messages);
  }

  /** The scroll position that puts a row at a remembered place, or else near the upper edge. */
  const topFor = (node, place) => node.offsetTop + (place?.above ? place.above - scroller.clientHeight : -CONTEXT_PX);

  function stay(conversation, messages) {
    const anchor = onScreen(scroller, list).first;
    const before = anchor?.getBoundingClientRect().top;
    if (!drawRows(conversation, messages) || !anchor?.isConnected) return;
    const moved = anchor.getBoundingClientRect().top - before;
    if (moved) scroller.scrollTop += moved;
  }

  const isAtNewest = ({ hasLater }) => !hasLater && reach.last && isAtEnd(scroller);

  /** What follows from where one looks: read, previews, more messages, the way to the newest. */
  function settle({ unread }, messages) {
    if (!scroller.clientHeight) return;
    reading?.keepPlace();
    const seen = onScreen(scroller, list).seen.map(itemOf);
    for (const item of seen) previews?.ask(item);
    for (const item of seen) polls?.refresh(item);
    if (!fresh && !moving) reading?.settled(atEnd);
    readSoon();
    set(newest, "hidden", atEnd);
    const said = reading?.wayDown()?.label ?? (unread && counted(unread, "1 new message", "{count} new messages"));
    const label = said || t("Newest messages");
    if (!atEnd && newest.dataset.label !== label) {
      newest.dataset.label = label;
      newest.replaceChildren(icon("down"), make("span", { className: said ? "" : "unseen" }, label));
    }
    if (fresh || moving || loading || messages.loading) return;
    const below = scroller.scrollHeight - scroller.scrollTop - scroller.clientHeight;
    if (messages.hasLater && reach.last && below < AHEAD_PX) load("loadLater");
    else if (messages.hasEarlier && reach.first && scroller.scrollTop < AHEAD_PX) load("loadEarlier");
  }

  /** Up to the last row on the screen that nothing covers. */
  function read() {
    if (!id || signal.aborted || fresh || moving || !scroller.clientHeight) return;
    if (!reading?.look(id, looking()) && !(asRead().unread > 0 && looking())) return;
    const sent = onScreen(scroller, list).seen.filter((node) => itemOf(node).seq);
    const last = sent.findLast((node) => isUncovered(node, scroller));
    const isClear = last === sent.at(-1);
    const { items, loading } = client.getMessages(id);
    // The rows may be a frame behind the messages.
    if (atEnd && isClear && !loading && rows.has(items.at(-1)?.id)) markRead();
    else if (last) markRead(itemOf(last).seq);
    clearTimeout(lookAgain);
    if (!isClear) lookAgain = setTimeout(drawSoon, COVERED_MS);
  }

  async function load(way) {
    if (client.getConnection().status !== "online") return;
    const here = id;
    const before = client.getMessages(here).items.length;
    loading = true;
    await client[way](here).catch(() => {});
    if (here !== id) return;
    // After a refusal it is the next scrolling that asks again.
    loading = client.getMessages(here).items.length === before;
    draw();
  }

  function drawRows(conversation, { items: all, hasEarlier, hasLater, loading: first }) {
    const next = new Map();
    const now = Date.now();
    const start = Math.max(0, Math.min(placeOf(all, middle) - ROWS_ABOVE, all.length - ROWS));
    reach = { first: start === 0, last: start + ROWS >= all.length };
    const items = all.slice(start, start + ROWS);
    if (streams && reach.last && !hasLater) items.push(...streams.of(id));
    const put = (key, drawn, build, item) => {
      const known = rows.get(key);
      if (known && drawn.every((value, place) => value === known.drawn[place])) return next.set(key, known);
      const row = { node: known?.node ?? make("li", { "data-id": item?.id }), drawn, item };
      if (item) client.loadProfiles(peopleIn(item));
      build(row.node);
      return next.set(key, row);
    };
    const missing = !isOffline()
      ? t("Loading messages…")
      : t(all[0]?.seq ? "More messages need a connection." : "These messages are not stored on this device.");
    const waiting = (key) => put(key, [missing], (node) => note(node, key, missing));
    const hasAbove = hasEarlier || !reach.first;
    if (hasAbove || (first && !items.length)) waiting("earlier");
    else if (client.site?.greeting && !conversation.thread)
      put("greeting", [], (node) => note(node, "greeting", client.site.greeting));
    // Not above the first one that is here if there are earlier ones.
    const lineIsHere = newAfter !== undefined && (!hasAbove || items[0]?.seq <= newAfter + 1);
    let previous;
    for (const item of items) {
      // What was written offline stands behind the messages that are missing.
      if (hasLater && !item.seq) waiting("later");
      const day = dayOf(item.time);
      if (item.type === "change" && !changeParts(item.event)) continue;
      if (!next.has(`day ${day}`)) {
        const name = dayName(item.time, now);
        put(`day ${day}`, [name], (node) => note(node, "day", name));
        previous = undefined;
      }
      if (lineIsHere && isAfter(newAfter)(item) && !next.has("new")) {
        put("new", [], (node) => note(node, "new", t("New messages")));
        previous = undefined;
      }
      if (item.type === "change") {
        put(item.id, [item, namesIn(item)], (node) => note(node, "change", changeContents(client, item)), item);
        previous = undefined;
        continue;
      }
      const { thread } = conversation;
      const replyTo = item.replyTo !== thread && item.replyTo;
      const context = {
        grouped: previous?.from === item.from && item.time - previous.time < GROUP_MS && !previous.answers,
        replyTo,
        quoted: replyTo && client.getMessage(id, replyTo),
        unreadAnswers:
          item.answers && client.getConversation({ conversation: item.conversation, thread: item.seq }).unread,
        isInThread: Boolean(thread),
        read: item.from === client.user && conversation.peerRead >= item.seq,
        preview: references?.of(item) ?? previews?.of(item),
        poll: polls?.of(item) ?? cardOf?.(item),
        pending: waitingOf?.(item),
        isGroup: conversation.kind === "group",
      };
      // While its bytes flow, only what shows that is drawn: buttons stay under the finger.
      const shape = files?.shapeOnItsWay(item);
      const people = [client.getProfile(item.from), namesIn(item), context.quoted && namesIn(context.quoted)];
      put(
        item.id,
        [shape || item, files, ...Object.values(context), ...people],
        (node) => message(node, item, context),
        item,
      );
      if (shape) files.update(item);
      if (item.canStop) put(`stop ${item.id}`, [item.stopping], (node) => streams.drawStop(node, item));
      previous = item;
      if (!thread || item.seq !== thread) continue;
      const answers = item.answers ? answersIn(item.answers) : t("No answers yet");
      put("answers", [answers], (node) => note(node, "answers", answers));
      previous = undefined;
    }
    if (hasLater || !reach.last) waiting("later");
    return place(next);
  }

  const namesIn = (item) =>
    peopleIn(item)
      .map((user) => personText(client, user))
      .join();

  function note(node, className, contents) {
    node.className = `note ${className}`;
    node.replaceChildren(make("span", {}, contents));
  }

  function message(node, item, context) {
    const refocus = reading?.holdFocus(node);
    // Without the quoted message the answer says "An earlier message".
    if (context.replyTo && !context.quoted) client.loadMessage(id, item.replyTo).catch(() => {});
    const own = item.from === client.user;
    const named = item.mentions?.all || item.mentions?.users.includes(client.user);
    const marks = {
      own,
      grouped: context.grouped,
      failed: item.status === "failed" && !isInReview(item),
      named: named && !own,
      growing: !own && !item.seq,
    };
    node.className = ["message", ...Object.keys(marks).filter((mark) => marks[mark])].join(" ");
    if (!node.hasAttribute("tabindex")) node.tabIndex = -1;
    const file = files ? files.node(item) : fileToCome(item);
    node.replaceChildren(...messageContents(client, item, { ...context, file }));
    reading?.drawn(node, item);
    refocus?.();
  }

  /** Puts the rows in order and moves none that stands right. Returns whether anything is another than before. */
  function place(next) {
    let changed = next.size !== rows.size;
    for (const [key, row] of rows) if (!next.has(key)) row.node.remove();
    let at = list.firstChild;
    for (const [key, row] of next) {
      if (rows.get(key) !== row) changed = true;
      if (row.node === at) at = at.nextSibling;
      else list.insertBefore(row.node, at);
    }
    rows = next;
    if (changed) reading?.placed(id);
    if (changed) client.layout?.placed(id, list);
    if (atEnd || !stop?.isConnected)
      stopUnlessInside([...rows.values()].findLast((row) => row.item?.type === "message")?.node);
    return changed;
  }

  /** The Tab key comes to a message on the screen, unless one is among the messages. */
  function stopUnlessInside(node) {
    if (node && !list.contains(focused())) stopAt(node);
  }

  /** Draws the rows around `seq`, once `loaded` has brought them. Returns false if the user has gone elsewhere meanwhile. */
  async function moveTo(seq, loaded) {
    const here = id;
    moving = true;
    if (loaded) await loaded.catch((error) => tell(refusal(error)));
    if (here !== id) return false;
    moving = false;
    fresh = false;
    middle = seq;
    drawRows(asRead(), client.getMessages(id));
    return true;
  }

  /** With `stays`, to the end of what is loaded. */
  async function toEnd(stays) {
    reading?.toEnd();
    if (!(await moveTo(Infinity, !stays && client.getMessages(id).hasLater && client.loadLatest(id)))) return;
    scroller.scrollTop = scroller.scrollHeight;
    atEnd = true;
    settle(asRead(), client.getMessages(id));
    // What the user has passed over on purpose does not hold the screen back.
    markRead();
  }

  /** The user was led to this row. */
  function arrive(node) {
    atEnd = isAtNewest(client.getMessages(id));
    focus(node);
    settle(asRead(), client.getMessages(id));
  }

  const jumpTo = (seq) => (reading ? reading.jumpTo(seq) : act("load"));

  function stopAt(node) {
    if (stop === node) return;
    if (stop) stop.tabIndex = -1;
    if (node) node.tabIndex = 0;
    stop = node;
  }

  function focus(node) {
    stopAt(node);
    node.focus({ preventScroll: true });
  }

  function run(node, name, source, point) {
    const item = client.getMessages(id).items.find((one) => one.id === node.dataset.id);
    if (name === "quote") jumpTo(Number(source.dataset.seq));
    else if (item) act(name, item, source, point);
  }

  list.addEventListener("click", (event) => {
    const button = event.target.closest("[data-act]");
    // A double click is one answer to a bot.
    if (button?.dataset.act === "press" && event.detail > 1) return;
    if (button) run(button.closest(".message"), button.dataset.act, button);
  });

  async function toNewest() {
    await toEnd();
    const last = [...list.querySelectorAll(":scope > .message")].at(-1);
    if (last) focus(last);
  }

  function scrolled() {
    if (!id || fresh || !scroller.clientHeight) return;
    const messages = client.getMessages(id);
    const { first, seen } = onScreen(scroller, list);
    const seq = itemOf(first)?.seq ?? Infinity;
    // The rows may be a frame behind the messages.
    atEnd = isAtNewest(messages) && !rows.has("later");
    loading &&= messages.loading;
    stopUnlessInside(seen.findLast((node) => node.matches(".message")));
    if (atEnd || Math.abs(placeOf(messages.items, seq) - placeOf(messages.items, middle)) < ROWS_SLACK) {
      return settle(asRead(), messages);
    }
    middle = seq;
    draw();
  }

  newest.addEventListener("click", () => (reading?.wayDown()?.go ?? toNewest)());
  scroller.addEventListener("scroll", scrolled, { passive: true });
  // What comes while one looks elsewhere gets a line of its own.
  window.addEventListener(
    "blur",
    () => {
      if (id && asRead().unread === 0) newAfter = undefined;
    },
    { signal },
  );
  const resized = new ResizeObserver(() => {
    if (fresh) drawSoon();
    else if (atEnd) scroller.scrollTop = scroller.scrollHeight;
  });
  resized.observe(scroller);
  resized.observe(list);
  const viewed = new IntersectionObserver((entries) => {
    inView = entries.at(-1).isIntersecting;
    drawSoon();
  });
  viewed.observe(scroller);
  signal.addEventListener("abort", () => {
    resized.disconnect();
    viewed.disconnect();
    files?.clear();
  });

  return {
    show,
    draw,
    jumpTo,
    extend({
      makeAttachments,
      makeCards,
      makePreviews,
      makeWaiting,
      makePolls,
      makeReferences,
      makeReading,
      makeStreams,
    }) {
      streams = makeStreams(client, drawSoon, signal);
      const setMoving = (is) => {
        moving = is;
      };
      const moves = { toNewest, jumpTo, moveTo, setMoving, topFor, arrive };
      reading = makeReading({ scroller, list, newest, act, run, itemOf, stopAt, scrolled, ...moves });
      reading.show(id);
      polls = makePolls();
      cardOf = makeCards(client);
      files = makeAttachments(client, { scroller, messages: () => client.getMessages(id).items });
      previews = makePreviews(client, drawSoon);
      waitingOf = makeWaiting(client);
      references = makeReferences(drawSoon);
    },
    /** One wrote something: the line has done its work. */
    wrote() {
      newAfter = undefined;
      toEnd(isOffline());
    },
  };
}
