// @ts-check
// Reading state of each conversation and thread: unseen mentions, scroll position and jump history.

import { onceAFrame } from "../dom.js";
import { addStyles } from "../styles.js";
import css from "./catch-up.css";
import { makeMentionList } from "./mention-list.js";
import { makeMentions } from "./mentions.js";
import { makeTrail } from "./trail.js";

/** @import { ChatClient } from "@campanile/client" */
/**
 * A message, and how far above the lower edge its row begins. Without `above` it stands where the first unread message would.
 * @typedef {{ seq: number, above?: number, isEnd?: boolean }} Place
 */
/** `read`: how far the user had read on leaving. @typedef {{ place?: Place, origins: Place[], read: number }} Visit */
/** @typedef {ReturnType<typeof makeCatchUp>} CatchUp */

const VISITS_MAX = 200;

addStyles(css);

/** @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function makeCatchUp(client, { at, list, only, open, opened, redraw, signal }) {
  const mentions = makeMentions(client, onceAFrame(redraw), signal);
  /** The latest is the last. @type {Map<string, Visit>} */
  const visits = new Map();
  const listed = only ? undefined : makeMentionList(client, mentions, { at, open, signal });
  const trail = makeTrail(client, { at, open, opened });
  list.showMentions(mentions.listed);

  /** @param {string} id */
  function forget(id) {
    visits.delete(id);
    mentions.rewind(id);
  }

  return {
    mentions,
    /** The conversation opens at its first unread message again. */
    forget,
    leave: trail.leave,
    draw() {
      mentions.follow();
      listed?.draw();
      trail.draw();
    },
    /** Where the user has left a conversation, unless it opens as usual. @param {string} id */
    placeIn(id) {
      const { read } = client.getConversation(id);
      const visit = visits.get(id);
      // The user has read on elsewhere, or was at the end with nothing left behind.
      if (visit && (read > visit.read || (visit.place?.isEnd && read === visit.read))) forget(id);
      return visits.get(id)?.place;
    },
    /** @param {string} id @returns {Visit} */
    enter(id) {
      const { place, origins = [] } = visits.get(id) ?? {};
      const visit = { place, origins: origins.filter(({ seq }) => place && seq > place.seq), read: Infinity };
      visits.delete(id);
      visits.set(id, visit);
      for (const old of [...visits.keys()].slice(0, -VISITS_MAX)) forget(old);
      return visit;
    },
    /** @param {string} id */
    markRead(id) {
      mentions.dismiss(id);
      client.markRead(id);
    },
  };
}
