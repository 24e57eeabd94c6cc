// @ts-check
// Reporting, deleting, muting and banning. The dialog quotes the message, because a press in a moving list can hit another one.

import { make } from "../dom.js";
import { t } from "../language.js";
import { saidIn } from "../message.js";
import { isolated, SYSTEM } from "../people.js";
import { TEXT_MOST } from "./sending.js";

/** @import { LiveMessage, LiveRoom, LiveRoomState } from "@campanile/client" */

const MUTE_MS = 600_000;

/** @param {LiveRoom} room @param {{ user: string, notice: ReturnType<typeof import("./sending.js").makeNotice>, off?: Set<string>, isKept: () => boolean }} options */
export function makeActions(room, { user, notice, off, isKept }) {
  const node = make("dialog", { "aria-label": t("More options") });
  let chosen = 0;

  /** @param {string} label @param {() => Promise<void>} act @param {string} [done] @param {() => Promise<void>} [undo] */
  function item(label, act, done, undo) {
    function onclick() {
      node.close();
      act().then(() => notice.say(done, undo), notice.refuse);
    }
    return make("button", { type: "button", onclick }, label);
  }

  /** @param {LiveMessage} message */
  function sanctions({ from, name }) {
    const mute = () => room.moderate("mute", from, MUTE_MS);
    const ban = () => room.moderate("ban", from);
    return [
      item(t("Mute for 10 minutes"), mute, t("Muted: {name}", { name }), () => room.moderate("unmute", from)),
      item(t("Ban from the room"), ban, t("Banned: {name}", { name }), () => room.moderate("unban", from)),
    ];
  }

  /** @param {LiveMessage} message */
  function open(message) {
    const { from, name, seq } = message;
    const { mayModerate, admins } = room.get();
    const reported = t("Reported. A moderator will look at it.");
    const contents = [
      make("p", {}, make("b", {}, isolated(name)), " ", name !== from && make("small", { dir: "ltr" }, `(${from})`)),
      make("p", { className: "quoted", dir: "auto" }, saidIn(/** @type {any} */ (message)).slice(0, TEXT_MOST)),
      !isKept() &&
        (mayModerate || (from === user && !off?.has("deleting"))) &&
        item(t("Delete"), () => room.recall(seq)),
      mayModerate && ![user, SYSTEM, ...admins].includes(from) && sanctions(message),
      from !== user && !off?.has("reports") && item(t("Report"), () => room.report(seq), reported),
      make("button", { type: "button", autofocus: true, onclick: () => node.close() }, t("Cancel")),
    ];
    chosen = seq;
    node.replaceChildren(...contents.flat().filter(Boolean));
    node.showModal();
  }

  function draw(/** @type {LiveRoomState} */ { messages }) {
    if (messages.some(({ seq }) => seq === chosen)) return;
    node.close();
    node.replaceChildren();
  }
  return { node, open, draw };
}
