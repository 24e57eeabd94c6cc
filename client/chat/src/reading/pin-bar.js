// @ts-check
// The bar above the messages shows one pinned message. A press leads there, and shows the next one.

import { icon, make, onceAFrame, set } from "../dom.js";
import { t } from "../language.js";
import { inShort } from "../message.js";
import { watchPins } from "./pins.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Pin } from "./pins.js" */

/** @param {ChatClient} client @param {Pin} pin */
export function pinText(client, { body, poll, mentions }) {
  return inShort(client, {
    body,
    poll: body.kind === "poll" ? body : poll,
    mentions,
    text: body.text || body.label || body.name || body.title || t("Message"),
  });
}

/** @param {ChatClient} client @param {import("./reading.js").Log} log @param {AbortSignal} signal */
export function makePinBar(client, { scroller, jumpTo }, signal) {
  /** @type {Pin[]} */
  let pins = [];
  let place = 0;
  let end = () => {};
  const head = make("b");
  const said = make("bdi");
  const lock = icon("lock");
  const text = make("span", {}, head, said);
  const bar = make("button", { id: "pins", type: "button", hidden: true }, icon("pin"), text);
  bar.onclick = () => {
    jumpTo(pins[place].seq);
    place = (place + 1) % pins.length;
    draw();
  };

  function draw() {
    const counts = { place: place + 1, count: pins.length };
    set(head, "textContent", pins.length > 1 ? t("Pinned message {place} of {count}", counts) : t("Pinned message"));
    set(said, "textContent", pins.length ? pinText(client, pins[place]) : "");
    if (!pins[place]?.only_to?.length) lock.remove();
    else if (!lock.parentNode) text.before(lock);
    if (bar.hidden === !pins.length) return;
    // What one reads stays where it is.
    const { scrollTop, clientHeight } = scroller;
    bar.hidden = !pins.length;
    scroller.scrollTop = scrollTop + clientHeight - scroller.clientHeight;
  }

  /** A new pin is shown. Otherwise the bar stays with its message. @param {Pin[]} next */
  function take(next) {
    const isNew = !pins.some(({ seq }) => seq === next[0]?.seq);
    const same = next.findIndex(({ seq }) => seq === pins[place]?.seq);
    place = isNew || same < 0 ? 0 : same;
    pins = next;
    draw();
  }

  // The names of those who are mentioned may come later.
  signal.addEventListener("abort", client.subscribe(onceAFrame(draw)));
  signal.addEventListener("abort", () => end());
  return {
    /** @param {string | undefined} id */
    show(id) {
      end();
      take([]);
      if (!id) return;
      if (!bar.parentNode) scroller.parentElement?.before(bar);
      end = watchPins(client, id, take);
    },
  };
}
