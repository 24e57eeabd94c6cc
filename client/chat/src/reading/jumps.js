// @ts-check
// Jumps within a conversation or a thread. Each remembers its origin: the down button returns to one below, the up button to one above.

import { icon, make, set, tell } from "../dom.js";
import { counted, t } from "../language.js";
import { onScreen } from "../scrolling.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { CatchUp, Place, Visit } from "./catch-up.js" */

const ORIGINS_MAX = 20;
/** The first row that is loaded changes when earlier ones come, so it has to be this far off the screen. */
const LOADING_PX = 150;

/**
 * `reveal` is called with the row that the user was led to.
 * @param {ChatClient} client @param {import("./reading.js").Log} log @param {CatchUp} catchUp @param {(row: HTMLElement) => void} reveal
 */
export function makeJumps(client, log, catchUp, reveal) {
  const { scroller, list, itemOf } = log;
  let id = "";
  /** @type {Visit} */
  let visit = { origins: [], read: 0 };
  /** It stays until the earlier messages are there that stand above it, or the user scrolls. @type {Place | undefined} */
  let wanted;
  const giveUp = () => {
    wanted = undefined;
  };
  for (const name of ["wheel", "pointerdown", "keydown"]) scroller.addEventListener(name, giveUp, { passive: true });
  const label = t("Back to where you were");
  const onclick = () => goBack(originAbove());
  const up = make("button", { id: "way-back", type: "button", title: label, hidden: true, onclick }, icon("go-on"));
  up.append(make("span", {}, label));
  log.newest.after(up);

  const originAbove = () => [visit.origins.at(-1)].find((one) => one && one.seq < (visit.place?.seq ?? 0));
  /** The end needs no way back, unless more has come since. */
  const originBelow = () =>
    visit.origins.findLast(
      ({ seq, isEnd }) => seq > (visit.place?.seq ?? Infinity) && (!isEnd || catchUp.mentions.asRead(id).unread),
    );

  /** The item with this seq, or with `orNear` the nearest one. @param {number} seq @param {boolean} [orNear] */
  function find(seq, orNear) {
    const { items } = client.getMessages(id);
    if (!orNear) return items.find((item) => item.seq === seq);
    const messages = items.filter((item) => item.type === "message" && item.seq);
    return messages.find((item) => Number(item.seq) >= seq) ?? messages.at(-1);
  }

  const rowOf = (/** @type {{ id: string } | undefined} */ item) =>
    /** @type {HTMLElement[]} */ ([...list.children]).find((row) => item && row.dataset.id === item.id);

  /** By the last message on the screen, because more is loaded before a message than after it. @returns {Place | undefined} */
  function placeNow() {
    const { first, seen } = onScreen(scroller, list);
    const row = [first, ...seen].findLast((one) => one?.matches(".message") && itemOf(one)?.seq);
    return row && { seq: itemOf(row).seq, above: scroller.scrollTop + scroller.clientHeight - row.offsetTop };
  }

  function reachWanted() {
    const row = wanted && rowOf(find(wanted.seq, true));
    if (!row) return giveUp();
    const top = log.topFor(row, wanted);
    scroller.scrollTop = top;
    if (top >= LOADING_PX || !client.getMessages(id).hasEarlier) giveUp();
  }

  /** A message may be in a thread, or outside of this one. Returns true if the user has gone there, or elsewhere meanwhile. @param {number} seq */
  async function leavesFor(seq) {
    const here = visit;
    log.setMoving(true);
    const found = await client.loadMessage(id, seq).catch(() => {});
    if (here !== visit) return true;
    log.setMoving(false);
    const { thread } = client.getConversation(id);
    if (!found || found.thread === thread || seq === thread) return false;
    log.act("elsewhere", found);
    return true;
  }

  /** Draws the row of a message, and returns it. @param {number} seq @param {boolean} [orNear] @returns {Promise<HTMLElement | void>} */
  async function rowAt(seq, orNear) {
    giveUp();
    const { items, hasEarlier } = client.getMessages(id);
    const isLoaded =
      find(seq) || (orNear && (!hasEarlier || Number(items[0]?.seq) < seq) && Number(find(seq, true)?.seq) > seq);
    if (!isLoaded && client.getConnection().status === "recovering") return tell(t("This message needs a connection."));
    if (!isLoaded && !orNear && client.hasThreads() && (await leavesFor(seq))) return;
    if (!(await log.moveTo(seq, !isLoaded && client.loadAround(id, seq)))) return;
    return rowOf(find(seq, orNear)) ?? tell(t("This message is no longer here."));
  }

  /** With `orNear`, the messages from that seq on fill the screen. Returns whether it got there. @param {number} seq @param {boolean} [orNear] */
  async function jumpTo(seq, orNear) {
    const { place } = visit;
    const row = await rowAt(seq, orNear);
    if (!row) return false;
    // A conversation that was opened for this jump would have begun at its first unread message.
    const { read, unread } = client.getConversation(id);
    const origin = place ?? (unread > 0 && { seq: read + 1 });
    if (origin) visit.origins = [...visit.origins, origin].slice(-ORIGINS_MAX);
    row.scrollIntoView({ block: "nearest" });
    scroller.scrollTop = row.offsetTop - Math.max(0, scroller.clientHeight - row.offsetHeight) / 2;
    if (orNear) {
      wanted = { seq };
      reachWanted();
    } else reveal(row);
    log.arrive(row);
    row.classList.add("found");
    row.addEventListener("animationend", () => row.classList.remove("found"), { once: true });
    return true;
  }

  /** @param {Place | undefined} origin @param {Place} [target] Where it leads instead. */
  async function goBack(origin, target = origin) {
    const row = target && (await rowAt(target.seq, true));
    if (!origin || !row) return;
    visit.origins = visit.origins.filter((_, place) => place < visit.origins.indexOf(origin));
    wanted = target;
    reachWanted();
    log.arrive(row);
  }

  return {
    jumpTo,
    /** @param {string | undefined} next */
    show(next) {
      if (id) visit.read = catchUp.mentions.asRead(id).read;
      id = next ?? "";
      visit = id ? catchUp.enter(id) : { origins: [], read: 0 };
      wanted = visit.place;
      const { read = 0, unread = 0 } = wanted ? catchUp.mentions.asRead(id) : {};
      // A user who returns to an earlier place is offered what is new.
      if (wanted && unread && wanted.seq < read) visit.origins = [{ seq: read + 1, isEnd: true }];
      up.hidden = true;
    },
    /** Notes the place. @param {boolean} isEnd */
    settled(isEnd) {
      reachWanted();
      const place = placeNow();
      if (!place) return;
      visit.place = { ...place, isEnd };
      // The user is there again, or has hardly left.
      const first = itemOf(onScreen(scroller, list).first).seq;
      visit.origins = visit.origins.filter(({ seq }) => seq < first || seq > place.seq);
      set(up, "hidden", !originAbove());
    },
    /** The user goes to the end, past every origin. */
    toEnd() {
      const origin = visit.place && !visit.place.isEnd && placeNow();
      visit.origins = origin ? [origin] : [];
      giveUp();
    },
    /** What the down button says and does while there is an origin below. */
    wayDown() {
      const origin = originBelow();
      if (origin?.isEnd) {
        const { read, unread } = catchUp.mentions.asRead(id);
        const go = () => goBack(origin, { seq: read + 1 });
        return { label: counted(unread, "1 new message", "{count} new messages"), go };
      }
      return origin && { label: originAbove() ? t("Continue reading") : label, go: () => goBack(origin) };
    },
  };
}
