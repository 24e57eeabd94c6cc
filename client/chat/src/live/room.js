// @ts-check
// <campanile-chat room="…">: a live room in place of the chat. See docs/build/live-kit.md.

import { createLiveRoom } from "@campanile/client";
import { ending } from "../connection.js";
import { icon, make, onceAFrame, set } from "../dom.js";
import { PATHS } from "../icons.js";
import { counted, direction, language, locale, t } from "../language.js";
import { parse } from "../markup.js";
import "../refusals.js";
import { addStyles } from "../styles.js";
import { textNodes } from "../text.js";
import { leadTyping } from "../writing/typing.js";
import { makeActions } from "./actions.js";
import { makeFeed } from "./feed.js";
import css from "./room.css";
import { makeField, makeNotice, roomRefusal } from "./sending.js";

/** @import { ChatClient, GuestOptions, LiveRoom, LiveRoomState, ServiceError } from "@campanile/client" */
/**
 * @typedef {object} RoomSetup
 * @property {ChatClient | GuestOptions} viewer
 * @property {string} group
 * @property {{ off: Set<string>, words: import("../index.js").ChatWords }} [site]
 * @property {(error: ServiceError) => void} refused
 * @property {() => void} again Logs a user in anew.
 * @property {AbortSignal} signal
 */

addStyles(css);
PATHS.heart = "M12 20C6 16 3.5 12.6 3.5 9.3A4.5 4.5 0 0 1 12 7.2a4.5 4.5 0 0 1 8.5 2.1c0 3.3-2.5 6.7-8.5 10.7z";

/** @param {LiveRoomState} state */
function statusOf({ status, error }) {
  if (status === "watching") return "";
  if (status === "connecting") return t(navigator.onLine ? "Connecting…" : "You are offline.");
  if (status === "not_live") return t("This room is not live now.");
  return error?.name === "banned" ? roomRefusal(error) : ending({ error }, true);
}

/** @param {LiveRoom} room */
function makeLikes(room) {
  const short = new Intl.NumberFormat(locale, { notation: "compact" });
  const heart = icon("heart", t("Like"));
  const count = make("span");
  const node = make("button", { className: "likes", type: "button", onclick: room.like }, heart, count);
  let before = Infinity;
  function draw(/** @type {LiveRoomState} */ { likes, status }) {
    set(node, "disabled", status !== "watching");
    set(count, "textContent", likes ? short.format(likes) : "");
    if (likes > before && !matchMedia("(prefers-reduced-motion)").matches) heart.animate({ scale: [1, 1.35, 1] }, 300);
    before = likes;
  }
  return { node, draw };
}

/** @param {string} [title] the site's own */
function makeHeading(title) {
  const name = make("b", { dir: "auto" });
  const viewers = make("small", { className: "viewers" });
  const banner = make("div", { className: "announcement text", dir: "auto", tabIndex: 0 });
  let announced = "";
  function draw(/** @type {LiveRoomState} */ state) {
    set(name, "textContent", title ?? (state.name || t("Live chat")));
    set(viewers, "hidden", state.status !== "watching" || !state.viewers);
    set(viewers, "textContent", counted(state.viewers, "1 viewer", "{count} viewers"));
    set(banner, "hidden", !state.announcement);
    if (announced !== state.announcement) banner.replaceChildren(...textNodes(parse(state.announcement)));
    announced = state.announcement;
  }
  const head = make("slot", { name: "header" }, make("div", { className: "heading" }, name, viewers));
  return { node: make("div", {}, head, banner), draw };
}

/** @param {ParentNode} stage @param {RoomSetup} setup */
export function startRoom(stage, { viewer, group, site, refused, again, signal }) {
  const room = createLiveRoom(viewer, group);
  const user = "user" in viewer ? viewer.user : undefined;
  const heading = makeHeading(site?.words.title);
  const notice = makeNotice();
  const isKept = () => "user" in viewer && viewer.keepsMessages();
  const actions = user ? makeActions(room, { user, notice, off: site?.off, isKept }) : undefined;
  const feed = makeFeed(room, { user, actions, mark: site?.words.staff ?? t("admin"), signal });
  const likes = makeLikes(room);
  likes.node.hidden = Boolean(site?.off.has("reactions"));
  const field = user
    ? makeField(room, { notice, sent: feed.follow, placeholder: site?.words.placeholder })
    : make("slot", { name: "composer" }, make("p", { className: "hint" }, t("Log in to chat.")));
  const foot = make("div", { className: "writing" }, field, likes.node);
  const line = make("p", { id: "connection", role: "status" });
  const onclick = () => ("user" in viewer && viewer.getConnection().status === "closed" ? again() : room.retry());
  const retry = make("button", { className: "link", type: "button", onclick }, t("Try again"));
  const parts = [heading.node, make("div", { id: "status" }, line, retry), feed.node, notice.node, foot, actions?.node];
  const node = make("div", { id: "room", className: "top", lang: language, dir: direction() }, parts);
  stage.replaceChildren(node);
  const isOurs = (/** @type {Event} */ event) => node.contains(event.composedPath()[0]);
  leadTyping({ isOurs, fieldsFor: () => [field.querySelector("input")], signal });

  /** @type {ServiceError | undefined} */
  let told;
  function draw() {
    if (signal.aborted) return;
    const state = room.get();
    set(line, "textContent", statusOf(state));
    set(retry, "hidden", state.status !== "refused");
    set(foot, "hidden", state.status === "refused" || state.status === "not_live");
    if (user && state.status === "watching") set(field, "hidden", !state.maySend);
    if (foot.hidden) notice.say();
    for (const part of [heading, likes, actions, feed]) part?.draw(state);
    if (state.error && state.error !== told) refused(state.error);
    told = state.error;
  }
  signal.addEventListener("abort", room.subscribe(onceAFrame(draw)));
  draw();
  return room;
}
