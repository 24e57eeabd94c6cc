// @ts-check
// What the rows of a conversation or a thread get after the first paint: albums, folded texts, code, keys, jumps and the bar of pins.

import { isOn } from "../features.js";
import { addStyles } from "../styles.js";
import { tilesOf } from "./albums.js";
import { finishCode } from "./code.js";
import { makeDays } from "./days.js";
import { makeFolding, rangeOf } from "./folding.js";
import { makeJumps } from "./jumps.js";
import { addMenuGestures, addMoves, holdFocus } from "./moves.js";
import { makeNextMention } from "./next-mention.js";
import { makePinBar } from "./pin-bar.js";
import { keepingPlace } from "./place.js";
import css from "./reading.css";

/** @import { ChatClient, Message } from "@campanile/client" */
/**
 * The parts of conversation.js.
 * @typedef {{ scroller: HTMLElement, list: HTMLElement, newest: HTMLElement, act: (name: string, message: Message) => void,
 *   itemOf: (row: Element | null | undefined) => any, stopAt: (row: HTMLElement) => void, scrolled: () => void, toNewest: () => void,
 *   jumpTo: (seq: number) => void, moveTo: (seq: number, loaded: false | Promise<void>) => Promise<boolean>,
 *   setMoving: (is: boolean) => void, topFor: (row: HTMLElement, place?: import("./catch-up.js").Place) => number,
 *   arrive: (row: HTMLElement) => void, run: (row: Element, name: string, source: Element, point?: object) => void }} Log
 */

addStyles(css);

/**
 * @param {ChatClient} client @param {Log} log
 * @param {Pick<import("../extras.js").Chat, "at" | "signal"> & { catchUp: import("./catch-up.js").CatchUp }} chat
 */
export function makeReading(client, log, { at, catchUp, signal }) {
  const { scroller, list } = log;
  const folding = makeFolding(log.scrolled);
  const pins = makePinBar(client, log, signal);
  addMenuGestures(log);
  addMoves(log, signal);
  const { mentions } = catchUp;
  const jumps = makeJumps(client, log, catchUp, reveal);
  const days = makeDays(client, log, at("dialog"), jumps.jumpTo);
  const nextMention = makeNextMention(log, mentions, jumps.jumpTo);

  /** The user was led to this row. In a long text, what was searched for comes onto the screen. @param {HTMLElement} row */
  function reveal(row) {
    const text = row.querySelector(".text:has(+ .fold)");
    if (!text) return;
    folding.unfold(row);
    const found = rangeOf(text, at("search").value);
    const top = (found ?? row).getBoundingClientRect().top - scroller.getBoundingClientRect().top;
    scroller.scrollTop += top - (found ? scroller.clientHeight / 2 : 0);
    CSS.highlights?.set("campanile-found", found ? new Highlight(found) : new Highlight());
  }

  return {
    holdFocus,
    asRead: mentions.asRead,
    pass: mentions.pass,
    look: nextMention.look,
    jumpTo: jumps.jumpTo,
    toEnd: jumps.toEnd,
    wayDown: jumps.wayDown,
    /** The screen shows the place that the user wants. @param {boolean} isEnd */
    settled(isEnd) {
      jumps.settled(isEnd);
      days.draw();
    },
    keepPlace: keepingPlace(log, signal),
    /** @param {string | undefined} id */
    show(id) {
      folding.clear();
      jumps.show(id);
      days.show(id);
      nextMention.hide();
      pins.show(id && isOn(client, "pins") && !client.getConversation(id).thread ? id : undefined);
    },
    /** A row has new contents. @param {HTMLElement} row @param {Message} message */
    drawn(row, message) {
      folding.add(row, message);
      for (const pre of row.querySelectorAll("pre")) if (pre.matches(".text > *")) finishCode(pre);
    },
    /** Rows have come, gone or changed. @param {string} id */
    placed(id) {
      const firstUnread = list.querySelector(".note.new + li")?.getAttribute("data-id") ?? undefined;
      const tiles = tilesOf(client.getMessages(id).items, firstUnread);
      for (const { dataset } of /** @type {HTMLCollectionOf<HTMLElement>} */ (list.children)) {
        const tile = tiles.get(dataset.id ?? "");
        if (!tile) delete dataset.tile;
        else if (dataset.tile !== tile) dataset.tile = tile;
      }
      list.classList.toggle("with-albums", tiles.size > 0);
    },
  };
}
