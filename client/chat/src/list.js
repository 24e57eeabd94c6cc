// The list of conversations. Only the rows on the screen exist, so ten thousand cost as much as ten.
// The listbox (or the search field) keeps the focus and names its active row: rows may come and go.

import { icon, make, set } from "./dom.js";
import { number, parts, t } from "./language.js";
import { fileIcon, inShort } from "./message.js";
import { draftOf } from "./own-account.js";
import { authorName, face, isolated, peopleIn, personName, personText, titleIn } from "./people.js";
import { whereIs } from "./place.js";
import { fold } from "./text.js";
import { dayOf, shortTime } from "./time.js";
import { distinctTitle } from "./titles.js";

/** The height of a row is as in style.css, and grows with the text. team/list.js has another look, with headings between the rows. */
const USUAL_LOOK = { rowEm: 4.5, slotOf: (index) => index, contents };
/** Rows above and below the visible ones. */
const SPARE = 6;
const PAGE_ROWS = 8;

/** Those whom a row shows. */
const peopleOf = ({ peer, typing = [], message = {}, lastMessage = message }) =>
  [peer, ...typing, ...peopleIn(lastMessage)].filter(Boolean);

const isInMain = ({ shelf = "main" }) => shelf === "main";

/** `open(target, seq)` shows a conversation, at a message if there is a seq. `drawn` is called whenever other rows may be there. */
export function makeList(client, { box, search, open, drawn, signal }) {
  const sheet = box.firstElementChild;
  /** id → {node, drawn: what it shows} */
  let rows = new Map();
  let shown = [];
  let selected;
  let active;
  let height = 0;
  let emPx = 15;
  let rowPx;
  let look;
  /** Enter came before the service had answered. */
  let entered = false;
  const learnt = new Set();
  /** What finds people and messages. It comes with extras.js. */
  let searcher;
  /** What counts the requests to join. The same. */
  let joins;
  /** What follows the presence of those on the screen. The same. */
  let watch;
  /** Gives the conversations with the numbers of their unseen mentions. The same. */
  let withMentions;
  /** Says which conversations the shown folder or shelf has. It is missing for the main list. */
  let inPart;

  /** Conversations are shown as they are; what a search adds are {id, user, name}, {id, group, name} and {id, message}. */
  function entries() {
    const items = withMentions?.() ?? client.getConversations().items;
    const wanted = search.value.trim();
    const small = fold(wanted);
    const has = (text) => text && fold(text).includes(small);
    const found = wanted
      ? items.filter((item) => has(titleIn(item)) || has(item.peer))
      : items.filter((item) => (inPart ?? isInMain)(item, selected));
    return searcher?.withFound(found, wanted) ?? found;
  }

  const isSearching = () => searcher?.isWaiting();

  const topOf = (index) => look.slotOf(index) * rowPx;

  function draw() {
    shown = entries();
    look = client.layout?.arrange(shown, search.value.trim() || searcher?.isFiltered(), emPx) ?? USUAL_LOOK;
    shown = look.entries ?? shown;
    rowPx = look.rowEm * emPx;
    set(box, "hidden", shown.length === 0);
    sheet.style.height = `${topOf(shown.length)}px`;
    const now = Date.now();
    const first = Math.max(0, Math.floor(box.scrollTop / rowPx) - SPARE);
    const last = Math.min(shown.length, Math.ceil((box.scrollTop + height) / rowPx) + SPARE);
    const next = new Map();
    const peers = [];
    const people = new Set();
    for (let index = first; index < last; index++) {
      const entry = shown[index];
      if (entry.peer && entry.peer !== client.user) peers.push(entry.peer);
      for (const user of peopleOf(entry)) people.add(user);
      next.set(entry.id, drawRow(entry, index, now));
    }
    for (const [id, row] of rows) if (!next.has(id)) row.node.remove();
    rows = next;
    const name = rows.get(active)?.node.id;
    for (const holder of [box, search]) {
      if (name) holder.setAttribute("aria-activedescendant", name);
      else holder.removeAttribute("aria-activedescendant");
    }
    watch?.(peers);
    learn(people);
    if (last === shown.length) searcher?.reachedEnd();
    const more = client.getConversations();
    const isNear = last >= shown.length - SPARE && (!inPart || search.value);
    if (more.hasMore && !more.loading && !more.stored && isNear) client.loadMoreConversations().catch(() => {});
    drawn();
  }

  function drawRow(entry, index, now) {
    const row = rows.get(entry.id) ?? {
      node: make("div", { role: "option", id: `row ${entry.id}`.replace(/\s/g, "_") }),
    };
    const presence = entry.peer && client.getPresence(entry.peer)?.state;
    const names = peopleOf(entry).map((user) => personText(client, user));
    const isOpen = entry.id === selected;
    const draft = entry.kind && !isOpen && draftOf(client, entry.id);
    const drawn = [entry, presence, names.join(), dayOf(now), isOpen, draft];
    drawn.push(entry.mutedUntil > now, searcher?.drawn(entry), distinctTitle(client, entry));
    drawn.push(joins?.count(entry.id), look.drawn?.(entry));
    if (!row.drawn || drawn.some((value, place) => value !== row.drawn[place])) {
      const nodes = entry.kind
        ? look.contents(client, entry, { presence, isOpen, now, joins })
        : searcher.contents(entry, now);
      row.node.replaceChildren(...nodes);
      searcher?.mark(row.node, entry);
      row.node.classList.toggle("unread", entry.unread > 0);
      row.drawn = drawn;
    }
    row.node.classList.toggle("active", entry.id === active);
    const attributes = {
      "aria-selected": isOpen,
      "aria-setsize": shown.length,
      "aria-posinset": index + 1,
    };
    for (const [name, value] of Object.entries(attributes)) {
      if (row.node.getAttribute(name) !== String(value)) row.node.setAttribute(name, value);
    }
    row.node.style.transform = `translateY(${topOf(index)}px)`;
    row.node.dataset.id = entry.id;
    if (!row.node.isConnected) sheet.append(row.node);
    return row;
  }

  /** Names and marks of the people in the rows. Each is asked for once. */
  function learn(people) {
    const users = [...people].filter((user) => !learnt.has(user));
    for (const user of users) learnt.add(user);
    if (users.length) client.loadProfiles(users);
  }

  function choose(id) {
    entered = false;
    const entry = shown.find((one) => one.id === id);
    if (!entry) return;
    if (entry.group) return searcher.chooseGroup(entry);
    // The hits stay, so that the user can look at the next one.
    active = entry.message && id;
    if (!entry.message) search.value = "";
    if (entry.message) open(whereIs(client, entry.message), entry.message.seq);
    else open(entry.user ? { user: entry.user } : entry.id);
    draw();
  }

  function move(index) {
    if (!shown.length) return;
    const place = Math.max(0, Math.min(shown.length - 1, index));
    active = shown[place].id;
    const top = topOf(place);
    if (top < box.scrollTop) box.scrollTop = place && top;
    if (top + rowPx > box.scrollTop + height) box.scrollTop = top + rowPx - height;
    draw();
  }

  function pressed(event) {
    if (event.isComposing || event.keyCode === 229) return;
    const from = shown.findIndex((entry) => entry.id === (active ?? (event.target === box ? selected : undefined)));
    const steps = { ArrowDown: from + 1, ArrowUp: from - 1, PageDown: from + PAGE_ROWS, PageUp: from - PAGE_ROWS };
    if (event.target === box) Object.assign(steps, { Home: 0, End: shown.length - 1 });
    if (event.key in steps) move(steps[event.key]);
    else if (event.key === "Enter" || (event.key === " " && event.target === box)) {
      const isSearch = search.value.trim() !== "";
      // People stand above messages, so the first row is not known yet.
      if (isSearch && !active && isSearching() && !shown[0]?.kind) entered = true;
      else choose(active ?? (isSearch ? shown[0]?.id : selected));
    } else return;
    event.preventDefault();
  }

  box.addEventListener("scroll", draw, { passive: true });
  box.addEventListener("click", (event) => choose(event.target.closest("[role=option]")?.dataset.id));
  box.addEventListener("keydown", pressed);
  search.addEventListener("keydown", pressed);
  search.addEventListener("input", () => {
    active = undefined;
    entered = false;
    box.scrollTop = 0;
    draw();
  });
  const resized = new ResizeObserver(() => {
    height = box.clientHeight;
    emPx = Number.parseFloat(getComputedStyle(box).fontSize) || emPx;
    // In the next frame: drawing may hide the box, which is a change of its size again.
    requestAnimationFrame(() => signal.aborted || draw());
  });
  resized.observe(box);
  signal.addEventListener("abort", () => resized.disconnect());

  return {
    draw,
    select(id) {
      selected = id;
      draw();
    },
    showPart(has) {
      inPart = has;
      active = undefined;
      box.scrollTop = 0;
      draw();
    },
    showJoins(requests) {
      joins = requests;
    },
    showMentions(listed) {
      withMentions = listed;
    },
    isEmpty: () => shown.length === 0,
    /** The service is still looking for the first row. */
    isSearching,
    isFiltered: () => searcher?.isFiltered(),
    extend({ makeSearch, makePresenceWatch }) {
      watch = makePresenceWatch(client, signal);
      const answered = () => {
        draw();
        if (entered && !isSearching()) choose(shown[0]?.id);
      };
      searcher = makeSearch(client, { answered, signal });
    },
  };
}

function contents(client, entry, { presence, isOpen, now, joins }) {
  const { id, avatar, activeAt, unread, pinned, mutedUntil } = entry;
  const title = titleIn(entry);
  const muted = mutedUntil > now;
  const top = make(
    "span",
    { className: "line" },
    personName(client, entry.peer, isolatedTitle(distinctTitle(client, entry))),
    muted && icon("muted", t("muted")),
    activeAt > 0 && make("span", { className: "when" }, shortTime(activeAt, now)),
  );
  const bottom = make(
    "span",
    { className: "line" },
    lastLine(client, entry, isOpen),
    joins?.badge(id),
    ...badges(entry, muted),
    pinned && !unread && icon("pin", t("pinned")),
  );
  return [face(entry.peer ?? id, title, avatar, presence), lines(top, bottom)];
}

export const badges = ({ unread, mentions }, muted) => [
  mentions > 0 &&
    make("span", { className: "badge" }, "@", make("span", { className: "unseen" }, t("you are mentioned"))),
  unread > 0 &&
    make(
      "span",
      { className: `badge${muted ? " quiet" : ""}` },
      unread > 999 ? `${number(999)}+` : number(unread),
      make("span", { className: "unseen" }, ` ${t("unread")}`),
    ),
];

export const lines = (...children) => make("span", { className: "lines" }, ...children);
export const isolatedTitle = (title) => make("bdi", { className: "name" }, title);

/** The draft of the open conversation stands in its field already. */
function lastLine(client, { id, typing, lastMessage, kind }, isOpen) {
  if (typing.length) {
    const who = kind === "group" ? parts("{name} is typing…", { name: personName(client, typing[0]) }) : t("typing…");
    return make("span", { className: "last typing" }, who);
  }
  const draft = draftOf(client, id);
  if (draft && !isOpen)
    return make("span", { className: "last" }, make("b", {}, t("Draft: ")), isolated(firstLine(draft)));
  return lastMessage ? said(client, lastMessage, kind) : make("span", { className: "last" });
}

export function said(client, message, kind = "group") {
  const author = (message.from === client.user || kind === "group") && authorName(client, message.from);
  const text = inShort(client, message);
  const sign = message.onlyTo ? icon("lock") : fileIcon(message);
  return make("span", { className: "last" }, author && [author, ": "], sign, isolated(text));
}

/** A long text costs a long time to lay out, and a row shows one line. */
const firstLine = (text) => text.slice(0, 120).replace(/\s+/g, " ");
