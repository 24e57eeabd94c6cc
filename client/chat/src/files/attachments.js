// The files of the open conversation's messages. Each has one element as long as the conversation is open: pictures do not flicker and
// sound goes on when something else in the message changes.

import { icon, make, set, tell } from "../dom.js";
import { shape } from "../icons.js";
import { t } from "../language.js";
import { refusal } from "../words.js";
import { isVoice, plainName } from "./about.js";
import { lengthText, shortName, sizeText } from "./labels.js";
import { makePictures } from "./pictures.js";
import { makePlayer } from "./player.js";
import { save } from "./save.js";

const STEPS = 1_000;
/** How far an arrow key goes in a sound. */
const KEY_MS = 2_000;

const isOnItsWay = ({ status, attachment }) => status === "sending" && attachment?.progress !== undefined;

/** With another one the file is drawn anew. A photo on this device is as good as its thumbnail, a film needs one. */
const shapeOf = ({ kind, name, width, height, duration, preview, hasThumbnail }) =>
  [kind, name, width, height, duration, preview, kind === "video" && hasThumbnail].join("\n");

export function makeAttachments(client, { scroller, messages }) {
  /** message's id → {message, node, update, drawn: its shape} */
  const known = new Map();
  const picture = makePictures(client, scroller);
  const player = makePlayer(client, {
    changed: (id) => known.get(id)?.update(),
    next: nextVoice,
    failed: (error) => tell(`${t("This cannot be played.")} ${refusal(error)}`),
  });

  /** Voice messages that stand together are heard together. */
  function nextVoice({ id }) {
    const all = messages();
    const next = all[all.findIndex((item) => item.id === id) + 1];
    return next?.attachment && isVoice(next.attachment) ? next : undefined;
  }

  /** The element of a message's file, as it is now. Undefined if there is none, or none any more. */
  function node(message) {
    if (!message.attachment) return forget(message.id);
    const row = known.get(message.id) ?? {};
    known.set(message.id, row);
    row.message = message;
    const drawn = shapeOf(message.attachment);
    if (row.drawn !== drawn)
      Object.assign(
        row,
        { drawn },
        build(() => row.message),
      );
    row.update();
    return row.node;
  }

  function forget(id) {
    if (player.state(id)) player.stop();
    known.delete(id);
  }

  /** `current` gives the message as it is now. */
  function build(current) {
    const { kind } = current().attachment;
    const transfer = makeTransfer();
    const whole = (className, parts, update = () => {}) => ({
      node: make("div", { className: `file ${className}` }, parts, transfer.nodes),
      update: () => {
        transfer.update(current());
        update(current());
      },
    });
    if (kind === "audio") return whole("sound", ...soundParts(current));
    if (kind === "file") return whole("document", documentParts(current));
    const frame = picture(current, () => {
      // This browser cannot draw it, but the user may want to have it.
      made.node.className = "file document";
      frame.replaceWith(...documentParts(current));
    });
    const made = whole("picture", [frame]);
    return made;
  }

  function soundParts(current) {
    const { id, attachment } = current();
    const button = make("button", { className: "round", type: "button" });
    const place = make("input", { type: "range", min: 0, max: STEPS, step: 1, value: 0, "aria-label": t("Position") });
    const time = make("span", { className: "time" });
    const rate = make("button", { className: "rate", type: "button", "aria-label": t("Speed") });
    const title =
      !isVoice(attachment) && make("bdi", { title: plainName(attachment.name) }, shortName(attachment.name));
    button.onclick = () => player.toggle(current());
    rate.onclick = player.faster;
    place.oninput = () => player.seek(current(), place.value / STEPS);
    place.onkeydown = (event) => {
      const by = { ArrowRight: KEY_MS, ArrowUp: KEY_MS, ArrowLeft: -KEY_MS, ArrowDown: -KEY_MS }[event.key];
      if (!by || !attachment.duration) return;
      event.preventDefault();
      player.seek(current(), Math.min(1, Math.max(0, place.value / STEPS + by / attachment.duration)));
    };
    let shown;
    const update = () => {
      const state = player.state(id);
      const { playing = false, atMs = 0, lengthMs = attachment.duration } = state ?? {};
      if (shown !== playing) {
        shown = playing;
        button.replaceChildren(icon(playing ? "pause" : "play"));
        button.setAttribute("aria-label", t(playing ? "Pause" : "Play"));
      }
      const step = lengthMs ? Math.min(STEPS, Math.round((atMs / lengthMs) * STEPS)) : 0;
      if (Number(place.value) !== step) place.value = step;
      place.style.setProperty("--done", `${(step / STEPS) * 100}%`);
      place.setAttribute(
        "aria-valuetext",
        t("{at} of {length}", { at: lengthText(atMs), length: lengthText(lengthMs) }),
      );
      set(time, "textContent", lengthText(atMs || lengthMs));
      set(rate, "hidden", !state);
      set(rate, "textContent", `${state?.rate ?? 1}×`);
    };
    return [[button, make("div", { className: "track" }, title, place, make("div", {}, time, rate))], update];
  }

  function documentParts(current) {
    const { name, size } = current().attachment;
    const button = make("button", {
      className: "round",
      type: "button",
      "aria-label": t("Download {name}", { name: plainName(name) }),
      onclick: () => save(client, current()),
    });
    button.append(icon("download"));
    const about = make(
      "div",
      { className: "track", onclick: () => isOnItsWay(current()) || button.click() },
      make("bdi", { title: plainName(name) }, shortName(name)),
      make("small", {}, sizeText(size)),
    );
    return [button, about];
  }

  return {
    node,
    /** All that draws a message anew while its file is on its way. False for other messages. */
    shapeOnItsWay: (message) => isOnItsWay(message) && `${shapeOf(message.attachment)} ${message.error?.name}`,
    /** What changes at a file while its bytes flow. The rest of the message stays as it is drawn. */
    update(message) {
      const row = known.get(message.id);
      if (!row || row.message === message) return;
      row.message = message;
      row.update();
    },
    clear() {
      known.clear();
      player.stop();
    },
  };
}

/** The ring that fills while a file is sent, with what stops it for a while and for good. */
function makeTransfer() {
  const circle = () => shape("circle", { cx: 12, cy: 12, r: 10.5, pathLength: 100 });
  const ring = shape("svg", { viewBox: "0 0 24 24", class: "drawing", "aria-hidden": "true" });
  ring.append(circle(), circle());
  const done = ring.lastElementChild;
  const share = make("span", { className: "ring", role: "progressbar", "aria-label": t("Sending") }, ring);
  const pause = make("button", { className: "round", type: "button" });
  const stop = make("button", {
    className: "stop",
    type: "button",
    "data-act": "discard",
    "aria-label": t("Do not send"),
  });
  stop.append(icon("close"));
  const nodes = [make("div", { className: "transfer" }, share, pause), stop];
  let held;
  function update(message) {
    const { progress = 0, paused = false } = message.attachment;
    const hidden = !isOnItsWay(message);
    for (const node of nodes) set(node, "hidden", hidden);
    if (hidden) return;
    const percent = Math.round(progress * 100);
    share.setAttribute("aria-valuenow", percent);
    done.style.strokeDashoffset = 100 - percent;
    if (held === paused) return;
    held = paused;
    pause.dataset.act = paused ? "continue" : "pause";
    pause.setAttribute("aria-label", t(paused ? "Go on sending" : "Pause"));
    pause.replaceChildren(icon(paused ? "go-on" : "pause"));
  }
  return { nodes, update };
}
