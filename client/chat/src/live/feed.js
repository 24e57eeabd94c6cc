// @ts-check
// A live room's messages. The list follows the newest one, and stands still while the user reads earlier ones or chooses one.

import { focused, icon, iconButton, make } from "../dom.js";
import { t } from "../language.js";
import { parse } from "../markup.js";
import { saidIn } from "../message.js";
import { SYSTEM } from "../people.js";
import { textNodes, toneOf } from "../text.js";
import { DELETED_USER } from "../words.js";
import { TEXT_MOST } from "./sending.js";

/** @import { LiveMessage, LiveRoom, LiveRoomState } from "@campanile/client" */

const NEAR_END_PX = 24;

/** Only the hosts' messages have links and formats: strangers would use them to advertise. @param {LiveMessage} message @param {string | false} mark */
function contentsOf(message, mark) {
  const { from, name } = message;
  const said = saidIn(/** @type {any} */ (message));
  const short = said.length > TEXT_MOST ? `${said.slice(0, TEXT_MOST)}…` : said;
  const author = from === DELETED_USER ? t("Deleted user") : from === SYSTEM && name === from ? t("Notices") : name;
  return make(
    "div",
    {},
    make("bdi", { className: `writer tone-${toneOf(from)}` }, author),
    mark && [" ", make("span", { className: "badge" }, mark)],
    " ",
    mark ? make("bdi", { className: "text" }, textNodes(parse(said))) : make("bdi", {}, short),
  );
}

/**
 * @param {LiveRoom} room
 * @param {{ user?: string, actions?: ReturnType<typeof import("./actions.js").makeActions>, mark: string, signal: AbortSignal }} options
 */
export function makeFeed(room, { user, actions, mark, signal }) {
  const list = make("ol");
  // A screen reader could not keep up with a crowd.
  const log = { role: "log", "aria-live": "off", "aria-label": t("Messages"), tabIndex: 0 };
  const scroller = make("div", { className: "feed", ...log, onscroll, onkeydown }, list);
  const label = [icon("down"), make("span", {}, t("Newest messages"))];
  const newest = make("button", { id: "newest", type: "button", hidden: true, onclick: follow }, label);
  /** @type {Map<LiveMessage, HTMLElement>} */
  let rows = new Map();
  /** @type {string[]} */
  let marked = [];
  let lastTop = 0;
  const isAtEnd = () => scroller.scrollHeight - scroller.scrollTop - scroller.clientHeight < NEAR_END_PX;

  function pause() {
    newest.hidden = false;
    room.setPaused(true);
  }

  function follow() {
    if (focused() === newest || list.contains(focused())) scroller.focus();
    newest.hidden = true;
    room.setPaused(false);
    keepAtEnd();
  }

  function keepAtEnd() {
    if (newest.hidden) scroller.scrollTop = scroller.scrollHeight;
    lastTop = scroller.scrollTop;
  }

  function onscroll() {
    if (scroller.scrollTop < lastTop && !isAtEnd()) pause();
    else if (scroller.scrollTop > lastTop && isAtEnd() && !actions?.node.open) follow();
    lastTop = scroller.scrollTop;
  }

  function onkeydown(/** @type {KeyboardEvent} */ event) {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step || !actions) return;
    event.preventDefault();
    const buttons = [...list.querySelectorAll("button")];
    const from = buttons.includes(focused()) ? buttons.indexOf(focused()) : buttons.length;
    if (from + step >= buttons.length) return follow();
    pause();
    buttons[from + step]?.focus();
  }

  /** @param {LiveMessage} message */
  function row(message) {
    const isHost = [SYSTEM, ...marked].includes(message.from);
    function onclick() {
      pause();
      actions?.open(message);
    }
    const more = actions && iconButton("more", t("More options"), { tabIndex: -1, onclick, onpointerdown: pause });
    const className = isHost ? "of-host" : message.from === user ? "of-user" : "";
    return make("li", { className }, contentsOf(message, isHost && mark), more);
  }

  function draw(/** @type {LiveRoomState} */ { messages, admins }) {
    const reusable = admins === marked ? rows : undefined;
    marked = admins;
    const next = new Map(messages.map((message) => [message, reusable?.get(message) ?? row(message)]));
    for (const [message, node] of rows) if (next.get(message) !== node) node.remove();
    rows = next;
    let following = list.firstChild;
    for (const node of rows.values()) {
      if (node === following) following = node.nextSibling;
      else list.insertBefore(node, following);
    }
    if (messages.length) keepAtEnd();
    else follow();
  }

  actions?.node.addEventListener("close", () => isAtEnd() && !actions.node.open && follow());
  const sizes = new ResizeObserver(keepAtEnd);
  sizes.observe(scroller);
  signal.addEventListener("abort", () => sizes.disconnect());
  return { node: make("div", { className: "log" }, scroller, newest), draw, follow };
}
